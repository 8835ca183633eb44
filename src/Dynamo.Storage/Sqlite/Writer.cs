using System.Diagnostics;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>The single writer thread. It group-commits the writes queued during the previous commit.</summary>
/// <remarks>
/// <code>
///   callers   --Enqueue-->  overlay + queue  --up to MaxBatch-->  BEGIN .. COMMIT  -->  settle overlay  -->  callbacks
///              (gate)                         (writer thread)                            (gate)
/// </code>
/// A failed transaction fails all its writes and all queued ones, which may depend on them, and removes them from the
/// overlay. While writes fail, an idle writer probes the disk so that the store recovers as soon as the disk does.
/// </remarks>
internal sealed class Writer : IDisposable
{
    private const string Closed = "The store is closed.";

    // Partition sizes are estimates, and saving them in every commit would cost an extra page.
    private const int CommitsPerSave = 1024;

    // A larger transaction would noticeably delay small writes queued behind it.
    private const long MaxBatchBytes = 4 << 20;

    private readonly object _gate = new();
    private readonly Wakeup _wakeup = new();
    private readonly Queue<QueuedWrite> _queue = new();
    private readonly List<QueuedWrite> _batch = [];
    private readonly string _path;
    private readonly SqliteOptions _options;
    private readonly Overlay _overlay;
    private readonly PartitionSizes _sizes;
    private readonly RowCache _cache;
    private readonly Func<long> _nextLarge;
    private readonly Checkpointer _checkpointer;
    private readonly Thread _thread;
    private readonly WriterMetrics _measures = new();
    private readonly WriteCallbacks _callbacks = new();
    private WriterConnection? _connection;
    private long _lastWrite, _queuedWrites, _queuedBytes, _records, _tombstones;
    private long _bufferedWrites, _bufferedBytes, _delayedWrites;
    private long _failures, _lastFailure, _commits;
    private string? _lastError;
    private bool _waiting, _closing;
    private volatile string? _failure;

    public Writer(string path, SqliteOptions options, Overlay overlay, PartitionSizes sizes, RowCache cache, Func<long> nextLarge)
    {
        (_path, _options, _overlay, _sizes, _cache, _nextLarge) = (path, options, overlay, sizes, cache, nextLarge);
        var connection = _connection = new WriterConnection(path, options, cache, nextLarge);
        _records = connection.Number("SELECT records FROM tally");
        _tombstones = connection.Number("SELECT tombstones FROM tally");
        _checkpointer = new Checkpointer(path, options);
        _thread = new Thread(Run) { IsBackground = true, Name = "dynamo-store-writer" };
        _thread.Start();
    }

    /// <summary>The current write error, or null if writes work.</summary>
    public string? Error => _failure ?? _checkpointer.Error ?? _callbacks.Failure;

    /// <summary>Committed records, and those of them that are tombstones.</summary>
    public (long Records, long Tombstones) Counts => (Volatile.Read(ref _records), Volatile.Read(ref _tombstones));

    /// <inheritdoc cref="IStorageEngine.Measures"/>
    public StoreMeasures Measures(long diskBytes, long? freeBytes)
    {
        var (seconds, writes) = _measures.Snapshot();
        var (hits, misses, cached) = _cache.Measures;
        lock (_gate)
        {
            var measures = new StoreMeasures(seconds, writes, _queuedWrites, _queuedBytes, _failures, diskBytes, freeBytes)
            {
                RowCacheHits = hits, RowCacheMisses = misses, RowCacheBytes = cached,
            };
            return _options.Buffer is null ? measures : measures with
            {
                BufferedWrites = _bufferedWrites, BufferedBytes = _bufferedBytes, HeldUpWrites = _delayedWrites,
            };
        }
    }

    /// <inheritdoc cref="IStorageEngine.Watch"/>
    public void Watch(Action<TimeSpan, int> committed) => _measures.Watcher = committed;

    /// <inheritdoc cref="IStorageEngine.AnswerThrough"/>
    public void AnswerThrough(Action<Action> lend) => _callbacks.SetDispatcher(lend);

