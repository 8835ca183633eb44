using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Figure 8: the load balance of the three partitioning strategies against metadata size per node.</summary>
/// <remarks>
/// Efficiency is the mean load divided by the maximum. A node's load is the share of the ring for which it is one of
/// the N replicas, so all keys are equally popular. Strategies 1 and 2 are averaged over several random rings.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.2.
/// </remarks>
internal sealed class PartitioningEfficiency
{
    private const int N = 3;

    // A token is a 128-bit position and a node number. Strategy 3 needs only the node numbers.
    private const int TokenBytes = 16 + NodeBytes, NodeBytes = 2;

    public required ulong Seed { get; init; }

    /// <summary>The number of nodes (S).</summary>
    public int Nodes { get; init; } = 30;

    /// <summary>The number of random rings for each token count.</summary>
    public int Draws { get; init; } = 20;

    /// <summary>The numbers of tokens per node to measure for strategies 1 and 2.</summary>
    public ImmutableArray<int> Tokens { get; init; } = [2, 4, 8, 15, 32, 64, 128, 256, 512, 1024];

    /// <summary>The partition counts to measure for strategy 3.</summary>
    public ImmutableArray<int> Partitions { get; init; } = [128, 256, 512, 1024, 2048, 4096, 8192, 16384];

    /// <summary>The number of partitions for strategy 2.</summary>
    public int Q { get; init; } = 1024;

    public PaperReport Run()
    {
        ImmutableArray<Point> points = [.. ByTokens(), .. Partitions.Select(ByPlacement)];
        List<Point> Of(int strategy) => [.. points.Where(p => p.Strategy == strategy)];
        var (one, two, three) = (Of(1), Of(2), Of(3));
        var reference = three.Find(static p => p.Parameter == 4096) ?? three[^1];
        // The best that strategy 1 achieves with no more metadata than the reference partition count needs.
        var sameSize = one.Last(p => p.Bytes <= reference.Bytes || p == one[0]);
        var smallestAsGood = three.Find(p => p.Efficiency >= one[^1].Efficiency);
        var holds = reference.Efficiency >= 0.99 && sameSize.Efficiency < reference.Efficiency;
        var best = two.MaxBy(static p => p.Efficiency)!;
        return new PaperReport
        {
            Name = "fig8",
            Seed = Seed,
            Setting =
            [
                $"S = {Nodes} nodes, N = {N}; load is the part of the ring that a node serves, so all keys are equally popular.",
                $"Strategies 1 and 2: the mean of {Draws} draws of T random tokens a node; under strategy 2 the ring has Q = {Q} partitions, "
                    + "a number that the paper does not give.",
                "Strategy 3 is this system's own placement. Metadata: 18 bytes for a token, 2 for a partition's owner; "
                    + "the paper's axis has no unit, so only the ends of its curves can be compared.",
            ],
            Columns = ["strategy", "parameter", "metadata_bytes", "efficiency", "lowest", "highest"],
            Rows =
            [
                .. points.Select(static p => ImmutableArray.Create(
                    $"{p.Strategy}", $"{p.Parameter}", $"{p.Bytes}", $"{p.Efficiency:F4}", $"{p.Lowest:F4}", $"{p.Highest:F4}")),
            ],
            Comparisons =
            [
                new("strategy 1, least to most metadata", "0.52 -> 0.96", Ends(one)),
                new("strategy 2, least, best, most", "0.53 -> 0.88 -> 0.84",
                    $"{two[0].Efficiency:F2} -> {best.Efficiency:F2} -> {two[^1].Efficiency:F2}"),
                new("strategy 3, least to most metadata", "0.86 -> 0.99", Ends(three)),
                new($"strategy 3 with Q = {reference.Parameter}, {reference.Bytes} bytes", ">= 0.99 asked", $"{reference.Efficiency:F4}"),
                new($"strategy 1 with T = {sameSize.Parameter}, {sameSize.Bytes} bytes", "-", $"{sameSize.Efficiency:F4}"),
            ],
            Sentence = $"Strategy 3 reaches {reference.Efficiency:F3} with {reference.Bytes} bytes of metadata, "
                + $"where strategy 1 reaches {sameSize.Efficiency:F2}"
                + (smallestAsGood is null
                    ? "."
                    : $"; for the {one[^1].Efficiency:F2} that strategy 1 has with {one[^1].Bytes} bytes it needs {smallestAsGood.Bytes}."),
            Holds = holds,
            Chart = Chart(one, two, three, best),
        };
    }

