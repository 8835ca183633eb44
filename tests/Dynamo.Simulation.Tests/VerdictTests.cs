namespace Dynamo.Simulation.Tests;

/// <summary>Runs in which Akka.Cluster's verdicts are late and false.</summary>
public class VerdictTests
{
    [Fact]
    public void Some_swarm_runs_have_verdicts_and_others_rely_on_probes()
    {
        var count = Enumerable.Range(1, 200).Count(static seed =>
            SimulationEnvironment.Draw((ulong)seed, FaultProfile.Find("swarm")!).VerdictLag > TimeSpan.Zero);
        Assert.InRange(count, 30, 90);
    }

    [Theory]
    [InlineData("partition")]
    [InlineData("crash")]
    [InlineData("churn")]
    public void Late_and_false_verdicts_lose_no_acknowledged_write(string profile)
    {
        var environment = SimulationEnvironment.Draw(1, FaultProfile.Find(profile)!, nodes: 5, operations: 150) with
        {
            VerdictLag = TimeSpan.FromSeconds(20),
            FalseVerdicts = 0.05,
        };
        using var trace = new StringWriter();
        var report = SimulationRun.CarryOut(environment, story: trace);
        Runs.AssertClean(report);
        Assert.True(report.Acknowledged > 0);
        foreach (var verdict in (string[])["None", "Reachable", "Suspected", "Unreachable"])
            Assert.Matches($"verdict on n[0-9]+: {verdict}", trace.ToString());
    }
}
