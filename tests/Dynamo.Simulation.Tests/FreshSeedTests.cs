namespace Dynamo.Simulation.Tests;

/// <summary>Runs new seeds every time, to keep exploring new schedules. A failure reports its seed.</summary>
/// <remarks>The batches are small enough for every commit. Longer ones run with <c>dynamo simulate --seeds</c>.</remarks>
[Trait("Speed", "Slow")]
public class FreshSeedTests
{
    [Fact]
    public void Fresh_seeds_of_the_swarm_are_clean()
    {
        var first = (ulong)DateTime.UtcNow.Ticks % 1_000_000_000;
        var batch = new SimulationBatch(first);
        for (var i = 0UL; i < 60; i++)
        {
            var report = Runs.Of("swarm", first + i);
            batch.Add(report);
            Runs.AssertClean(report);
        }

        Assert.Equal(0, batch.ExitCode);
    }

    [Fact]
    public void Fresh_seeds_of_membership_changes_among_all_other_faults_are_clean()
    {
        var first = (ulong)DateTime.UtcNow.Ticks % 1_000_000_000;
        for (var i = 0UL; i < 15; i++) Runs.AssertClean(Runs.Of(FaultProfile.Churn, first + i));
    }

    [Fact]
    public void Most_secondary_index_queries_complete_despite_faults()
    {
        var (first, keys, searches) = ((ulong)DateTime.UtcNow.Ticks % 1_000_000_000, 0, 0);
        for (var i = 0UL; i < 30; i++)
        {
            var report = Runs.Of(FaultProfile.Indexes, first + i);
            Runs.AssertClean(report);
            keys += report.Environment.Indexed;
            searches += report.Searches;
        }

        // At least two queries are started per key.
        Assert.True(searches > keys, $"{searches} searches among {keys} keys");
    }

    [Fact]
    public void Fresh_seeds_with_long_values_are_clean()
    {
        var first = (ulong)DateTime.UtcNow.Ticks % 1_000_000_000;
        for (var i = 0UL; i < 8; i++) Runs.AssertClean(Runs.Of("swarm", first + i, longValues: 300_000));
    }

    [Fact]
    public void Fresh_seeds_across_three_distant_regions_are_clean()
    {
        var first = (ulong)DateTime.UtcNow.Ticks % 1_000_000_000;
        for (var i = 0UL; i < 8; i++) Runs.AssertClean(Runs.Of("swarm", first + i, roundTrip: 80));
    }
}
