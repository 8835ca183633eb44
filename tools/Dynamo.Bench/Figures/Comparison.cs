namespace Dynamo.Bench.Figures;

/// <summary>The ratio of a metric between two samples, computed within each round.</summary>
/// <param name="Of">The name of the sample under test (the numerator).</param>
/// <param name="To">The name of the baseline sample (the denominator).</param>
/// <param name="Figure">The metric's name.</param>
/// <param name="Goal">The target, or null if the comparison is informational.</param>
internal sealed record Comparison(string Of, string To, string Figure, Goal? Goal = null)
{
    /// <summary>The name prefix of samples from the --beside version.</summary>
    public const string Beside = "beside ";

    /// <summary>Returns comparisons of throughput and CPU time between the two versions.</summary>
    public static IEnumerable<Comparison> OfVersions(IEnumerable<IReadOnlyList<Sample>> rounds) =>
        from name in rounds.SelectMany(static round => round).Where(static s => s.Figures.ContainsKey(Sample.NodesMicroseconds))
            .Select(static s => s.Name).Distinct()
        where !name.StartsWith(Beside, StringComparison.Ordinal)
        from figure in (string[])[Sample.OpsPerSecond, Sample.NodesMicroseconds]
        select new Comparison(name, Beside + name, figure);

    /// <summary>The ratio of each round in which both were measured.</summary>
    public IReadOnlyList<double> Ratios(IEnumerable<IReadOnlyList<Sample>> rounds) =>
        [.. Pairs(rounds).Where(static p => p.To != 0).Select(static p => p.Of / p.To)];

    /// <summary>Evaluates the comparison. Returns null if no round has both samples.</summary>
    public ComparisonReport? Report(IReadOnlyList<IReadOnlyList<Sample>> rounds)
    {
        if (Spread.Of(Ratios(rounds)) is not { } ratio) return null;
        return new ComparisonReport(Of, To, Figure, ratio, Goal?.Description, Goal?.IsMet(ratio.Median));
    }

    private IEnumerable<(double Of, double To)> Pairs(IEnumerable<IReadOnlyList<Sample>> rounds)
    {
        // Samples that repeat within a round are compared pairwise.
        foreach (var round in rounds)
            foreach (var pair in Values(round, Of).Zip(Values(round, To))) yield return pair;
    }

    private IEnumerable<double> Values(IReadOnlyList<Sample> round, string name) =>
        round.Where(s => s.Name == name && s.Figures.ContainsKey(Figure)).Select(s => s.Figures[Figure]);
}

/// <summary>The target of a comparison.</summary>
/// <param name="Description">The goal in words.</param>
/// <param name="IsMet">Whether a median ratio meets it.</param>
internal sealed record Goal(string Description, Func<double, bool> IsMet)
{
    /// <summary>Requires a minimum ratio.</summary>
    public static Goal AtLeast(double least) =>
        new(FormattableString.Invariant($">= {least}"), ratio => ratio >= least);

    /// <summary>Requires a maximum ratio.</summary>
    public static Goal AtMost(double most) => new(FormattableString.Invariant($"<= {most}"), ratio => ratio <= most);

    /// <summary>Requires a value below the baseline.</summary>
    public static readonly Goal Lower = new("< 1", static ratio => ratio < 1);
}

/// <summary>The result of a comparison.</summary>
internal sealed record ComparisonReport(string Of, string To, string Figure, Spread Ratio, string? Goal, bool? IsMet);

/// <summary>An exclusive upper bound on the median of a sample's metric.</summary>
internal sealed record Limit(string Of, string Figure, double Below)
{
    /// <summary>Evaluates the limit. Returns null if the metric was never measured.</summary>
    public LimitReport? Report(IEnumerable<IReadOnlyList<Sample>> rounds)
    {
        var values = rounds.SelectMany(static r => r).Where(s => s.Name == Of && s.Figures.ContainsKey(Figure)).Select(s => s.Figures[Figure]);
        return Spread.Of(values) is { } seen ? new LimitReport(Of, Figure, seen, Below, seen.Median < Below) : null;
    }
}

/// <summary>The result of a limit check.</summary>
internal sealed record LimitReport(string Of, string Figure, Spread Seen, double Below, bool IsMet);
