using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>The results of an experiment, alongside the published ones.</summary>
public sealed record PaperReport
{
    /// <summary>The experiment's name.</summary>
    public required string Name { get; init; }

    /// <summary>The random seed.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The setup, as sentences: sizes, distributions, and differences from the paper.</summary>
    public required ImmutableArray<string> Setting { get; init; }

    /// <summary>The names of the columns of <see cref="Rows"/>, each a word.</summary>
    public required ImmutableArray<string> Columns { get; init; }

    /// <summary>The data, in the order of <see cref="Columns"/>. Only vector clocks contain commas.</summary>
    public required ImmutableArray<ImmutableArray<string>> Rows { get; init; }

    /// <summary>The headline figures, compared with the paper's.</summary>
    public required ImmutableArray<PaperComparison> Comparisons { get; init; }

    /// <summary>A one-sentence conclusion.</summary>
    public required string Sentence { get; init; }

    /// <summary>Whether the results confirm the claim under test.</summary>
    public required bool Holds { get; init; }

    /// <summary>A chart of the results.</summary>
    public required PaperChart Chart { get; init; }

    /// <summary>Returns the rows as CSV with a header line, ending in a line feed.</summary>
    public string ToCsv()
    {
        var lines = Rows.Select(static row => string.Join(',', row.Select(Quote))).Prepend(string.Join(',', Columns));
        return string.Join('\n', lines) + "\n";
    }

    private static string Quote(string cell) => cell.Contains(',') ? $"\"{cell}\"" : cell;
}

/// <summary>A published figure and the corresponding measurement.</summary>
/// <param name="What">The quantity, with its unit.</param>
/// <param name="Published">The published figure; "-" when there is none.</param>
/// <param name="Ours">The figure measured here.</param>
public sealed record PaperComparison(string What, string Published, string Ours);

/// <summary>One of the paper's experiments, reproduced on this system.</summary>
/// <param name="Name">The name used on the command line, such as fig3 or table2.</param>
/// <param name="Sentence">A one-line description.</param>
/// <param name="Run">Runs the experiment. The same seed gives the same report.</param>
/// <remarks>
/// Source: DeCandia et al., Dynamo (SOSP 2007); "pbs" is Bailis et al., Probabilistically Bounded Staleness (VLDB 2012).
/// </remarks>
public sealed record PaperExperiment(string Name, string Sentence, Func<ulong, PaperReport> Run)
{
    /// <summary>All experiments, in the paper's order.</summary>
    public static IReadOnlyList<PaperExperiment> All { get; } =
    [
        new("fig3", "how the versions of one object evolve", static seed => new VersionEvolution { Seed = seed }.Run()),
        new("fig5", "how much a write buffer reduces the tail latency of writes",
            static seed => new WriteBuffer { Seed = seed }.Run()),
        new("fig6", "how many nodes are out of balance in the course of a day",
            static seed => new LoadImbalance { Seed = seed }.Run()),
        new("fig8", "how evenly three ways of partitioning spread load, by the metadata they need",
            static seed => new PartitioningEfficiency { Seed = seed }.Run()),
        new("table2", "client-driven coordination compared with coordination by a random node",
            static seed => new CoordinationCost { Seed = seed }.Run()),
        new("pbs", "how soon a read with R = W = 1 sees a write: predicted from latencies, and measured",
            static seed => new BoundedStaleness { Seed = seed }.Run()),
    ];

    /// <summary>Returns the experiment with this name, or null if there is none.</summary>
    public static PaperExperiment? Find(string name) => All.FirstOrDefault(experiment => experiment.Name == name);
}

/// <summary>The data of a report's chart, independent of how it is rendered.</summary>
/// <param name="Title">The one-line title.</param>
public abstract record PaperChart(string Title);

/// <summary>A line chart.</summary>
/// <param name="Title">The one-line title.</param>
/// <param name="X">The horizontal axis.</param>
/// <param name="Y">The vertical axis.</param>
/// <param name="Series">The series, in drawing order.</param>
public sealed record CurveChart(string Title, ChartAxis X, ChartAxis Y, ImmutableArray<ChartSeries> Series) : PaperChart(Title);

/// <summary>A grouped bar chart whose axis starts at zero.</summary>
/// <param name="Title">The one-line title.</param>
/// <param name="Unit">The unit of the values.</param>
/// <param name="Names">The labels of the bars in each group, in order.</param>
/// <param name="Groups">The groups, each with one value for each name.</param>
public sealed record BarChart(
    string Title, string Unit, ImmutableArray<string> Names, ImmutableArray<(string Name, ImmutableArray<double> Values)> Groups)
    : PaperChart(Title);

