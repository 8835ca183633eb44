namespace Dynamo.Core.Tests;

/// <summary>Values from before a restart expire, even if neither reaping nor anti-entropy reads their rows.</summary>
public class ExpiryAfterRestartTests
{
    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 0)]
    [InlineData(3, 10)]
    public void Every_replica_discards_the_value_and_a_watch_reports_it(int nodes, int reapEverySeconds)
    {
        var cluster = WatchConsumer.Cluster(nodes, new NodeSettings
        {
            ReapEvery = TimeSpan.FromSeconds(reapEverySeconds),
            SyncEvery = TimeSpan.Zero,
            SyncAfterReturn = TimeSpan.FromHours(1),
        });
        var (first, key) = (cluster.Nodes[0], Key.Of(WatchConsumer.Bucket, "session"));
        var options = new PutOptions { Ttl = TimeSpan.FromMinutes(1), W = QuorumSize.All };
        Assert.IsType<Stored>(cluster.Put(first, key, "v", options: options));
        // An initial synchronization after the restart would read the row.
        cluster.Run(TimeSpan.FromSeconds(40));
        foreach (var node in cluster.Nodes) cluster.Stop(node);
        foreach (var node in cluster.Nodes) cluster.Start(node);
        cluster.Run(TimeSpan.FromSeconds(2));
        var consumer = new WatchConsumer(cluster, first);

        cluster.Run(TimeSpan.FromSeconds(50));
        Assert.Empty(consumer.Drain(first));
        cluster.Run(TimeSpan.FromSeconds(40));
        Assert.Equal(["session"], consumer.Drain(first));
        Assert.All(cluster.Nodes, node => Assert.Equal(long.MaxValue, cluster.Local(node, key).NextExpiry));
    }
}
