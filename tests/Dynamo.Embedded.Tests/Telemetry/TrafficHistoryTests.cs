using Dynamo.Core;
using Dynamo.Telemetry;

namespace Dynamo.Embedded.Tests;

/// <summary>The bounded history behind the console's charts.</summary>
public sealed class TrafficHistoryTests
{
    private readonly ManualTime _time = new();
    private readonly Histogram _gets = new(Histogram.Seconds);
    private readonly TrafficHistory _history;
    private int _reads;

    public TrafficHistoryTests() => _history = new TrafficHistory(_time, () =>
    {
        _reads++;
        return [new RequestTimes("get", "ok", _gets.Snapshot())];
    });

    [Fact]
    public void It_keeps_the_last_15_minutes_and_the_interval_in_progress()
    {
        for (var interval = 1; interval <= 100; interval++)
        {
            for (var i = 0; i < interval; i++) _gets.Record(0.001);
            Run(seconds: 10);
        }

        _gets.Record(0.001);
        Assert.Equal([.. Enumerable.Range(11, 90), 1], _history.Read().Select(static sample => (int)sample.Gets.Sum()));
    }

    [Fact]
    public void An_idle_node_samples_once_per_interval_and_stores_no_histograms()
    {
        Run(seconds: 60);
        Assert.Equal(6, _reads);
        Assert.Equal(7, _history.Read().Count(static sample => sample is { Gets.IsEmpty: true, Puts.IsEmpty: true }));
    }

    [Theory]
    [InlineData(45, 5, 1)]
    [InlineData(-45, 2, 1)]
    [InlineData(86_400, 91, 0)]
    public void Earlier_traffic_keeps_its_age_after_a_pause_or_a_clock_step(int seconds, int samples, long oldestGets)
    {
        _gets.Record(0.001);
        _time.Now += TimeSpan.FromSeconds(seconds);
        var history = _history.Read();
        Assert.Equal((samples, oldestGets), (history.Length, history[0].Gets.Sum()));
    }

    private void Run(int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            _time.Now += TimeSpan.FromSeconds(1);
            _history.Advance();
        }
    }

    private sealed class ManualTime : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UnixEpoch;

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
