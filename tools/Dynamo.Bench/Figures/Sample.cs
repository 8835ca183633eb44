using Dynamo.Testing.Load;

namespace Dynamo.Bench.Figures;

/// <summary>One measurement of one round.</summary>
/// <param name="Name">The sample's name, which is the same in every round.</param>
/// <param name="Figures">Numbers by name: <see cref="OpsPerSecond"/> and others.</param>
/// <param name="Errors">Failure counts by error type.</param>
internal sealed record Sample(string Name, IReadOnlyDictionary<string, double> Figures, IReadOnlyDictionary<string, long> Errors)
{
    /// <summary>Metric names shared between scenarios and reports.</summary>
    public const string OpsPerSecond = "ops_per_second", AllP50 = "all_p50_ms", AllP99 = "all_p99_ms", AllP999 = "all_p999_ms",
        GetMean = "get_mean_ms", GetP50 = "get_p50_ms", GetP99 = "get_p99_ms", GetP999 = "get_p999_ms",
        PutMean = "put_mean_ms", PutP50 = "put_p50_ms", PutP99 = "put_p99_ms", PutP999 = "put_p999_ms", ClientMicroseconds = "client_cpu_us_per_op",
        NodesMicroseconds = "nodes_cpu_us_per_op", Processors = "processors";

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
    public static Sample Of(string name, LoadCounts counts)
    {
        List<(string, double)> figures = [(OpsPerSecond, counts.OpsPerSecond)];
        foreach (var (kind, took) in (ReadOnlySpan<(string, LoadLatencies?)>)[("all", counts.All), ("get", counts.Gets), ("put", counts.Puts)])
        {
            if (took is null) continue;
            figures.AddRange(
            [
                ($"{kind}_mean_ms", took.MeanMs), ($"{kind}_p50_ms", took.P50Ms), ($"{kind}_p90_ms", took.P90Ms), ($"{kind}_p99_ms", took.P99Ms),
                ($"{kind}_p999_ms", took.P999Ms), ($"{kind}_max_ms", took.MaxMs),
            ]);
        }

        return new Sample(name, Sorted([.. figures]), counts.Errors);
    }

    /// <summary>Formats the sample as a progress line, followed by one line for each kind of error.</summary>
    public override string ToString() => string.Join(", ", (string[])
    [
        Name, .. Figures.Where(static f => !f.Key.StartsWith("all_", StringComparison.Ordinal) || f.Key == AllP999)
            .Select(static f => FormattableString.Invariant($"{f.Key} {f.Value:0.###}")),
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
