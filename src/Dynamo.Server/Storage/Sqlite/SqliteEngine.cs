using System.Collections.Immutable;
using System.Diagnostics;
using Dynamo.Core.Composition;
using Dynamo.Core.Consensus;
using Dynamo.Core.Replication;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>A store in one SQLite database with a write-ahead log and group commit.</summary>
/// <remarks>
/// One writer thread commits the queued writes of all partitions, small records to a redo log and everything else to
/// the database. Reads run concurrently on their own connections, and see queued changes through an overlay and logged
/// records through a memtable. Recently used records are served from <see cref="RowCache"/>, so corruption
/// of their rows goes unnoticed meanwhile. Every row has a checksum; see <see cref="Schema"/> for the tables. With
/// <see cref="SqliteOptions.Buffer"/> this is the <c>buffered</c> engine, and the overlay is the object buffer.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 5 (local persistence component) and 6.1 (object buffer).
/// Differs: SQLite instead of Berkeley DB or MySQL, and the buffer is flushed continuously rather than periodically.
/// </remarks>
public sealed partial class SqliteEngine : IStorageEngine, IRowScanner, IRowCache
{
    /// <summary>The database's file name within the folder. The names of its logs start with it.</summary>
    /// <remarks>In an encrypted store, this file holds the wrapped data key, and the database is <c>store.db.enc</c>.</remarks>
    public const string FileName = "store.db";

    // Hint stamps and large body ids are the open count followed by a 40-bit counter: 8 million opens, 10^12 ids each.
    private const int CountBits = 40;

    // A scan page ends with the value that reaches this size, which bounds memory when values are large.
    private const long MaxPageBytes = 4 << 20;

    private readonly FolderLock? _lock;
    private readonly DataKey? _key;
    private readonly KeyRotation? _rotation;
    private readonly ReaderPool _readers;
    private readonly ReadVerifier _verifier;
    private readonly HintCounts _hintCounts;
    private readonly Overlay _overlay;
    private readonly StoreTotals _totals;
    private readonly Memtable _memtable = new();
    private readonly StagedTerms _staged;
    private readonly RowCache _cache;
    private readonly Writer _writer;
    private readonly FormatMigrator _migrator;
    private readonly DiscardStamps _discardStamps;
    private readonly bool _isBuffered;
    private readonly bool _syncsToDisk;
    private readonly string _path;
    private ulong _lastHintStamp;
    private long _lastLargeId;
    private volatile string? _damage;
    private int _disposed;

    private SqliteEngine(SqliteOptions options, FolderLock? folderLock, ReloadableFile<OperatorKeys>? keyFile)
    {
        Options = options = options with { Errors = new DiskErrors() };
        _lock = folderLock;
        _key = options.DataKey;
        _isBuffered = options.Buffer is not null;
        _syncsToDisk = options.Sync == SyncMode.Full;
        _path = options.Database;
        long? scanned;
        var watermark = WatermarkFile.ReadBeforeOpen(_path);
        using (var first = new Connection(_path, options, readOnly: false))
        {
            WalCheck.Run(first, _path, _key, watermark, options.PlantedBug);
            _lastLargeId = Schema.Begin(first, _path) << CountBits;
            _lastHintStamp = (ulong)_lastLargeId;
            Schema.CheckMetadataEntries(first, _path);
            CorruptKeys.DiscardUnreachableHints(first);
            _discardStamps = new DiscardStamps(first);
            _hintCounts = HintCounts.Read(first);
            _totals = new StoreTotals(first);
            _staged = new StagedTerms { IsStoreCold = () => ReadLatency.IsCold };
            IndexWriter.Recover(first, _staged);
            scanned = FormatMigrator.ReadProgress(first);
        }

        _cache = new RowCache(options.RowCacheBytes);
        _readers = new ReaderPool(_path, options, _cache.Large);
        _verifier = new ReadVerifier(_path, options, _readers);
        _overlay = new Overlay(_hintCounts, StampInDatabase);
        var transactions = new TransactionRunner(
            _path, options, _totals, _cache, _memtable, _staged, () => ++_lastLargeId, watermark,
            new WriterLookups(_readers));
        RecoverySummary = DescribeRecovery(transactions.Recovery, watermark);
        _writer = new Writer(options, _overlay, transactions);
        _migrator = new FormatMigrator(_path, options, _writer, scanned);
        if (keyFile is not null) _rotation = new KeyRotation(keyFile, _key!, options);
        OpenStores.Add(_path, _writer, options);
    }

