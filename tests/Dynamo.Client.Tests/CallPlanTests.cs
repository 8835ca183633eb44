namespace Dynamo.Client.Tests;

/// <summary>Division of a call's timeout among its requests, and backoff after a rejection.</summary>
public sealed class CallPlanTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(10, 0, 3, 10)]
    [InlineData(10, 6, 2, 4)]
    [InlineData(4, 0, 2, 4)]
    public void The_first_request_leaves_time_for_a_retry_with_a_smaller_quorum(int limit, int elapsed, int share, int left)
    {
        var plan = new CallPlan(limit * Second);
        Assert.Equal((share * Second, left * Second), (plan.QuorumTimeout(elapsed * Second), plan.Remaining(elapsed * Second)));
    }

    [Fact]
    public void Backoff_grows_to_one_second_and_stops_at_the_deadline()
    {
        var plan = new CallPlan(10 * Second);
        var (elapsed, pauses) = (TimeSpan.Zero, new List<TimeSpan>());
        while (plan.NextBackoff(elapsed, 1) is { } pause)
        {
            pauses.Add(pause);
            elapsed += pause;
        }

        Assert.Equal(pauses.Order(), pauses);
        Assert.Equal((TimeSpan.FromMilliseconds(40), Second), (pauses[0], pauses[^1]));
        Assert.InRange(elapsed, 9 * Second, 10 * Second);
        Assert.Equal(TimeSpan.FromMilliseconds(10), new CallPlan(10 * Second).NextBackoff(default, 0.25));
    }

    [Fact]
    public void After_the_deadline_a_request_still_gets_the_minimum_timeout()
    {
        var plan = new CallPlan(Second);
        Assert.Equal((CallPlan.MinTimeout, CallPlan.MinTimeout), (plan.Remaining(2 * Second), plan.QuorumTimeout(2 * Second)));
        Assert.False(plan.HasTime(Second));
        // An invalid timeout is passed on unchanged, to be rejected by validation.
        Assert.Equal(-Second, new CallPlan(-Second).Remaining(default));
    }
}
