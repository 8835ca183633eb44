using System.Diagnostics;
using System.Net.Http.Json;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures 500 requests/s alone and while properties are set on one new bucket after another.</summary>
internal static class SettingsScenario
{
    private const int Nodes = 3, Least = 3_000;

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        yield return await Requests("calm before settings", null);
        var (buckets, length) = (0, TimeSpan.FromSeconds(env.LongSeconds));
        yield return (await Requests("settings", async () =>
        {
            using var http = new HttpClient();
            var watch = Stopwatch.StartNew();
            // Keep changing properties throughout the measurement, so that every request is affected.
            for (; buckets < Least || watch.Elapsed < length; buckets++)
            {
                using var answer = await http.PutAsJsonAsync(
                    new Uri($"{fleet.UrlOf(0)}/buckets/tenant{buckets}/props"), new { props = new { allow_mult = false } }, cancel);
                if (!answer.IsSuccessStatusCode) throw new BenchException($"Setting the properties of bucket {buckets} returned {(int)answer.StatusCode}.");
            }
        })).With(("buckets", buckets));

        async Task<Sample> Requests(string name, Func<Task>? onMeasuring)
        {
            var report = await Load.Run(
                env, OurScenarios.Client(fleet),
                [.. RateScenarios.AtRate(env, RateScenarios.PerSecond), "--no-load", onMeasuring is null ? "false" : "true"],
                cancel, onMeasuring);
            fleet.CheckAlive();
            return Sample.Of(name, report);
        }
    }
}