    internal SqliteOptions Options { get; }

    /// <summary>The data directory.</summary>
    public string Folder => Path.GetDirectoryName(_path)!;

    public string Name => _isBuffered ? "buffered" : "sqlite";

    /// <summary>The id of the key that wraps the store's data key; null if the store is not encrypted.</summary>
    public string? EncryptionKeyId => _key?.Wrapped.KeyId;

    /// <inheritdoc cref="KeyRotation.Warning"/>
    internal string? EncryptionWarning => _rotation?.Warning;

    string? IStorageEngine.UnsyncedSetting => _syncsToDisk ? null : "SqliteOptions.Sync = Process";

    public int Backlog => _writer.Queue.Backlog;

    public StoreBuffer Buffer => _writer.Queue.Buffer;

    /// <remarks>
    /// Corruption found by a read is reported until the store is reopened, and an I/O error until reads work again.
    /// </remarks>
    public string? Error => _writer.Error ?? _damage ?? _verifier.Error;

    /// <summary>The writer thread's commits, flushes and checkpoints.</summary>
    internal TransactionRunner Transactions => _writer.Transactions;

    /// <summary>Opens the store in a directory, creating it if missing, and locks out other processes.</summary>
    /// <exception cref="StorageOpenException">The store cannot be opened.</exception>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public static SqliteEngine Open(SqliteOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options.Check() is { Count: > 0 } errors)
            throw new ArgumentException(string.Join(' ', errors), nameof(options));
        EngineMarker.ThrowIfPresent(options.Folder);
        var keyFile = options.EncryptionKeyFile is { } file ? OperatorKeys.Watch(file) : null;
        // Taking the lock writes a file, and a wrong key must change nothing.
        if (options.DataKey is null) StoreEncryption.Unlock(options.Folder, keyFile?.Current);
        var folderLock = FolderLock.Take(options.Folder);
        try
        {
            StoreSalvage.ThrowIfUnfinished(options.Folder);
            CompactedStore.DeleteDraft(options.Folder);
            options = options with { DataKey = StoreEncryption.Prepare(options, keyFile?.Current) };
            return new SqliteEngine(options, folderLock, keyFile);
        }
        catch (SqliteFailure e)
        {
            folderLock.Dispose();
            var path = options.Database;
            var advice = e.IsReadError ? $" Check the disk and retry. If that fails: {StoreSalvage.AdviceFor(path)}"
                : e.Primary == SQLitePCL.raw.SQLITE_CORRUPT ? $" {StoreSalvage.AdviceFor(path)}"
                : "";
            throw new StorageOpenException(e.Describe(path) + advice, e);
        }
        catch (IOException fault)
        {
            folderLock.Dispose();
            throw new StorageOpenException(SqliteFailure.Of(fault).Describe(options.Database), fault);
        }
        catch
        {
            folderLock.Dispose();
            throw;
        }
    }

    /// <summary>Opens a store whose directory the caller has locked, with <see cref="SqliteOptions.DataKey"/>.</summary>
    /// <exception cref="SqliteFailure">The database cannot be opened.</exception>
    internal static SqliteEngine OpenLocked(SqliteOptions options) => new(options, null, null);

    /// <summary>Removes the store of a folder that no process has open.</summary>
    /// <exception cref="StorageOpenException">The store cannot be removed.</exception>
    public static void Delete(string folder)
    {
        var path = Path.Combine(folder, FileName);
        try
        {
            new EncryptedFiles(path).Delete();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new StorageOpenException($"The store {path} cannot be removed: {fault.Message}", fault);
        }
    }

    public long FailedTransactions => _writer.Queue.Failures.Count;

    public void Enqueue(IReadOnlyList<StoreChange> changes, Action<WriteResult> done, long? asOf = null)
    {
        ArgumentNullException.ThrowIfNull(changes);
        ArgumentNullException.ThrowIfNull(done);
        _writer.Queue.Enqueue(changes, done, asOf);
    }

    public StoreRead Read(PartitionId partition, Key key) => Read(partition, key, null);

    public StoreRead ReadVersionMetadata(PartitionId partition, Key key) => Read(partition, key, 0);

    public StoreRead ReadVersionMetadata(PartitionId partition, Key key, int longerThan) =>
        Read(partition, key, longerThan);

    (ulong, ulong)? IRowCache.TryCopy(PartitionId partition, Key key, WireWriter? to) =>
        new RecordRow(partition, key) is var row && _overlay.Records.Newest(row) is null
        && Volatile.Read(ref _disposed) == 0 ? _cache.CopyTo(row, to) : null;

    // A record larger than longerThan bytes may be returned as version metadata only; null always reads the values.
    private StoreRead Read(PartitionId partition, Key key, int? longerThan)
    {
        var row = new RecordRow(partition, key);
        if (_overlay.Records.Newest(row) is { } pending)
        {
            return pending.Change is StoreChange.PutRecord put
                ? new StoreRead(StoreReadStatus.Found, put.Stored, Queued: true)
                : new StoreRead(StoreReadStatus.Missing, Queued: true);
        }

        var prefetched = Prefetched;
        if (prefetched?.Find(row, mayLackValues: longerThan == 0) is { } known) return known;

        // ReadRow is a separate method so that its closure is not allocated on a cache hit.
        var read = Volatile.Read(ref _disposed) == 0 && _cache.Read(row, longerThan == 0) is { } cached
            ? new StoreRead(StoreReadStatus.Found, cached.Stored()) { IsMetadataOnly = cached.IsMetadataOnly }
            : ReadRow(row, longerThan);
        prefetched?.Add(row, read);
        return read;
    }

    public IReadOnlyList<(Key Key, StoredRecord Stored)> Scan(PartitionId partition, Key? after, int limit) =>
        Scan(partition, after, limit, metadataOnly: false);

    public bool ReadRows(PartitionId partition, Key whole, Key? after, int limit, TakeRow take)
    {
        // The rows of a CRDT are never in the redo log.
        var pending = PendingRecords(partition, KeyRange.OfRows(whole, after));
        return Query(reader => reader.ReadRows(partition, whole, after, pending, limit, MaxPageBytes, take));
    }

    public IReadOnlyList<(Key Key, StoredRecord Stored)> ScanVersionMetadata(PartitionId partition, Key? after,
        int limit) =>
        Scan(partition, after, limit, metadataOnly: true);

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(
        PartitionId partition, string? bucket, Key? after, int limit) =>
        ((INodeStore)this).ScanKeys(partition, bucket, after, limit, now: default);

    IReadOnlyList<(Key Key, bool IsDeleted)> INodeStore.ScanKeys(
        PartitionId partition, string? bucket, Key? after, int limit, Instant now)
    {
        var range = new KeyRange(bucket, after);
        if (range.IsEmpty) return [];
        var pending = PendingRecords(partition, range);
        var logged = _memtable.Keys(partition, range, (long)limit + pending.Count, now);
        return ScanRecords((reader, corrupt) => MergedPage.Of<bool, (Key, bool)>(
            MergedPage.UnionByKey(logged, reader.Keys(partition, range, corrupt, now)), pending, limit, Merge));

        bool Merge(Key key, bool _, bool deleted, Pending? latest, out (Key, bool) result)
        {
            result = (key, latest?.Change is StoreChange.PutRecord put ? put.Stored.Record.IsGoneAt(now) : deleted);
            return latest?.Change is not StoreChange.RemoveRecord;
        }
    }

    public IReadOnlyList<PartitionId> Partitions()
    {
        var added = new HashSet<PartitionId>();
        var withRemovals = new HashSet<PartitionId>();
        foreach (var (row, latest) in _overlay.Records.All())
            (latest.Change is StoreChange.PutRecord ? added : withRemovals).Add(row.Partition);
        var partitions = new SortedSet<PartitionId>(_memtable.Partitions());
        partitions.UnionWith(Query(reader => reader.Partitions()));
        partitions.UnionWith(added);

        // A partition with only pending removals may now be empty.
        foreach (var partition in withRemovals)
            if (!added.Contains(partition) && ScanKeys(partition, null, null, 1).Count == 0)
                partitions.Remove(partition);
        return [.. partitions];
    }

    /// <remarks>As of the last commit.</remarks>
    public ImmutableSortedDictionary<PartitionId, PartitionSize> Sizes() => _totals.Sizes.All();

    public GenerationLease? Lease(PartitionId partition) =>
        _overlay.Leases.Newest(partition)?.Change is StoreChange.PutLease put
            ? put.Lease
            : Query(reader => reader.Lease(partition));

    public ReadOnlyMemory<byte>? MetadataEntry(string name) =>
        _overlay.MetadataEntries.Newest(name)?.Change is StoreChange.PutMetadata put ? put.Bytes : Query(reader =>
            reader.MetadataEntry(name));

    /// <remarks>Records and tombstones are as of the last commit.</remarks>
    public StoreCounts Counts()
    {
        var (records, tombstones) = _totals.Counts;
        return new StoreCounts(records, tombstones, CountPartitions());
    }

    public StoreMeasures Measures()
    {
        var (hits, misses, cached) = _cache.Measures;
        return _writer.Queue.Measures(_writer.Metrics, DiskSpace.UsedBy(_path), DiskSpace.Free(_path)) with
        {
            RowCacheHits = hits,
            RowCacheMisses = misses,
            RowCacheBytes = cached,
            WriterBusy = _writer.Busy,
            ReusableBytes = FreePageBytes(),
            KeysToMigrate = _migrator.KeysLeft,
            EncryptionKeyId = EncryptionKeyId,
        };
    }

    public void Watch(Action<TimeSpan, int> committed) => _writer.Metrics.Watcher = committed;

    public void AnswerThrough(Action<Action> lend) => _writer.Callbacks.SetDispatcher(lend);

    /// <remarks>Completes all queued writes first, so it must not be called from a write's callback.</remarks>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0) return;
        OpenStores.Remove(_path);
        _rotation?.Dispose();
        _migrator.Dispose();
        _verifier.Dispose();
        _writer.Finish();
        // Close the writer last: only the last connection checkpoints the log into store.db, and a reader cannot.
        _readers.Dispose();
        _writer.Dispose();
        _lock?.Dispose();
    }

    private StoreRead ReadRow(RecordRow row, int? longerThan)
    {
        try
        {
            var commits = _cache.Commits;
            var began = Stopwatch.GetTimestamp();
            if (_memtable.Read(row) is { } logged)
            {
                ReadLatency.Record(steps: 1, slowSteps: ReadLatency.IsSlow(began) ? 1 : 0);
                return logged;
            }

            var (read, found) = _readers.Read(
                reader => (reader.Record(row.Partition, row.Key, longerThan, _cache.MaxBodyBytes, out var found), found));
            if (found is { } packed) _cache.AddRead(row, packed, commits);
            return read;
        }
        catch (SqliteFailure e)
        {
            return new StoreRead(StoreReadStatus.Failed, Error: RecordFailure(e));
        }
        catch (ObjectDisposedException)
        {
            return new StoreRead(StoreReadStatus.Failed, Error: WriteFailures.StoreClosed);
        }
    }

    // Logged records are read only once the page reaches them. In a large partition, most are beyond its end.
    private List<(Key Key, StoredRecord Stored)> Scan(
        PartitionId partition, Key? after, int limit, bool metadataOnly, int spareKeys = 0)
    {
        var range = new KeyRange(null, after);
        var pending = PendingRecords(partition, range);
        var (wanted, skipped) = ((long)limit + pending.Count + spareKeys, 0);
        var logged = _memtable.UnreadRows(partition, range, wanted);
        var page = ScanRecords((reader, corrupt) =>
        {
            var stored = reader.Records(partition, after, metadataOnly, corrupt)
                .Select(static (Key, StoredRecord?) (row) => row);
            return MergedPage.Of<StoredRecord?, (Key, StoredRecord Stored)>(
                MergedPage.UnionByKey(logged, stored), pending, limit, Merge, MaxPageBytes,
                static row => row.Stored.Record.BodyBytes);
        });

        // A page that has run past the listed keys may have outdated rows of the database.
        return skipped > spareKeys && logged.Count == wanted
            ? Scan(partition, after, limit, metadataOnly, 2 * skipped)
            : page;

        bool Merge(Key key, bool _, StoredRecord? stored, Pending? latest, out (Key, StoredRecord) result)
        {
            var current = latest is null ? stored ?? ReadLogged(key) : (latest.Change as StoreChange.PutRecord)?.Stored;
            result = (key, current!);
            return current is not null;
        }

        // The record may have left the log since. A corrupt one is skipped, and so is the older row that it replaces.
        StoredRecord? ReadLogged(Key key)
        {
            var read = ReadRow(new RecordRow(partition, key), metadataOnly ? 0 : null);
            if (read.Status == StoreReadStatus.Failed) throw new StoreFailedException(read.Error!);
            if (read.Stored is null) skipped++;
            return read.Stored;
        }
    }

    private List<(Key Key, Pending Pending)> PendingRecords(PartitionId partition, KeyRange range) =>
        _overlay.Records.IsEmpty ? []
        : MergedPage.Select(_overlay.Records, row => row.Partition == partition ? row.Key : null, range);

    private T Query<T>(Func<ReaderConnection, T> read)
    {
        try
        {
            return _readers.Read(read);
        }
        catch (SqliteFailure e)
        {
            throw new StoreFailedException(RecordFailure(e), e);
        }
        catch (ObjectDisposedException e)
        {
            throw new StoreFailedException(WriteFailures.StoreClosed, e);
        }
    }

    // Hints.

    public Hint? ReadHint(NodeId owner, Key key)
    {
        if (!_hintCounts.MayHave(key)) return null;
        var row = new HintRow(owner, key);
        var latest = _overlay.Hints.Newest(row);
        return Overlay.Visible(latest, () =>
        {
            var (hint, stamp) = Query(reader => (reader.Hint(row, out var stamp), stamp));
            if (hint is null && stamp is { } damaged && latest is null) Discard(row, damaged);
            return hint;
        });
    }

    public IReadOnlyList<Hint> HintsFor(Key key)
    {
        if (!_hintCounts.MayHave(key)) return [];
        // Few owners have hints, so one seek per owner is cheaper than maintaining a second index by key.
        var found = new List<Hint>();
        foreach (var owner in HintOwners())
            if (ReadHint(owner, key) is { } hint) found.Add(hint);
        return found;
    }

    public IReadOnlyList<Hint> ScanHints(NodeId owner, Key? after, int limit) =>
        ScanHints(owner, new KeyRange(null, after), limit);

    public IReadOnlyList<Hint> ScanHintsOf(Key whole, NodeId owner, Key after, int limit) =>
        ScanHints(owner, KeyRange.OfRows(whole, after), limit);

    private List<Hint> ScanHints(NodeId owner, KeyRange range, int limit)
    {
        var pending = MergedPage.Select(_overlay.Hints, row => row.Owner == owner ? row.Key : null, range);
        var damaged = new List<(HintRow Row, ulong Stamp)>();
        var page = Query(reader => MergedPage.Of<(Hint? Hint, ulong Stamp), Hint>(
            reader.Hints(owner, range.After).TakeWhile(row => !range.EndsBefore(row.Key)), pending, limit, Merge, MaxPageBytes,
            static hint => hint.Stored.Record.BodyBytes));
        foreach (var (row, stamp) in damaged) Discard(row, stamp);
        return page;

        bool Merge(Key key, bool inDatabase, (Hint? Hint, ulong Stamp) item, Pending? latest, out Hint result)
        {
            result = Overlay.Visible(latest, () => item.Hint)!;
            if (inDatabase && item.Hint is null && latest is null) damaged.Add((new HintRow(owner, key), item.Stamp));
            return result is not null;
        }
    }

    public long HintCount(NodeId owner) => _hintCounts.Of(owner);

    public IReadOnlyList<NodeId> HintOwners() => _hintCounts.Owners();

    public ulong NextHintStamp() => Interlocked.Increment(ref _lastHintStamp);

    // A corrupt hint can never be delivered and would be counted forever. Its owner gets the record by anti-entropy.
    private void Discard(HintRow row, ulong stamp) =>
        Enqueue([new StoreChange.RemoveHint(row.Owner, row.Key, stamp)], _ => { });

    private ulong? StampInDatabase(HintRow row)
    {
        if (!_hintCounts.MayHave(row.Key)) return null;
        try
        {
            return _readers.Read(reader => reader.Hint(row, out var stamp) is { } hint ? hint.Stamp : stamp);
        }
        catch (SqliteFailure e)
        {
            RecordFailure(e);
            return null;
        }
    }
}
