using System.Diagnostics;
using Dynamo.Core;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>
/// The one thread that writes: it commits all that was queued while the disk was busy with the last commit.
/// </summary>
/// <remarks>
/// <code>
///   callers   --Enqueue-->  overlay + queue  --up to MaxBatch-->  BEGIN .. COMMIT  -->  settle overlay  -->  callbacks
///              (gate)                         (writer thread)                            (gate)
/// </code>
/// When a transaction fails, every write in it failed, and so did all that waited behind it, since they may have been made
/// from what they saw of it; the overlay forgets them. While writes fail, an idle writer probes, so that the store is well again as soon as the disk is.
/// </remarks>
internal sealed class Writer : IDisposable
{
    private const string Closed = "The store is closed.";

    // Sizes are estimates, and each commit would write a page more for them.
    private const int CommitsPerSave = 1024;

    // A transaction of more takes so long that whoever hands over a small value meanwhile feels it.
    private const long MostBytesInBatch = 4 << 20;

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
    private readonly WriterMeasures _measures = new();
    private readonly WriterAnswers _answers = new();
    private WriterConnection? _connection;
    private long _lastWrite, _queuedWrites, _queuedBytes, _records, _tombstones;
    private long _heldWrites, _heldBytes, _heldUp;
    private long _failures, _lastFailure, _commits;
    private string? _lastSentence;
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

    /// <summary>Why writes do not work; null while they do.</summary>
    public string? Error => _failure ?? _checkpointer.Error ?? _answers.Failure;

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
                BufferedWrites = _heldWrites, BufferedBytes = _heldBytes, HeldUpWrites = _heldUp,
            };
        }
    }

    /// <inheritdoc cref="IStorageEngine.Watch"/>
    public void Watch(Action<TimeSpan, int> committed) => _measures.Watcher = committed;

    /// <inheritdoc cref="IStorageEngine.AnswerThrough"/>
    public void AnswerThrough(Action<Action> lend) => _answers.Through(lend);

    /// <inheritdoc cref="INodeStore.Buffer"/>
    /// <remarks>While the disk fails nothing is called applied that would most likely be forgotten a moment later.</remarks>
    public StoreBuffer Buffer => _options.Buffer is not { } limits ? StoreBuffer.None
        : _failure is null && Volatile.Read(ref _heldWrites) < limits.MaxWrites && Volatile.Read(ref _heldBytes) < limits.MaxBytes ? StoreBuffer.Open
        : StoreBuffer.Full;

    /// <inheritdoc cref="INodeStore.FailedTransactions"/>
    public long FailedTransactions => Volatile.Read(ref _failures);

    /// <summary>Writes that wait for the next transaction.</summary>
    public int Backlog => (int)Volatile.Read(ref _queuedWrites);

    /// <inheritdoc cref="IStorageEngine.Enqueue"/>
    public void Enqueue(IReadOnlyList<StoreChange> changes, Action<WriteResult> done, long? asOf)
    {
        var bytes = QueuedWrite.SizeOf(changes);
        bool isTaken, wakes;
        lock (_gate)
        {
            isTaken = !_closing;
            if (isTaken) Push(changes, bytes, done, asOf);
            wakes = isTaken && _waiting;
            _waiting = false;
        }

        if (wakes) _wakeup.Give();
        if (!isTaken) done(new WriteResult(Closed));
    }

    /// <summary>Writes what is queued, answers for it and ends the thread.</summary>
    public void Finish()
    {
        lock (_gate) _closing = true;
        _wakeup.Give();
        if (Thread.CurrentThread != _thread)
        {
            _thread.Join();
            _wakeup.Dispose();
        }

        _checkpointer.Dispose();
    }

    /// <summary>Closes the database, once <see cref="Finish"/> is over.</summary>
    public void Dispose() => _connection?.Dispose();

    private void Push(IReadOnlyList<StoreChange> changes, long bytes, Action<WriteResult> done, long? asOf)
    {
        // A write that is refused still takes its place in the queue, so that answers keep the order of the writes.
        string? refusal = changes.Count == 0 ? Distrust() : null;
        if (_queuedWrites >= _options.MaxQueued || (_queuedBytes > 0 && _queuedBytes + bytes > _options.MaxQueuedBytes))
        {
            refusal = $"The store is overloaded: {_queuedWrites} writes of {_queuedBytes} bytes wait already.";
            // Who has called it applied while there was room must learn as of a failure that it never was.
            if (_options.Buffer is not null && changes.Count > 0) Count(refusal);
        }

        if (asOf is { } seen && seen != _failures) refusal = $"A write that this one was made from failed: {_lastSentence}";
        if (refusal is not null)
        {
            _queue.Enqueue(new QueuedWrite(_lastWrite, [], 0, done, refusal, _failures));
        }
        else
        {
            if (changes.Count > 0)
            {
                if (_options.Buffer is not null && Buffer == StoreBuffer.Full) _heldUp++;
                _overlay.Push(++_lastWrite, changes);
                _heldWrites++;
                _heldBytes += bytes;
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
            var chore = TakeChore();
            if (_batch.Count > 0) Process();
            else if (chore is null) Probe();
            chore?.Run(this);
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
                while (_batch.Count < _options.MaxBatch && bytes < MostBytesInBatch && _queue.TryDequeue(out var write))
                {
                    bytes += write.Bytes;
                    _batch.Add(write);
                    if (write.Refusal is null) _queuedWrites--;
                    _queuedBytes -= write.Bytes;
                }

                if (_batch.Count > 0 || _chores.Count > 0) return true;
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
            _answers.Add(write.Done, write.Refusal is { } refusal ? new WriteResult(refusal)
                : write.Changes.Count == 0 && write.Failures != _failures ? new WriteResult(_lastSentence)
                : result);
        _answers.Give(hasTime: _batch.Count == 1 && Backlog == 0);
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
        _sizes.Add(connection.More);
        Volatile.Write(ref _records, _records + records);
        Volatile.Write(ref _tombstones, _tombstones + tombstones);
    }

    // The last thing before it closes. Where it fails, nothing is lost that the next opening would not set right.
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

    // Runs one transaction on a sound connection; gives the sentence of its failure.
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
            return e.Sentence(_path);
        }
#pragma warning disable CA1031 // Whatever else goes wrong is our fault; the thread must live and answer for the batch.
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
                    if (later.Refusal is null) _queuedWrites--;
                    _queuedBytes -= later.Bytes;
                }

                last = _lastWrite;
                foreach (var write in _batch) _overlay.Recount(write.Changes, last);
            }

            foreach (var write in _batch)
            {
                _overlay.Settle(write.Changes, last);
                if (write.Refusal is not null || write.Changes.Count == 0) continue;
                _heldWrites--;
                _heldBytes -= write.Bytes;
            }

            // Counted after the overlay has forgotten: who reads this number first and the rows then, sees none of it.
            if (failure is not null) Count(failure);
        }
    }

    private void Count(string failure)
    {
        _lastSentence = failure;
        _lastFailure = Environment.TickCount64;
        Volatile.Write(ref _failures, _failures + 1);
    }

    // Why a barrier asked for now could lie: who asks may have read a change that has failed since.
    private string? Distrust() =>
        _failures > 0 && Environment.TickCount64 - _lastFailure < _options.DistrustAfterFailure.TotalMilliseconds
            ? $"A write failed a moment ago: {_lastSentence}"
            : null;

    // What the store does of its own accord, between the writes of others.

    // Whoever waits for none may come with very many.
    private const int MostLeftToDo = 64;

    private readonly Queue<Chore> _chores = new();

    /// <summary>
    /// Carries something out in a transaction of its own, between those of writes, and gives the sentence of its
    /// failure. It must change nothing that reads show.
    /// </summary>
    public string? Between(Action<WriterConnection> work)
    {
        var chore = new Chore(work);
        // It may lend itself to whoever asks, when it has given its answers.
        if (Thread.CurrentThread == _thread) chore.Run(this);
        else if (!TryLeave(chore, int.MaxValue)) return Closed;
        return chore.Ended.GetAwaiter().GetResult();
    }

    /// <summary>The same for whoever need not know how it ends, and comes again when nothing has come of it.</summary>
    public void Later(Action<WriterConnection> work) => TryLeave(new Chore(work), MostLeftToDo);

    private bool TryLeave(Chore chore, int most)
    {
        lock (_gate)
        {
            if (_closing || _chores.Count >= most) return false;
            _chores.Enqueue(chore);
            _waiting = false;
        }

        _wakeup.Give();
        return true;
    }

    private Chore? TakeChore()
    {
        lock (_gate) return _chores.TryDequeue(out var chore) ? chore : null;
    }

    private sealed class Chore(Action<WriterConnection> work)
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

