namespace Dynamo.Tests;

/// <summary>A clock that runs like the system's, and that a test advances instead of waiting for a timeout.</summary>
/// <remarks>A clock that stood still would also stop the gossip and the retries on which a cluster depends.</remarks>
internal sealed class TestClock : TimeProvider
{
    // Far below the failure detector's timeouts, so that running nodes keep reaching each other.
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100), Pause = TimeSpan.FromMilliseconds(10);

    private readonly HashSet<Timer> _timers = [];
    private long _offset;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => System.GetElapsedTime(0).Ticks + Interlocked.Read(ref _offset);

    public override DateTimeOffset GetUtcNow() => System.GetUtcNow().AddTicks(Interlocked.Read(ref _offset));

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Moves the clock forward. The timers that become due fire on the thread pool.</summary>
    public void Advance(TimeSpan by)
    {
        lock (_timers)
        {
            Interlocked.Add(ref _offset, by.Ticks);
            foreach (var timer in _timers) timer.Schedule();
        }
    }

    /// <summary>Runs the clock up to ten times as fast until a task has ended.</summary>
    public async Task AdvanceUntil(Task task)
    {
        while (await Task.WhenAny(task, Task.Delay(Pause)) != task) Advance(Step);
        await task;
    }

    /// <inheritdoc cref="AdvanceUntil(Task)"/>
    public async Task<T> AdvanceUntil<T>(Task<T> task)
    {
        await AdvanceUntil((Task)task);
        return await task;
    }

    private sealed class Timer : ITimer
    {
        private readonly TestClock _clock;
        private readonly Action _callback;
        private readonly ITimer _real;
        private long _due, _period;
        private bool _isDisposed;

        public Timer(TestClock clock, Action callback)
        {
            (_clock, _callback) = (clock, callback);
            _real = System.CreateTimer(_ => Fire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_clock._timers)
            {
                _clock._timers.Remove(this);
                if (_isDisposed || dueTime == Timeout.InfiniteTimeSpan) return !_isDisposed;
                (_due, _period) = (_clock.GetTimestamp() + dueTime.Ticks, period.Ticks);
                _clock._timers.Add(this);
                Schedule();
                return true;
            }
        }

        public void Schedule() => _real.Change(
            TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(Remaining.TotalMilliseconds))),
            Timeout.InfiniteTimeSpan);

        public void Dispose()
        {
            lock (_clock._timers)
            {
                _isDisposed = true;
                _clock._timers.Remove(this);
                _real.Dispose();
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private TimeSpan Remaining => TimeSpan.FromTicks(_due - _clock.GetTimestamp());

        private void Fire()
        {
            lock (_clock._timers)
            {
                if (!_clock._timers.Contains(this)) return;
                if (Remaining > TimeSpan.Zero)
                {
                    Schedule();
                    return;
                }

                var period = _period > 0 ? TimeSpan.FromTicks(_period) : Timeout.InfiniteTimeSpan;
                Change(period, period);
            }

            _callback();
        }
    }
}
