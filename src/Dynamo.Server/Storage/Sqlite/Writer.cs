using System.Diagnostics;

namespace Dynamo.Storage;

/// <summary>The single writer thread. It group-commits the writes queued during the previous commit.</summary>
/// <remarks>
/// Each round takes a batch from the <see cref="CommitQueue"/>, commits it through the <see cref="TransactionRunner"/>,
/// removes it from the overlay, and only then invokes its <see cref="WriteCallbacks"/>. Between batches it flushes
/// the <see cref="RedoLog"/>, and while writes fail it probes the disk so that the store recovers when the disk does.
/// </remarks>
internal sealed class Writer : IDisposable
{
    // Bounds fire-and-forget maintenance, which has no backpressure.
    private const int MaxQueuedMaintenance = 64;

    // A backup waits for these steps, so they are larger than those of an ordinary flush unless clients wait too.
    private const int RowsPerBackupStep = 512, RowsPerBusyBackupStep = 128;

    private readonly List<QueuedWrite> _batch = [];
    private readonly Overlay _overlay;
    private readonly Thread _thread;
    private long _busyTicks;

    public Writer(SqliteOptions options, Overlay overlay, TransactionRunner transactions)
    {
        (_overlay, Transactions) = (overlay, transactions);
        Queue = new CommitQueue(options, overlay, new WriteBuffer(options.Buffer, transactions))
        {
            RowsPerSync = () => transactions.RowsPerSync,
        };
        _thread = new Thread(Run) { IsBackground = true, Name = "dynamo-store-writer" };
        _thread.Start();
    }

    public CommitQueue Queue { get; }

    public TransactionRunner Transactions { get; }

    public WriteCallbacks Callbacks { get; } = new();

    public WriterMetrics Metrics { get; } = new();

    /// <summary>The time that the thread has not spent waiting for work.</summary>
    public TimeSpan Busy => Stopwatch.GetElapsedTime(0, Volatile.Read(ref _busyTicks));

    /// <summary>The current write error, or null if writes work.</summary>
    public string? Error => Transactions.Error ?? Transactions.BackgroundError ?? Callbacks.Failure;

    /// <summary>Runs maintenance in its own transaction and waits. Returns the error message, or null.</summary>
    /// <remarks>The work must not change anything that reads return.</remarks>
    public string? RunMaintenance(Action<WriterConnection> work) => RunOnThread(() => Transactions.Run(work));

    /// <summary>Runs a function between two batches. Returns its error message, or null.</summary>
    public Task<string?> RunOnThreadAsync(Func<string?> work)
    {
        var result = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!Queue.TryEnqueueMaintenance(() => result.SetResult(work()), int.MaxValue))
            result.SetResult(WriteFailures.StoreClosed);
        return result.Task;
    }

    /// <summary>Flushes the redo log and runs an action while it stays empty. Writes continue meanwhile.</summary>
    /// <exception cref="StoreFailedException">The flush failed.</exception>
    public void WithEmptyRedoLog(Action action)
    {
        Transactions.SuspendRedoLog();
        try
        {
            for (var isEmpty = false; !isEmpty;)
                if (RunOnThread(() => Transactions.FlushStep(BackupStepRows(), out isEmpty)) is { } error)
                    throw new StoreFailedException(error);
            action();
        }
        finally
        {
            Transactions.ResumeRedoLog();
        }
    }

    /// <summary>Queues maintenance without waiting. It is dropped if the queue is full.</summary>
    public void QueueMaintenance(Action<WriterConnection> work) =>
        Queue.TryEnqueueMaintenance(() => Transactions.Run(work), MaxQueuedMaintenance);

    /// <summary>Completes the queued writes, then stops the writer and checkpoint threads.</summary>
    public void Finish()
    {
        Queue.Close();
        if (Thread.CurrentThread != _thread)
        {
            _thread.Join();
            Queue.Dispose();
        }

        Transactions.StopCheckpoints();
    }

    /// <summary>Closes the database. Call <see cref="Finish"/> first.</summary>
    public void Dispose() => Transactions.Dispose();

    private int BackupStepRows() => _batch.Count > 0 ? RowsPerBusyBackupStep : RowsPerBackupStep;

    // A write's callback may call this on the writer thread, where waiting would deadlock.
    private string? RunOnThread(Func<string?> work) =>
        Thread.CurrentThread == _thread ? work() : RunOnThreadAsync(work).GetAwaiter().GetResult();

    private void Run()
    {
        while (Queue.TakeBatch(_batch, Transactions.TimeUntilBackgroundWork()))
        {
            var began = Stopwatch.GetTimestamp();
            var maintenance = Queue.TakeMaintenance();
            if (_batch.Count > 0) WriteBatch();
            maintenance?.Invoke();
            var changes = 0;
            foreach (var write in _batch) changes += Math.Max(1, write.Changes.Count);
            Transactions.RunBackgroundWork(changes);
            Interlocked.Add(ref _busyTicks, Stopwatch.GetTimestamp() - began);
        }

        Transactions.Finish();
    }

    private void WriteBatch()
    {
        string? error = null;
        if (_batch.Exists(static write => write.Changes.Count > 0))
        {
            var started = Stopwatch.GetTimestamp();
            error = Transactions.Commit(_batch, _overlay);
            Metrics.Record(Stopwatch.GetElapsedTime(started), _batch.Count);
        }

        Queue.Complete(_batch, error);
        var result = new WriteResult(error);
        foreach (var write in _batch)
            Callbacks.Add(write.Done, ErrorOf(write) is { } own ? new WriteResult(own) : result);
        Callbacks.Dispatch(isIdle: _batch.Count == 1 && Queue.Backlog == 0);
    }

    // Returns the error that a write has regardless of its batch. A barrier fails if a write failed while it waited.
    private string? ErrorOf(QueuedWrite write) => write.Rejection
        ?? (write.Changes.Count == 0 && write.Failures != Queue.Failures.Count ? Queue.Failures.LastError : null);
}
