namespace Dynamo.Storage;

/// <summary>Runs the <see cref="Writer"/> thread's commits and flushes, and reconnects after a failure.</summary>
/// <remarks>Methods that return a string return the error message, or null once the transaction is durable.</remarks>
internal sealed class TransactionRunner : IDisposable
{
    // Partition sizes are estimates, and saving them in every commit would cost an extra page.
    private const int CommitsPerSave = 1024;

    // Other processes on the disk wait for each sync, so a complete flush takes moderate steps and checkpoints each.
    private const int RowsPerFinalStep = 512;

    // Every row can add several pages to the write-ahead log.
    private const int RowsPerStepOnTightDisk = 128;

    private const int CheckpointPollMilliseconds = 5;

    private readonly string _path;
    private readonly SqliteOptions _options;
    private readonly StoreTotals _totals;
    private readonly RowCache _cache;
    private readonly Func<WriterConnection> _connect;
    private readonly Action<WriterConnection> _commitChanges;
    private readonly RedoLog _log;
    private readonly WatermarkFile _watermark;
    private readonly FlushSchedule _schedule;
    private readonly FlushReserve _reserve;
    private readonly MergeSchedule _merges;
    private readonly List<StoreChange> _changes = [];
    private WriterConnection? _connection;
    private long _attempts, _unsavedCommits, _probeAt, _bypassLogUntil;
    private int _suspensions;
    private DiskRoom _room;
    private volatile string? _error, _flushError, _mergeError;

    /// <summary>Connects and recovers the redo log. The watermark is the one that the previous run left.</summary>
    public TransactionRunner(
        string path, SqliteOptions options, StoreTotals totals, RowCache cache, Memtable memtable, StagedTerms staged,
        Func<long> nextLargeId, Watermark? watermark, WriterLookups lookups)
    {
        _path = path;
        _options = options;
        _totals = totals;
        _cache = cache;
        _connect = () => new WriterConnection(path, options, cache, memtable, staged, nextLargeId);
        _merges = new MergeSchedule(staged, options, Now);
        _commitChanges = CommitChanges;
        _connection = _connect();
        try
        {
            var commits = CommitCount.Read(_connection) ?? throw RedoManifest.Damaged();
            // This connection may have created the write-ahead log.
            WalCheck.MakeDurable(path);
            _watermark = new WatermarkFile(path, options.Sync, commits, options.Errors);
            _log = new RedoLog(path, options, cache, totals, memtable, _watermark, lookups);
            Recovery = _log.Recover(_connection, watermark);
            Checkpointer = new Checkpointer(path, options);
        }
        catch
        {
            _log?.Dispose();
            _watermark?.Dispose();
            _connection.Dispose();
            throw;
        }

        // Only now may the previous watermark be replaced, or a second start would accept what the first rejected.
        _watermark.Advance(_log.Extents);
        _schedule = new FlushSchedule(_log, options);
        _reserve = new FlushReserve(_log, options);
    }

    public Checkpointer Checkpointer { get; }

    /// <summary>The number of transactions that have been started. Thread-safe.</summary>
    public long Attempts => Volatile.Read(ref _attempts);

    /// <summary>The replay of the redo log at startup, or null if the log was empty.</summary>
    public RedoRecovery? Recovery { get; }

    /// <summary>The error of the last batch or probe, or null if it succeeded.</summary>
    public string? Error => _error;

    /// <summary>The error of the last flush, merge or checkpoint, or null. Such a failure loses no data.</summary>
    public string? BackgroundError => _flushError ?? _mergeError ?? Checkpointer.Error;

    /// <inheritdoc cref="StoreTotals.Counts"/>
    public (long Records, long Tombstones) Counts => _totals.Counts;

    /// <inheritdoc cref="RedoLog.LiveRows"/>
    public int LoggedRows => _log.LiveRows;

    public RecentCommits RecentCommits { get; } = new();

    /// <summary>The number of logged rows that justify one more sync, or null while no batch is logged.</summary>
    public int? RowsPerSync => _log.HasRoom && MayLog ? RedoPolicy.RowsPerSync(_log.IsCold) : null;