    /// <inheritdoc cref="INodeStore.Buffer"/>
    /// <remarks>Reports a full buffer while the disk fails, since an acknowledged write would likely be lost.</remarks>
    public StoreBuffer Buffer => _options.Buffer is not { } limits ? StoreBuffer.None
        : _failure is null && Volatile.Read(ref _bufferedWrites) < limits.MaxWrites && Volatile.Read(ref _bufferedBytes) < limits.MaxBytes ? StoreBuffer.Open
        : StoreBuffer.Full;

    /// <inheritdoc cref="INodeStore.FailedTransactions"/>
    public long FailedTransactions => Volatile.Read(ref _failures);

    /// <summary>Writes that wait for the next transaction.</summary>
    public int Backlog => (int)Volatile.Read(ref _queuedWrites);

    /// <inheritdoc cref="IStorageEngine.Enqueue"/>
    public void Enqueue(IReadOnlyList<StoreChange> changes, Action<WriteResult> done, long? asOf)
    {
        var bytes = QueuedWrite.SizeOf(changes);
        bool isAccepted, wakes;
        lock (_gate)
        {
            isAccepted = !_closing;
            if (isAccepted) Push(changes, bytes, done, asOf);
            wakes = isAccepted && _waiting;
            _waiting = false;
        }

        if (wakes) _wakeup.Signal();
        if (!isAccepted) done(new WriteResult(Closed));
    }

    /// <summary>Completes the queued writes and stops the thread.</summary>
    public void Finish()
    {
        lock (_gate) _closing = true;
        _wakeup.Signal();
        if (Thread.CurrentThread != _thread)
        {
            _thread.Join();
            _wakeup.Dispose();
        }

        _checkpointer.Dispose();
    }

    /// <summary>Closes the database. Call <see cref="Finish"/> first.</summary>
    public void Dispose() => _connection?.Dispose();

    private void Push(IReadOnlyList<StoreChange> changes, long bytes, Action<WriteResult> done, long? asOf)
    {
        // A rejected write is still queued, so that callbacks run in write order.
        string? rejection = changes.Count == 0 ? BarrierError() : null;
        if (_queuedWrites >= _options.MaxQueued || (_queuedBytes > 0 && _queuedBytes + bytes > _options.MaxQueuedBytes))
        {
            rejection = $"The store is overloaded: {_queuedWrites} writes of {_queuedBytes} bytes wait already.";
            // The caller may already have acknowledged this write as buffered, so it must count as a failure.
            if (_options.Buffer is not null && changes.Count > 0) Count(rejection);
        }

        if (asOf is { } seen && seen != _failures)
            rejection = $"A write that this one depends on failed: {_lastError}";
        if (rejection is not null)
        {
            _queue.Enqueue(new QueuedWrite(_lastWrite, [], 0, done, rejection, _failures));
        }
        else
        {
            if (changes.Count > 0)
            {
                if (_options.Buffer is not null && Buffer == StoreBuffer.Full) _delayedWrites++;
                _overlay.Push(++_lastWrite, changes);
                _bufferedWrites++;
                _bufferedBytes += bytes;
            }

            _queuedWrites++;
            _queuedBytes += bytes;
            _queue.Enqueue(new QueuedWrite(_lastWrite, changes, bytes, done, null, _failures));
        }
    }

    private void Run()
    {
        while (TakeBatch())
        {
            var task = TakeMaintenance();
            if (_batch.Count > 0) Process();
            else if (task is null) Probe();
            task?.Run(this);
        }


        SaveSizes();
    }

    // Waits for writes; an empty batch means that it is time to probe. False when the store closes and all is written.
    private bool TakeBatch()
    {
        _batch.Clear();
        while (true)
        {
            lock (_gate)
            {
                var bytes = 0L;
                while (_batch.Count < _options.MaxBatch && bytes < MaxBatchBytes && _queue.TryDequeue(out var write))
                {
                    bytes += write.Bytes;
                    _batch.Add(write);
                    if (write.Rejection is null) _queuedWrites--;
                    _queuedBytes -= write.Bytes;
                }

                if (_batch.Count > 0 || _maintenance.Count > 0) return true;
                if (_closing) return false;
                _waiting = true;
            }

            if (!_wakeup.Wait(_failure is null ? null : _options.RetryInterval)) return true;
        }
    }

