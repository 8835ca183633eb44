using Akka.Remote.TestKit;

namespace Dynamo.MultiNode.Tests;

/// <summary>
/// One of three nodes is isolated. The majority keeps serving a DynamoDB table, while the isolated node neither
/// acknowledges a write nor returns a stale item. Its ordinary buckets stay writable.
/// </summary>
public sealed class TableDuringPartitionSpec : PartitionSpec<TableDuringPartitionSpec.ThreeNodes>
{
    private static readonly int[] Keys = [.. Enumerable.Range(0, 12)];

    private RoleName[] One => [Nodes[2]];

    private RoleName[] Two => [.. Nodes[..2]];

    [MultiNodeFact]
    public void Only_the_majority_serves_a_table_and_the_isolated_node_reads_its_writes_afterwards()
    {
        Start();
        using var table = new TableApi(Dynamo, Config.Settings);
        RunOn(() => Await(table.CreateTable), Nodes[0]);
        Barrier("created");
        RunOn(() => Array.ForEach(Keys, key => Await(() => table.Put(key, "old"))), One);
        Barrier("written");
        RunOn(() => Await(table.AssertReplicated), Nodes[0]);
        Barrier("replicated");

        Split(One, Two);
        RunOn(() => AwaitReachable(One), One);
        RunOn(() => AwaitReachable(Two), Two);
        RunOn(() => Array.ForEach(Keys, key => table.Put(key, "new")), Two[0]);
        Barrier("overwritten");
        RunOn(() => Assert.All(Keys, key => Assert.Equal("new", table.Get(key))), Two);
        RunOn(
            () =>
            {
                Assert.False(table.CanGet(Keys[0]));
                Assert.False(table.TryPut(Keys[0], "of one"));
                Put(Key.Of("carts", "alone"), "of one", options: W(1));
            },
            One);
        Barrier("read");

        Heal(One, Two);
        AwaitReachable([.. Nodes]);
        Await(() => Assert.All(Keys, key => Assert.Equal("new", table.Get(key))));
        Assert.Equal(Keys.Length, table.Count());
        AssertNobodyGone();
        Barrier("end");
    }

    /// <summary>node1 to node3.</summary>
    public sealed class ThreeNodes() : PartitionConfig(3);
}
