using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>A node's storage engine: the reads of <see cref="INodeStore"/>, plus <see cref="Enqueue"/>.</summary>
/// <remarks>
/// All members are thread-safe. Changes are visible to reads as soon as <see cref="Enqueue"/> returns, and are
/// durable when <c>done</c> reports success.
/// </remarks>
public interface IStorageEngine : INodeStore, IDisposable
{
    /// <summary>The engine's name in the configuration, such as "sqlite", "buffered" or "memory".</summary>
    string Name { get; }

    /// <summary>The setting because of which the engine does not sync to disk, or null if it does.</summary>
    string? UnsyncedSetting => null;

    /// <summary>The current error, or null if the store is healthy. It is cleared when writes succeed again.</summary>
    string? Error { get; }

    /// <summary>Enqueues a write, whose changes are applied atomically and in order.</summary>
    /// <remarks>
    /// A failed transaction also fails every write that was enqueued before the failure was detected. Reads see pending
    /// writes, so those writes may depend on the failed one.
    /// </remarks>
    /// <param name="changes">
    /// The changes, which must not be modified afterwards. An empty list is a barrier, which completes when all earlier
    /// writes are durable. It fails if a write failed shortly before, because the caller may have read that write.
    /// </param>
    /// <param name="done">
    /// Called exactly once, in enqueue order, when the write is durable or has failed with nothing applied. The SQLite
    /// engine calls it on its writer thread, and the memory engine before <see cref="Enqueue"/> returns. It must be
    /// quick and must not throw. It may call the engine.
    /// </param>
    /// <param name="asOf">
    /// The value of <see cref="INodeStore.FailedTransactions"/> before the reads on which this write is based, or null
    /// if there were none. The write fails if a transaction has failed since then.
    /// </param>
    void Enqueue(IReadOnlyList<StoreChange> changes, Action<WriteResult> done, long? asOf = null);

    /// <summary>Returns the record counts. Cheap enough to call every second.</summary>
    StoreCounts Counts();

    /// <summary>Returns the engine's metrics. Cheap enough to call every second.</summary>
    StoreMeasures Measures() => StoreMeasures.None;

    /// <summary>Registers a callback that receives the duration and write count of each transaction, if any.</summary>
    /// <remarks>The callback runs on the engine's thread, must be quick and must not throw.</remarks>
    void Watch(Action<TimeSpan, int> committed)
    {
    }

    /// <summary>Registers a wrapper that runs completion callbacks whenever no other write is pending.</summary>
    /// <remarks>
    /// The wrapper is called on the engine's thread, if there is one. It must invoke the action, and may then run the
    /// resulting work inline to avoid waking another thread.
    /// </remarks>
    void AnswerThrough(Action<Action> lend)
    {
    }
}

/// <summary>The record counts of a store.</summary>
/// <param name="Records">Records, tombstones and damaged ones included.</param>
/// <param name="Tombstones">Records that hold nothing but tombstones.</param>
/// <param name="Partitions">Partitions that have records.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct StoreCounts(long Records, long Tombstones, int Partitions);

/// <summary>The metrics of a storage engine. Those that do not apply to an engine are zero.</summary>
/// <param name="CommitSeconds">The duration of transactions, including failed ones.</param>
/// <param name="BatchWrites">The number of writes per transaction.</param>
/// <param name="QueuedWrites">The number of writes currently queued.</param>
/// <param name="QueuedBytes">The size of the values in those writes.</param>
/// <param name="FailedTransactions">The number of transactions that failed since the store was opened.</param>
/// <param name="DiskBytes">The size of the store's files, including the write-ahead log.</param>
/// <param name="FreeBytes">The free disk space, or null if there is no disk or it is unknown.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StoreMeasures(
    HistogramSnapshot CommitSeconds, HistogramSnapshot BatchWrites, long QueuedWrites, long QueuedBytes,
    long FailedTransactions, long DiskBytes, long? FreeBytes)
{
    /// <summary>The number of record reads served from the row cache.</summary>
    public long RowCacheHits { get; init; }

    /// <summary>The number of record reads that had to query the database.</summary>
    public long RowCacheMisses { get; init; }

    /// <summary>The approximate size of the row cache.</summary>
    public long RowCacheBytes { get; init; }

    /// <summary>The number of writes in the write buffer, whether or not they have been acknowledged.</summary>
    public long BufferedWrites { get; init; }

    /// <summary>The size of the values in the write buffer.</summary>
    public long BufferedBytes { get; init; }

    /// <summary>The number of writes that waited for a sync because the buffer was full or the disk failing.</summary>
    public long HeldUpWrites { get; init; }

    /// <summary>The approximate number of keys that remain to be migrated from an older on-disk format.</summary>
    public long KeysToMigrate { get; init; }

    /// <summary>The free space inside the store's files, which new data fills before they grow.</summary>
    internal long ReusableBytes { get; init; }

    /// <summary>The time that the writer thread has spent on commits, flushes and maintenance.</summary>
    internal TimeSpan WriterBusy { get; init; }

    /// <summary>The id of the key that wraps the store's data key; null if the store is not encrypted.</summary>
    internal string? EncryptionKeyId { get; init; }

    /// <summary>The metrics of a store that has no transactions and no files.</summary>
    public static readonly StoreMeasures None = new(
        HistogramSnapshot.Empty(Histogram.Seconds), HistogramSnapshot.Empty(Histogram.Numbers), 0, 0, 0, 0, null);
}
