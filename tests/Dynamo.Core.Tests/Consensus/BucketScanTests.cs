using System.Collections.Immutable;
using Dynamo.Core.Consensus;
using Dynamo.Testing;
using static Dynamo.Core.Tests.Transactions;

namespace Dynamo.Core.Tests;

public class BucketScanTests
{
    private const int Partitions = 8;
    private static readonly string Bucket = SortedBucket.Name(ConsistentCluster.Type, "b");
    private static readonly ImmutableSortedDictionary<int, Ballot> NoEras =
        ImmutableSortedDictionary<int, Ballot>.Empty;

    [Fact]
    public void Pages_return_the_items_of_their_partitions_in_order_for_random_limits_and_nodes()
    {
        var (c, random) = (new ConsistentCluster(nodes: 4), new Prng(1));
        var model = new SortedSet<Key>();
        for (var i = 0; i < 150; i++)
        {
            byte[] partitionKey = [(byte)(random.Chance(0.5) ? random.Below(3) - 1 : '$' + random.Below(14))];
            var key = Key.OfSorted(ConsistentCluster.Type, "b", partitionKey, new byte[random.Below(4)]);
            var isDelete = random.Chance(0.3);
            c.Put(c.Node(0), isDelete ? null : "v", key);
            if (isDelete) model.Remove(key);
            else model.Add(key);
        }

        foreach (var neighbor in (string[])["a", "b0"])
            for (var i = 0; i < 20; i++) c.Put(c.Node(0), "other", Key.OfSorted(ConsistentCluster.Type, neighbor, $"{i}", ""));

        for (var i = 0; i < 30; i++)
        {
            var first = i == 0 ? 0 : random.Below(Partitions);
            var last = i == 0 ? Partitions - 1 : first + random.Below(Partitions - first);
            var expected = model.Where(key => PartitionOf(key) >= first && PartitionOf(key) <= last).OrderBy(PartitionOf);
            var items = ScanAll(c, c.Node(random.Below(4)), Request(first, last, limit: 1 + random.Below(20)));
            Assert.Equal(expected, items.Select(static item => item.Key));
        }
    }

