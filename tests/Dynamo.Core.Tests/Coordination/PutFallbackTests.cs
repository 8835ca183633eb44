namespace Dynamo.Core.Tests.Coordination;

/// <summary>A put with a fallback time settles for one durable replica, and creates one version.</summary>
public sealed class PutFallbackTests
{
    private static readonly Key Cart = Key.Of("carts", "alice");

    private static readonly PutOptions Options =
        new() { Timeout = TimeSpan.FromSeconds(3), FallbackTime = TimeSpan.FromSeconds(7) };

    private readonly VirtualCluster _cluster = new(nodes: 3, partitions: 8);
    private ReadOnlyMemory<byte> _context;

    [Theory]
    [InlineData(0, 2, 2, false)]
    [InlineData(0, 6, 3, true)]
    [InlineData(5, 6, 5, true)]
    public void The_quorum_is_lowered_only_after_the_timeout(int ownSync, int otherSync, int seconds, bool fallsBack)
    {
        Stall(ownSync, otherSync);
        var began = _cluster.Now;

        var stored = Assert.IsType<Stored>(Put(Options));

        Assert.Equal((seconds, fallsBack), ((int)(_cluster.Now - began).TotalSeconds, stored.HasFallenBack));
        _cluster.SyncTimes.Clear();
        _cluster.Run(TimeSpan.FromSeconds(20));
        Assert.All(_cluster.Nodes, node => Assert.Single(_cluster.Local(node, Cart).Siblings));
    }

    [Fact]
    public void A_put_that_no_replica_has_synced_times_out()
    {
        Stall(ownSync: 11, otherSync: 11);
        Assert.True(Assert.IsType<TimedOut>(Put(Options)).MayTakeEffect);
    }

    [Fact]
    public void PW_is_never_lowered()
    {
        Stall(ownSync: 0, otherSync: 6);
        Assert.Equal(QuorumKind.PW, Assert.IsType<TimedOut>(Put(Options with { PW = QuorumSize.Quorum })).Kind);
    }

    private void Stall(int ownSync, int otherSync)
    {
        _cluster.Run(TimeSpan.FromSeconds(5));
        _context = Assert.IsType<Stored>(Put(new PutOptions { W = QuorumSize.All })).Context;
        foreach (var node in _cluster.Nodes)
            _cluster.SyncTimes[node] = TimeSpan.FromSeconds(node == _cluster.Nodes[0] ? ownSync : otherSync);
    }

    private Outcome Put(PutOptions options) =>
        _cluster.Execute(_cluster.Nodes[0], new PutRequest(Cart, _context, new Value(), options));
}