    private static string Ends(List<Point> points) => $"{points[0].Efficiency:F2} -> {points[^1].Efficiency:F2}";

    private static CurveChart Chart(List<Point> one, List<Point> two, List<Point> three, Point best)
    {
        ChartSeries Ours(string name, int colour, List<Point> points) =>
            new(name, SeriesStyle.Line, colour, [.. points.Select(static p => ((double)p.Bytes, p.Efficiency))]);
        return new CurveChart(
            "Load balancing efficiency of three partitioning strategies (figure 8)",
            new ChartAxis("metadata at each node, bytes", 200, 1_000_000, IsLogarithmic: true),
            new ChartAxis("efficiency: mean load / highest load", 0.4, 1),
            [
                Ours("1: random tokens, ranges between them", 0, one),
                Ours("2: random tokens, equal partitions", 1, two),
                Ours("3: equal partitions, even shares (ours)", 2, three),
                new("published, strategy 1 (ends)", SeriesStyle.Rings, 0, [(one[0].Bytes, 0.52), (one[^1].Bytes, 0.96)]),
                new("published, strategy 2 (ends, best)", SeriesStyle.Rings, 1,
                    [(two[0].Bytes, 0.53), (best.Bytes, 0.88), (two[^1].Bytes, 0.84)]),
                new("published, strategy 3 (ends)", SeriesStyle.Rings, 2, [(three[0].Bytes, 0.86), (three[^1].Bytes, 0.99)]),
            ]);
    }

    // Measures strategies 1 and 2 on the same tokens.
    private IEnumerable<Point> ByTokens()
    {
        var (one, two) = (new List<Point>(), new List<Point>());
        var random = new Prng(Seed);
        foreach (var each in Tokens)
        {
            var rings = Enumerable.Range(0, Draws).Select(_ => TokenRing.Generate(Nodes, each, random)).ToList();
            one.Add(Point.Of(1, each, Nodes * each * TokenBytes, rings.Select(static ring => Efficiency(ring.Served(N)))));
            two.Add(Point.Of(2, each, Nodes * each * TokenBytes, rings.Select(ring => Efficiency(new TokenPartitions(ring, Q).Served(N)))));
        }

        return one.Concat(two);
    }

    private Point ByPlacement(int q)
    {
        var ring = Cluster.RingOf(Cluster.Founding(Nodes, q));
        var served = new double[Nodes];
        Span<int> list = stackalloc int[N];
        for (var p = 0; p < q; p++)
            foreach (var node in list[..ring.PreferenceList(new PartitionId(p), list)]) served[node]++;
        return Point.Of(3, q, q * NodeBytes, [Efficiency(served)]);
    }

    private static double Efficiency(double[] served) => served.Average() / served.Max();

    private sealed record Point(int Strategy, int Parameter, int Bytes, double Efficiency, double Lowest, double Highest)
    {
        public static Point Of(int strategy, int parameter, int bytes, IEnumerable<double> samples)
        {
            double[] all = [.. samples];
            return new Point(strategy, parameter, bytes, all.Average(), all.Min(), all.Max());
        }
    }
}

/// <summary>Strategy 1: an immutable ring divided into ranges by T random tokens per node.</summary>
/// <remarks>
/// <code>
///     t0 n2        t1 n1              t2 n2      t3 n3           A key belongs to the first token at or after it,
///   ---+-------------+------------------+----------+---> wraps    so a range is (previous token, token].
///        (t0, t1] n1     (t1, t2] n2     (t2, t3] n3
/// </code>
/// Only for comparison: the system itself partitions by strategy 3, <see cref="Placement"/> and <see cref="Ring"/>.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.2 and 6.2, strategy 1.
/// </remarks>
internal sealed class TokenRing
{
    private readonly Token[] _tokens;
    private readonly ushort[] _owners;