    [Fact]
    public void A_voter_that_has_missed_writes_returns_the_current_items()
    {
        var c = new ConsistentCluster();
        Key[] keys = [.. Enumerable.Range(0, 900).Select(Item).Where(static key => PartitionOf(key) == 3).Take(60).Order()];
        var (current, stale) = (c.Cluster.Owners(keys[0])[0], c.Cluster.Owners(keys[0])[2]);
        foreach (var key in keys[20..25]) c.Put(current, "old", key);
        c.Cluster.Wire = (_, to, message) => to != stale || message is not (PaxosAccept or PaxosPrepare);
        foreach (var key in keys) c.Put(current, key == keys[20] ? null : "new", key);

        var items = ScanAll(c, stale, Request(0, Partitions - 1, limit: 100));

        Assert.Equal(keys.Except([keys[20]]), items.Select(static item => item.Key));
        Assert.All(items, static item => Assert.Equal(["new"], VirtualCluster.Texts(item.Found)));
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public void A_conclusive_scan_does_not_count_a_voter_that_has_missed_its_era(int promised, int missing)
    {
        var c = new ConsistentCluster();
        var (key, owners) = (Item(1), c.Cluster.Owners(Item(1)));
        var epoch = c.ReportAt(owners[0], new PartitionId(PartitionOf(key)))!.Configuration.Epoch;
        var prepare = new PaxosPrepare(default, key, Ballot.Of(epoch, round: 1, promised), default);
        c.Cluster.DeliverAsSent(owners[promised], owners[promised], prepare);
        c.Cluster.Wire = (_, to, message) => to != owners[missing] || message is not EraVote;
        var scan = Request(PartitionOf(key), PartitionOf(key), limit: 10);

        Assert.IsType<ScanPage>(c.Cluster.Execute(owners[0], scan with { Eras = NoEras }));

        Assert.False(c.RowAt(owners[0], key).Accepted.IsNone, "The scan has run no round for the promised key.");
    }

    [Fact]
    public void A_conclusive_scan_returns_the_eras_that_it_has_begun_before_a_partition_fails()
    {
        var c = new ConsistentCluster();
        c.Cluster.Wire = static (_, _, message) => message is not EraVote vote || PartitionOf(vote.Scope) != 2;

        var page = c.Expect<ScanPage>(Request(0, Partitions - 1, limit: 10) with { Eras = NoEras });

        Assert.Equal(2, page.Next?.Partition.Index);
        Assert.True(page.Eras!.ContainsKey(0) && page.Eras.ContainsKey(1));
    }

    [Fact]
    public void A_scan_shows_no_uncommitted_value_and_needs_only_a_majority()
    {
        var c = new ConsistentCluster();
        c.Put(c.Node(0), "old", Item(1));
        c.PauseAt(Commit(Put(Item(1), "new"), Put(Item(2), "new")), IsDecision);
        var all = Request(0, Partitions - 1, limit: 10);

        Assert.Equal(["old"], VirtualCluster.Texts(Assert.Single(ScanAll(c, c.Node(1), all)).Found));
        c.Cluster.Kill(c.Node(0));
        Assert.Equal(["old"], VirtualCluster.Texts(Assert.Single(ScanAll(c, c.Node(1), all)).Found));
        c.Cluster.Kill(c.Node(2));
        Assert.True(c.Cluster.Execute(c.Node(1), all) is Unavailable or TimedOut);
    }

    [Fact]
    public void A_small_bucket_takes_one_request_and_a_full_page_reads_only_the_partitions_that_it_needs()
    {
        var c = new ConsistentCluster(partitions: 64);
        Assert.Equal((0, null), Summary(c.Expect<ScanPage>(Request(0, 63, limit: 10))));
        for (var i = 0; i < 256; i++) c.Put(c.Node(0), "v", Item(i));
        c.Run(0.1);

        Assert.Equal((256, null), Summary(c.Expect<ScanPage>(Request(0, 63, limit: 1000))));
        var sent = c.Capture(() => Assert.Equal(10, c.Expect<ScanPage>(Request(0, 63, limit: 10)).Items.Length));
        Assert.InRange(sent.OfType<RangeCheck>().Count(), 1, 8);

        static (int, ScanCursor?) Summary(ScanPage page) => (page.Items.Length, page.Next);
    }

    [Fact]
    public void Malformed_scans_are_rejected()
    {
        var c = new ConsistentCluster();
        var valid = Request(0, Partitions - 1, limit: 1);
        ScanRequest[] requests =
        [
            Request(2, 1, limit: 1), Request(0, Partitions, limit: 1), valid with { Limit = 0 },
            valid with { Bucket = ConsistentCluster.Key.Bucket },
            valid with { Bucket = SortedBucket.ReservedOf(ConsistentCluster.Type) },
            valid with { From = new ScanCursor(default, new byte[Key.MaxNameBytes]) },
        ];
        Assert.All(requests, request => c.Expect<BadRequest>(request));
    }

    private static Key Item(int number) => Key.OfSorted(ConsistentCluster.Type, "b", $"p{number}", "s");

    private static int PartitionOf(Key key) => PartitionId.Of(key.Position, Partitions).Index;

    private static ScanRequest Request(int first, int last, int limit) =>
        new(Bucket, new ScanCursor(new PartitionId(first)), new PartitionId(last), limit);

    private static List<KeyedValue> ScanAll(ConsistentCluster c, NodeId at, ScanRequest request)
    {
        List<KeyedValue> items = [];
        for (var pages = 0; pages < 200; pages++)
        {
            var page = Assert.IsType<ScanPage>(c.Cluster.Execute(at, request));
            Assert.InRange(page.Items.Length, 0, request.Limit);
            items.AddRange(page.Items);
            if (page.Next is not { } next) return items;
            request = request with { From = next };
        }

        throw new InvalidOperationException("The scan does not end.");
    }
}