    // While the database fails, commits go to it directly: they must not be acknowledged and pile up in the log.
    private bool MayLog => _error is null && _flushError is null && Now >= _bypassLogUntil
        && _room < DiskRoom.Short && Volatile.Read(ref _suspensions) == 0;

    private static long Now => Environment.TickCount64;

    private long RetryTime => Now + (long)_options.RetryInterval.TotalMilliseconds;

    /// <summary>Commits a batch, skipping the changes that a later one in the batch replaces.</summary>
    public string? Commit(List<QueuedWrite> batch, Overlay overlay)
    {
        var last = batch[^1].Number;
        foreach (var write in batch)
            foreach (var change in write.Changes.Each())
                if (!overlay.IsOverwritten(change, write.Number, last)) _changes.Add(change);
        _unsavedCommits++;
        _schedule.OnWrite(Now);
        _merges.OnWrite(Now);
        LeaveRoomForFlush();
        var error = Attempt(_commitChanges, _options.BeforeTransaction);
        if (error is null) RecentCommits.Add(_changes);
        _changes.Clear();
        if (error is not null) _cache.Clear();
        return SetError(error);
    }

    /// <summary>Runs maintenance in a transaction. A failure does not set <see cref="Error"/>.</summary>
    public string? Run(Action<WriterConnection> work)
    {
        var error = Attempt(Transaction, _options.BeforeTransaction);
        if (error is not null) _cache.Clear();
        return error;

        void Transaction(WriterConnection connection)
        {
            connection.Begin();
            work(connection);
            _totals.Add(_watermark.Commit(connection));
        }
    }

    /// <summary>Returns the time until <see cref="RunBackgroundWork"/> has work, or null if it has none.</summary>
    public TimeSpan? TimeUntilBackgroundWork()
    {
        var next = Math.Min(NextFlushStep() ?? long.MaxValue, _error is null ? long.MaxValue : _probeAt);
        next = Math.Min(next, _merges.NextStep(Now) ?? long.MaxValue);
        return next == long.MaxValue ? null : TimeSpan.FromMilliseconds(Math.Max(0, next - Now));
    }

    /// <summary>Probes a failing disk and takes a step of a flush and of a merge, if they are due.</summary>
    /// <param name="batchSize">The number of changes in the batch that was just committed, or 0.</param>
    public void RunBackgroundWork(int batchSize)
    {
        if (_error is not null && Now >= _probeAt)
            SetError(Attempt(static connection => connection.Probe(), _options.BeforeTransaction));
        if (NextFlushStep() <= Now) FlushStep(_schedule.RowsPerStep(batchSize, Now), out _);
        if (_merges.NextStep(Now) <= Now) MergeStep();
    }

    /// <summary>Makes commits bypass the redo log until the matching <see cref="ResumeRedoLog"/>. Thread-safe.</summary>
    public void SuspendRedoLog() => Interlocked.Increment(ref _suspensions);

    public void ResumeRedoLog() => Interlocked.Decrement(ref _suspensions);

    /// <summary>Moves rows from the redo log to the database, sealing the active segment if no other is left.</summary>
    public string? FlushStep(int maxRows, out bool isEmpty)
    {
        isEmpty = _log.IsEmpty;
        if (isEmpty) return null;
        if (_log.Flushing is null) _log.Seal();
        var began = Now;
        var isTight = _reserve.Measure([], began) >= DiskRoom.Tight;
        _flushError = Attempt(isTight ? FlushInLittleSpace : Flush, _options.BeforeFlush);
        _schedule.OnStep(began, Now, succeeded: _flushError is null);
        isEmpty = _log.IsEmpty;
        return _flushError;

        void Flush(WriterConnection connection) => _log.FlushStep(connection, maxRows);

        void FlushInLittleSpace(WriterConnection connection)
        {
            var segment = _log.Flushing;
            Checkpointer.TryCheckpoint(connection);
            _log.FlushStep(connection, Math.Min(maxRows, RowsPerStepOnTightDisk));
            if (_log.Flushing != segment) _log.ReleaseUnusedSpace();
        }
    }

    /// <summary>Flushes the redo log and saves the partition sizes. After a failure, the next start does so.</summary>
    public void Finish()
    {
        // The checkpoint thread would fall behind, and then sync hundreds of megabytes at once.
        Checkpointer.Stop();
        if (!TryFlushAll() || _connection is null || _error is not null) return;
        Attempt(
            connection =>
            {
                connection.Begin();
                SaveSizes(connection);
                _watermark.Commit(connection);
            },
            before: null);
    }