/// <summary>Tells those who handed writes over how they ended, from the writer's thread.</summary>
internal sealed class WriterAnswers
{
    private readonly List<(Action<WriteResult> Done, WriteResult Result)> _all = [];
    private readonly Action _giveAll;
    private volatile Action<Action>? _lend;
    private volatile string? _failure;

    public WriterAnswers() => _giveAll = GiveAll;

    /// <summary>What went wrong where an answer was last not taken; null when all were.</summary>
    public string? Failure => _failure;

    /// <inheritdoc cref="IStorageEngine.AnswerThrough"/>
    public void Through(Action<Action> lend) => _lend = lend;

    /// <summary>Notes an answer for <see cref="Give"/>.</summary>
    public void Add(Action<WriteResult> done, WriteResult result) => _all.Add((done, result));

    /// <summary>Gives those noted, in order.</summary>
    /// <param name="hasTime">Whether the thread may go on with what follows from them: nothing else is to be written.</param>
    public void Give(bool hasTime)
    {
        if (hasTime && _lend is { } lend) Try((lend, _giveAll), static by => by.lend(by._giveAll));
        else GiveAll();
        _all.Clear();
    }

    private void GiveAll()
    {
        foreach (var answer in _all) Try(answer, static to => to.Done(to.Result));
    }

    private void Try<T>(T with, Action<T> tell)
    {
#pragma warning disable CA1031 // One caller's fault must neither end the process nor leave the other writes unanswered.
        try
        {
            tell(with);
        }
        catch (Exception e)
        {
            _failure = $"The answer to a write was not taken: {e.Message}";
        }
#pragma warning restore CA1031
    }
}

/// <summary>Times and sizes of the writer's transactions; recorded by its thread, read by any.</summary>
internal sealed class WriterMeasures
{
    private readonly Lock _lock = new();
    private readonly Histogram _seconds = new(Histogram.Seconds);
    private readonly Histogram _writes = new(Histogram.Numbers);

    /// <summary>Told of each transaction; null while nobody listens.</summary>
    public Action<TimeSpan, int>? Watcher { get; set; }

    /// <summary>Counts a transaction that has ended, well or not.</summary>
    public void Record(TimeSpan took, int writes)
    {
        lock (_lock)
        {
            _seconds.Record(took.TotalSeconds);
            _writes.Record(writes);
        }

        Watcher?.Invoke(took, writes);
    }

    /// <summary>What was counted so far.</summary>
    public (HistogramSnapshot Seconds, HistogramSnapshot Writes) Snapshot()
    {
        lock (_lock) return (_seconds.Snapshot(), _writes.Snapshot());
    }
}
