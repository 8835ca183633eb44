using System.Globalization;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures small keys in clusters that differ only in how many large values they also store.</summary>
internal static class NeighboursScenario
{
    private const int Nodes = 3, LargeBytes = 1 << 20, Turns = 3, LeastWarmUp = 15;
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(15);

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        List<(int Large, NodeFleet Fleet)> clusters = [];
        try
        {
            foreach (var large in env.LargeValues)
            {
                var name = string.Create(CultureInfo.InvariantCulture, $"beside-{large}");
                var own = env with
                {
                    Data = Path.Combine(env.Data, name),
                    Logs = Directory.CreateDirectory(Path.Combine(env.Logs, name)).FullName,
                };
                var fleet = await NodeFleet.Start(own, Nodes, "sqlite", cancel);
                clusters.Add((large, fleet));
                if (large > 0) yield return await Store(env, fleet, large, cancel);
                await Drive(env, fleet, Math.Max(LeastWarmUp, env.WarmUp / 2), 1, loads: true, cancel);
            }

            // Let background work from preloading finish, or it would run during another cluster's measurement.
            foreach (var (_, fleet) in clusters)
            {
                await fleet.Until(() => fleet.HasCompared(cancel), "anti-entropy has not finished", cancel, MaxWait);
                await fleet.Until(
                    async () => await fleet.Stats(cancel) is { InFlight: 0 }, "requests, writes or hints are still pending",
                    cancel, MaxWait);
            }

            for (var turn = 0; turn < Turns; turn++)
                foreach (var (large, fleet) in clusters)
                {
                    var sample = await Drive(env, fleet, 1, env.Seconds, loads: false, cancel);
                    fleet.CheckAlive();
                    yield return sample with { Name = Beside(large) };
                }
        }
        finally
        {
            foreach (var (_, fleet) in clusters) await fleet.DisposeAsync();
        }
    }

    /// <summary>Returns the sample name for a number of large values.</summary>
    public static string Beside(int large) => $"small beside {large}";

    private static async Task<Sample> Store(BenchEnvironment env, NodeFleet fleet, int large, CancellationToken cancel)
    {
        var report = await Load.Run(
            env, OurScenarios.Client(fleet),
            [
                "--bucket", "large", "--value-bytes", $"{LargeBytes}", "--keys", $"{large}",
                "--in-flight", $"{SizesScenario.InFlight}", "--mix", "get", "--seconds", "1", "--warm-up", "0",
            ],
            cancel);
        var seconds = report.LoadSeconds ?? throw new BenchException("The load report has no preload time.");
        return new Sample(
            $"store {large} of 1 MiB", ("seconds", seconds),
            (SizesScenario.MebibytesPerSecond, Math.Round(large / seconds, 1)));
    }

    private static async Task<Sample> Drive(
        BenchEnvironment env, NodeFleet fleet, int warmUp, int seconds, bool loads, CancellationToken cancel) => Sample.Of(
        "small",
        await Load.Run(
            env, OurScenarios.Client(fleet),
            [
                "--in-flight", $"{SizesScenario.InFlight}", "--warm-up", $"{warmUp}", "--seconds", $"{seconds}",
                "--no-load", loads ? "false" : "true",
            ],
            cancel));
}
