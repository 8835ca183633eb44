using System.Diagnostics;
using System.Net.Http.Json;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>500 requests a second, by themselves and while each tenant of an application gets a bucket with properties of its own.</summary>
internal static class SettingsScenario
{
    private const int Nodes = 3, Least = 3_000;

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment place, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(place, Nodes, "sqlite", cancel);
        yield return await Requests("calm before settings", null);
        var (buckets, length) = (0, TimeSpan.FromSeconds(place.LongSeconds));
        yield return (await Requests("settings", async () =>
        {
            using var http = new HttpClient();
            var watch = Stopwatch.StartNew();
            // For as long as is measured, so that no request has the nodes to itself.
            for (; buckets < Least || watch.Elapsed < length; buckets++)
            {
                using var answer = await http.PutAsJsonAsync(
                    new Uri($"{fleet.UrlOf(0)}/buckets/tenant{buckets}/props"), new { props = new { allow_mult = false } }, cancel);
                if (!answer.IsSuccessStatusCode) throw new BenchException($"The properties of bucket {buckets} are answered {(int)answer.StatusCode}.");
            }
        })).With(("buckets", buckets));

        async Task<Sample> Requests(string name, Func<Task>? onMeasuring)
        {
            var report = await Load.Run(
                place, OurScenarios.Client(fleet),
                [.. RateScenarios.AtRate(place, RateScenarios.PerSecond), "--no-load", onMeasuring is null ? "false" : "true"],
                cancel, onMeasuring);
            fleet.CheckAlive();
            return Sample.Of(name, report);
        }
    }
}
