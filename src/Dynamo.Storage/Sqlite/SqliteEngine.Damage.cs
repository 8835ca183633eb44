using System.Collections.Concurrent;
using Dynamo.Core;

namespace Dynamo.Storage;

// Handling of corrupt keys and unreadable pages.
public sealed partial class SqliteEngine
{
    private readonly ConcurrentQueue<(PartitionId Partition, Key? Key)> _discarded = new();
    private volatile int _partitionCount;

    public bool IsDamaged => _damage is not null;

    public void SetPartitionCount(int count) => _partitionCount = count;

    public IReadOnlyList<(PartitionId Partition, Key? Key)> TakeDiscardedRows()
    {
        if (_discarded.IsEmpty) return [];
        var rows = new List<(PartitionId, Key?)>();
        while (_discarded.TryDequeue(out var row)) rows.Add(row);
        return rows;
    }

    // Rows with a corrupt key are left out of the result whether or not they can be deleted.
    private T ScanRecords<T>(Func<ReaderConnection, CorruptKeys, T> scan)
    {
        var corrupt = new CorruptKeys(_partitionCount);
        var page = Query(reader => scan(reader, corrupt));
        if (corrupt.Found.Count == 0) return page;
        List<CorruptKeyRow> deleted = [];
        if (_writer.RunMaintenance(connection => deleted = corrupt.Found.FindAll(connection.Discard)) is not null) return page;
        foreach (var row in deleted) _discarded.Enqueue((row.Partition, row.Key));
        return page;
    }

    // Status and metrics matter most when the store is damaged, so they fall back on the estimate.
    private int CountPartitions()
    {
        try
        {
            return Partitions().Count;
        }
        catch (StoreFailedException fault) when (fault.InnerException is SqliteFailure)
        {
            return _sizes.All().Count;
        }
    }
}
