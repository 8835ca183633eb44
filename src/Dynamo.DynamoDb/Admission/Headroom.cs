namespace Dynamo.DynamoDb;

/// <summary>The budget of time that a node's jobs may use without delaying clients. It is thread-safe.</summary>
/// <remarks>
/// It follows the latency of small requests, by additive increase and multiplicative decrease. The sweep's own requests
/// count too: they pass the same queues as those of other nodes' clients. The running jobs get equal shares of it, so a
/// job with short pages does not wait for the long pages of another.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="target">The latency above which a request counts as delayed.</param>
internal sealed class Headroom(TimeProvider time, TimeSpan target)
{
    /// <summary>The longest pause of a job, which is well below the lifetime of a claim.</summary>
    public static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);

    private const double Floor = 0.05, Step = 0.1;

    // A backup gets the rest, because what jobs write meanwhile stays in the write-ahead log until it ends.
    private const double ShareBesideBackup = 0.25;

    private static readonly TimeSpan Window = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private readonly long _createdAt = time.GetTimestamp();

    // A worker counts until its next page is expected to end.
    private readonly Dictionary<PacedWorker, TimeSpan> _workingUntil = [];
    private double _budget = 1;
    private int _requests, _delayed;
    private TimeSpan _windowStart, _pausedUntil, _backfillsUntil;
    private bool _hasWorked;

    /// <summary>The number of jobs that may work without pauses, which is at least 0.05.</summary>
    public double Budget
    {
        get
        {
            lock (_lock) return _budget;
        }
    }

    private TimeSpan Now => time.GetElapsedTime(_createdAt);

    /// <summary>Returns a worker's pause after a page.</summary>
    /// <param name="worker">The worker.</param>
    /// <param name="page">The time that the page took.</param>
    /// <param name="isBackingUp">Whether the node is being backed up.</param>
    public TimeSpan PauseAfter(PacedWorker worker, TimeSpan page, bool isBackingUp)
    {
        lock (_lock)
        {
            var now = _workingUntil[worker] = Now;
            var budget = Math.Max(worker.MinShare, isBackingUp ? Math.Min(1, _budget) * ShareBesideBackup : _budget);
            var wait = page * Math.Max(0, (CountJobs(now) / budget) - 1);
            var pause = wait < MaxPause ? wait : MaxPause;
            _workingUntil[worker] = now + pause + page;
            if (worker.IsBackfill) _backfillsUntil = Later(_backfillsUntil, now + pause + MaxPause);
            (_pausedUntil, _hasWorked) = (Later(_pausedUntil, now + pause), true);
            return pause;
        }
    }

    /// <summary>Records a request's time, without the round trips to distant nodes.</summary>
    public void OnRequest(TimeSpan took)
    {
        lock (_lock)
        {
            // On slow cores a single bulk swap delays requests beyond the target, however long the pauses are.
            var now = Now;
            var (limit, maxDelayed) = now < _backfillsUntil ? (2 * target, 0.1) : (target, 0.05);
            _requests++;
            if (took > limit) _delayed++;
            if (now - _windowStart < Window) return;

            // Requests that are fast while the jobs pause prove nothing. The jobs would all resume at the full share.
            var step = _hasWorked || now >= _pausedUntil ? Step : 0;
            var jobs = CountJobs(now);

            // A job whose page is late is not counted, so the count limits only the growth.
            _budget = _delayed > _requests * maxDelayed ? Math.Max(Floor, Math.Min(_budget, jobs) / 2)
                : Math.Min(_budget + step, Math.Max(_budget, jobs));
            (_requests, _delayed, _hasWorked, _windowStart) = (0, 0, false, now);
        }
    }

    /// <summary>Records a call that admission control has queued or rejected.</summary>
    public void OnOverload() => OnRequest(TimeSpan.MaxValue);

    private static TimeSpan Later(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private double CountJobs(TimeSpan now)
    {
        var jobs = 0.0;
        foreach (var (worker, until) in _workingUntil)
        {
            if (until >= now) jobs += 1.0 / worker.Workers;
            else _workingUntil.Remove(worker);
        }

        return Math.Max(1, jobs);
    }
}

/// <summary>A worker of a job, as the <see cref="Headroom"/> knows it.</summary>
/// <param name="minShare">The share of the time that it gets however late requests are, if no other job runs.</param>
/// <param name="workers">The number of the job's workers on this node.</param>
/// <param name="isBackfill">Whether the job is a pass that an index waits for.</param>
internal sealed class PacedWorker(double minShare, int workers = 1, bool isBackfill = false)
{
    public double MinShare => minShare;

    public int Workers => workers;

    public bool IsBackfill => isBackfill;
}
