namespace Dynamo.Core.Replication;

/// <summary>A store that can read records together with their keys, without skipping corrupt ones.</summary>
/// <remarks>It is separate from <see cref="INodeStore"/>, because an internal member would break its proxies.</remarks>
internal interface IRowScanner
{
    /// <inheritdoc cref="RowScans.ScanAll"/>
    IReadOnlyList<(Key Key, StoredRecord? Stored)> ScanAll(PartitionId partition, Key after, int limit, int? valueBytes);

    /// <inheritdoc cref="RowScans.ScanBetween"/>
    List<(Key Key, StoredRecord? Stored)> ScanBetween(PartitionId partition, RowBounds bounds, int limit, int? valueBytes);

    /// <inheritdoc cref="RowScans.Pack"/>
    bool Pack(PartitionId partition, RowBounds bounds, RowPacker to);

    /// <inheritdoc cref="RowScans.ScanTerms"/>
    IReadOnlyList<IndexRow> ScanTerms(IndexRange range, int limit);
}

/// <summary>The exclusive bounds of a scan within one bucket.</summary>
/// <param name="After">The lower bound, which also names the bucket.</param>
/// <param name="Before">The upper bound, or null for the end of the bucket.</param>
internal sealed record RowBounds(Key After, Key? Before)
{
    /// <summary>Returns whether a key of the bucket is within the bounds.</summary>
    public bool Contains(Key key) => key.Name.SequenceCompareTo(After.Name) > 0 && !EndsBefore(key);

    /// <summary>Returns whether a key of the bucket is at or above the upper bound.</summary>
    public bool EndsBefore(Key key) => Before is not null && key.Name.SequenceCompareTo(Before.Name) >= 0;
}

/// <summary>Scans that use <see cref="IRowScanner"/> where a store implements it.</summary>
internal static class RowScans
{
    private const int MaxKeysPerCall = 128;

    /// <summary>Returns a page of a partition's keys in order, each with its record if that is cheap to read.</summary>
    /// <remarks>Corrupt records and large values are treated as in <see cref="ScanBetween"/>.</remarks>
    public static IReadOnlyList<(Key Key, StoredRecord? Stored)> ScanAll(
        this INodeStore store, PartitionId partition, Key after, int limit, int? valueBytes = 0) =>
        store is IRowScanner scanner
            ? scanner.ScanAll(partition, after, limit, valueBytes)
            : [.. store.ScanKeys(partition, null, after, limit).Select(static row => (row.Key, (StoredRecord?)null))];

    /// <summary>Adds the rows within some bounds of a sorted bucket in order. Returns whether all have fit.</summary>
    /// <remarks>A corrupt row is added as unread, and may be above the bounds.</remarks>
    public static bool Pack(this INodeStore store, PartitionId partition, RowBounds bounds, RowPacker to) =>
        store is IRowScanner scanner ? scanner.Pack(partition, bounds, to) : store.PackKeys(partition, bounds, to);

    /// <summary>Works like <see cref="Pack"/>, but adds every row as unread.</summary>
    public static bool PackKeys(this INodeStore store, PartitionId partition, RowBounds bounds, RowPacker to)
    {
        // One more row tells whether the page is the last.
        foreach (var (key, _) in store.ScanBetween(partition, bounds, int.CreateSaturating(to.Room + 1L), null))
        {
            if (to.IsFull) return false;
            to.AddUnread(key.Name);
        }

        return true;
    }

    /// <summary>Returns index rows in a range's direction, without reading their records if that is cheaper.</summary>
    /// <remarks>Only a row's place and partition are set. Its record may lack the term, as after corruption.</remarks>
    public static IReadOnlyList<IndexRow> ScanTerms(this INodeStore store, IndexRange range, int limit) =>
        store is IRowScanner scanner ? scanner.ScanTerms(range, limit)
        : range.IsDescending ? store.ScanIndexDescending(range, limit)
        : store.ScanIndex(range, limit);

    /// <summary>Returns the keys within some bounds in order, each with its record, or null if it must be read singly.</summary>
    /// <remarks>
    /// Fewer rows than the limit are returned only at the end. Corrupt records are null, and may be above the bounds.
    /// Large values are read until they add up to <c>valueBytes</c>. If that is null, version metadata may replace them.
    /// </remarks>
    public static List<(Key Key, StoredRecord? Stored)> ScanBetween(
        this INodeStore store, PartitionId partition, RowBounds bounds, int limit, int? valueBytes)
    {
        if (store is IRowScanner scanner) return scanner.ScanBetween(partition, bounds, limit, valueBytes);
        List<(Key Key, StoredRecord? Stored)> rows = [];
        for (var after = bounds.After; rows.Count < limit; after = rows[^1].Key)
        {
            var keys = store.ScanKeys(partition, after.Bucket, after, Math.Min(limit - rows.Count, MaxKeysPerCall));
            foreach (var (key, _) in keys)
            {
                if (bounds.EndsBefore(key)) return rows;
                rows.Add((key, null));
            }

            if (keys.Count == 0) break;
        }

        return rows;
    }
}
