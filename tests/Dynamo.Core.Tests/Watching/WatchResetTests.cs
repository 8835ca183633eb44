using Dynamo.Testing;
using static Dynamo.Core.Tests.WatchConsumer;

namespace Dynamo.Core.Tests;

/// <summary>The events that reset a watch, and those that must not.</summary>
public sealed class WatchResetTests
{
    private static readonly NodeId N1 = new("n01"), N2 = new("n02"), N3 = new("n03");
    private static readonly TimeSpan Detection = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Rolling_restarts_lose_no_event_and_cause_no_reset(bool pollsMeanwhile)
    {
        var cluster = Cluster();
        var consumer = new WatchConsumer(cluster, N1);
        var (expected, seen) = (new List<string>(), new SortedSet<string>(StringComparer.Ordinal));
        for (var i = 0; i < 6; i++)
        {
            var (node, other) = (cluster.Nodes[i % 3], cluster.Nodes[(i + 1) % 3]);
            expected.AddRange([$"{i}-before", $"{i}-during"]);
            cluster.Put(node, KeyOf($"{i}-before"), "1");
            cluster.Stop(node);
            cluster.Run(Detection);
            cluster.Put(other, KeyOf($"{i}-during"), "1");
            if (pollsMeanwhile) seen.UnionWith(consumer.Drain(other));
            cluster.Start(node);
            cluster.Run(Detection);
        }

        seen.UnionWith(consumer.Drain(N1));
        Assert.Equal(expected, seen);
    }

    [Fact]
    public void A_clean_shutdown_saves_a_change_that_was_not_reported_yet()
    {
        var cluster = Cluster();
        SetProperties(cluster, new BucketProperties { Watch = true, NVal = 1 });
        var consumer = new WatchConsumer(cluster, N1);
        var owner = cluster.Owners(KeyOf("alice"), 1)[0];
        cluster.Begin(owner, new PutRequest(KeyOf("alice"), default, new Value(), PutOptions.None));
        Assert.True(cluster.RunUntil(() => !cluster.Local(owner, KeyOf("alice")).IsEmpty, Detection));
        cluster.Stop(owner);
        cluster.Start(owner);
        cluster.Run(Detection);
        Assert.Equal(["alice"], consumer.Drain(N1));
    }

    [Fact]
    public void One_crash_is_tolerated_and_a_crash_of_a_second_owner_resets()
    {
        var cluster = Cluster();
        var consumer = new WatchConsumer(cluster, N1);
        cluster.Put(N2, KeyOf("alice"), "1");
        Crash(cluster, N2);
        Assert.Equal(["alice"], consumer.Drain(N1));
        Crash(cluster, N3);
        Assert.Equal([Reset], consumer.Drain(N1));
        cluster.Put(N2, KeyOf("bob"), "1");
        Assert.Equal(["bob"], consumer.Drain(N3));
    }

    [Fact]
    public void Logs_that_a_clean_shutdown_saved_are_not_loaded_after_a_later_crash()
    {
        var cluster = Cluster();
        var consumer = new WatchConsumer(cluster, N1);
        foreach (var node in cluster.Nodes) cluster.Stop(node);
        foreach (var node in cluster.Nodes) cluster.Start(node);
        cluster.Run(Detection);
        cluster.Put(N1, KeyOf("alice"), "1");
        foreach (var node in cluster.Nodes) Crash(cluster, node);
        Assert.Equal([Reset], consumer.Drain(N1));
    }

    [Fact]
    public void A_lost_disk_resets()
    {
        var cluster = Cluster();
        var consumer = new WatchConsumer(cluster, N1);
        Crash(cluster, N2, wipe: true);
        Assert.Equal([Reset], consumer.Drain(N1));
    }

