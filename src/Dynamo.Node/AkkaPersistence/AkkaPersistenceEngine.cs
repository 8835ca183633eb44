using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>A store that keeps all data in memory and persists it through Akka.Persistence.</summary>
/// <remarks>
/// Reads never touch the database. A write is visible at once and acknowledged when the journal has stored it.
/// <see cref="PersistenceStartup"/> opens the engine. Source: DeCandia et al., Dynamo (SOSP 2007), "an in-memory buffer
/// with persistent backing store".
/// </remarks>
internal sealed class AkkaPersistenceEngine : IStorageEngine, IDiskErrors
{
    /// <summary>The value of <c>dynamo.storage.engine</c> that selects this engine.</summary>
    public const string EngineName = "akka-persistence";

    /// <summary>The low bits of a hint stamp, which count within one opening, as in the SQLite engine.</summary>
    public const int StampCountBits = 40;

    private readonly PersistenceOptions _options;
    private readonly FolderLock _folderLock;
    private readonly PersistenceSystem _system;
    private readonly MemoryEngine _memory;
    private readonly WriteQueue _queue;
    private readonly Journal _journal;
    private readonly Snapshots _snapshots;
    private readonly JournalWriter _writer;
    private readonly Task _writing;
    private readonly DiscardStamps _discardStamps;
    private ulong _lastHintStamp;
    private int _disposed;

    /// <summary>Starts serving a recovered state, and takes ownership of the lock and the actor system.</summary>
    public AkkaPersistenceEngine(
        PersistenceOptions options, FolderLock folderLock, PersistenceSystem system, Journal journal,
        MemoryEngine memory, long snapshotBytes)
    {
        (_options, _folderLock, _system, _journal, _memory) = (options, folderLock, system, journal, memory);
        _lastHintStamp = journal.Header.Openings << StampCountBits;
        _discardStamps = new DiscardStamps(memory);
        _queue = new WriteQueue(memory, options.Storage, options.Memory);
        var storage = new SnapshotStorage(system, options.PersistenceId);
        _snapshots = new Snapshots(memory, _queue, journal, storage, options, snapshotBytes);
        _writer = new JournalWriter(_queue, journal, _snapshots, options);
        _writing = Task.Run(_writer.Run);
    }

    public string Name => EngineName;

    public string? Error => _writer.Error ?? _snapshots.Error ?? _queue.Error;

    public int Backlog => _queue.Backlog;

    DiskErrorCount IDiskErrors.DiskErrors => _system.Errors.Count;

    public long FailedTransactions => _queue.Failures;

    /// <summary>Completes with an error message if another process takes the journal over or it loses events.</summary>
    public Task<string> Lost => _writer.Lost;

    // An empty result from a closed store would be mistaken for missing data.
    private MemoryEngine Memory =>
        Volatile.Read(ref _disposed) == 0 ? _memory : throw new StoreFailedException(WriteFailures.StoreClosed);

    public void Enqueue(IReadOnlyList<StoreChange> changes, Action<WriteResult> done, long? asOf = null)
    {
        ArgumentNullException.ThrowIfNull(changes);
        ArgumentNullException.ThrowIfNull(done);
        _queue.Enqueue(changes, done, asOf);
    }

    public StoreRead Read(PartitionId partition, Key key) => _queue.Read(partition, key);

    public IReadOnlyList<(Key Key, StoredRecord Stored)> Scan(PartitionId partition, Key? after, int limit) =>
        Memory.Scan(partition, after, limit);

    public bool ReadRows(PartitionId partition, Key whole, Key? after, int limit, TakeRow take) =>
        Memory.ReadRows(partition, whole, after, limit, take);

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(
        PartitionId partition, string? bucket, Key? after, int limit) =>
        Memory.ScanKeys(partition, bucket, after, limit);

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(
        PartitionId partition, string? bucket, Key? after, int limit, Instant now) =>
        Memory.ScanKeys(partition, bucket, after, limit, now);

    public IReadOnlyList<IndexRow> ScanIndex(IndexRange range, int limit) => Memory.ScanIndex(range, limit);

    public IReadOnlyList<IndexRow> ScanIndexDescending(IndexRange range, int limit) => Memory.ScanIndex(range, limit);

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeysDescending(PartitionId partition, Key before, int limit) =>
        Memory.ScanKeysDescending(partition, before, limit);