    public void StopCheckpoints() => Checkpointer.Dispose();

    /// <summary>Closes the connection and the redo log. Call <see cref="StopCheckpoints"/> first.</summary>
    public void Dispose()
    {
        _connection?.Dispose();
        _log.Dispose();
        _watermark.Dispose();
        // SQLite keeps the write-ahead log if its last checkpoint fails.
        if (_log.DeleteIfEmpty() && !File.Exists(_path + "-wal")) _watermark.Delete();
    }

    // Logged batches add no pages, so without the flush a checkpoint catches up and leaves nothing to this thread.
    private long? NextFlushStep() => _schedule.NextStep() is not { } due ? null
        : Checkpointer.IsRunning && !_schedule.IsLate ? Math.Max(due, Now + CheckpointPollMilliseconds)
        : due;

    private void MergeStep()
    {
        var began = Now;
        _mergeError = Attempt(Merge, _options.BeforeFlush);
        _merges.OnStep(began, Now, succeeded: _mergeError is null);

        void Merge(WriterConnection connection)
        {
            connection.Begin();
            connection.MergeStagedTerms();
            _watermark.Commit(connection);
        }
    }

    private bool TryFlushAll()
    {
        for (var isEmpty = false; !isEmpty;)
        {
            if (FlushStep(RowsPerFinalStep, out isEmpty) is not null) return false;
            if (!isEmpty && _connection is not null) Checkpointer.TryCheckpoint(_connection);
        }

        return true;
    }

    // Neither the log nor a write-through may take the space that the flush needs.
    private void LeaveRoomForFlush()
    {
        var previous = _room;
        _room = _reserve.Measure(_changes, Now);
        if (_room < DiskRoom.Short) return;
        _log.Seal();
        if (previous < DiskRoom.Short) _log.ReleaseUnusedSpace();
        // If the flush fails, the batch is tried all the same: it may be the delete that frees the space.
        if (_room == DiskRoom.Critical && _flushError is null) TryFlushAll();
    }

    private void CommitChanges(WriterConnection connection)
    {
        if (MayLog && _log.Accepts(_changes))
        {
            if (_log.TryAppend(connection, _changes)) return;
            _bypassLogUntil = RetryTime;
        }

        _log.WriteThrough(connection, _changes, _unsavedCommits < CommitsPerSave ? null : SaveSizes);
    }

    private void SaveSizes(WriterConnection connection)
    {
        _unsavedCommits = 0;
        connection.SaveSizes(_totals.Sizes.TakeUnsaved());
    }

    private string? SetError(string? error)
    {
        _probeAt = RetryTime;
        return _error = error;
    }

    private string? Attempt(Action<WriterConnection> transaction, Action<SqliteHandle>? before)
    {
        Volatile.Write(ref _attempts, _attempts + 1);
        try
        {
            var connection = _connection ??= _connect();
            Checkpointer.Finish(connection);
            if (_room >= DiskRoom.Short) Checkpointer.CatchUp(connection);
            before?.Invoke(connection.Handle);
            transaction(connection);
            // Before any write is acknowledged, so that the watermark covers every acknowledged write.
            _watermark.Advance(_log.Extents);
            Checkpointer.Wrote(connection.TakePagesWritten());
            return null;
        }
        catch (SqliteFailure e)
        {
            RollBack(disconnect: e.NeedsNewConnection);
            if (e.Primary == SQLitePCL.raw.SQLITE_FULL) _log.ReleaseUnusedSpace();
            return _options.Errors.Record(e, _path);
        }
#pragma warning disable CA1031 // Any other exception is a bug, but the thread must survive and complete the batch.
        catch (Exception e)
        {
            RollBack(disconnect: true);
            return $"A write to {_path} failed unexpectedly: {e.Message}";
        }
#pragma warning restore CA1031
    }

    private void RollBack(bool disconnect)
    {
        if (_connection is null || (_connection.TryRollback() && !disconnect)) return;
        _connection.Dispose();
        _connection = null;
    }
}
