using System.Runtime.CompilerServices;
using System.Text.Json;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>
/// Compares a set of 10,000 elements and a map of 1,000 fields on three SQLite node processes with in-memory
/// Akka.DistributedData (three nodes in one process). Also measures reads of sets of various sizes and their effect on
/// other requests.
/// </summary>
internal static class DataTypesScenario
{
    /// <summary>The names of the two samples.</summary>
    public const string Ours = "data-types", Theirs = "data-types ddata";

    /// <summary>The names of their figures.</summary>
    public const string SetAdd = "set_add_ms", SetRead = "set_read_ms", MapSet = "map_set_ms", MapRead = "map_read_ms",
        Bytes = "bytes_per_element", Things = "things";

    private const int Nodes = 3, Large = 100_000, WarmUp = 8;

    // Elements per set, and the number of such sets.
    private static readonly (int Elements, int Sets)[] Sets = [(1_000, 25), (3, 25_000)];

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        yield return await Measure(env, Theirs, [], cancel);
        await using (var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel))
        {
            var sample = await Measure(env, Ours, ["--contacts", fleet.Contacts], cancel);
            fleet.CheckAlive();
            // After a clean shutdown the write-ahead log has been checkpointed, so the size is that of the data alone.
            yield return sample.With((Bytes, Math.Round(await fleet.Stop() / Nodes / sample.Figures[Things], 1)));
        }

        await using var many = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        foreach (var (elements, sets) in Sets)
        {
            string[] reading = [.. Reading($"sets{elements}", elements, sets), "--in-flight", $"{SizesScenario.InFlight}"];
            await Write(env, many, reading, cancel);
            yield return await Load.Measure(
                env, $"sets of {elements}, {sets} of them", many, OurScenarios.Client(many), [.. reading, "--no-load", "true"], cancel);
        }

        yield return await BesideLarge(env, many, cancel);
    }

    // Measures gets of plain values in the partition of a set that is read continuously.
    private static async Task<Sample> BesideLarge(BenchEnvironment env, NodeFleet fleet, CancellationToken cancel)
    {
        string[] large = [.. Reading("large", Large, 1), "--in-flight", "1"];
        await Write(env, fleet, large, cancel);
        var reads = Load.Run(
            env, OurScenarios.Client(fleet), [.. large, "--no-load", "true", "--seconds", $"{env.Seconds + (2 * WarmUp)}"], cancel, log: "large");
        var sample = await Load.Measure(
            env, $"gets beside reads of {Large} elements", fleet, OurScenarios.Client(fleet),
            ["--beside", "large", "--keys", "100", "--mix", "get", "--rate", "200", "--warm-up", $"{WarmUp}"], cancel);
        var report = await reads;
        return sample.With(("large_read_p50_ms", report.Measured.All!.P50Ms));
    }

    // A node that holds hints for another does not respond with digests of cached sets.
    private static async Task Write(BenchEnvironment env, NodeFleet fleet, string[] load, CancellationToken cancel)
    {
        await Load.Run(env, OurScenarios.Client(fleet), [.. load, "--seconds", "1"], cancel);
        await fleet.Until(async () => await fleet.Stats(cancel) is { InFlight: 0 }, "writes or hints are still pending", cancel);
    }

    private static string[] Reading(string bucket, int elements, int sets) =>
        ["--bucket", bucket, "--elements", $"{elements}", "--keys", $"{sets}", "--mix", "get", "--warm-up", $"{WarmUp}"];

    private static async Task<Sample> Measure(BenchEnvironment env, string name, string[] options, CancellationToken cancel)
    {
        await using var process = ChildProcess.Start(
            name.Replace(' ', '-'), env,
            [env.Programs.Load, "data-types", "--seconds", $"{env.Seconds}", .. options]);
        var line = await process.Line(static output => output.StartsWith('{'), Load.MaxWait, cancel);
        var figures = JsonSerializer.Deserialize<Dictionary<string, double>>(line)!;
        return new Sample(name, [.. figures.Select(static figure => (figure.Key, figure.Value))]);
    }
}
