namespace Dynamo.DynamoDb;

/// <summary>The state that the steps of a replica keep about one peer.</summary>
internal sealed class PeerLink(LocalReplica local, Replica peer)
{
    public Follower Follower { get; } = new(local, peer);

    /// <summary>The peer's announcements.</summary>
    public SignalSeries Announcements { get; } = new(local.Service.Time);

    /// <summary>The number of those that had arrived before the latest pull with changes.</summary>
    public long Pulled { get; set; }

    /// <summary>The number of local writes that have been announced to the peer.</summary>
    public long Announced { get; set; }

    /// <summary>Whether the status is to be stored right after the next exchange.</summary>
    public bool IsStatusAwaited { get; set; }

    public Congestion Pulls { get; } = new();

    public Congestion Syncs { get; } = new();
}

/// <summary>Counts the signals of one kind. It is thread-safe.</summary>
internal sealed class SignalSeries(TimeProvider time)
{
    private static readonly TimeSpan MaxGap = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private long _lastAt;

    public long Count { get; private set; }

    /// <summary>The length of the latest run of signals that were less than a second apart.</summary>
    public long Streak { get; private set; }

    /// <summary>Whether the signal that a repetition stands for has not arrived.</summary>
    public bool HasMissedOne => !IsWithin(ReplicaSignals.RepeatAfter + MaxGap);

    public bool IsWithin(TimeSpan age) => Count > 0 && time.GetElapsedTime(_lastAt) < age;

    public void Add()
    {
        lock (_lock)
        {
            Streak = IsWithin(MaxGap) ? Streak + 1 : 1;
            _lastAt = time.GetTimestamp();
            Count++;
        }
    }
}

/// <summary>Estimates from the durations of calls without items whether those of many tables fill a link.</summary>
internal sealed class Congestion
{
    // A slow call is followed by this multiple of its delay, up to a share of the cycle.
    private const int Factor = 20, PausesPerCycle = 16;

    private static readonly TimeSpan SlowFrom = TimeSpan.FromMilliseconds(250);

    private long _latest = long.MaxValue, _shortest = long.MaxValue;

    /// <summary>Returns the extra pause after a call.</summary>
    public TimeSpan PauseAfter(TimeSpan duration, TimeSpan cycle)
    {
        // The shortest call shows the distance, which is not congestion.
        _shortest = Math.Min(_shortest, duration.Ticks);
        var delay = Math.Min(_latest, duration.Ticks) - Math.Max(SlowFrom.Ticks, _shortest * 3 / 2);
        _latest = duration.Ticks;
        return TimeSpan.FromTicks(Math.Clamp(delay * Factor, 0, cycle.Ticks / PausesPerCycle));
    }
}
