namespace Dynamo.MultiNode.Tests;

/// <summary>
/// Two of five nodes die in turn. Fallbacks take over the votes of each, so no item of a DynamoDB table loses its
/// majority, although no operator acts.
/// </summary>
public sealed class HealingSpec : PartitionSpec<HealingSpec.FiveNodes>
{
    private static readonly int[] Keys = [.. Enumerable.Range(0, 40)];

    [MultiNodeFact]
    public void A_table_survives_two_dead_nodes_if_it_has_healed_in_between()
    {
        Start();
        using var table = new TableApi(Dynamo, Config.Settings);
        RunOn(() => Await(table.CreateTable), Nodes[0]);
        Barrier("created");
        RunOn(() => Array.ForEach(Keys, key => Await(() => table.Put(key, "old"))), Nodes[1]);
        Barrier("written");
        RunOn(() => Await(table.AssertReplicated), Nodes[0]);

        Kill(Nodes[4]);
        RunOn(() => Await(() => AssertHealed(members: 1)), Nodes[0]);
        Kill(Nodes[3]);
        AwaitReachable([.. Nodes[..3]]);
        Assert.All(Keys, key => Await(() => Assert.Equal("old", table.Get(key))));
        Barrier("read");

        RunOn(() => Await(() => AssertHealed(members: 2)), Nodes[0]);
        Barrier("healed");
        RunOn(() => Array.ForEach(Keys, key => table.Put(key, "new")), Nodes[2]);
        Barrier("overwritten");
        Assert.All(Keys, key => Assert.Equal("new", table.Get(key)));
        Assert.Equal(Keys.Length, table.Count());
        Barrier("end");
    }

    private void AssertHealed(int members)
    {
        var findings = Dynamo.Telemetry.Health.Read();
        Assert.True(findings.Count(static f => f.Check == "healed") == members, string.Join('\n', findings));
    }

    /// <summary>node1 to node5, which heal after three seconds.</summary>
    public sealed class FiveNodes : PartitionConfig
    {
        public FiveNodes()
            : base(5)
        {
            Partitions = 16;
            Settings = Settings with { HealAfter = TimeSpan.FromSeconds(3) };
        }
    }
}
