namespace Dynamo.Actors.Testing;

/// <summary>A time provider whose wall clock is skewed by an offset.</summary>
public sealed class ShiftedTime(TimeSpan offset) : TimeProvider
{
    private long _offsetTicks = offset.Ticks;

    /// <summary>Moves the wall clock but not the monotonic counter, as a suspend or an administrator does.</summary>
    public void Step(TimeSpan by) => Interlocked.Add(ref _offsetTicks, by.Ticks);

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddTicks(Volatile.Read(ref _offsetTicks));
}