    /// <summary>Creates a ring from tokens.</summary>
    /// <param name="nodes">S; nodes are numbered 0..S-1.</param>
    /// <param name="tokens">Each token and the node it belongs to, in any order; 1 or more, all different.</param>
    public TokenRing(int nodes, IEnumerable<(Token Token, int Node)> tokens)
    {
        Nodes = nodes;
        (Token Token, int Node)[] sorted = [.. tokens.OrderBy(static t => t.Token)];
        Invariant.Holds(sorted.Length > 0, "A ring has at least one token.");
        _tokens = [.. sorted.Select(static t => t.Token)];
        _owners = [.. sorted.Select(static t => (ushort)t.Node)];
    }

    /// <summary>The number of nodes (S).</summary>
    public int Nodes { get; }

    /// <summary>The total number of tokens, S times T.</summary>
    public int Count => _tokens.Length;

    /// <summary>Generates a ring with <paramref name="each"/> random tokens per node.</summary>
    public static TokenRing Generate(int nodes, int each, Prng random) => new(
        nodes,
        Enumerable.Range(0, nodes * each).Select(i => (new Token(new UInt128(random.Next(), random.Next())), i % nodes)));

    /// <summary>Returns the index of the first token at or after a position, wrapping around.</summary>
    public int SuccessorOf(Token position)
    {
        var at = _tokens.AsSpan().BinarySearch(position);
        if (at < 0) at = ~at;
        return at == _tokens.Length ? 0 : at;
    }

    /// <summary>Writes the first distinct nodes clockwise from a position to <paramref name="into"/>.</summary>
    /// <returns>The number of nodes written.</returns>
    public int PreferenceList(Token position, Span<int> into) => Walk(SuccessorOf(position), into);

    /// <summary>Returns each node's share of the ring, 0..1, with <paramref name="n"/> replicas per key.</summary>
    public double[] Served(int n)
    {
        var served = new double[Nodes];
        Span<int> list = stackalloc int[n];
        for (var i = 0; i < _tokens.Length; i++)
        {
            var from = _tokens[i == 0 ? _tokens.Length - 1 : i - 1].Value;
            // Unsigned, so that the range across the wrap comes out right. A single token has all of the ring.
            var share = _tokens.Length == 1 ? 1 : (double)unchecked(_tokens[i].Value - from) / RingSize;
            foreach (var node in list[..Walk(i, list)]) served[node] += share;
        }

        return served;
    }

    private const double RingSize = 4.0 * (1UL << 63) * (1UL << 63);

    private int Walk(int at, Span<int> into)
    {
        var found = 0;
        for (var step = 0; step < _owners.Length && found < into.Length; step++)
        {
            int node = _owners[at];
            if (!into[..found].Contains(node)) into[found++] = node;
            at = at + 1 == _owners.Length ? 0 : at + 1;
        }

        return found;
    }
}

/// <summary>Strategy 2: the ring has Q equal partitions, and tokens determine only their placement.</summary>
/// <remarks>
/// A partition is held by the first N distinct nodes clockwise from its end.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.2, strategy 2.
/// </remarks>
/// <param name="Tokens">The tokens.</param>
/// <param name="Q">The number of partitions, a power of two, 8..65536.</param>
internal sealed record TokenPartitions(TokenRing Tokens, int Q)
{
    /// <summary>Writes the owners of a partition to <paramref name="into"/>.</summary>
    /// <inheritdoc cref="TokenRing.PreferenceList"/>
    public int PreferenceList(PartitionId partition, Span<int> into)
    {
        // The end of the last partition wraps around to zero.
        var end = unchecked((UInt128.MaxValue / (UInt128)Q + 1) * (UInt128)(partition.Index + 1));
        return Tokens.PreferenceList(new Token(end), into);
    }

    /// <inheritdoc cref="TokenRing.Served"/>
    public double[] Served(int n)
    {
        var served = new double[Tokens.Nodes];
        Span<int> list = stackalloc int[n];
        for (var p = 0; p < Q; p++)
            foreach (var node in list[..PreferenceList(new PartitionId(p), list)]) served[node] += 1.0 / Q;
        return served;
    }
}
