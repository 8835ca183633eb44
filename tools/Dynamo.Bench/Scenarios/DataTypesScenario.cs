using System.Runtime.CompilerServices;
using System.Text.Json;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>
/// A set of 10,000 elements and a map of 1,000 fields: three nodes on SQLite, each a process, beside
/// Akka.DistributedData on three nodes in one process, which keeps them in memory. Then what a read costs of sets of any
/// size, and what others wait for it.
/// </summary>
internal static class DataTypesScenario
{
    /// <summary>The names of the two samples.</summary>
    public const string Ours = "data-types", Theirs = "data-types ddata";

    /// <summary>The names of their figures.</summary>
    public const string SetAdd = "set_add_ms", SetRead = "set_read_ms", MapSet = "map_set_ms", MapRead = "map_read_ms",
        Bytes = "bytes_per_element", Things = "things";

    private const int Nodes = 3, Large = 100_000, WarmUp = 8;

    // Their elements, and how many there are.
    private static readonly (int Elements, int Sets)[] Sets = [(1_000, 25), (3, 25_000)];

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment place, [EnumeratorCancellation] CancellationToken cancel)
    {
        yield return await Measure(place, Theirs, [], cancel);
        await using (var fleet = await NodeFleet.Start(place, Nodes, "sqlite", cancel))
        {
            var sample = await Measure(place, Ours, ["--contacts", fleet.Contacts], cancel);
            fleet.CheckAlive();
            // A store that was closed in order is one file, without what waits to be moved into it.
            yield return sample.With((Bytes, Math.Round(await fleet.Stop() / Nodes / sample.Figures[Things], 1)));
        }

        await using var many = await NodeFleet.Start(place, Nodes, "sqlite", cancel);
        foreach (var (elements, sets) in Sets)
        {
            string[] reading = [.. Reading($"sets{elements}", elements, sets), "--in-flight", $"{SizesScenario.InFlight}"];
            await Write(place, many, reading, cancel);
            yield return await Load.Measure(
                place, $"sets of {elements}, {sets} of them", many, OurScenarios.Client(many), [.. reading, "--no-load", "true"], cancel);
        }

        yield return await BesideLarge(place, many, cancel);
    }

    // Gets of values in the partition of a set that is read all the time.
    private static async Task<Sample> BesideLarge(BenchEnvironment place, NodeFleet fleet, CancellationToken cancel)
    {
        string[] large = [.. Reading("large", Large, 1), "--in-flight", "1"];
        await Write(place, fleet, large, cancel);
        var reads = Load.Run(
            place, OurScenarios.Client(fleet), [.. large, "--no-load", "true", "--seconds", $"{place.Seconds + (2 * WarmUp)}"], cancel, log: "large");
        var sample = await Load.Measure(
            place, $"gets beside reads of {Large} elements", fleet, OurScenarios.Client(fleet),
            ["--beside", "large", "--keys", "100", "--mix", "get", "--rate", "200", "--warm-up", $"{WarmUp}"], cancel);
        var report = await reads;
        return sample.With(("large_read_p50_ms", report.Measured.All!.P50Ms));
    }

    // As long as one node has hints for another it tells no digest of a set that it has at hand.
    private static async Task Write(BenchEnvironment place, NodeFleet fleet, string[] load, CancellationToken cancel)
    {
        await Load.Run(place, OurScenarios.Client(fleet), [.. load, "--seconds", "1"], cancel);
        await fleet.Until(async () => await fleet.Stats(cancel) is { InFlight: 0 }, "writes or hints were left", cancel);
    }

    private static string[] Reading(string bucket, int elements, int sets) =>
        ["--bucket", bucket, "--elements", $"{elements}", "--keys", $"{sets}", "--mix", "get", "--warm-up", $"{WarmUp}"];

    private static async Task<Sample> Measure(BenchEnvironment place, string name, string[] options, CancellationToken cancel)
    {
        await using var process = ChildProcess.Start(
            name.Replace(' ', '-'), place,
            [place.Programs.Load, "data-types", "--seconds", $"{place.Seconds}", .. options]);
        var line = await process.Line(static said => said.StartsWith('{'), Load.Patience, cancel);
        var figures = JsonSerializer.Deserialize<Dictionary<string, double>>(line)!;
        return new Sample(name, [.. figures.Select(static figure => (figure.Key, figure.Value))]);
    }
}
