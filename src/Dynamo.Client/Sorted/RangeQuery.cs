namespace Dynamo.Client;

/// <summary>A query of a sorted bucket: one partition key, an optional range of sort keys, and a direction.</summary>
/// <remarks>
/// <code>
/// new RangeQuery("ann")                                          // all of Ann's items
/// new RangeQuery("ann") { From = "2026-01", To = "2026-04", ExcludeTo = true }
/// new RangeQuery("ann") { StartsWith = "2026-", Descending = true }
/// </code>
/// Sort keys are ordered by their UTF-8 bytes. If both bounds and a prefix are set, a sort key must match all of them.
/// </remarks>
/// <param name="PartitionKey">The partition key, as it was passed to <see cref="SortedKey.Of"/>.</param>
public sealed record RangeQuery(string PartitionKey)
{
    /// <summary>The lower bound, or null for none. It is inclusive unless <see cref="ExcludeFrom"/> is set.</summary>
    public string? From { get; init; }

    /// <summary>The upper bound, or null for none. It is inclusive unless <see cref="ExcludeTo"/> is set.</summary>
    public string? To { get; init; }

    /// <summary>Whether the sort key that equals <see cref="From"/> is left out.</summary>
    public bool ExcludeFrom { get; init; }

    /// <summary>Whether the sort key that equals <see cref="To"/> is left out.</summary>
    public bool ExcludeTo { get; init; }

    /// <summary>The case-sensitive prefix that a sort key must have, or null for any.</summary>
    public string? StartsWith { get; init; }

    /// <summary>Whether the highest sort key comes first. <see cref="From"/> is still the lower bound.</summary>
    public bool Descending { get; init; }

    /// <summary>The number of items that a stream fetches first, if the consumer knows how many it needs.</summary>
    internal int? FirstPageSize { get; init; }
}
