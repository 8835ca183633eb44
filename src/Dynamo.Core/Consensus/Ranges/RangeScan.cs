namespace Dynamo.Core;

/// <summary>Reads a range of one partition key from a voter's store, at a cost that depends only on the page.</summary>
internal static class RangeScan
{
    private const int MaxBatch = 128;

    /// <summary>Returns the first rows of a range in its direction, or null if the store fails or is damaged.</summary>
    /// <param name="group">The group, whose role changes if damage is found.</param>
    /// <param name="partition">A key with the partition key.</param>
    /// <param name="range">The range.</param>
    /// <param name="limit">The most rows to return, including tombstones.</param>
    /// <param name="withValues">Whether to read the values of large records, and end the page at its size limit.</param>
    public static RowPage? ScanRange(this ConsensusGroup group, Key partition, SortRange range, int limit, bool withValues)
    {
        // One row more tells whether the page is the last.
        var scanned = range.IsDescending
            ? Descending(group.Rows, partition, range, limit + 1)
            : Ascending(group.Rows, partition, range, limit + 1, firstBatch: limit + 1);
        if (scanned is null) return null;

        var (rows, bytes) = (new List<(Key Key, ConsistentRow Row)>(scanned.Count), 0L);
        foreach (var (key, stored) in scanned)
        {
            if (rows.Count == limit || bytes >= RangeReadRequest.PageBytes) break;
            if ((stored is null ? group.Rows.Read(key, out _, !withValues) : ConsistentRow.Of(stored)) is not { } row)
                return null;
            rows.Add((key, row));
            bytes += key.Name.Length + (withValues ? row.Record.EstimatedSize : 0);
        }

        return group.IsServing ? new RowPage(rows, IsLast: rows.Count == scanned.Count) : null;
    }

    private static List<(Key Key, StoredRecord? Stored)>? Ascending(
        GroupRows store, Key partition, SortRange range, int limit, int firstBatch)
    {
        var (rows, after) = (new List<(Key Key, StoredRecord? Stored)>(), partition.WithSortKey(range.From.Span).Predecessor());
        for (var batch = firstBatch; rows.Count < limit; batch = limit - rows.Count)
        {
            batch = Math.Min(batch, MaxBatch);
            if (store.ScanStore(after, batch) is not { } page) return null;
            foreach (var row in page)
            {
                if (!partition.SharesPartitionKeyWith(row.Key) || !range.Contains(row.Key.SortKey)) return rows;
                rows.Add(row);
            }

            if (page.Count < batch) break;
            after = page[^1].Key;
        }

        return rows;
    }

    // A descending scan may skip corrupt rows, which a voter must notice. It therefore only finds the page's lowest key.
    private static List<(Key Key, StoredRecord? Stored)>? Descending(GroupRows store, Key partition, SortRange range, int limit)
    {
        var before = range.To is { } to ? partition.WithSortKey(to.Span) : partition.AfterPartitionKey();
        var found = 0;
        while (found < limit)
        {
            if (store.ScanKeysBefore(before, limit - found) is not { } keys) return null;
            var inRange = keys.TakeWhile(key => partition.SharesPartitionKeyWith(key) && range.Contains(key.SortKey)).Count();
            found += inRange;
            if (inRange == 0 || inRange < keys.Count) break;
            before = keys[^1];
        }

        var covered = found < limit ? range : range.Through(before.SortKey);
        var rows = Ascending(store, partition, covered, int.MaxValue, firstBatch: found + 1);
        rows?.Reverse();
        return rows;
    }
}
