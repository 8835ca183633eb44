using System.Globalization;
using Dynamo.Bench.Figures;
using static Dynamo.Bench.Scenarios.Peers.PeersOptions;
using static Dynamo.Bench.Scenarios.Peers.PeersScenario;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>The targets of the peers scenario, and its results as a table with one column per store.</summary>
internal static class PeersTable
{
    private const int TitleWidth = 44, ColumnWidth = 9;
    private const string CpuTitle = "  server CPU per request (us)";

    private static readonly Line[] Lines =
    [
        new("Half reads, half writes (ops/s)", Mixed, Sample.OpsPerSecond, "0"),
        new("  p99 (ms)", Mixed, Sample.AllP99, "0.0"),
        new(CpuTitle, Mixed, Sample.NodesMicroseconds, "0"),
        new("Overwrites (ops/s)", Puts, Sample.OpsPerSecond, "0"),
        new(CpuTitle, Puts, Sample.NodesMicroseconds, "0"),
        new("Reads, with R=2 (ops/s)", Gets, Sample.OpsPerSecond, "0"),
        new(CpuTitle, Gets, Sample.NodesMicroseconds, "0"),
        new("Reads, with R=1 (ops/s)", GetsOfOne, Sample.OpsPerSecond, "0"),
        new(CpuTitle, GetsOfOne, Sample.NodesMicroseconds, "0"),
        new("KB per replica for an insert", Insert, WriteMeter.KilobytesPerPut, "0.0"),
        new("KB per replica for an overwrite", Overwrite, WriteMeter.KilobytesPerPut, "0.0"),
        new("The same with a single writer", SingleWriter, WriteMeter.KilobytesPerPut, "0.0"),
        new("Reads of 1 MB, 8 in flight (ops/s)", Reads, Sample.OpsPerSecond, "0"),
    ];

    // Each is the minimum ratio of this build's throughput in a row to that of a peer.
    private static readonly (string Row, string Peer, string PeerRow, double Ratio)[] ThroughputGoals =
    [
        (Mixed, Etcd, Mixed, 2.5), (Mixed, Valkey, Mixed, 1), (Puts, Valkey, Puts, 1), (GetsOfOne, Valkey, Gets, 0.8),
        (Reads, Mongo, Reads, 1),
    ];

    /// <summary>The targets for bytes written.</summary>
    public static IEnumerable<Limit> Limits =>
    [
        new(SampleName(Insert, Ours), WriteMeter.KilobytesPerPut, 8),
        new(SampleName(Overwrite, Ours), WriteMeter.KilobytesPerPut, 8),
        new(SampleName(SingleWriter, Ours), WriteMeter.KilobytesPerPut, 16),
    ];

    /// <summary>Returns the ratios to the other stores and to each --beside build, with their targets.</summary>
    public static IEnumerable<Comparison> Comparisons(int otherBuilds) =>
    [
        .. ThroughputGoals.Select(static goal => new Comparison(
            SampleName(goal.Row, Ours), SampleName(goal.PeerRow, goal.Peer), Sample.OpsPerSecond,
            Goal.AtLeast(goal.Ratio))),
        Ratio(Mixed, Ours, Etcd, Sample.AllP99, Goal.Lower),
        Ratio(Gets, Ours, Valkey, Sample.OpsPerSecond),
        Ratio(Mixed, Tls, Ours, Sample.OpsPerSecond),
        .. Enumerable.Range(1, otherBuilds).Select(Beside).SelectMany(static build => (Comparison[])
        [
            Ratio(Mixed, Tls, build, Sample.OpsPerSecond, Goal.AtLeast(0.85)),
            Ratio(Mixed, Ours, build, Sample.AllP99),
            .. ((string[])[Mixed, Puts, Gets, GetsOfOne, Reads])
                .Select(row => Ratio(row, Ours, build, Sample.OpsPerSecond)),
        ]),
    ];

    /// <summary>Formats the medians of a report. Returns no lines if the scenario was not run.</summary>
    public static IEnumerable<string> Describe(BenchReport report, IReadOnlyList<string> otherBuilds)
    {
        var builds = Enumerable.Range(1, otherBuilds.Count).Select(Beside).ToList();
        var stores = AllStores.Concat(builds)
            .Where(store => AllRows.Any(row => report.Summary.ContainsKey(SampleName(row, store)))).ToList();
        if (stores.Count == 0) yield break;
        yield return "";
        yield return Row("Medians of all turns", stores, "Target");
        foreach (var line in Lines)
        {
            var cells = stores.ConvertAll(store => Format(Median(store, line), line.Format));
            if (line.Title == CpuTitle && cells.TrueForAll(static cell => cell.Length == 0)) continue;
            yield return Row(line.Title, cells, string.Join("; ", Targets(report, line))).TrimEnd();
            var part = line with { Figure = WriteMeter.DeferredKilobytesPerPut };
            var deferred = stores.ConvertAll(store => Format(Median(store, part), part.Format));
            if (line.Figure == WriteMeter.KilobytesPerPut && deferred.Exists(static cell => cell.Length > 0))
                yield return Row("  of which after the load", deferred, "").TrimEnd();
        }

        var tls = report.Comparisons.Where(static c => c.Of == SampleName(Mixed, Tls)).ToList();
        var ratios = stores.Select(store => Format(TlsRelativeTo(store)?.Ratio.Median, "0.00"));
        var verdicts = builds.Select(build => $"0.85 of {build}: {Verdict(TlsRelativeTo(build)?.IsMet)}");
        var target = string.Join("; ", verdicts.DefaultIfEmpty($"0.85 of a --beside build: {Verdict(null)}"));
        yield return Row("Mixed ops/s of tls, relative to this column", ratios, target);
        foreach (var (name, path) in builds.Zip(otherBuilds)) yield return $"{name}: {path}";

        ComparisonReport? TlsRelativeTo(string store) => tls.Find(c => c.To == SampleName(Mixed, store));

        double? Median(string store, Line line) => report.MedianOf(SampleName(line.Row, store), line.Figure);
    }

    // Describes each target of a line, with its verdict.
    private static IEnumerable<string> Targets(BenchReport report, Line line)
    {
        var subject = (SampleName(line.Row, Ours), line.Figure);
        foreach (var limit in Limits.Where(l => (l.Of, l.Figure) == subject))
            yield return $"below {Format(limit.Below, "0")}: {Verdict(limit.Report(report.Rounds)?.IsMet)}";
        foreach (var comparison in Comparisons(otherBuilds: 0).Where(c => (c.Of, c.Figure) == subject))
        {
            if (comparison.Goal is not { } goal) continue;
            var peer = comparison.To.Split(' ')[^1];
            yield return $"ratio to {peer} {goal.Description}: {Verdict(comparison.Report(report.Rounds)?.IsMet)}";
        }
    }

    private static Comparison Ratio(string row, string of, string to, string figure, Goal? goal = null) =>
        new(SampleName(row, of), SampleName(row, to), figure, goal);

    private static string Row(string title, IEnumerable<string> cells, string target) =>
        $"{title,-TitleWidth}{string.Concat(cells.Select(static cell => cell.PadLeft(ColumnWidth)))}  {target}";

    private static string Format(double? value, string format) =>
        value?.ToString(format, CultureInfo.InvariantCulture) ?? "";

    private static string Verdict(bool? isMet) => isMet switch
    {
        true => "met",
        false => "missed",
        null => "not measured",
    };

    private sealed record Line(string Title, string Row, string Figure, string Format);
}
