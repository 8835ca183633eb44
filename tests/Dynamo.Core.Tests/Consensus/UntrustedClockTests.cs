using static Dynamo.Core.Tests.ConsistentCluster;

namespace Dynamo.Core.Tests;

public class UntrustedClockTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public void Reads_through_a_voter_whose_clock_is_ahead_do_not_expire_a_live_value()
    {
        var consistent = new ConsistentCluster();
        var (ahead, correct, down) = (consistent.Owners[0], consistent.Owners[1], consistent.Owners[2]);
        Assert.IsType<Stored>(consistent.Cluster.Execute(ahead, Write("live", ttl: Hour)));
        consistent.Cluster.Kill(down);
        Restart(consistent, 2 * Hour, ahead);

        Assert.Equal("live", consistent.Read(ahead));
        Assert.Equal("live", consistent.Read(correct));
        Assert.IsType<ConditionFailed>(consistent.Cluster.Execute(ahead, Write("taken", WriteCondition.Absent)));
    }

    [Fact]
    public void A_voter_whose_clock_is_behind_does_not_compute_an_expiry_time()
    {
        var consistent = new ConsistentCluster();
        var (behind, correct, down) = (consistent.Owners[0], consistent.Owners[1], consistent.Owners[2]);
        consistent.Cluster.Kill(down);
        Restart(consistent, -2 * Hour, behind);

        Assert.IsType<Stored>(consistent.Cluster.Execute(behind, Write("live", ttl: Hour)));
        consistent.Cluster.Start(down);
        consistent.Run(10);
        Assert.Equal("live", consistent.Read(correct));
    }

    [Fact]
    public void Without_any_trusted_clock_only_operations_that_depend_on_a_TTL_fail()
    {
        var consistent = new ConsistentCluster();
        var (ahead, correct, down) = (consistent.Owners[0], consistent.Owners[1], consistent.Owners[2]);
        consistent.Cluster.Kill(down);
        Restart(consistent, TimeSpan.Zero, correct);
        Restart(consistent, 2 * Hour, ahead);

        var rejection = Assert.IsType<NotReady>(consistent.Cluster.Execute(correct, Write("brief", ttl: Hour)));
        Assert.Contains("clock", rejection.Message);
        Assert.Null(consistent.Read(correct));
        consistent.Put(correct, "permanent");
        Assert.Equal("permanent", consistent.Read(ahead));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_single_node_and_a_majority_whose_clocks_agree_serve_TTLs_after_a_restart(int nodes)
    {
        var consistent = new ConsistentCluster(nodes, nVal: nodes);
        var members = consistent.Cluster.Nodes;
        foreach (var node in members) consistent.Cluster.Kill(node);
        foreach (var node in members.Take((nodes / 2) + 1)) consistent.Cluster.Start(node);
        consistent.Run(10);

        Assert.IsType<Stored>(consistent.Cluster.Execute(members[0], Write("brief", ttl: TimeSpan.FromSeconds(5))));
        Assert.Equal("brief", consistent.Read(members[0]));
        consistent.Run(6);
        Assert.Null(consistent.Read(members[0]));
    }

    private static void Restart(ConsistentCluster consistent, TimeSpan clockOffset, NodeId node)
    {
        consistent.Cluster.Kill(node);
        consistent.Cluster.Clocks[node] = clockOffset;
        consistent.Cluster.Start(node);
        consistent.Run(10);
    }
}