    private void Process()
    {
        var failure = _batch.Exists(static write => write.Changes.Count > 0) ? MeasuredCommit() : null;
        Settle(failure);
        var result = new WriteResult(failure);
        foreach (var write in _batch)
            _callbacks.Add(write.Done, write.Rejection is { } rejection ? new WriteResult(rejection)
                : write.Changes.Count == 0 && write.Failures != _failures ? new WriteResult(_lastError)
                : result);
        _callbacks.Dispatch(hasTime: _batch.Count == 1 && Backlog == 0);
    }

    private string? MeasuredCommit()
    {
        var began = Stopwatch.GetTimestamp();
        var failure = Commit();
        _measures.Record(Stopwatch.GetElapsedTime(began), _batch.Count);
        return failure;
    }

    private string? Commit() => _failure = Attempt(connection =>
    {
        var last = _batch[^1].Number;
        connection.Begin();
        foreach (var write in _batch)
            foreach (var change in write.Changes)
                if (!_overlay.IsOverwritten(change, last)) connection.Apply(change);
        if (++_commits % CommitsPerSave == 0) connection.SaveSizes(_sizes.TakeUnsaved());
        CommitAndCount(connection);
    });

    private void CommitAndCount(WriterConnection connection)
    {
        var (records, tombstones) = connection.Commit();
        _sizes.Add(connection.SizeDeltas);
        Volatile.Write(ref _records, _records + records);
        Volatile.Write(ref _tombstones, _tombstones + tombstones);
    }

    // Runs at shutdown. A failure is harmless, because the sizes are corrected at the next start.
    private void SaveSizes()
    {
        if (_connection is not { } connection || _failure is not null) return;
        try
        {
            connection.Begin();
            connection.SaveSizes(_sizes.TakeUnsaved());
            connection.Commit();
        }
        catch (SqliteFailure)
        {
            connection.TryRollback();
        }
    }

    private void Probe() => _failure = Attempt(connection => connection.Probe());

    // Runs one transaction, reconnecting if necessary. Returns the error message, or null on success.
    private string? Attempt(Action<WriterConnection> transaction)
    {
        try
        {
            var connection = _connection ??= new WriterConnection(_path, _options, _cache, _nextLarge);
            _checkpointer.Finish(connection);
            _options.BeforeTransaction?.Invoke(connection.Handle);
            transaction(connection);
            _checkpointer.Wrote(connection.TakePagesWritten());
            return null;
        }
        catch (SqliteFailure e)
        {
            Abandon(broken: e.NeedsNewConnection);
            return e.Describe(_path);
        }
#pragma warning disable CA1031 // Any other exception is a bug, but the thread must survive and complete the batch.
        catch (Exception e)
        {
            Abandon(broken: true);
            return $"A write to {_path} failed unexpectedly: {e.Message}";
        }
#pragma warning restore CA1031
    }

    private void Abandon(bool broken)
    {
        _cache.Clear();
        if (_connection is null || (_connection.TryRollback() && !broken)) return;
        _connection.Dispose();
        _connection = null;
    }

    private void Settle(string? failure)
    {
        var last = _batch[^1].Number;
        lock (_gate)
        {
            if (failure is not null)
            {
                while (_queue.TryDequeue(out var later))
                {
                    _batch.Add(later);
                    if (later.Rejection is null) _queuedWrites--;
                    _queuedBytes -= later.Bytes;
                }

                last = _lastWrite;
                foreach (var write in _batch) _overlay.Recount(write.Changes, last);
            }

            foreach (var write in _batch)
            {
                _overlay.Settle(write.Changes, last);
                if (write.Rejection is not null || write.Changes.Count == 0) continue;
                _bufferedWrites--;
                _bufferedBytes -= write.Bytes;
            }

            // Counted after the overlay is updated, so a reader that sees the new count sees no failed change.
            if (failure is not null) Count(failure);
        }
    }

    private void Count(string failure)
    {
        _lastError = failure;
        _lastFailure = Environment.TickCount64;
        Volatile.Write(ref _failures, _failures + 1);
    }

    // Rejects a barrier shortly after a failure, because its caller may have read a change that has since failed.
    private string? BarrierError() =>
        _failures > 0 && Environment.TickCount64 - _lastFailure < _options.BarrierFailureWindow.TotalMilliseconds
            ? $"A write failed a moment ago: {_lastError}"
            : null;

    // Bounds fire-and-forget maintenance, which has no backpressure.
    private const int MaxQueuedMaintenance = 64;

    private readonly Queue<MaintenanceTask> _maintenance = new();

