namespace Dynamo.DynamoDb;

/// <summary>Lengthens the pauses of an idle replica, so that many cost as much as one. It is thread-safe.</summary>
/// <param name="store">The source of the time and the limits.</param>
/// <param name="wake">Ends the pause of the step with a key.</param>
internal sealed class ReplicaPace(TableStore store, Action<string> wake)
{
    public static readonly TimeSpan MaxCycle = TimeSpan.FromMinutes(4);

    // A slow poll is followed by this multiple of its delay, up to a share of the cycle.
    private const int BackoffFactor = 20, BackoffsPerCycle = 16;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(3), SlowFrom = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private readonly SortedSet<string> _resting = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (long Latest, long Shortest)> _durations = [];
    private long _wokenAt = store.Time.GetTimestamp();
    private double _phase;

    /// <summary>The time between two turns while the replica is idle. It is zero for the only global table.</summary>
    public TimeSpan Cycle { get; private set; }

    /// <summary>Sets the fraction of the cycle at which the replica has its turn.</summary>
    public void SetTurn(double phase, int tables)
    {
        var ticks = Math.Clamp(Turn.Ticks * (tables - 1), store.Limits.MinIdleCycle.Ticks, MaxCycle.Ticks);
        lock (_lock) (_phase, Cycle) = (phase, TimeSpan.FromTicks(ticks));
    }

    /// <summary>Resumes the normal pace for <see cref="JobLimits.IdleAfter"/>.</summary>
    public void Wake()
    {
        lock (_lock) _wokenAt = store.Time.GetTimestamp();
        TakeTurn();
    }

    /// <summary>Runs each resting step once.</summary>
    public void TakeTurn()
    {
        string[] keys;
        lock (_lock)
        {
            keys = [.. _resting];
            _resting.Clear();
        }

        foreach (var key in keys) wake(key);
    }

    /// <summary>Returns the pause after a step, which lasts until a turn if the replica is idle.</summary>
    /// <param name="key">The step's key.</param>
    /// <param name="normal">The shortest pause.</param>
    /// <param name="isAssigned">Returns whether the step is this node's to take. Otherwise it waits for a wake.</param>
    public TimeSpan PauseOf(string key, TimeSpan normal, Func<bool> isAssigned)
    {
        lock (_lock)
        {
            _resting.Add(key);
            if (!isAssigned()) return MaxCycle;
            if (Cycle > TimeSpan.Zero && store.Time.GetElapsedTime(_wokenAt) >= store.Limits.IdleAfter)
                return normal + (Cycle * (1 - ((((store.Time.GetElapsedTime(0) + normal) / Cycle) + _phase) % 1)));
            _resting.Remove(key);
            return normal;
        }
    }

    /// <summary>Returns the extra pause after a call without items. Those of many tables can fill a link.</summary>
    public TimeSpan BackoffOf(string key, long startedAt)
    {
        lock (_lock)
        {
            var took = store.Time.GetElapsedTime(startedAt).Ticks;
            var (previous, shortest) = _durations.GetValueOrDefault(key, (took, took));
            _durations[key] = (took, Math.Min(took, shortest));

            // The shortest call shows the distance, which is not congestion.
            var delay = Math.Min(previous, took) - Math.Max(SlowFrom.Ticks, shortest * 3 / 2);
            return TimeSpan.FromTicks(Math.Clamp(delay * BackoffFactor, 0, Cycle.Ticks / BackoffsPerCycle));
        }
    }
}