    [Fact]
    public void A_consumer_that_falls_behind_the_logs_is_reset_and_the_logs_stay_bounded()
    {
        var cluster = Cluster(settings: new NodeSettings { WatchLogBytes = 1024 });
        var consumer = new WatchConsumer(cluster, N1);
        for (var i = 0; i < 50; i++) cluster.Put(N1, KeyOf($"k{i}"), "1");
        cluster.Run(Detection);
        Assert.Equal([Reset], consumer.Drain(N1));
        var reports = cluster.Observations.Select(static o => o.Observation).OfType<Observation.WatchActivity>();
        Assert.InRange(reports.Max(static report => report.LogBytes), 900, 1024);
    }

    [Fact]
    public void Turning_the_property_off_ends_waiting_polls_and_turning_it_on_again_resets()
    {
        var cluster = Cluster();
        var consumer = new WatchConsumer(cluster, N2);
        var waiting = cluster.Begin(N2, consumer.NextRequest);
        SetProperties(cluster, new BucketProperties());
        Assert.IsType<BadRequest>(Assert.Single(waiting));
        cluster.Put(N1, KeyOf("alice"), "1");
        SetProperties(cluster, new BucketProperties { Watch = true });
        Assert.Equal([Reset], consumer.Drain(N2));
    }

    [Fact]
    public void Only_a_change_of_n_val_among_the_other_properties_resets()
    {
        var cluster = Cluster();
        var consumer = new WatchConsumer(cluster, N2);
        SetProperties(cluster, new BucketProperties { Watch = true, R = QuorumSize.All });
        Assert.Empty(consumer.Drain(N2));
        SetProperties(cluster, new BucketProperties { Watch = true, NVal = 2 });
        Assert.Equal([Reset], consumer.Drain(N2));
    }

    [Fact]
    public void A_membership_change_resets_and_the_new_member_is_followed()
    {
        var cluster = Cluster();
        SetProperties(cluster, new BucketProperties { Watch = true, NVal = 1 });
        var (consumer, added) = (new WatchConsumer(cluster, N1), new NodeId("n04"));
        cluster.Add(added);
        var join = new MembershipChange.Join(new RingMember(added), new ChangeOrigin(N1, "test", cluster.Now));
        Assert.Equal("", cluster.Change(N1, force: false, join));
        Assert.True(cluster.RunUntil(() => cluster.IsSettled(1), TimeSpan.FromMinutes(5)));
        Assert.Equal([Reset], consumer.Drain(added));

        var ring = cluster.Machine(N1).Ring;
        var key = Enumerable.Range(0, 100).Select(static i => KeyOf($"k{i}"))
            .First(k => ring.OwnerOf(ring.PartitionOf(k)) == added);
        cluster.Put(N1, key, "1");
        Assert.Equal([key.NameText], consumer.Drain(N1));
    }

    [Fact]
    public void An_isolated_node_reports_that_it_is_unavailable_and_another_one_continues()
    {
        var cluster = Cluster();
        var consumer = new WatchConsumer(cluster, N1);
        cluster.Partition([N1], [N2, N3]);
        cluster.Run(Detection);
        cluster.Put(N2, KeyOf("alice"), "1");
        Assert.Equal(new Unavailable(QuorumKind.PR, 2, 1), consumer.Poll(N1));
        Assert.Equal(["alice"], consumer.Drain(N2));
    }

    [Fact]
    public void A_watch_starts_while_a_node_is_down_and_is_reset_when_that_node_returns()
    {
        var cluster = Cluster();
        cluster.Kill(N3);
        cluster.Run(Detection);
        var consumer = new WatchConsumer(cluster, N1);
        cluster.Put(N1, KeyOf("alice"), "1");
        Assert.Equal(["alice"], consumer.Drain(N1));
        cluster.Start(N3);
        cluster.Run(Detection);
        Assert.Single(consumer.Drain(N1), Reset);
    }

    private static void Crash(VirtualCluster cluster, NodeId node, bool wipe = false)
    {
        cluster.Kill(node, wipe);
        cluster.Start(node);
        cluster.Run(Detection);
    }

    private static Key KeyOf(string name) => Key.Of(Bucket, name);
}
