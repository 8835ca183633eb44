namespace Dynamo.Simulation.Tests;

/// <summary>The simulated cluster that serves the DynamoDB API, and the measurements on it.</summary>
public class TableRuntimeTests
{
    [Fact]
    public void Code_that_leaves_the_thread_of_a_run_is_reported() => Assert.Contains(
        nameof(Code_that_leaves_the_thread_of_a_run_is_reported),
        SimulatedRuntime.OnOwnThread(() =>
        {
            var cluster = NewCluster();
            SimulatedRuntime.OnOwnThread(() => cluster.Delay(1).IsCompleted);
            return cluster.Runtime.Escape;
        }),
        StringComparison.Ordinal);

    [Fact]
    public void The_probe_reports_a_failure_that_the_outage_does_not_explain()
    {
        var journal = new RunJournal();
        Assert.Null(SimulatedRuntime.OnOwnThread(() =>
        {
            var cluster = NewCluster();
            Assert.Null(new ConsistentCluster(cluster.Simulator).Start());
            var (probe, nodes) = (new AvailabilityProbe(cluster, journal, hasStream: false), cluster.Simulator.Nodes);
            cluster.Start("probing", async () =>
            {
                await probe.Prepare();
                cluster.Simulator.Kill(nodes[1]);
                cluster.Simulator.Kill(nodes[2]);
                await probe.Run(new OutageFault("one node down", SimulatedTime.Second, [nodes[1]]), [nodes[0]]);
            });
            return cluster.AwaitTasks();
        }));
        Assert.Equal(AvailabilityProbe.Name, Assert.Single(journal.Verdict.Findings).Checker);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void The_scale_experiment_counts_the_messages_of_each_kind_of_request()
    {
        var report = new ScaleExperiment(1) { Nodes = [6], Tables = [2] }.Run();
        var figures = report.Columns.Zip(Assert.Single(report.Rows).Select(double.Parse)).ToDictionary();

        Assert.True(report.Holds, report.Sentence);
        Assert.InRange(figures["get"], 2, figures["put"]);
        Assert.InRange(figures["put"], 4, figures["transaction"]);
        Assert.InRange(figures["idle_per_node_second"], 0.5, 50);
        Assert.InRange(figures["busiest_share"], 1.0 / 6, 0.5);
    }

    private static TableCluster NewCluster() =>
        new(Simulations.Generate(1, Simulations.FindProfile(Simulations.Tables)!, nodes: 3) with { Faults = [] });
}
