using Dynamo.Prerequisites;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Replacing or removing a permanently failed node restores N replicas without read repair.</summary>
public sealed class DeadNodeTests(ITestOutputHelper output) : MembershipChangeTestBase(output, new NodeProcesses(output, nodes: 4, more: 1), 4)
{
    [UnixFact]
    public async Task A_dead_node_is_replaced_and_another_removed_and_every_key_has_three_copies_again()
    {
        await using var before = new HttpLoad("before", 300, Nodes.Urls([0, 1, 2, 3]), "r=2&w=2");
        await Fill(before);
        await Nodes.Kill(3);
        await Nodes.WhenSettled();
        // What is written now leaves hints for a node that never comes back.
        await using var meanwhile = new HttpLoad("meanwhile", 200, Nodes.Urls([0, 1, 2]), "r=2&w=2");
        await Fill(meanwhile);

        var owners = await Nodes.Membership.Owners(Nodes.Url(0));
        Nodes.Start(4);
        await Nodes.WhenUp(4);
        var replace = await Nodes.Membership.Change(Nodes.Url(1), ("replace", """{"old":"node4","new":"node5"}"""));
        await Nodes.WhenTheRingIs(0, 1, 2, 4);
        await AssertRingMatchesPlan(replace, 0, 1, 2, 4);
        Assert.Equal(owners.Select(static o => o == "node4" ? "node5" : o), await Nodes.Membership.Owners(Nodes.Url(2)));
        await Nodes.WhenNoHintsRemainFor(3);
        await AssertReplicaPlacement([0, 1, 2, 4], before, meanwhile);

        foreach (var node in (int[])[4, 1, 0]) Nodes.Start(node);
        await Nodes.WhenSettled();
        var remove = await Nodes.Membership.Change(Nodes.Url(4), ("remove", Node(2)));
        await Nodes.WhenTheRingIs(0, 1, 4);
        await AssertRingMatchesPlan(remove, 0, 1, 4);
        await AssertReplicaPlacement([0, 1, 4], before, meanwhile);
    }
}
