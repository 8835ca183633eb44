using Dynamo.Core.Replication;

namespace Dynamo.Storage;

// The scans behind range reads and the pages that voters exchange.
public sealed partial class SqliteEngine
{
    IReadOnlyList<(Key Key, StoredRecord? Stored)> IRowScanner.ScanAll(
        PartitionId partition, Key after, int limit, int? valueBytes) =>
        Prefetched?.Scan(new RowScan(this, partition, Bucket: null, Before: null, valueBytes), after, limit)
            ?? ScanRange(partition, new KeyRange(null, after), limit, valueBytes);

    List<(Key Key, StoredRecord? Stored)> IRowScanner.ScanBetween(
        PartitionId partition, RowBounds bounds, int limit, int? valueBytes) =>
        Prefetched?.Scan(
            new RowScan(this, partition, bounds.After.Bucket, bounds.Before, valueBytes), bounds.After, limit)
            ?? ScanRange(partition, KeyRange.Between(bounds), limit, valueBytes);

    bool IRowScanner.Pack(PartitionId partition, RowBounds bounds, RowPacker to)
    {
        if (Prefetched is not null) return this.PackKeys(partition, bounds, to);
        var range = KeyRange.Between(bounds);
        var pending = PendingRecords(partition, range);
        var logged = _memtable.Numbers(partition, range, to.Room + 1L + pending.Count);
        return ScanRecords((reader, corrupt) =>
        {
            using var rows = reader.Cursor(partition, range, corrupt);
            return new PackedScan(partition, bounds, _cache, to).Run(pending, logged, rows, reader.Bodies);
        });
    }

    // The records of the redo log are left to single reads, which mostly find them in the row cache.
    private List<(Key, StoredRecord?)> ScanRange(PartitionId partition, KeyRange range, int limit, int? valueBytes)
    {
        var pending = PendingRecords(partition, range);
        var logged = _memtable.UnreadRows(partition, range, (long)limit + pending.Count);
        return ScanRecords((reader, corrupt) => MergedPage.Of<StoredRecord?, (Key, StoredRecord?)>(
            MergedPage.UnionByKey(logged, reader.RecordsIn(partition, range, corrupt, valueBytes, _cache)),
            pending, limit, MergeOrNull));
    }

    private static bool MergeOrNull(Key key, bool _, StoredRecord? stored, Pending? latest, out (Key, StoredRecord?) result)
    {
        result = (key, latest?.Change is StoreChange.PutRecord put ? put.Stored : stored);
        return latest?.Change is not StoreChange.RemoveRecord;
    }
}
