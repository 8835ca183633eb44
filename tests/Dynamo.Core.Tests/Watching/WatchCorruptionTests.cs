using Dynamo.Testing;
using static Dynamo.Core.Tests.WatchConsumer;

namespace Dynamo.Core.Tests;

/// <summary>A consumer learns that the only copy of a value is corrupt, although no client reads it.</summary>
public sealed class WatchCorruptionTests
{
    private static readonly Key Alice = Key.Of(Bucket, "alice");

    [Fact]
    public void A_corrupt_record_is_reported()
    {
        var (cluster, node, store, consumer) = Watch(Alice);
        store.Corrupt(Alice);
        cluster.Repair(node);

        Assert.Equal(["alice"], consumer.Drain(node));
    }

    [Fact]
    public void A_row_with_a_corrupt_key_resets_the_watch_once()
    {
        var (cluster, node, store, consumer) = Watch(Alice);
        store.CorruptKey(Alice);
        cluster.Repair(node);

        Assert.IsType<NotFound>(cluster.Execute(node, new GetRequest(Alice, GetOptions.None)));
        Assert.Equal([Reset], consumer.Drain(node));
        cluster.Put(node, Alice, "2");
        Assert.Equal(["alice"], consumer.Drain(node));
    }

    [Fact]
    public void More_corrupt_records_than_a_replica_reports_reset_the_watch()
    {
        var ring = new VirtualCluster(nodes: 1, partitions: 16).Ring;
        Key[] keys =
        [
            .. Enumerable.Range(0, int.MaxValue).Select(static i => Key.Of(Bucket, $"k{i}"))
                .Where(key => ring.PartitionOf(key).Index == 0).Take(1_002),
        ];
        var (cluster, node, store, consumer) = Watch(keys);
        foreach (var key in keys) store.Corrupt(key);
        cluster.Repair(node);

        Assert.Equal([Reset], consumer.Drain(node));
    }

    [Fact]
    public void A_corrupt_consistent_key_is_reported_when_its_loss_is_accepted()
    {
        var c = new ConsistentCluster(nVal: 1);
        var (key, owner) = (ConsistentCluster.Key, c.Owners[0]);
        var properties = c.Cluster.Machine(owner).View!.PropertiesOf(key.Bucket) with { Watch = true };
        Assert.True(c.Cluster.SetProperties(owner, key.Bucket, properties).IsSuccess);
        var store = RottingStore.Install(c.Cluster, owner);
        c.Put(owner, "1");
        var consumer = new WatchConsumer(c.Cluster, owner, bucket: key.Bucket);
        store.Corrupt(key);
        c.Cluster.Repair(owner);
        c.Run(10);

        Assert.IsType<Stored>(c.Cluster.Execute(owner, new AcceptLossRequest(ConsistentCluster.Type)));

        Assert.Null(c.Read(owner));
        Assert.Equal([key.NameText], consumer.Drain(owner));
    }

    private static (VirtualCluster Cluster, NodeId Node, RottingStore Store, WatchConsumer Consumer) Watch(
        params Key[] keys)
    {
        var cluster = Cluster(nodes: 1);
        var node = cluster.Nodes[0];
        var store = RottingStore.Install(cluster, node);
        foreach (var key in keys) cluster.Put(node, key, "1");
        return (cluster, node, store, new WatchConsumer(cluster, node));
    }
}