    /// <summary>Runs maintenance in its own transaction and waits. Returns the error message, or null.</summary>
    /// <remarks>The work must not change anything that reads return.</remarks>
    public string? RunMaintenance(Action<WriterConnection> work)
    {
        var task = new MaintenanceTask(work);
        // A write's callback may call this on the writer thread, where waiting would deadlock.
        if (Thread.CurrentThread == _thread) task.Run(this);
        else if (!TryQueueMaintenance(task, int.MaxValue)) return Closed;
        return task.Ended.GetAwaiter().GetResult();
    }

    /// <summary>Queues maintenance without waiting. It is dropped if the queue is full.</summary>
    public void QueueMaintenance(Action<WriterConnection> work) => TryQueueMaintenance(new MaintenanceTask(work), MaxQueuedMaintenance);

    private bool TryQueueMaintenance(MaintenanceTask task, int maxQueued)
    {
        lock (_gate)
        {
            if (_closing || _maintenance.Count >= maxQueued) return false;
            _maintenance.Enqueue(task);
            _waiting = false;
        }

        _wakeup.Signal();
        return true;
    }

    private MaintenanceTask? TakeMaintenance()
    {
        lock (_gate) return _maintenance.TryDequeue(out var task) ? task : null;
    }

    private sealed class MaintenanceTask(Action<WriterConnection> work)
    {
        private readonly TaskCompletionSource<string?> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<string?> Ended => _ended.Task;

        public void Run(Writer writer) => _ended.SetResult(writer.Attempt(connection =>
        {
            connection.Begin();
            work(connection);
            writer.CommitAndCount(connection);
        }));
    }
}

/// <summary>Invokes the completion callbacks of writes on the writer thread.</summary>
internal sealed class WriteCallbacks
{
    private readonly List<(Action<WriteResult> Done, WriteResult Result)> _all = [];
    private readonly Action _invokeAll;
    private volatile Action<Action>? _lend;
    private volatile string? _failure;

    public WriteCallbacks() => _invokeAll = InvokeAll;

    /// <summary>The last error thrown by a callback, or null.</summary>
    public string? Failure => _failure;

    /// <inheritdoc cref="IStorageEngine.AnswerThrough"/>
    public void SetDispatcher(Action<Action> lend) => _lend = lend;

    /// <summary>Queues a callback for <see cref="Dispatch"/>.</summary>
    public void Add(Action<WriteResult> done, WriteResult result) => _all.Add((done, result));

    /// <summary>Invokes the queued callbacks in order.</summary>
    /// <param name="hasTime">Whether the writer is idle, so that its thread may also run follow-up work.</param>
    public void Dispatch(bool hasTime)
    {
        if (hasTime && _lend is { } lend) Try((lend, _invokeAll), static by => by.lend(by._invokeAll));
        else InvokeAll();
        _all.Clear();
    }

    private void InvokeAll()
    {
        foreach (var answer in _all) Try(answer, static to => to.Done(to.Result));
    }

    private void Try<T>(T with, Action<T> invoke)
    {
#pragma warning disable CA1031 // One caller's fault must neither end the process nor leave the other writes unanswered.
        try
        {
            invoke(with);
        }
        catch (Exception e)
        {
            _failure = $"A write's completion callback failed: {e.Message}";
        }
#pragma warning restore CA1031
    }
}

/// <summary>Times and sizes of the writer's transactions; recorded by its thread, read by any.</summary>
internal sealed class WriterMetrics
{
    private readonly Lock _lock = new();
    private readonly Histogram _seconds = new(Histogram.Seconds);
    private readonly Histogram _writes = new(Histogram.Numbers);

    /// <summary>An optional callback that receives each transaction's duration and write count.</summary>
    public Action<TimeSpan, int>? Watcher { get; set; }

    /// <summary>Records a finished transaction, whether or not it succeeded.</summary>
    public void Record(TimeSpan took, int writes)
    {
        lock (_lock)
        {
            _seconds.Record(took.TotalSeconds);
            _writes.Record(writes);
        }

        Watcher?.Invoke(took, writes);
    }

    public (HistogramSnapshot Seconds, HistogramSnapshot Writes) Snapshot()
    {
        lock (_lock) return (_seconds.Snapshot(), _writes.Snapshot());
    }
}
