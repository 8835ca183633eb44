namespace Dynamo.Simulation.Tests;

/// <summary>Runs larger batches of fixed seeds. <see cref="Explorer"/> runs random ones.</summary>
[Trait("Speed", "Slow")]
[Trait("Schedule", "Nightly")]
public class SeedBatchTests
{
    [Theory]
    [InlineData("swarm", 60, 0, 0)]
    [InlineData("swarm", 8, 300_000, 0)]
    [InlineData("swarm", 8, 0, 80)]
    [InlineData(FaultProfile.Churn, 30, 0, 0)]
    [InlineData(FaultProfile.Streams, 30, 0, 0)]
    public void A_batch_is_clean(string profile, ulong seeds, int longValues, int roundTrip)
    {
        var batch = new SimulationBatch(1);
        for (var seed = 1UL; seed <= seeds; seed++)
        {
            var report = Runs.Of(profile, seed, longValues: longValues, roundTrip: roundTrip);
            batch.Add(report);
            Runs.AssertClean(report);
        }

        Assert.Equal(0, batch.ExitCode);
    }

    [Fact]
    public void Most_secondary_index_queries_complete_despite_faults()
    {
        var (keys, searches) = (0, 0);
        foreach (var report in Runs.Clean(FaultProfile.Indexes).Take(30))
        {
            keys += report.Environment.Indexed;
            searches += report.Searches;
        }

        // At least two queries are started per key.
        Assert.True(searches > keys, $"{searches} searches among {keys} keys");
    }
}
