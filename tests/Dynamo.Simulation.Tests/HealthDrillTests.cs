using Dynamo.Core;

namespace Dynamo.Simulation.Tests;

/// <summary>Each fault of the drill on a calm cluster, with and without its planted bug.</summary>
public sealed class HealthDrillTests
{
    // The seed selects the fault.
    [Theory]
    [InlineData(6, "trust-new-owners")]
    [InlineData(21, "count-damaged")]
    [InlineData(18, "count-lagging")]
    [InlineData(1, "count-lagging")]
    [InlineData(9, "forget-gap")]
    [InlineData(4, "conceal-full-disk")]
    public void Reports_are_true_unless_a_bug_is_planted(ulong seed, string bug)
    {
        Assert.Empty(Drill(seed, mutant: null).Findings);
        var verdict = Drill(seed, Simulations.FindBug(bug)!.Make(new Prng(seed)));
        Assert.Equal(SafetyAuditor.Name, Assert.Single(verdict.Findings).Checker);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_failing_job_is_reported_unless_a_bug_is_planted(bool hasBug)
    {
        var journal = new RunJournal();
        Assert.Null(SimulatedRuntime.OnOwnThread(() =>
        {
            var environment = ScaleCluster.EnvironmentOf(seed: 1, nodes: 1) with { Partitions = 8 };
            var cluster = new TableCluster(environment, hasBug ? FailingJobDrill.Bug.Make(new Prng(1)) : null);
            cluster.Bucket = new SimulatedBucket(cluster);
            cluster.Simulator.StartAll();
            cluster.Start("the drill", async () =>
            {
                var administrator = new OffsiteOperator(cluster, journal);
                await administrator.Create(OffsiteLedger.Left);
                await new OffsiteLedger(cluster, journal).AddNew(OffsiteLedger.Left);
                await Task.WhenAll(new FailingJobDrill(cluster, journal).Run(), administrator.Start());
            });
            return cluster.AwaitTasks() ?? cluster.Runtime.Escape;
        }));
        Assert.Equal(hasBug, !journal.Verdict.IsClean);
    }

    private static Verdict Drill(ulong seed, Mutant? mutant)
    {
        var environment = Simulations.Generate(seed, Simulations.FindProfile(Simulations.Tables)!, nodes: 3) with
        {
            Faults = [],
            Settings = NodeSettings.Standard,
        };
        var simulator = new Simulator(environment, mutant, new Trace(null));
        var (cluster, verdict) = (new ConsistentCluster(simulator), new Verdict());
        Assert.Null(cluster.Start());
        cluster.HealAll();

        // A journal counts as incomplete just after its node has started.
        simulator.Run(30 * SimulatedTime.Second);
        Assert.Null(new HealthDrill(simulator, verdict).Run());
        return verdict;
    }
}
