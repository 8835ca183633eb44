using Dynamo.Testing.Load;

namespace Dynamo.Bench.Figures;

/// <summary>One measurement of one round.</summary>
/// <param name="Name">The sample's name, which is the same in every round.</param>
/// <param name="Figures">Numbers by name: <see cref="OpsPerSecond"/> and others.</param>
/// <param name="Errors">Failure counts by error type.</param>
internal sealed record Sample(string Name, IReadOnlyDictionary<string, double> Figures, IReadOnlyDictionary<string, long> Errors)
{
    /// <summary>Metric names shared between scenarios and reports.</summary>
    public const string OpsPerSecond = "ops_per_second", P50 = "p50_ms", P99 = "p99_ms", P999 = "p999_ms",
        ClientMicroseconds = "client_cpu_us_per_op", NodesMicroseconds = "nodes_cpu_us_per_op",
        Processors = "processors";

    private static readonly SortedDictionary<string, long> NoErrors = [];

    /// <summary>Creates a sample without errors.</summary>
    public Sample(string name, params ReadOnlySpan<(string Name, double Value)> figures)
        : this(name, Sorted(figures), NoErrors)
    {
    }

    /// <summary>Creates a sample from a load generator's report.</summary>
    /// <param name="name">The sample's name.</param>
    /// <param name="report">The report.</param>
    /// <param name="nodes">The CPU time that the nodes used, or null if it was not measured.</param>
    public static Sample Of(string name, LoadReport report, TimeSpan? nodes = null)
    {
        var ended = report.Measured.All?.Count ?? 0;
        var sample = Of(name, report.Measured);
        if (ended == 0) return sample;
        sample = sample.With((ClientMicroseconds, Math.Round(report.ClientCpuSeconds * 1e6 / ended, 2)));
        return nodes is { } used ? sample.With((NodesMicroseconds, Math.Round(used.TotalMicroseconds / ended, 2))) : sample;
    }

    /// <summary>Creates a sample from the operation counts and latencies of one interval.</summary>
    private static Sample Of(string name, LoadCounts counts)
    {
        List<(string, double)> figures = [(OpsPerSecond, counts.OpsPerSecond)];
        foreach (var (kind, took) in (ReadOnlySpan<(string, LoadLatencies?)>)
            [("", counts.All), ("get_", counts.Gets), ("put_", counts.Puts)])
        {
            if (took is null) continue;
            figures.AddRange(
            [
                ($"{kind}mean_ms", took.MeanMs), ($"{kind}p50_ms", took.P50Ms), ($"{kind}p90_ms", took.P90Ms),
                ($"{kind}p99_ms", took.P99Ms),
                ($"{kind}p999_ms", took.P999Ms), ($"{kind}max_ms", took.MaxMs),
            ]);
        }

        return new Sample(name, Sorted([.. figures]), counts.Errors);
    }

    /// <summary>Formats the sample as a progress line, followed by one line for each kind of error.</summary>
    public override string ToString() => string.Join(", ", (string[])
    [
        Name, .. Figures.Select(static f => FormattableString.Invariant($"{f.Key} {f.Value:0.###}")),
    ]) + string.Concat(Errors.Select(static e => $"\n    {e.Value} {e.Key}"));

    /// <summary>Returns a copy with additional metrics.</summary>
    public Sample With(params ReadOnlySpan<(string Name, double Value)> figures) =>
        this with { Figures = Sorted([.. Figures.Select(static f => (f.Key, f.Value)), .. figures]) };

    private static SortedDictionary<string, double> Sorted(ReadOnlySpan<(string Name, double Value)> figures)
    {
        var sorted = new SortedDictionary<string, double>(StringComparer.Ordinal);
        foreach (var (name, value) in figures) sorted[name] = value;
        return sorted;
    }
}
