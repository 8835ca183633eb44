using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A search for the terms that are nearest to a vector.</summary>
/// <param name="Bucket">The encoded name of the sorted bucket.</param>
/// <param name="Prefix">The index and the partition value.</param>
/// <param name="Metric">The index's distance function.</param>
/// <param name="Filters">For each filter of the index, the hash that a term must have, or 0 for any.</param>
/// <param name="Vector">The vector.</param>
/// <param name="Limit">The most candidates to return, 1 to <see cref="MaxLimit"/>.</param>
internal sealed record VectorQuery(
    string Bucket, VectorPrefix Prefix, VectorMetric Metric, ImmutableArray<ulong> Filters,
    ImmutableArray<float> Vector, int Limit)
{
    public const int MaxLimit = 4096;

    public VectorLayout Layout => new(Vector.Length, Metric, Filters.Length);

    /// <summary>Returns the range of the terms with the prefix.</summary>
    public IndexRange Terms() => Layout.Terms(Bucket, Prefix);

    public bool Accepts(ReadOnlySpan<byte> term)
    {
        for (var i = 0; i < Filters.Length; i++)
            if (Filters[i] != 0 && Filters[i] != VectorLayout.FilterOf(term, i)) return false;
        return true;
    }
}

/// <summary>A key's name, with the <see cref="VectorScorer.Estimate"/> of one of its terms.</summary>
internal readonly record struct VectorCandidate(ReadOnlyMemory<byte> Name, double Distance)
{
    public static readonly Comparer<VectorCandidate> NearestFirst = Comparer<VectorCandidate>.Create(static (x, y) =>
        x.Distance.CompareTo(y.Distance) is not 0 and var order ? order : x.Name.Span.SequenceCompareTo(y.Name.Span));
}
