namespace Dynamo.Core.Admission;

/// <summary>The working time that several jobs share by pausing after each step. It is not thread-safe.</summary>
/// <remarks>Each step books its duration, divided by the share, behind those of the other jobs.</remarks>
/// <param name="maxPause">The longest pause, which limits the effect of a stalled step on the other jobs.</param>
internal sealed class TimeBudget(TimeSpan maxPause)
{
    private TimeSpan _bookedUntil = TimeSpan.MinValue;

    /// <summary>Books a step that has just ended, and returns the pause before the job's next one.</summary>
    /// <param name="worked">The duration of the step.</param>
    /// <param name="share">The average number of steps that may run at a time, above 0.</param>
    /// <param name="now">The time on a monotonic clock.</param>
    public TimeSpan PauseAfter(TimeSpan worked, double share, TimeSpan now)
    {
        var booked = (_bookedUntil > now - worked ? _bookedUntil : now - worked) + (worked / share);
        _bookedUntil = booked < now + maxPause ? booked : now + maxPause;
        return _bookedUntil > now ? _bookedUntil - now : TimeSpan.Zero;
    }
}
