using Dynamo.Testing;

namespace Dynamo.Core.Tests.Coordination;

/// <summary>A value with a time to live is shown until then, and nothing that it had replaced comes back after it.</summary>
public class ExpiryTests
{
    private static readonly NodeId First = new("n01"), Second = new("n02");
    private static readonly Key Key = Key.Of("b", "k");
    private static readonly PutOptions Minute = new() { Ttl = TimeSpan.FromMinutes(1) };

    private static readonly NodeSettings Settings = NodeSettings.Standard with
    {
        MaxClockSkew = TimeSpan.FromSeconds(10),
        ReapEvery = TimeSpan.FromSeconds(1),
        ReapAfter = TimeSpan.Zero,
        FenceEvery = TimeSpan.FromMilliseconds(10),
    };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_value_ends_at_its_time_and_uncovers_nothing(bool lastWriteWins)
    {
        var cluster = new VirtualCluster(5, settings: Settings);
        if (lastWriteWins) cluster.SetProperties(First, "b", new BucketProperties { LastWriteWins = true });
        var before = cluster.Put(First, Key, "older");
        cluster.Put(Second, Key, "short", VirtualCluster.ContextOf(before), Minute);
        cluster.Run(TimeSpan.FromSeconds(58));
        Assert.All(cluster.Nodes, node => Assert.Equal(["short"], VirtualCluster.Texts(cluster.Get(node, Key))));
        cluster.Run(TimeSpan.FromSeconds(3));
        AssertNothing(cluster);
        // Another node's clock may be behind, so the value stays where it is for a while.
        Assert.All(cluster.Owners(Key), owner => Assert.False(cluster.Local(owner, Key).IsDeleted));
        Assert.True(cluster.RunUntil(() => cluster.Owners(Key).All(owner => cluster.Local(owner, Key).IsEmpty), TimeSpan.FromMinutes(2)));
        AssertNothing(cluster);
    }

    [Fact]
    public void While_a_member_is_away_its_tombstone_stays_and_its_room_is_free()
    {
        var cluster = new VirtualCluster(4, settings: Settings);
        var before = cluster.Put(First, Key, "older", options: new PutOptions { W = QuorumSize.All });
        var away = cluster.Owners(Key)[1];
        cluster.Kill(away);
        cluster.Run(TimeSpan.FromSeconds(5));
        var at = cluster.Owners(Key)[0];
        cluster.Put(at, Key, "short", VirtualCluster.ContextOf(before), Minute);
        cluster.Run(TimeSpan.FromMinutes(20));
        Assert.True(cluster.Local(at, Key).IsDeleted);
        Assert.Equal(0, cluster.Local(at, Key).BodyBytes);
        // It comes back with the older value, and is given what has replaced that, by a hint.
        cluster.Start(away);
        AssertNothing(cluster);
        Assert.True(cluster.RunUntil(() => cluster.Owners(Key).All(owner => cluster.Local(owner, Key).IsEmpty), TimeSpan.FromMinutes(30)));
        AssertNothing(cluster);
    }

    [Fact]
    public void Of_two_siblings_each_has_its_own_time()
    {
        var cluster = new VirtualCluster(3, settings: Settings);
        cluster.Put(First, Key, "short", options: Minute);
        cluster.Put(Second, Key, "long", options: new PutOptions { Ttl = TimeSpan.FromHours(1) });
        Assert.Equal(["long", "short"], VirtualCluster.Texts(cluster.Get(First, Key)));
        cluster.Run(TimeSpan.FromMinutes(2));
        Assert.Equal(["long"], VirtualCluster.Texts(cluster.Get(First, Key)));
        cluster.Run(TimeSpan.FromHours(1));
        AssertNothing(cluster);
    }

    [Fact]
    public void A_value_written_again_lives_on()
    {
        var cluster = new VirtualCluster(3, settings: Settings);
        var context = VirtualCluster.ContextOf(cluster.Put(First, Key, "v", options: Minute));
        for (var i = 0; i < 10; i++)
        {
            cluster.Run(TimeSpan.FromSeconds(40));
            context = VirtualCluster.ContextOf(cluster.Put(First, Key, "v", context, Minute));
        }

        Assert.Equal(["v"], VirtualCluster.Texts(cluster.Get(Second, Key)));
        cluster.Put(First, Key, "v", context);
        cluster.Run(TimeSpan.FromDays(1));
        Assert.Equal(["v"], VirtualCluster.Texts(cluster.Get(Second, Key)));
    }

