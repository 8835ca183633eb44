using System.Globalization;

namespace Dynamo.Cli.Bench;

/// <summary>The kind of a benchmark operation.</summary>
internal enum BenchOperation
{
    /// <summary>Reads a key.</summary>
    Get,

    /// <summary>Writes a key.</summary>
    Put,

    /// <summary>Reads a key, then writes it with that context. Both count as one operation.</summary>
    ReadThenPut,
}

/// <summary>A workload: the proportions of its kinds of operation.</summary>
/// <param name="Name">The name on the command line.</param>
/// <param name="Gets">The share of gets, 0..1; the rest are <paramref name="Other"/>.</param>
/// <param name="Other">The kind of the remaining operations.</param>
/// <param name="Description">A description.</param>
/// <remarks>A, B, C and F are the workloads of YCSB (Cooper et al., SoCC 2010).</remarks>
internal sealed record Mix(string Name, double Gets, BenchOperation Other, string Description)
{
    /// <summary>All workloads.</summary>
    public static readonly IReadOnlyList<Mix> All =
    [
        new("a", 0.5, BenchOperation.Put, "half gets, half puts"),
        new("b", 0.95, BenchOperation.Put, "95 % gets, 5 % puts"),
        new("c", 1, BenchOperation.Get, "gets, after a load"),
        new("f", 0.5, BenchOperation.ReadThenPut, "half gets, half get-then-put with the context read"),
        new("get", 1, BenchOperation.Get, "gets only"),
        new("put", 0, BenchOperation.Put, "puts only"),
    ];

    /// <summary>Returns the workload with a name; null if there is none.</summary>
    public static Mix? Find(string name) =>
        All.FirstOrDefault(mix => string.Equals(mix.Name, name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Chooses the kind of the next operation.</summary>
    public BenchOperation Next(Random random) => random.NextDouble() < Gets ? BenchOperation.Get : Other;
}

/// <summary>Parses the phases in <c>--rate</c>, such as "2000" or "2000:10,8000:60,2000:20".</summary>
internal static class BenchPhaseParser
{
    /// <summary>Returns the phases, starting with the warm-up.</summary>
    /// <param name="rate">The option's value; null for a closed loop.</param>
    /// <param name="seconds">The duration of a phase that does not specify one.</param>
    /// <param name="warmUp">The seconds of warm-up, at the first phase's rate; 0 for none.</param>
    /// <exception cref="CommandFailure">The value is malformed.</exception>
    public static IReadOnlyList<BenchPhase> Parse(string? rate, int seconds, int warmUp)
    {
        List<BenchPhase> phases = [];
        if (rate is null) phases.Add(new BenchPhase(0, TimeSpan.FromSeconds(seconds)));
        foreach (var part in rate?.Split(',', StringSplitOptions.TrimEntries) ?? [])
        {
            var colon = part.IndexOf(':');
            var length = seconds;
            var perSecond = colon < 0 ? part : part[..colon];
            if (!double.TryParse(perSecond, CultureInfo.InvariantCulture, out var number) || number is not (> 0 and <= 1_000_000)
                || (colon >= 0 && !(int.TryParse(part[(colon + 1)..], CultureInfo.InvariantCulture, out length) && length is > 0 and <= 86_400)))
            {
                throw UsageError(
                    $"'{part}' is not a rate such as 2000 or 2000:60 "
                    + "(operations per second, at most 1000000, and seconds).");
            }

            phases.Add(new BenchPhase(number, TimeSpan.FromSeconds(length)));
        }

        if (warmUp > 0) phases.Insert(0, new BenchPhase(phases[0].Rate, TimeSpan.FromSeconds(warmUp), IsWarmUp: true));
        return phases;
    }
}
