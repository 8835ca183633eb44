using Dynamo.Core.Replication;

namespace Dynamo.Storage;

// Secondary index queries and repair.
public sealed partial class SqliteEngine
{
    public long KeysToIndex => _migrator.KeysLeft;

    /// <remarks>
    /// An index row whose record lacks the term is skipped and repaired in the background. A corrupt record keeps its
    /// index rows until it is replaced; they are returned with <see cref="IndexRow.Versions"/> 0. While the record is
    /// in the redo log, its rows come from the memtable and keep their versions.
    /// </remarks>
    public IReadOnlyList<IndexRow> ScanIndex(IndexRange range, int limit) => ScanIndex(range, limit, withRecords: true);

    // A migration adds index rows without a write, so a prefetched page would lack them.
    IReadOnlyList<IndexRow> IRowScanner.ScanTerms(IndexRange range, int limit) =>
        Prefetched is { } reads && KeysToIndex == 0
            ? reads.Scan(new IndexScan(this, range with { After = null }), range.After, limit)
            : ScanIndex(range, limit, withRecords: false);

    private List<IndexRow> ScanIndex(IndexRange range, int limit, bool withRecords)
    {
        ArgumentNullException.ThrowIfNull(range);
        if (new KeyRange(range.Bucket, null).BucketUtf8 is not { } bucket || limit < 1) return [];
        var pending = new PendingTerms(_overlay.Records, bucket, range);
        var damaged = new List<OrphanedTerm>();
        var page = Query(reader =>
        {
            using var logged = _memtable.ScanIndex(bucket, range, pending.Replaces, limit, withRecords);
            var staged = _staged.Scan(bucket, range, id => pending.Replaces(id) || logged.Contains(id), limit)
                .ConvertAll(row => (withRecords ? reader.Index.RowFor(row.Id, range.Field, row.Place) : null)
                    ?? new IndexRow(row.Place, row.Id.Partition, 0, long.MaxValue));
            var stored = withRecords
                ? reader.Index.Scan(bucket, range, damaged)
                : reader.Index.ScanTerms(bucket, range);
            return pending.Merge(logged, staged, stored, limit);
        });
        foreach (var row in damaged) _writer.QueueMaintenance(connection => connection.RepairTerm(row));
        return page;
    }

    IReadOnlyList<IndexRow> INodeStore.ScanIndexDescending(IndexRange range, int limit) => ScanIndex(range, limit);

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeysDescending(PartitionId partition, Key before, int limit)
    {
        ArgumentNullException.ThrowIfNull(before);
        return Prefetched?.Scan(new DescendingKeyScan(this, partition, before.Bucket), before, limit)
            ?? KeysBefore(partition, before, limit);
    }

    private List<(Key Key, bool IsDeleted)> KeysBefore(PartitionId partition, Key before, int limit)
    {
        // A corrupt key that looks higher than the bound would make the seek start too low and miss the rows above it.
        // An ascending seek stops at that same row, and discards it.
        _ = ScanKeys(partition, before.Bucket, before, 1);
        var pending = PendingRecords(partition, new KeyRange(before.Bucket, null))
            .Where(row => row.Key.CompareTo(before) < 0).ToDictionary(static row => row.Key, static row => row.Pending);
        var logged = _memtable.KeysBefore(partition, before, (long)limit + pending.Count);
        var page = Query(reader => MergedPage
            .Union(logged, reader.KeysBefore(partition, before), static (x, y) => y.Key.CompareTo(x.Key))
            .Where(row => !pending.ContainsKey(row.Key)).Take(limit).ToList());
        foreach (var (key, latest) in pending)
            if (latest.Change is StoreChange.PutRecord put) page.Add((key, put.Stored.Record.IsDeleted));
        return [.. page.OrderByDescending(static row => row.Key).Take(limit)];
    }

    public bool MendIndex(PartitionId partition, Key key) =>
        !Query(reader => reader.IsIndexed(partition, key)) && _writer.RunMaintenance(connection => connection.Rewrite(partition, key)) is null;
}
