namespace Dynamo.Actors.Testing;

/// <summary>A time provider whose wall clock is skewed by a fixed offset.</summary>
public sealed class ShiftedTime(TimeSpan offset) : TimeProvider
{
    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + offset;
}
