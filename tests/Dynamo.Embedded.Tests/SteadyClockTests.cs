using Dynamo.Platform;

namespace Dynamo.Embedded.Tests;

/// <summary>The node clock tracks the wall clock, however busy the machine is.</summary>
public class SteadyClockTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(9)]
    public void A_pause_between_two_readings_causes_no_offset(int pauses)
    {
        var machine = new BusyMachine { Pauses = pauses };
        var clock = new SteadyClock(machine);
        Assert.InRange(clock.Now - machine.Wall, -10, 10);
        // The clock resynchronizes with the wall clock periodically.
        for (var second = 0; second < 100; second++)
        {
            machine.Pass(TimeSpan.FromSeconds(1));
            machine.Pauses = pauses;
            _ = clock.Now;
            Assert.InRange(clock.Now - machine.Wall, -10, 10);
        }
    }

    [Fact]
    public void A_small_wall_clock_step_is_followed_gradually_and_monotonically()
    {
        var machine = new BusyMachine();
        var clock = new SteadyClock(machine);
        foreach (var step in (int[])[1, -1])
        {
            machine.Set(TimeSpan.FromMilliseconds(100 * step));
            var last = clock.Now;
            for (var second = 0; second < 110; second++)
            {
                machine.Pass(TimeSpan.FromSeconds(1));
                var now = clock.Now;
                Assert.InRange(now - last, 998_000, 1_002_000);
                last = now;
            }

            Assert.InRange(clock.Now - machine.Wall, -10, 10);
        }
    }

    [Fact]
    public void The_first_reading_after_a_suspend_is_correct_and_the_clock_never_steps_back()
    {
        var (machine, night) = (new BusyMachine(), TimeSpan.FromHours(8));
        var clock = new SteadyClock(machine);
        machine.Set(night);
        var resumed = clock.Now;
        Assert.InRange(resumed - machine.Wall, -10, 10);
        Assert.InRange((clock.Stepped - night).TotalMicroseconds, -10, 10);

        machine.Set(-night);
        machine.Pass(TimeSpan.FromSeconds(2));
        Assert.InRange(clock.Now - resumed, 1_998_000, 2_002_000);
    }

    [Fact]
    public void A_long_pause_between_two_readings_is_not_a_step()
    {
        var machine = new BusyMachine { Pause = TimeSpan.FromSeconds(5) };
        var clock = new SteadyClock(machine);
        machine.Pauses = 3;
        Assert.InRange(clock.Now, 0, machine.Wall);
        Assert.Equal(TimeSpan.Zero, clock.Stepped);
    }

    /// <summary>A time source that simulates a stall before each of the next few wall clock readings.</summary>
    private sealed class BusyMachine : TimeProvider
    {
        private long _ticks = TimeSpan.TicksPerDay;
        private long _set;

        public int Pauses { get; set; }

        public TimeSpan Pause { get; init; } = TimeSpan.FromMilliseconds(300);

        /// <summary>Microseconds since 1970.</summary>
        public long Wall => (_ticks + _set) / TimeSpan.TicksPerMicrosecond;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public void Pass(TimeSpan span) => _ticks += span.Ticks;

        public void Set(TimeSpan by) => _set += by.Ticks;

        public override long GetTimestamp() => _ticks += 5;

        public override DateTimeOffset GetUtcNow()
        {
            if (Pauses-- > 0) Pass(Pause);
            return DateTimeOffset.UnixEpoch.AddTicks(_ticks + _set);
        }
    }
}
