using System.Globalization;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>
/// What small keys cost in a store that has large ones as well: clusters that differ by these alone, asked in turn.
/// </summary>
internal static class NeighboursScenario
{
    private const int Nodes = 3, LargeBytes = 1 << 20, Turns = 3, LeastWarmUp = 15;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(15);

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment place, [EnumeratorCancellation] CancellationToken cancel)
    {
        List<(int Large, NodeFleet Fleet)> clusters = [];
        try
        {
            foreach (var large in place.LargeValues)
            {
                var name = string.Create(CultureInfo.InvariantCulture, $"beside-{large}");
                var own = place with
                {
                    Data = Path.Combine(place.Data, name),
                    Logs = Directory.CreateDirectory(Path.Combine(place.Logs, name)).FullName,
                };
                var fleet = await NodeFleet.Start(own, Nodes, "sqlite", cancel);
                clusters.Add((large, fleet));
                if (large > 0) yield return await Store(place, fleet, large, cancel);
                await Drive(place, fleet, Math.Max(LeastWarmUp, place.WarmUp / 2), 1, loads: true, cancel);
            }

            // What so many writes leave to be done would be done beside the others' turns.
            foreach (var (_, fleet) in clusters)
            {
                await fleet.Until(() => fleet.HasCompared(cancel), "pairs were left to be compared", cancel, Patience);
                await fleet.Until(
                    async () => await fleet.Stats(cancel) is { InFlight: 0 }, "requests, writes or hints were left",
                    cancel, Patience);
            }

            for (var turn = 0; turn < Turns; turn++)
                foreach (var (large, fleet) in clusters)
                {
                    var sample = await Drive(place, fleet, 1, place.Seconds, loads: false, cancel);
                    fleet.CheckAlive();
                    yield return sample with { Name = Beside(large) };
                }
        }
        finally
        {
            foreach (var (_, fleet) in clusters) await fleet.DisposeAsync();
        }
    }

    /// <summary>The name of the sample about small keys beside so many large ones.</summary>
    public static string Beside(int large) => $"small beside {large}";

    private static async Task<Sample> Store(BenchEnvironment place, NodeFleet fleet, int large, CancellationToken cancel)
    {
        var report = await Load.Run(
            place, OurScenarios.Client(fleet),
            [
                "--bucket", "large", "--value-bytes", $"{LargeBytes}", "--keys", $"{large}",
                "--in-flight", $"{SizesScenario.InFlight}", "--mix", "get", "--seconds", "1", "--warm-up", "0",
            ],
            cancel);
        var seconds = report.LoadSeconds ?? throw new BenchException("The load does not say how long it has written.");
        return new Sample(
            $"store {large} of 1 MiB", ("seconds", seconds),
            (SizesScenario.MebibytesPerSecond, Math.Round(large / seconds, 1)));
    }

    private static async Task<Sample> Drive(
        BenchEnvironment place, NodeFleet fleet, int warmUp, int seconds, bool loads, CancellationToken cancel) => Sample.Of(
        "small",
        await Load.Run(
            place, OurScenarios.Client(fleet),
            [
                "--in-flight", $"{SizesScenario.InFlight}", "--warm-up", $"{warmUp}", "--seconds", $"{seconds}",
                "--no-load", loads ? "false" : "true",
            ],
            cancel));
}
