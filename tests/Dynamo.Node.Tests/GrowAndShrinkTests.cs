using System.Net;
using Dynamo.Prerequisites;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Node processes join and leave under a steady load. Sections 4.8 and 4.9 of the paper.</summary>
public sealed class GrowAndShrinkTests(ITestOutputHelper output)
    : MembershipChangeTestBase(output, new NodeProcesses(output, nodes: 3, more: 2), 3)
{
    private const string QuorumOfTwo = "r=2&w=2";

    [UnixFact]
    public async Task Three_nodes_grow_to_five_and_shrink_to_four_under_load_and_restart_without_the_initial_members()
    {
        await using var load = new HttpLoad("load", 300, Nodes.Urls([0, 1, 2]), QuorumOfTwo) { BacksOff = true };
        load.Start(workers: 6);
        await AwaitKeysWritten(load);

        // Two more nodes start and a join is staged. Only the commit makes them members.
        Nodes.Start(3);
        Nodes.Start(4);
        await Nodes.WhenUp(3);
        await Nodes.WhenUp(4);
        Assert.Equal(HttpStatusCode.Accepted, (await Nodes.Membership.Stage(Nodes.Url(0), "join", Node(3))).Status);
        await AwaitRequests(load, 300);
        Assert.Equal(["node1", "node2", "node3"], (await MembershipOf(0)).Members);
        Assert.DoesNotContain("node4", await Nodes.Membership.Owners(Nodes.Url(2)));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await load.Read(Nodes.Url(3), "key0001")).Status);

        AssertClean(load.Switch("three become five"));
        var joins = await Nodes.Membership.Change(Nodes.Url(0), ("join", Node(4)));
        await Nodes.WhenTheRingIs(0, 1, 2, 3, 4);
        await AssertRingMatchesPlan(joins, 0, 1, 2, 3, 4);
        AssertClean(load.Switch("on five", Nodes.Urls([0, 1, 2, 3, 4])));
        await AwaitRequests(load, 600);

        // The first initial member leaves: no node is special.
        AssertClean(load.Switch("five become four", Nodes.Urls([1, 2, 3, 4])));
        var leave = await Nodes.Membership.Change(Nodes.Url(3), ("leave", Node(0)));
        await Nodes.WhenTheRingIs(1, 2, 3, 4);
        await AssertRingMatchesPlan(leave, 1, 2, 3, 4);
        Assert.Equal(0, await Nodes.Terminate(0));
        AssertClean(load.Switch("on four"));
        await AwaitRequests(load, 600);
        AssertClean(await load.Stop());
        await AssertReplicaPlacement([1, 2, 3, 4], load);

        // Start the nodes that are in no configuration first. Each has persisted the other's address.
        Nodes.Start(4);
        Nodes.Start(3);
        await Nodes.WhenSettled();
        // pr=1 succeeds: each key has three owners among four nodes, so one of these two is an owner.
        await AssertAllReadable(load, 4, "?r=1&pr=1");
        Nodes.Start(2);
        Nodes.Start(1);
        await Nodes.WhenSettled();
        await Nodes.WhenTheRingIs(1, 2, 3, 4);
        await AssertAllReadable(load, 2, "?r=3");
    }
}
