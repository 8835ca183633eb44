using Dynamo.Core;

namespace Dynamo.Simulation.Tests;

public sealed class ViolatedInvariantTests
{
    private const string Rule = "A voter reads nothing.";

    private static readonly SimulationEnvironment Cluster =
        SimulationEnvironment.Draw(seed: 1, Simulations.FindProfile(FaultProfile.Consistent)!, nodes: 3);

    // A real voter would quarantine the key and go on, which must not hide the violation here.
    [Fact]
    public void A_violation_within_a_state_machine_ends_the_run() => Assert.Equal(
        Rule,
        Assert.Throws<InvariantException>(static () => ConsistentRun.Run(Cluster, new FaultyReads(), null)).Message);

    [Fact]
    public void A_run_that_ends_with_a_violation_is_reported_as_a_crash()
    {
        var report = SimulationRun.CarryOut(Cluster, story: new FaultyWriter());

        Assert.Contains($"{nameof(InvariantException)}: {Rule}", report.Crash);
        Assert.NotEqual(SimulationReport.Clean, report.ExitCode);
    }

    private sealed class FaultyReads : Mutant
    {
        public override StoreRead OnRead(SimulatedDisk disk, PartitionId partition, Key key, StoreRead read) =>
            throw new InvariantException(Rule);
    }

    private sealed class FaultyWriter : StringWriter
    {
        public override void WriteLine(string? value) => throw new InvariantException(Rule);
    }
}