    public IReadOnlyList<PartitionId> Partitions() => Memory.Partitions();

    public ImmutableSortedDictionary<PartitionId, PartitionSize> Sizes() => _memory.Sizes();

    public GenerationLease? Lease(PartitionId partition) => Memory.Lease(partition);

    public Hint? ReadHint(NodeId owner, Key key) => Memory.ReadHint(owner, key);

    public IReadOnlyList<Hint> HintsFor(Key key) => Memory.HintsFor(key);

    public IReadOnlyList<Hint> ScanHints(NodeId owner, Key? after, int limit) => Memory.ScanHints(owner, after, limit);

    public IReadOnlyList<Hint> ScanHintsOf(Key whole, NodeId owner, Key after, int limit) =>
        Memory.ScanHintsOf(whole, owner, after, limit);

    public long HintCount(NodeId owner) => _memory.HintCount(owner);

    public IReadOnlyList<NodeId> HintOwners() => _memory.HintOwners();

    public ulong NextHintStamp() => Interlocked.Increment(ref _lastHintStamp);

    // This engine discards no rows, but the SQLite store that it has imported may have lost some.
    ulong INodeStore.DiscardStamp(PartitionId partition) => _discardStamps.Of(partition);

    public ReadOnlyMemory<byte>? MetadataEntry(string name) => Memory.MetadataEntry(name);

    /// <remarks>Records and tombstones are as of the last acknowledged event.</remarks>
    public StoreCounts Counts()
    {
        var (records, tombstones) = _queue.Durable;
        return new StoreCounts(records, tombstones, _memory.Counts().Partitions);
    }

    public StoreMeasures Measures()
    {
        var (seconds, writes) = _writer.Measures.Snapshot();
        return new StoreMeasures(
            seconds, writes, _queue.Accepted, _queue.BacklogBytes, _queue.Failures, _system.DiskBytes,
            DiskSpace.Free(_options.Folder));
    }

    public void Watch(Action<TimeSpan, int> committed) => _writer.Measures.Watcher = committed;

    /// <summary>Takes a snapshot now and reads it back.</summary>
    /// <exception cref="JournalException">It failed.</exception>
    public Task Snapshot() => _snapshots.TakeVerified();

    /// <summary>Records in the journal whether it is the node's store; see <see cref="JournalHeader"/>.</summary>
    /// <exception cref="JournalException">The journal cannot be written.</exception>
    public async Task SetAttached(bool isAttached)
    {
        _journal.Header = _journal.Header with { IsAttached = isAttached };
        var written = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        _queue.EnqueueBarrier(_queue.Rollbacks, forcesEvent: true, written.SetResult);
        if ((await written.Task.ConfigureAwait(false)).Error is { } error) throw new JournalException(error);
    }

    /// <summary>Writes a point-in-time copy in the SQLite engine's format, while writes continue.</summary>
    /// <exception cref="StoreFailedException">The copy cannot be written, or a write failed meanwhile.</exception>
    public SqliteExport Export(CancellationToken cancel) => Export(key: null, cancel);

    private SqliteExport Export(DataKey? key, CancellationToken cancel) =>
        SqliteExport.Write(_options.Folder, Memory, _queue, _journal.Header.Openings, key, cancel);

    /// <summary>Writes a copy that may replace this store, which must not be written meanwhile.</summary>
    /// <inheritdoc cref="SqliteExport.Verify" path="/exception"/>
    public SqliteExport ExportVerified(DataKey? key = null)
    {
        var export = Export(key, CancellationToken.None);
        try
        {
            export.Verify(Memory);
            return export;
        }
        catch
        {
            export.Dispose();
            throw;
        }
    }

    /// <summary>Creates a job that writes this store's backups in the SQLite engine's format.</summary>
    public static BackupJob BackupsOf(Func<AkkaPersistenceEngine> engine, string folder, string runtime) =>
        new(folder, runtime) { Export = cancel => engine().Export(cancel) };

    /// <remarks>Writes what is queued and reports the results first, so a result callback must not call it.</remarks>
    public void Dispose()
    {
        _queue.Close();
        _writing.Wait();
        if (Interlocked.Exchange(ref _disposed, 1) != 0) return;
        Task.WaitAny(_snapshots.WhenIdle);
        _system.Dispose();
        _memory.Dispose();
        _folderLock.Dispose();
    }
}
