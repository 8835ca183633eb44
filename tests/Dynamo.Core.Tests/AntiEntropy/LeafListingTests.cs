using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Dynamo.Core.Replication;
using Dynamo.Testing;

namespace Dynamo.Core.Tests.AntiEntropy;

/// <summary>A listing of Merkle tree leaves skips the ranges of a partition that have none of their keys.</summary>
public class LeafListingTests
{
    private const int Partitions = 8;

    private static readonly PartitionId Partition = new(3);

    private readonly VirtualCluster _cluster =
        new(nodes: 2, partitions: Partitions, settings: NodeSettings.Standard with { SyncEvery = TimeSpan.Zero });

    private readonly ReplicaTrees _trees;
    private readonly CountingStore _store;
    private readonly SortedSet<Key> _keys = [];
    private Instant _now;

    public LeafListingTests()
    {
        var proxy = DispatchProxy.Create<INodeStore, CountingStore>();
        (_store = (CountingStore)proxy).Inner = _cluster.Store(Node);
        _trees = new ReplicaTrees(Partition, proxy, NodeSettings.Standard, static (_, _, _) => { });
        _trees.OnView(_cluster.Machine(Node).View!);
    }

    private static StoredRecord Row
    {
        get
        {
            var dot = new Dot(new ReplicaId(new NodeId("n01"), 7), 1);
            return new(Record.Empty.Put(VersionVector.Empty, new Sibling(dot, 1, new Value()), DotRange.Of(dot)), 0, 0);
        }
    }

    private NodeId Node => _cluster.Nodes[0];

    // These are the sizes of one of 256 partitions.
    [Theory]
    [InlineData(300_000 / 256, 150)]
    [InlineData(3_000_000 / 256, 450)]
    public void The_listing_of_one_leaf_reads_about_a_block_for_each_of_its_keys(int keys, int maxRows)
    {
        foreach (var key in Keys(new Random(1)).Take(keys)) Put(key);
        Build();
        _store.Rows = 0;

        var sample = _keys.Where(static (_, i) => i % 23 == 0).ToList();
        foreach (var key in sample) AssertListed(MerkleTree.LeafOf(key, Partitions));

        Assert.InRange(_store.Rows / sample.Count, 1, maxRows);
    }

    [Fact]
    public void Rows_that_were_inserted_after_the_build_are_scanned_only_once()
    {
        using var keys = Keys(new Random(1)).GetEnumerator();
        while (_keys.Count < 5_000 && keys.MoveNext())
        {
            Put(keys.Current);
            if (_keys.Count == 300) Build();
        }

        var leaf = MerkleTree.LeafOf(keys.Current, Partitions);
        AssertListed(leaf);
        _store.Rows = 0;
        AssertListed(leaf);

        Assert.InRange(_store.Rows, 1, 600);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Listings_are_exact_while_keys_come_and_go(int seed)
    {
        var random = new Random(seed);
        foreach (var key in Keys(random).Take(600)) Put(key);
        Build();
        for (var round = 0; round < 40; round++)
        {
            // Adjacent inserts overflow a block, and adjacent removals empty one.
            foreach (var key in Keys(random, $"{random.Next(10)}").Take(random.Next(300))) Put(key);
            var removed = _keys.Skip(random.Next(_keys.Count)).Take(random.Next(250)).ToList();
            removed.ForEach(Remove);
            foreach (var key in removed.Where(_ => random.Next(4) == 0)) Put(key);
            if (round % 10 == 9) _trees.Renew(_now);
            for (var i = 0; i < 5; i++)
            {
                var some = Enumerable.Range(0, 1 << random.Next(7)).Select(_ => random.Next(_keys.Count));
                AssertListed([.. some.Select(at => MerkleTree.LeafOf(_keys.ElementAt(at), Partitions))]);
                _trees.OnTime(_now += TimeSpan.FromMilliseconds(5), new Effects());
            }
        }
    }

    private IEnumerable<Key> Keys(Random random, string prefix = "") => Enumerable.Range(0, int.MaxValue)
        .Select(_ => Key.Of("carts", $"{prefix}{random.NextInt64()}"))
        .Where(key => _cluster.Ring.PartitionOf(key) == Partition);

    private void Put(Key key)
    {
        _keys.Add(key);
        _trees.OnChange(key, Record.Empty, Row.Record);
        _cluster.Store(Node).Enqueue([new StoreChange.PutRecord(Partition, key, Row)], static _ => { });
    }

    private void Remove(Key key)
    {
        _keys.Remove(key);
        _trees.OnChange(key, Row.Record, Record.Empty);
        _cluster.Store(Node).Enqueue([new StoreChange.RemoveRecord(Partition, key)], static _ => { });
    }

    private void Build()
    {
        _trees.Renew(_now);
        while (_trees.IsBuilding) _trees.OnTime(_now = _trees.Deadline, new Effects());
    }

    private void AssertListed(params int[] leaves)
    {
        List<Key> listed = [];
        var get = new LeafGet(new RequestId(1), Partition, 3, [.. leaves], null, Limit: 20);
        while (true)
        {
            var effects = new Effects();
            _trees.OnMessage(Node, get, _now, effects);
            while (effects.List.Count == 0) _trees.OnTime(_now = _trees.Deadline, effects);
            var page = (LeafGetReply)((Effect.Send)effects.List.Single()).Message;
            listed.AddRange(page.Entries.Select(static entry => entry.Key));
            if (page.Last) break;
            get = get with { After = page.Cursor ?? listed[^1] };
        }

        Assert.Equal(_keys.Where(key => leaves.Contains(MerkleTree.LeafOf(key, Partitions))), listed);
    }

    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
    internal class CountingStore : DispatchProxy
    {
        public INodeStore? Inner { get; set; }

        public int Rows { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var result = targetMethod!.Invoke(Inner, args);
            if (result is IReadOnlyList<(Key Key, StoredRecord Stored)> page) Rows += page.Count;
            return result;
        }
    }
}
