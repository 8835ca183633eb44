using Dynamo.Core.Admission;

namespace Dynamo.DynamoDb;

/// <summary>The share of the time that a node's jobs may use without delaying clients. It is thread-safe.</summary>
/// <remarks>
/// It follows the latency of small requests, by additive increase and multiplicative decrease. The sweep's own requests
/// count too: they pass the same queues as those of other nodes' clients.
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
    private readonly TimeBudget _budget = new(MaxPause);
    private readonly Allowance _ordinary = new(target, maxDelayed: 0.05);

    // On slow cores a single bulk swap delays requests beyond the target, however long the pauses between swaps are.
    private readonly Allowance _backfills = new(2 * target, maxDelayed: 0.1);
    private readonly long _createdAt = time.GetTimestamp();
    private long _windowStart = time.GetTimestamp();
    private TimeSpan _pausedUntil;
    private bool _hasWorked;

    /// <summary>Returns the share of a backfill or of another job, from 0.05 to 1.</summary>
    public double ShareOf(bool isBackfill)
    {
        lock (_lock) return (isBackfill ? _backfills : _ordinary).Share;
    }

    /// <summary>Charges a job's page to the budget of all jobs, and returns the pause before its next one.</summary>
    /// <param name="page">The time that the page took.</param>
    /// <param name="workers">The number of pages that the job works on at once.</param>
    /// <param name="minShare">The share that each of them may use however late requests are.</param>
    /// <param name="isBackingUp">Whether the node is being backed up.</param>
    /// <param name="isBackfill">Whether the job is a backfill.</param>
    public TimeSpan PauseAfter(TimeSpan page, int workers, double minShare, bool isBackingUp, bool isBackfill = false)
    {
        var share = Math.Max(minShare, ShareOf(isBackfill) * (isBackingUp ? ShareBesideBackup : 1));
        lock (_lock)
        {
            var now = time.GetElapsedTime(_createdAt);
            var pause = share >= 1 ? TimeSpan.Zero : _budget.PauseAfter(page, share * workers, now);
            (_pausedUntil, _hasWorked) = (now + pause, true);
            return pause;
        }
    }

    /// <summary>Records a request's time, without the round trips to distant nodes.</summary>
    public void OnRequest(TimeSpan took)
    {
        lock (_lock)
        {
            _ordinary.Count(took);
            _backfills.Count(took);
            if (time.GetElapsedTime(_windowStart) < Window) return;

            // Requests that are fast while the jobs pause prove nothing. The jobs would all resume at the full share.
            var step = _hasWorked || time.GetElapsedTime(_createdAt) >= _pausedUntil ? Step : 0;
            _ordinary.EndWindow(step);
            _backfills.EndWindow(step);
            _hasWorked = false;
            _windowStart = time.GetTimestamp();
        }
    }

    /// <summary>Records a call that admission control has queued or rejected.</summary>
    public void OnOverload() => OnRequest(TimeSpan.MaxValue);

    private sealed class Allowance(TimeSpan limit, double maxDelayed)
    {
        private int _requests, _delayed;

        public double Share { get; private set; } = 1;

        public void Count(TimeSpan took)
        {
            _requests++;
            if (took > limit) _delayed++;
        }

        public void EndWindow(double step)
        {
            Share = Math.Clamp(_delayed > _requests * maxDelayed ? Share / 2 : Share + step, Floor, 1);
            _requests = _delayed = 0;
        }
    }
}
