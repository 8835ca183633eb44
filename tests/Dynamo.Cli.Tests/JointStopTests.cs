using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class JointStopTests
{
    [Fact]
    public async Task Allowing_downtime_does_not_allow_stopping_both_replicas_of_a_bucket()
    {
        await using var cluster =
            await EmbeddedCluster.StartAsync(new EmbeddedOptions { Nodes = 2, Partitions = 8, HttpPort = 0 });
        string[] wait = ["wait", "safe-to-stop", "--allow-downtime", "--url", cluster["node1"].Url];
        Assert.Equal(0, (await ToolRun.Of(wait)).ExitCode);

        var both = await ToolRun.Of([.. wait, "node1", "node2", "--timeout", "0"]);

        Assert.Equal(1, both.ExitCode);
        Assert.Contains("no majority", both.Error);
    }

    [Fact]
    public async Task The_nodes_of_a_zone_may_stop_together_while_the_other_zones_are_complete()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = 6, Partitions = 16, HttpPort = 0, Zones = ["a", "b", "c", "a", "b", "c"] });
        await cluster.WhenConnected();

        // The catalog's group has five voters, and so two in some zones.
        await Eventually("the type of tables exists", async () =>
            (await cluster["node1"].Port.Execute(TableType.Creation)).IsSuccess);
        await Expect(0, "any one node", "safe-to-stop");
        await Expect(0, "It is safe to stop node1, node4.", "safe-to-stop", "node1", "node4");
        await Expect(0, "It is safe to stop node2, node5.", "safe-to-stop", "node2", "node5", "node2");
        await Expect(0, "node2, node5 have their data.", "has-data", "node2", "node5");
        await Expect(1, "no majority", "safe-to-stop", "node1", "node4", "node2");
        await Expect(1, "no majority", "safe-to-stop", "node1", "node4", "node2", "--allow-downtime");
        await Expect(1, "node9 is not a member.", "safe-to-stop", "node1", "node9");
        await Expect(1, "not a valid node name", "safe-to-stop", "node1,");

        cluster.Kill("node5");
        await Task.WhenAll(
            Expect(1, "node5 has not reported", "safe-to-stop", "node1", "node4"),
            Expect(1, "node5 has not reported", "has-data", "node2", "node5"),
            Expect(0, "It is safe", "safe-to-stop", "node2", "node5", "--allow-downtime"));

        async Task Expect(int code, string message, params string[] args)
        {
            var timeout = code == 0 ? "120" : "0";
            var run = await ToolRun.Of(["wait", .. args, "--timeout", timeout, "--url", cluster["node1"].Url]);
            Assert.Contains(message, run.Text + run.Error);
            Assert.Equal(code, run.ExitCode);
        }
    }
}
