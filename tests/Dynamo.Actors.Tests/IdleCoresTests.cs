using Dynamo.Platform;

namespace Dynamo.Actors.Tests;

public sealed class IdleCoresTests
{
    [Theory]
    [InlineData(64, "cpu  9 9 9 12000 0 0", 60)]
    [InlineData(64, "cpu  9 9 9 60 40 7", 0.5)]
    [InlineData(2, "cpu  9 9 9 12000 0 0", 1)]
    [InlineData(8, null, 7)]
    public void Both_the_limit_of_the_process_and_the_load_of_the_host_count(int limit, string? stat, double idle)
    {
        var first = new IdleCores.Sample(TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero);
        var elapsed = TimeSpan.FromSeconds(2);
        var second = new IdleCores.Sample(elapsed, Used: elapsed, IdleCores.ParseIdleTime(stat));

        Assert.Equal(idle, IdleCores.Between(first, second, limit));
    }
}