    [Fact]
    public void A_bucket_has_a_time_for_puts_that_do_not_say_and_counters_live_for_ever()
    {
        var cluster = new VirtualCluster(3, settings: Settings);
        cluster.SetProperties(First, "b", new BucketProperties { Ttl = TimeSpan.FromMinutes(1) });
        cluster.Run(TimeSpan.FromSeconds(5));
        var counter = Key.Of("b", "counter");
        cluster.Put(Second, Key, "v");
        cluster.Put(Second, Key.Of("b", "long"), "v", options: new PutOptions { Ttl = TimeSpan.FromHours(1) });
        cluster.Increment(Second, counter);
        cluster.Run(TimeSpan.FromMinutes(2));
        AssertNothing(cluster);
        Assert.Equal(["v"], VirtualCluster.Texts(cluster.Get(First, Key.Of("b", "long"))));
        Assert.Equal(1, cluster.Count(First, counter));
    }

    [Fact]
    public void What_cannot_expire_says_so()
    {
        var cluster = new VirtualCluster(1, settings: Settings);
        var context = VirtualCluster.ContextOf(cluster.Put(First, Key, "v"));
        Assert.Contains("counter", Reason(cluster.Increment(First, Key.Of("b", "c"), 1, Minute)), StringComparison.Ordinal);
        Assert.Contains("delete", Reason(cluster.Execute(First, new DeleteRequest(Key, context, Minute, GetOptions.None))), StringComparison.Ordinal);
        foreach (var wrong in (TimeSpan[])[TimeSpan.Zero, TimeSpan.FromSeconds(-1), TimeSpan.MaxValue])
        {
            Assert.Contains("1 millisecond", Reason(cluster.Put(First, Key, "v", options: new PutOptions { Ttl = wrong })), StringComparison.Ordinal);
            Assert.Contains("1 millisecond", new BucketProperties { Ttl = wrong }.Check(), StringComparison.Ordinal);
        }

        static string Reason(Outcome outcome) => Assert.IsType<BadRequest>(outcome).Reason;
    }

    [Fact]
    public void In_a_cluster_that_is_upgraded_under_load_expiry_begins_when_every_member_knows_it()
    {
        var cluster = new VirtualCluster(3, settings: Settings with { FormatLevel = 0 });
        var served = 0;
        foreach (var node in cluster.Nodes)
        {
            cluster.Stop(node);
            Serve();
            cluster.FormatLevels[node] = FormatLevel.Newest;
            cluster.Start(node);
            var refused = Assert.IsType<NotReady>(cluster.Put(node, Key, "v", options: Minute));
            Assert.Contains("every member", refused.Reason, StringComparison.Ordinal);
            Assert.IsType<NotReady>(cluster.SetProperties(node, "b", new BucketProperties { Ttl = TimeSpan.FromHours(1) }));
            cluster.Run(TimeSpan.FromSeconds(10));
            Serve();
            if (node == cluster.Nodes[^1]) break;
            refused = Assert.IsType<NotReady>(cluster.Put(node, Key, "v", options: Minute));
            Assert.Contains(cluster.Nodes[^1].Name, refused.Reason, StringComparison.Ordinal);
        }

        Assert.IsType<Stored>(cluster.Put(First, Key, "v", options: Minute));
        Assert.IsType<Stored>(cluster.SetProperties(First, "b", new BucketProperties { Ttl = TimeSpan.FromHours(1) }));
        cluster.Run(TimeSpan.FromMinutes(2));
        AssertNothing(cluster);

        void Serve()
        {
            foreach (var node in cluster.Nodes.Where(cluster.IsUp))
            {
                var key = Key.Of("b", $"load{++served}");
                Assert.IsType<Stored>(cluster.Put(node, key, "v"));
                Assert.All(cluster.Nodes.Where(cluster.IsUp), n => Assert.IsType<Found>(cluster.Get(n, key)));
            }
        }
    }

    [Fact]
    public void More_values_than_a_replica_remembers_are_let_go_of_all_the_same()
    {
        var expiry = new ReplicaExpiry(Settings);
        var dot = new Dot(new ReplicaId(First, 1), 1);
        Assert.Equal(Instant.Never, expiry.Deadline);
        for (var i = 20_000; i > 0; i--)
        {
            Assert.True(Record.TryCreate(
                VersionVector.Of(DotRange.Of(dot)), [new Sibling(dot, 1, new Value()) { ExpiresAt = i }], out var record));
            expiry.See(Key.Of("b", $"k{i}"), record);
        }

        var taken = 0;
        while (expiry.Deadline != Instant.Never) taken += expiry.Take(new Instant(1_000_000_000)).Count;
        Assert.Equal(10_000, taken);
        Assert.True(expiry.MustRescan());
        Assert.False(expiry.MustRescan());
    }

    private static void AssertNothing(VirtualCluster cluster) =>
        Assert.All(cluster.Nodes.Where(cluster.IsUp), node => Assert.IsType<NotFound>(cluster.Get(node, Key)));
}
