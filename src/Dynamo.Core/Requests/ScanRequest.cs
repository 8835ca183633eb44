using System.Collections.Immutable;

namespace Dynamo.Core.Contracts;

/// <summary>A request for a page of the items of a sorted bucket in consecutive ring partitions.</summary>
/// <remarks>
/// Items are ordered by partition and then by name, with the guarantees of a <see cref="RangeReadRequest"/>. A key's
/// partition never changes, so a scan can continue on any node and after any ring change.
/// </remarks>
/// <param name="Bucket">The encoded name of the sorted bucket.</param>
/// <param name="From">The position at which the page starts.</param>
/// <param name="Last">The last partition to read.</param>
/// <param name="Limit">The most items to return, 1 to <see cref="RangeReadRequest.MaxLimit"/>.</param>
internal sealed record ScanRequest(string Bucket, ScanCursor From, PartitionId Last, int Limit) : ClientRequest
{
    /// <summary>The timeout, 1 millisecond to 1 hour, or null for the configured default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Whether to abort the pending transactions that no change log records. It is not serialized.</summary>
    /// <remarks>A copy of the bucket could otherwise have half of one, which the log cannot undo.</remarks>
    public bool AbortsUncaptured { get; init; }

    /// <summary>The eras that a conclusive scan has begun so far, by partition; null for an ordinary scan.</summary>
    /// <remarks>
    /// After a conclusive scan, no write of an item takes effect whose <see cref="EraLimit"/> was known before the
    /// first page was requested. It needs <see cref="Contracts.Eras.Level"/>, and is not serialized.
    /// </remarks>
    public ImmutableSortedDictionary<int, Ballot>? Eras { get; init; }

    /// <inheritdoc cref="RangeReadRequest.Form"/>
    public ItemForm Form { get; init; }

    /// <summary>Returns the rejection of a malformed request, otherwise null.</summary>
    /// <param name="partitions">The number of partitions in the ring.</param>
    public Outcome? Validate(int partitions) =>
        !SortedBucket.Is(Bucket)
            ? new BadRequest($"{TypedBucket.Show(Bucket)} is not a sorted bucket, so it cannot be scanned.")
        : Limit is < 1 or > RangeReadRequest.MaxLimit
            ? new BadRequest($"The limit is {Limit}; it must be 1 to {RangeReadRequest.MaxLimit}.")
        : From.Partition.Index < 0 || From.Partition.Index > Last.Index || Last.Index >= partitions
            ? new BadRequest($"{From.Partition} to {Last} is not a range within the ring's {partitions} partitions.")
        : From.After.Length >= Key.MaxNameBytes
            ? new BadRequest($"The scan starts after a name of {From.After.Length} bytes, which no sorted key has.")
        : null;
}

/// <summary>A position in the scan of a bucket.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="After">The <see cref="Key.Name"/> after which to continue, or empty for the partition's start.</param>
internal readonly record struct ScanCursor(PartitionId Partition, ReadOnlyMemory<byte> After = default);

/// <summary>The response to a <see cref="ScanRequest"/>. It may be short or empty without being the last.</summary>
/// <param name="Items">The items.</param>
/// <param name="Next">The start of the next page, or null at the end of the last partition.</param>
internal sealed record ScanPage(ImmutableArray<KeyedValue> Items, ScanCursor? Next) : Outcome
{
    /// <summary>The <see cref="ScanRequest.Eras"/> for the next page. They are not serialized.</summary>
    public ImmutableSortedDictionary<int, Ballot>? Eras { get; init; }

    /// <inheritdoc cref="RangePage.Payloads"/>
    public List<ReadOnlyMemory<byte>>? Payloads { get; init; }

    public override bool IsSuccess => true;

    public override string Sentence => $"{Payloads?.Count ?? Items.Length} items.";
}
