namespace Dynamo.Simulation.Tables;

/// <summary>The clocks and timers of a simulated process, or for null those of the operator.</summary>
internal sealed class VirtualTimeProvider(Simulator simulator, SimulatedRuntime runtime, SimulatedNode? node)
    : TimeProvider
{
    /// <summary>The source of an error of the wall clock that only the table layer sees.</summary>
    public Func<TimeSpan> Offset { get; init; } = static () => TimeSpan.Zero;

    public override long TimestampFrequency => Second;

    public override long GetTimestamp() => simulator.Now;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + Offset()
        + TimeSpan.FromMicroseconds(node?.Clock.At(simulator.Now).Microseconds ?? Epoch + simulator.Now);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new VirtualTimer(runtime, node, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class VirtualTimer(SimulatedRuntime runtime, SimulatedNode? node, Action callback) : ITimer
    {
        // Events cannot be removed from the queue, so those of earlier settings are ignored.
        private int _setting;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var setting = ++_setting;
            if (dueTime == Timeout.InfiniteTimeSpan) return true;
            runtime.After(node, (long)dueTime.TotalMicroseconds, () =>
            {
                if (setting != _setting) return;
                if (period > TimeSpan.Zero) Change(period, period);
                callback();
            });
            return true;
        }

        public void Dispose() => _setting++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
