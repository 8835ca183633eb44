using Dynamo.Cli.Up;

namespace Dynamo.Cli.Tests;

/// <summary>The timeout with which <c>dynamo up</c> detects a stalled startup.</summary>
public sealed class StartupStallDetectorTests
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);
    private readonly StartupStallDetector _timer = new(TimeSpan.FromMinutes(2));
    private TimeSpan _now, _cpuTime;

    [Fact]
    public void A_node_that_uses_CPU_time_does_not_time_out()
    {
        for (var poll = 0; poll < 360; poll++) Assert.False(TimesOut("node1: no response yet", TimeSpan.FromMilliseconds(100)));
    }

    [Fact]
    public void A_hung_node_times_out_after_two_minutes()
    {
        for (var poll = 0; poll < 30; poll++) Assert.False(TimesOut("node1: no response yet", TimeSpan.FromSeconds(1)));
        for (var poll = 0; poll < 11; poll++) Assert.False(TimesOut("node1: no response yet", TimeSpan.FromMilliseconds(2)));
        Assert.True(TimesOut("node1: no response yet", TimeSpan.FromMilliseconds(2)));
    }

    [Fact]
    public void Unconnected_nodes_time_out_unless_their_status_changes()
    {
        for (var poll = 0; poll < 60; poll++) Assert.False(TimesOut($"node1: cannot reach node{2 + (poll / 10)} yet", TimeSpan.Zero));
        Assert.False(TimesOut("node1: cannot reach node7 yet", TimeSpan.Zero));
        Assert.False(TimesOut("node1: cannot reach node7 yet", TimeSpan.Zero));
        Assert.True(TimesOut("node1: cannot reach node7 yet", TimeSpan.Zero));
    }

    private bool TimesOut(string missing, TimeSpan cpuTime) => _timer.IsStalled(_now += PollInterval, missing, _cpuTime += cpuTime);
}
