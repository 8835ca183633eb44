using System.Net;
using Dynamo.Prerequisites;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>
/// Processes that do not belong to the cluster are rejected, and a gracefully stopped node stays a member.
/// </summary>
public sealed class StrangerTests(ITestOutputHelper output) : MembershipChangeTestBase(output, new NodeProcesses(output, nodes: 3, more: 5), 3)
{
    [UnixFact]
    public async Task Foreign_nodes_are_rejected_with_a_reason_and_a_gracefully_stopped_node_stays_a_member()
    {
        await using var load = new HttpLoad("load", 50, Nodes.Urls([0, 1, 2]), "r=2&w=2") { BacksOff = true };
        load.Start(workers: 2);
        await AwaitKeysWritten(load);
        Nodes.Start(3);
        await Nodes.WhenUp(3);
        var join = await Nodes.Membership.Change(Nodes.Url(0), ("join", Node(3)));

        // A name belongs to the first process that connects after the commit.
        foreach (var member in (int[])[0, 1, 2]) await Nodes.WhenLogged(member, "node4 is reachable");
        Nodes.Start(4, "dynamo.cluster.name=another");
        Nodes.Start(5, "dynamo.cluster.partitions=128");
        // This process has its own directory and address, but the name of a running member.
        Nodes.Start(6, "dynamo.node.name=node4");
        await Nodes.WhenTheRingIs(0, 1, 2, 3);
        await AssertRingMatchesPlan(join, 0, 1, 2, 3);
        foreach (var (node, reason) in ((int, string)[])[(4, "it belongs to another cluster"), (5, "it belongs to another cluster"), (6, "its name is taken")])
            await Nodes.WhenLogged(node, $"rejects messages from this node: {reason}");
        // A second process on a running node's port must exit, or the two would receive each other's messages.
        Nodes.Start(7, $"dynamo.remote.port={Nodes.RemotePort(0)}");
        Assert.Equal(3, await Nodes.WhenExited(7));
        await Nodes.WhenLogged(7, "is in use by another process.");
        foreach (var foreign in (int[])[4, 5, 6])
        {
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await load.Read(Nodes.Url(foreign), "key0001")).Status);
            await Nodes.Kill(foreign);
        }

        Assert.Equal(["node1", "node2", "node3", "node4"], (await MembershipOf(0)).Reachable);
        AssertClean(load.Switch("one stopped gracefully", Nodes.Urls([0, 1, 3])));
        Assert.Equal(0, await Nodes.Terminate(2));
        await Nodes.WhenSettled();
        await AwaitRequests(load, 200);
        foreach (var node in (int[])[0, 1, 3])
            Assert.Equal(["node1", "node2", "node3", "node4"], (await MembershipOf(node)).Members);
        Assert.Empty(join.Differences(await Nodes.Membership.Owners(Nodes.Url(1))));
        Nodes.Start(2);
        await Nodes.WhenSettled();
        AssertClean(load.Switch("and back", Nodes.Urls([0, 1, 2, 3])));
        await AwaitRequests(load, 200);
        AssertClean(await load.Stop());
        await AssertReplicaPlacement([0, 1, 2, 3], load);
    }
}
