using Dynamo.Core.Admission;

namespace Dynamo.Core.Tests.Admission;

/// <summary>Jobs that pause after each step share one budget of working time.</summary>
public sealed class TimeBudgetTests
{
    private readonly TimeBudget _budget = new(maxPause: TimeSpan.FromSeconds(5));

    [Theory]
    [InlineData(1, 0.25)]
    [InlineData(4, 0.25)]
    [InlineData(3, 1.5)]
    public void Any_number_of_jobs_together_work_for_the_share(int jobs, double share)
    {
        var (step, end) = (TimeSpan.FromMilliseconds(20), TimeSpan.FromMinutes(1));
        var (endsAt, steps) = (Enumerable.Repeat(step, jobs).ToArray(), new int[jobs]);
        for (var now = step; now < end; now = endsAt.Min())
        {
            var job = Array.IndexOf(endsAt, now);
            steps[job]++;
            endsAt[job] = now + _budget.PauseAfter(step, share, now) + step;
        }

        Assert.All(steps, count => Assert.Equal(share / jobs, step * count / end, tolerance: 0.005));
    }

    [Fact]
    public void A_stalled_step_delays_other_jobs_by_at_most_the_longest_pause()
    {
        var now = TimeSpan.FromMinutes(10);
        Assert.Equal(TimeSpan.FromSeconds(5), _budget.PauseAfter(TimeSpan.FromMinutes(5), 0.25, now));

        var step = TimeSpan.FromMilliseconds(10);
        Assert.Equal(step * 3, _budget.PauseAfter(step, 0.25, now + TimeSpan.FromSeconds(5) + step));
    }
}
