namespace Dynamo.Simulation.Tests;

/// <summary>Bugs in settling an epoch. No run has shown them to a client, so they are not among the mutants.</summary>
[Trait("Speed", "Slow")]
public class SettlementInvariantTests
{
    [Fact]
    public void The_invariants_catch_a_voter_that_settles_while_another_copies() =>
        AssertCaught<SettleWhileCopying>(firstSeed: 2, "was active");

    [Fact]
    public void The_invariants_catch_a_voter_that_settles_without_a_repair() =>
        AssertCaught<SettleWithoutRepair>(firstSeed: 1, "has a higher ballot");

    private static void AssertCaught<T>(int firstSeed, string message)
        where T : Mutant, new()
    {
        var findings =
            from seed in Enumerable.Range(firstSeed, 500)
            let environment = SimulationEnvironment.Draw((ulong)seed, FaultProfile.Find(FaultProfile.Consistent)!)
            from finding in ConsistentRun.Run(environment, new T(), null).Verdict.Findings
            select $"{finding}";
        Assert.NotNull(findings.FirstOrDefault(finding => finding.Contains("settled") && finding.Contains(message)));
    }
}
