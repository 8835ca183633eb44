using System.Runtime.CompilerServices;

namespace Dynamo.Simulation.Tests;

/// <summary>The seeds of a run. <c>dynamo simulate --seed</c> uses one number for both.</summary>
/// <param name="Environment">Selects the cluster, its settings, and the kinds and rates of faults.</param>
/// <param name="Schedule">Selects the requests, the message delays, and the times and targets of faults.</param>
internal sealed record RunSeeds(ulong Environment, ulong Schedule)
{
    public SimulationEnvironment Generate(FaultProfile profile) =>
        Simulations.Generate(Environment, profile) with { Seed = Schedule };
}

/// <summary><c>mutant-seeds.txt</c>, a cache of the runs that expose the planted bugs. Thread-safe.</summary>
internal static class MutantSeeds
{
    private static readonly string[] Lines = File.ReadAllLines(PathOfFile());

    private static readonly Dictionary<string, RunSeeds> Known = Lines.Where(static line => !IsComment(line))
        .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        .ToDictionary(words => words[0], words => new RunSeeds(ulong.Parse(words[1]), ulong.Parse(words[2])));

    /// <summary>Returns the run to try first.</summary>
    public static RunSeeds Of(string entry)
    {
        lock (Known) return Known.GetValueOrDefault(entry, new RunSeeds(1, 1));
    }

    /// <summary>Writes an entry to the file, if <c>DYNAMO_UPDATE_SEEDS</c> is 1.</summary>
    public static void Record(string entry, RunSeeds seeds)
    {
        if (Environment.GetEnvironmentVariable("DYNAMO_UPDATE_SEEDS") != "1" || seeds == Of(entry)) return;
        lock (Known)
        {
            Known[entry] = seeds;
            var entries = Known.Where(static pair => Simulations.FindBug(pair.Key.Split('/')[0]) is not null)
                .Select(static pair => $"{pair.Key} {pair.Value.Environment} {pair.Value.Schedule}")
                .Order(StringComparer.Ordinal);
            File.WriteAllText(PathOfFile(), string.Join('\n', [.. Lines.Where(IsComment), .. entries, ""]));
        }
    }

    private static bool IsComment(string line) => line is "" or ['#', ..];

    private static string PathOfFile([CallerFilePath] string source = "") =>
        Path.Combine(Path.GetDirectoryName(source)!, "mutant-seeds.txt");
}