/// <summary>A graph of versions and their ancestry.</summary>
/// <param name="Title">The one-line title.</param>
/// <param name="Versions">The versions, parents before children.</param>
public sealed record VersionChart(string Title, ImmutableArray<ChartVersion> Versions) : PaperChart(Title);

/// <summary>A chart axis.</summary>
/// <param name="Label">The label, with its unit.</param>
/// <param name="From">The minimum.</param>
/// <param name="To">The maximum, greater than <paramref name="From"/>.</param>
/// <param name="IsLogarithmic">Whether the scale is logarithmic, in which case both bounds are positive.</param>
public sealed record ChartAxis(string Label, double From, double To, bool IsLogarithmic = false);

/// <summary>A data series.</summary>
/// <param name="Name">The name in the legend.</param>
/// <param name="Style">The drawing style.</param>
/// <param name="Colour">The palette index, 0..5. Related series share one.</param>
/// <param name="Points">The points, in ascending order of X.</param>
public sealed record ChartSeries(string Name, SeriesStyle Style, int Colour, ImmutableArray<(double X, double Y)> Points);

/// <summary>The drawing style of a series.</summary>
public enum SeriesStyle
{
    /// <summary>A line through its points.</summary>
    Line,

    /// <summary>A dashed line, for published or target values.</summary>
    Broken,

    /// <summary>A hollow circle at each point.</summary>
    Rings,

    /// <summary>A pale area below its points.</summary>
    Area,
}

/// <summary>One version of an object.</summary>
/// <param name="Name">The name in the paper, such as D1.</param>
/// <param name="Clock">Its vector clock.</param>
/// <param name="Note">A caption that names its coordinator.</param>
/// <param name="Column">0..2: left, middle, right.</param>
/// <param name="Row">0 at the top.</param>
/// <param name="Parents">The names of its direct ancestors.</param>
public sealed record ChartVersion(
    string Name, string Clock, string Note, int Column, int Row, ImmutableArray<string> Parents);

/// <summary>Random distributions that <see cref="Prng"/> does not provide.</summary>
internal static class RandomDistributions
{
    /// <summary>Returns a uniformly distributed number in (0, 1].</summary>
    public static double Unit(Prng random) => ((random.Next() >> 11) + 1) * (1.0 / (1UL << 53));

    /// <summary>Returns an exponentially distributed number with the given mean.</summary>
    public static double Exponential(Prng random, double mean) => -mean * Math.Log(Unit(random));
}

/// <summary>A one-way latency distribution as fitted by Bailis et al.: Pareto with an exponential tail.</summary>
/// <remarks>Source: Bailis et al., Probabilistically Bounded Staleness for Practical Partial Quorums (VLDB 2012), table 3.</remarks>
/// <param name="Body">The weight of the Pareto distribution, 0..1.</param>
/// <param name="Scale">The Pareto minimum, in milliseconds.</param>
/// <param name="Shape">The Pareto exponent.</param>
/// <param name="Rate">The rate of the exponential distribution, per millisecond.</param>
internal sealed record Latency(double Body, double Scale, double Shape, double Rate)
{
    /// <summary>Samples a latency, in microseconds.</summary>
    public long Sample(Prng random)
    {
        var isBody = random.Chance(Body);
        return (long)(1000 * (isBody ? Scale * Math.Pow(RandomDistributions.Unit(random), -1 / Shape) : RandomDistributions.Exponential(random, 1 / Rate)));
    }
}

/// <summary>The latency distributions of one environment in the staleness experiment.</summary>
/// <param name="Name">The name in the report.</param>
/// <param name="Write">The latency of a write to a replica (W).</param>
/// <param name="Other">The latency of an acknowledgment, a read request and a read response (A, R, S).</param>
/// <param name="SyncMilliseconds">The mean sync time; 0 if <paramref name="Write"/> includes it.</param>
/// <param name="Published">The published time to 99.9% consistency, in milliseconds; null if there is none.</param>
internal sealed record StalenessScenario(string Name, Latency Write, Latency Other, double SyncMilliseconds, double? Published)
{
    private static readonly Latency Ssd = new(0.9122, 0.235, 10, 1.66);

    /// <summary>The published environments, and one that models syncs separately from network latency.</summary>
    public static IReadOnlyList<StalenessScenario> All { get; } =
    [
        new("LNKD-SSD", Ssd, Ssd, 0, 1.85),
        new("LNKD-DISK", new Latency(0.38, 1.05, 1.51, 0.183), Ssd, 0, 45.5),
        new("YMMR", new Latency(0.939, 3, 3.35, 0.0028), new Latency(0.982, 1.5, 3.8, 0.0217), 0, 1364),
        new("SYNC", Ssd, Ssd, 2, null),
    ];
}
