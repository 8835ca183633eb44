namespace Dynamo.Simulation.Tests;

/// <summary>Runs whose cluster has grown from one node, or has had its other initial members replaced.</summary>
[Trait("Speed", "Slow")]
public class ClusterGrowthTests
{
    [Theory]
    [InlineData(FaultProfile.Churn, 1)]
    [InlineData(FaultProfile.Churn, 3)]
    [InlineData(FaultProfile.Consistent, 1)]
    [InlineData(FaultProfile.Consistent, 3)]
    public void A_grown_cluster_survives_the_faults(string profile, int initialMembers)
    {
        var seeds = Enumerable.Range(1, 200).Select(static seed => (ulong)seed).Where(IsGrown).Take(3).ToList();
        Assert.Equal(3, seeds.Count);
        Assert.All(seeds, seed => Runs.AssertClean(Runs.Of(profile, seed)));

        bool IsGrown(ulong seed) =>
            new ClusterGrowth(SimulationEnvironment.Draw(seed, FaultProfile.Find(profile)!)) is { IsDue: true } growth
            && growth.InitialMembers == initialMembers;
    }
}
