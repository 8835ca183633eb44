using System.Collections.Immutable;

namespace Dynamo.Core.Contracts;

/// <summary>A request for a page of the items of one partition key, in the order of their sort keys.</summary>
/// <remarks>
/// Each item is read linearizably, and none that exists throughout the read is missed. A page is not a snapshot.
/// </remarks>
/// <param name="Partition">Any key with the partition key. Its sort key is ignored.</param>
/// <param name="Range">The sort keys to read, and the direction.</param>
/// <param name="Limit">The most items to return, 1 to <see cref="MaxLimit"/>.</param>
internal sealed record RangeReadRequest(Key Partition, SortRange Range, int Limit) : ClientRequest
{
    public const int MaxLimit = 1000;

    /// <summary>The size of the values at which a page ends. Its last value may exceed it.</summary>
    public const int PageBytes = 1 << 20;

    /// <summary>The timeout, 1 millisecond to 1 hour, or null for the configured default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The form in which the items are returned. It is not serialized.</summary>
    public ItemForm Form { get; init; }

    /// <summary>Returns the rejection of a malformed request, otherwise null.</summary>
    public Outcome? Validate() =>
        !Partition.IsSorted
            ? new BadRequest($"{TypedBucket.Show(Partition.Bucket)} is not a sorted bucket, so it has no ranges.")
        : Partition.ValidateSorted() is { } error ? new BadRequest(error.Message)
        : Limit is < 1 or > MaxLimit ? new BadRequest($"The limit is {Limit}; it must be 1 to {MaxLimit}.")
        : Math.Max(Range.From.Length, Range.To?.Length ?? 0) is > SortRange.MaxBoundBytes and var bytes
            ? new BadRequest($"A bound has {bytes} bytes; a sort key has at most {SortedBucket.MaxSortKeyBytes}.")
        : null;
}

/// <summary>The forms in which a page can have its items.</summary>
internal enum ItemForm
{
    /// <summary>A <see cref="KeyedValue"/>.</summary>
    Whole,

    /// <summary>A <see cref="KeyedValue"/> without a context.</summary>
    WithoutContext,

    /// <summary>Only the <see cref="RangePage.Payloads">payload</see>.</summary>
    Payload,
}

/// <summary>An interval of sort keys, which are compared as unsigned bytes, and the direction to read it in.</summary>
/// <param name="From">The inclusive lower bound. Empty means the first item.</param>
/// <param name="To">The exclusive upper bound, or null for none.</param>
/// <param name="IsDescending">Whether to begin with the highest sort key.</param>
internal sealed record SortRange(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte>? To, bool IsDescending = false)
{
    /// <summary>The longest bound, which is the <see cref="Successor"/> of the longest sort key.</summary>
    public const int MaxBoundBytes = SortedBucket.MaxSortKeyBytes + 1;

    public static readonly SortRange All = new(default, null);

    /// <summary>Returns the range of the sort keys that start with a prefix.</summary>
    public static SortRange WithPrefix(ReadOnlySpan<byte> prefix)
    {
        var end = prefix.TrimEnd(byte.MaxValue).ToArray();
        if (end.Length == 0) return new SortRange(prefix.ToArray(), null);
        end[^1]++;
        return new SortRange(prefix.ToArray(), end);
    }

    /// <summary>Returns the lowest bound above a sort key, for an exclusive start or an inclusive end.</summary>
    public static byte[] Successor(ReadOnlySpan<byte> sortKey) => [.. sortKey, 0];

    public bool Contains(ReadOnlySpan<byte> sortKey) =>
        sortKey.SequenceCompareTo(From.Span) >= 0 && (To is not { } to || sortKey.SequenceCompareTo(to.Span) < 0);

    /// <summary>Returns the part of the range that is read after one of its sort keys.</summary>
    public SortRange After(ReadOnlySpan<byte> sortKey) =>
        IsDescending ? this with { To = sortKey.ToArray() } : this with { From = Successor(sortKey) };

    /// <summary>Returns the part of the range that is read up to and including one of its sort keys.</summary>
    public SortRange Through(ReadOnlySpan<byte> sortKey) =>
        IsDescending ? this with { From = sortKey.ToArray() } : this with { To = Successor(sortKey) };
}

/// <summary>The response to a <see cref="RangeReadRequest"/>. It may be short or empty without being the last.</summary>
/// <param name="Items">The items in the requested order.</param>
/// <param name="ContinueAfter">The sort key to pass to <see cref="SortRange.After"/>, or null at the end.</param>
internal sealed record RangePage(ImmutableArray<KeyedValue> Items, ReadOnlyMemory<byte>? ContinueAfter) : Outcome
{
    /// <summary>The values without their terms, which replace the items for <see cref="ItemForm.Payload"/>.</summary>
    /// <remarks>They share their arrays, so keeping a few can retain the whole page. They are not serialized.</remarks>
    public List<ReadOnlyMemory<byte>>? Payloads { get; init; }

    public override bool IsSuccess => true;

    public override string Sentence => $"{Payloads?.Count ?? Items.Length} items.";
}

/// <summary>An item of a <see cref="RangePage"/>, with the result that a get of its key would have.</summary>
internal readonly record struct KeyedValue(Key Key, Found Found);
