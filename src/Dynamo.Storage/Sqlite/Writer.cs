using System.Diagnostics;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>The single writer thread. It group-commits the writes queued during the previous commit.</summary>
/// <remarks>
/// Each round takes a batch from the <see cref="CommitQueue"/>, commits it through the <see cref="TransactionRunner"/>,
/// removes it from the overlay, and only then invokes its <see cref="WriteCallbacks"/>. While writes fail, an idle
/// writer probes the disk so that the store recovers as soon as the disk does.
/// </remarks>
internal sealed class Writer : IDisposable
{
    // Bounds fire-and-forget maintenance, which has no backpressure.
    private const int MaxQueuedMaintenance = 64;

    private readonly List<QueuedWrite> _batch = [];
    private readonly Overlay _overlay;
    private readonly TimeSpan _retryInterval;
    private readonly Thread _thread;

    public Writer(SqliteOptions options, Overlay overlay, TransactionRunner transactions)
    {
        (_overlay, _retryInterval, Transactions) = (overlay, options.RetryInterval, transactions);
        Queue = new CommitQueue(options, overlay, new WriteBuffer(options.Buffer, transactions));
        _thread = new Thread(Run) { IsBackground = true, Name = "dynamo-store-writer" };
        _thread.Start();
    }

    public CommitQueue Queue { get; }

    public TransactionRunner Transactions { get; }

    public WriteCallbacks Callbacks { get; } = new();

    public WriterMetrics Metrics { get; } = new();

    /// <summary>The current write error, or null if writes work.</summary>
    public string? Error => Transactions.Error ?? Transactions.CheckpointError ?? Callbacks.Failure;

    /// <summary>Runs maintenance in its own transaction and waits. Returns the error message, or null.</summary>
    /// <remarks>The work must not change anything that reads return.</remarks>
    public string? RunMaintenance(Action<WriterConnection> work)
    {
        // A write's callback may call this on the writer thread, where waiting would deadlock.
        if (Thread.CurrentThread == _thread) return Transactions.Run(work);
        var result = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        return Queue.TryEnqueueMaintenance(() => result.SetResult(Transactions.Run(work)), int.MaxValue)
            ? result.Task.GetAwaiter().GetResult()
            : WriteFailures.StoreClosed;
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

    private void Run()
    {
        while (Queue.TakeBatch(_batch, timeout: Transactions.Error is null ? null : _retryInterval))
        {
            var maintenance = Queue.TakeMaintenance();
            if (_batch.Count > 0) WriteBatch();
            else if (maintenance is null) Transactions.Probe();
            maintenance?.Invoke();
        }

        Transactions.SaveSizes();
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
