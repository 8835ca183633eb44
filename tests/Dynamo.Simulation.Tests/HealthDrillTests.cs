using Dynamo.Core;

namespace Dynamo.Simulation.Tests;

/// <summary>Each fault of the drill on a calm cluster, with and without its planted bug.</summary>
public sealed class HealthDrillTests
{
    [Theory]
    [InlineData(nameof(HealthDrill.Fault.RaisedNVal), "trust-new-owners")]
    [InlineData(nameof(HealthDrill.Fault.LostHints), "count-differing")]
    [InlineData(nameof(HealthDrill.Fault.SoleCopy), "spare-sole-copy")]
    [InlineData(nameof(HealthDrill.Fault.Damage), "count-damaged")]
    [InlineData(nameof(HealthDrill.Fault.Outage), "count-lagging")]
    [InlineData(nameof(HealthDrill.Fault.LostJournals), "count-lagging")]
    [InlineData(nameof(HealthDrill.Fault.UnrecordedGap), "forget-gap")]
    [InlineData(nameof(HealthDrill.Fault.FullDisk), "conceal-full-disk")]
    public void Reports_are_true_unless_a_bug_is_planted(string fault, string bug)
    {
        Assert.Empty(Drill(Enum.Parse<HealthDrill.Fault>(fault), mutant: null).Findings);
        var verdict = Drill(Enum.Parse<HealthDrill.Fault>(fault), Simulations.FindBug(bug)!.Make(new Prng(1)));
        Assert.Equal(SafetyAuditor.Name, Assert.Single(verdict.Findings).Checker);
    }

    [Theory]
    [InlineData(nameof(StatusDrill.Fault.Crash), 1, null)]
    [InlineData(nameof(StatusDrill.Fault.Crash), 2, "conceal-outage")]
    [InlineData(nameof(StatusDrill.Fault.Isolation), 2, "conceal-outage")]
    [InlineData(nameof(StatusDrill.Fault.FullDisk), 2, null)]
    [InlineData(nameof(StatusDrill.Fault.RingChange), 1, "report-copy-as-outage")]
    public void The_status_matches_what_clients_experience(string fault, int nodes, string? bug)
    {
        Assert.Empty(Judge(mutant: null).Findings);
        if (bug is null) return;
        var verdict = Judge(Simulations.FindBug(bug)!.Make(new Prng(1)));
        Assert.Equal(SafetyAuditor.Name, Assert.Single(verdict.Findings).Checker);

        Verdict Judge(Mutant? mutant)
        {
            var result = new Verdict();
            new StatusDrill(CalmCluster(mutant, newcomers: 1), result).Run(Enum.Parse<StatusDrill.Fault>(fault), nodes);
            return result;
        }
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

    private static Verdict Drill(HealthDrill.Fault fault, Mutant? mutant)
    {
        var verdict = new Verdict();
        Assert.Null(new HealthDrill(CalmCluster(mutant), verdict).Run(fault));
        return verdict;
    }

    private static Simulator CalmCluster(Mutant? mutant, int? newcomers = null)
    {
        var environment = Simulations.Generate(seed: 4, Simulations.FindProfile(Simulations.Tables)!, nodes: 3);
        var simulator = new Simulator(
            environment with
            {
                Faults = [],
                Settings = NodeSettings.Standard,
                Newcomers = newcomers ?? environment.Newcomers,
            },
            mutant, new Trace(null));
        var cluster = new ConsistentCluster(simulator);
        Assert.Null(cluster.Start());
        cluster.HealAll();

        // A journal counts as incomplete just after its node has started.
        simulator.Run(30 * SimulatedTime.Second);
        return simulator;
    }
}
