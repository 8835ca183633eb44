using Dynamo.Core.Composition;
using Dynamo.Core.Consensus;
using Dynamo.Core.Replication;
using Dynamo.Testing;

namespace Dynamo.Core.Tests.AntiEntropy;

/// <summary>Anti-entropy in partitions that take longer to scan than one response may take.</summary>
public class LargePartitionTests
{
    private static readonly PartitionId Partition = new(3);
    private static readonly Dot Dot = new(new ReplicaId(new NodeId("n01"), 7), 1);

    private static readonly StoredRecord Row =
        new(Record.Empty.Put(VersionVector.Empty, new Sibling(Dot, 1, new Value()), DotRange.Of(Dot)), 0, 0);

    private readonly VirtualCluster _cluster =
        new(nodes: 2, partitions: 8, settings: NodeSettings.Standard with { SyncEvery = TimeSpan.Zero });

    private readonly List<LeafGetReply> _pages = [];

    public LargePartitionTests() => _cluster.Wire = (_, _, message) =>
    {
        if (message is LeafGetReply page) _pages.Add(page);
        return true;
    };

    private NodeId First => _cluster.Nodes[0];

    private NodeId Second => _cluster.Nodes[1];

    [Fact]
    [Trait("Speed", "Slow")]
    public void Keys_are_repaired_although_a_scan_outlasts_the_response_timeout()
    {
        var took = AssertRepairsLastTwo(Keys("carts").Take(450_000));

        // The listing takes 11 s, if both replicas scan at the same time.
        Assert.InRange(took.TotalSeconds, 11, 16);
    }

    [Fact]
    public void An_empty_page_with_a_cursor_does_not_end_the_listing()
    {
        AssertRepairsLastTwo(Keys("a").Where(static key => MerkleTree.LeafOf(key, 8) > 100).Take(25_000)
            .Concat(Keys("b").Where(static key => MerkleTree.LeafOf(key, 8) <= 100).Take(2)));
        Assert.Equal(2, _pages.Count(static page => page is { Entries.IsEmpty: true, Cursor: not null }));
    }

    [Fact]
    public void The_planted_bug_of_an_empty_page_without_a_cursor_hides_a_key()
    {
        var keys = Keys("a").Where(static key => MerkleTree.LeafOf(key, 8) > 100).Take(12_000).ToList();
        var missing = Keys("b").First(static key => MerkleTree.LeafOf(key, 8) <= 100);
        Store(First, keys);
        Store(Second, keys.Append(missing));
        RestartWithSavedTrees();
        _cluster.Wire = (from, to, message) =>
        {
            if (message is LeafGetReply page) _cluster.SendInstead(from, to, page with { Cursor = null });
            return message is not LeafGetReply;
        };
        Assert.True(_cluster.Repair(First));
        Assert.True(_cluster.Local(First, missing).IsEmpty);
    }

    [Theory]
    [InlineData(true, "shared")]
    [InlineData(false, null)]
    public void A_linked_cluster_gets_a_cursor_only_on_request_and_never_a_local_key(bool accepts, string? bucket)
    {
        Assert.IsType<Stored>(_cluster.SetProperties(Second, "local", new BucketProperties { Replicate = false }));
        Store(Second, Keys("local").Take(12_000).Concat(Keys("shared").Take(10)));
        var get = new LeafGet(new RequestId(RequestId.SyncBit), Partition, 3 + ReplicaTrees.LinkedOffset, [0], null, 9);
        _cluster.Deliver(First, Second, OverWire(get with { AcceptsCursor = accepts }));
        _cluster.Run(TimeSpan.FromSeconds(1));
        var page = OverWire(Assert.Single(_pages));
        Assert.Equal((bucket, !accepts), (page.Cursor?.Bucket, page.Last));
    }

    private static T OverWire<T>(T message)
        where T : Message
    {
        var reader = new WireReader(WireCases.Bytes(message));
        return Assert.IsType<T>(WireCodec.Read(ref reader));
    }

    // Each node lacks one of the two.
    private TimeSpan AssertRepairsLastTwo(IEnumerable<Key> all)
    {
        var keys = all.ToList();
        Store(First, keys.SkipLast(1));
        Store(Second, keys.SkipLast(2).Append(keys[^1]));
        RestartWithSavedTrees();
        var began = _cluster.Now;
        Assert.True(_cluster.Repair(First));
        var progress = _cluster.Machine(First).SyncProgress;
        Assert.Equal((0L, 2L), (progress.Failed, progress.KeysRepaired));
        Assert.Equal(Row.Record, _cluster.Local(First, keys[^1]));
        Assert.Equal(Row.Record, _cluster.Local(Second, keys[^2]));
        return _cluster.Now - began;
    }

    // Saved trees have no leaf map, so the next listing scans every row.
    private void RestartWithSavedTrees()
    {
        foreach (var node in _cluster.Nodes)
            _cluster.Deliver(node, node, new TreeGet(new RequestId(RequestId.SyncBit), Partition, 3, 0, [0]));
        _cluster.Run(TimeSpan.FromSeconds(15));
        foreach (var node in _cluster.Nodes) _cluster.Stop(node);
        foreach (var node in _cluster.Nodes) _cluster.Start(node);
        _cluster.Run(TimeSpan.FromSeconds(1));
    }

    private IEnumerable<Key> Keys(string bucket) => Enumerable.Range(0, int.MaxValue)
        .Select(i => Key.Of(bucket, $"{i:D8}")).Where(key => _cluster.Ring.PartitionOf(key) == Partition);

    private void Store(NodeId node, IEnumerable<Key> keys) => _cluster.Store(node).Enqueue(
        [.. keys.Select(static key => new StoreChange.PutRecord(Partition, key, Row))], static _ => { });
}
