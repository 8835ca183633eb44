using Dynamo.Core.Replication;
using Dynamo.Storage;
using Dynamo.Testing;

namespace Dynamo.Core.Tests;

/// <summary>A cluster with only ordinary buckets detects a rolled-back node, and no deleted key returns.</summary>
public sealed class BucketRollbackTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);
    private static readonly Key[] Deleted = [.. Enumerable.Range(0, 40).Select(static i => Key.Of("carts", $"d{i}"))];
    private static readonly Key[] Kept = [.. Enumerable.Range(0, 10).Select(static i => Key.Of("carts", $"k{i}"))];

    private VirtualCluster _cluster = Create(3);

    private NodeId First => _cluster.Nodes[0];

    private NodeId Second => _cluster.Nodes[1];

    private NodeId Third => _cluster.Nodes[2];

    private List<NodeId> Detected => [.. _cluster.Observations
        .Where(static o => o.Observation is Observation.StoreRolledBack).Select(static o => o.Node)];

    [Theory]
    [InlineData(3)]
    [InlineData(9)]
    public void Deleted_keys_do_not_return_with_a_disk_snapshot(int nodes)
    {
        _cluster = Create(nodes);
        var snapshot = SnapshotBeforeDeletes();

        _cluster.RollBack(First, snapshot);

        AssertDeletedKeysNeverReturn();
        Assert.Equal([First], Detected);
        Assert.NotNull(StoreInfo.Of(_cluster.Store(First)).RolledBackAt);
    }

    [Fact]
    public void Deleted_keys_do_not_return_with_a_resumed_machine()
    {
        PutAll();
        var resume = _cluster.SnapshotMachine(First);
        Run(2);
        DeleteAndReap();

        resume();

        AssertDeletedKeysNeverReturn();
        Assert.Equal([First], Detected);
    }

    [Fact]
    public void A_resumed_machine_does_not_issue_the_dots_that_it_may_have_issued_since_its_snapshot()
    {
        PutAll();
        var before = _cluster.Local(First, Kept[0]).Siblings[0].Dot.Replica;
        var resume = _cluster.SnapshotMachine(First);
        Run(2);
        DeleteAndReap();
        resume();
        Run(60);

        var context = VirtualCluster.ContextOf(_cluster.Get(First, Kept[0]));
        Assert.IsType<Stored>(_cluster.Put(First, Kept[0], "new", context));

        var after = Assert.Single(_cluster.Local(First, Kept[0]).Siblings).Dot.Replica;
        Assert.Equal((First, First), (before.Node, after.Node));
        Assert.NotEqual(before.Generation, after.Generation);
    }

    [Fact]
    public void Deleted_keys_do_not_return_if_two_nodes_are_rolled_back()
    {
        PutAll();
        var snapshots = (_cluster.SnapshotDisk(First), _cluster.SnapshotDisk(Second));
        DeleteAndReap();

        _cluster.RollBack(First, snapshots.Item1);
        _cluster.RollBack(Second, snapshots.Item2);

        AssertDeletedKeysNeverReturn();
        Assert.Equal([First, Second], Detected.Order());
    }

    [Fact]
    public void Deleted_keys_do_not_return_if_the_node_starts_in_isolation_and_crashes_after_the_detection()
    {
        var snapshot = SnapshotBeforeDeletes();
        _cluster.Partition([First], [Second, Third]);
        _cluster.RollBack(First, snapshot);
        Run(20);
        _cluster.Heal();
        Assert.True(_cluster.RunUntil(() => Detected.Count > 0, Limit));
        Run(1);

        _cluster.Kill(First);
        _cluster.Start(First);

        AssertDeletedKeysNeverReturn();
    }

    [Fact]
    public void Every_node_coordinates_requests_while_one_sets_its_rows_aside()
    {
        var snapshot = SnapshotBeforeDeletes();
        _cluster.Wire = static (_, _, message) => message is not ReapedRequest;
        _cluster.RollBack(First, snapshot);
        Run(1);

        foreach (var (node, key) in _cluster.Nodes.Zip(Deleted))
        {
            Assert.IsType<Stored>(_cluster.Put(node, key, "again"));
            Assert.Equal(["again"], VirtualCluster.Texts(_cluster.Get(node, key)));
            Assert.Equal(["value"], VirtualCluster.Texts(_cluster.Get(node, Kept[0])));
        }

        _cluster.Wire = static (_, _, _) => true;
        Run(60);
        Assert.All(Deleted[..3], key => Assert.Single(_cluster.Local(First, key).Siblings));
    }

    [Fact]
    public void Rows_of_data_types_and_of_typed_or_long_named_buckets_have_a_key_to_be_set_aside_under()
    {
        var key = Key.OfData(TypedBucket.Default, new string('b', Key.MaxBucketBytes - 1), "set");
        var aside = SetAsideBucket.KeyFor(key);

        Assert.True(aside.IsData && SetAsideBucket.Contains(aside));
        Assert.Equal(
            Key.OfData(TypedBucket.Default, DataBucket.WithoutMarker(aside.Bucket), "set").Position, aside.Position);
        Assert.Equal(Key.Of("kv", "rolled-back.b", "k"), SetAsideBucket.KeyFor(Key.Of("kv", "b", "k")));
    }

    [Fact]
    public void A_stale_hint_is_not_delivered()
    {
        PutAll();
        var snapshot = _cluster.SnapshotDisk(First);
        var partition = _cluster.Ring.PartitionOf(Deleted[0]);
        var hint = new Hint(Second, partition, Deleted[0], snapshot.Read(partition, Deleted[0]).Stored!, Stamp: 1);
        DeleteAndReap();

        _cluster.RollBack(First, snapshot);
        _cluster.Kill(First);
        _cluster.PutBack(First, [new StoreChange.PutHint(hint)]);
        _cluster.Start(First);

        AssertDeletedKeysNeverReturn();
        Assert.Equal(0, _cluster.HintsLeft());
    }

    [Fact]
    public void A_rollback_without_reaping_is_detected_while_a_member_is_down_and_the_node_refills()
    {
        PutAll();
        var snapshot = _cluster.SnapshotDisk(First);
        var later = Key.Of("carts", "later");
        _cluster.Put(Second, later, "new");
        Run(2);
        _cluster.Kill(Third);

        _cluster.RollBack(First, snapshot);

        Assert.True(_cluster.RunUntil(() => !_cluster.Local(First, later).IsEmpty, TimeSpan.FromSeconds(20)));
        Assert.Equal([First], Detected);
    }

    [Fact]
    public void A_value_that_only_the_snapshot_has_is_set_aside_and_one_without_other_owners_stays()
    {
        _cluster.SetProperties(First, "single", new BucketProperties { NVal = 1 });
        var single = Enumerable.Range(0, 50).Select(static i => Key.Of("single", $"{i}"))
            .First(key => _cluster.Owners(key, 1)[0] == First);
        var own = Key.Of("carts", "own");
        _cluster.Put(First, single, "one replica");
        PutAll();
        _cluster.Wire = static (_, _, message) => message is not ReplicaPut;
        _cluster.Put(First, own, "only here", options: new PutOptions { W = QuorumSize.One, DW = QuorumSize.One });
        var snapshot = _cluster.SnapshotDisk(First);

        // The other owners never learn of the value.
        _cluster.Kill(First);
        _cluster.PutBack(First, [new StoreChange.RemoveRecord(_cluster.Ring.PartitionOf(own), own)]);
        _cluster.Wire = static (_, _, _) => true;
        _cluster.Start(First);
        Run(2);
        DeleteAndReap();

        _cluster.RollBack(First, snapshot);

        AssertDeletedKeysNeverReturn();
        Assert.Equal(["only here"], VirtualCluster.Texts(_cluster.Get(Second, Key.Of("rolled-back.carts", "own"))));
        Assert.Equal(["one replica"], VirtualCluster.Texts(_cluster.Get(Second, single)));
    }

    [Fact]
    public void The_last_copies_stay_if_the_other_owners_lose_their_disks_after_the_detection()
    {
        var snapshot = SnapshotBeforeDeletes();
        _cluster.Wire = static (_, _, message) => message is not ReplicaGet;
        _cluster.RollBack(First, snapshot);
        Run(10);

        _cluster.Kill(Second, wipe: true);
        _cluster.Kill(Third, wipe: true);
        _cluster.Wire = static (_, _, _) => true;
        _cluster.Start(Second);
        _cluster.Start(Third);
        Run(60);

        Assert.All(Kept, key => Assert.Equal(["value"], VirtualCluster.Texts(_cluster.Get(Second, key))));
    }

    [Theory]
    [InlineData(2, 0.1)]
    [InlineData(1, 1.2)]
    public void A_cold_start_serves_while_members_stay_down(int started, double seconds)
    {
        PutAll();
        foreach (var node in _cluster.Nodes) _cluster.Kill(node);

        foreach (var node in _cluster.Nodes.Take(started)) _cluster.Start(node);
        var read = _cluster.Begin(First, new GetRequest(Kept[0], new GetOptions { R = QuorumSize.One }));
        Run(seconds);

        Assert.Equal(["value"], VirtualCluster.Texts(Assert.Single(read)));
    }

    [Fact]
    public void Power_cuts_during_writes_and_reaping_are_not_rollbacks()
    {
        var random = new Prng(1);
        PutAll();
        foreach (var key in Deleted)
        {
            _cluster.Delete(Second, key);
            Run(random.Below(4000) / 1000.0);
            var node = _cluster.Nodes[random.Below(3)];
            _cluster.Kill(node);
            _cluster.Start(node);
        }

        Run(5);
        Assert.Empty(Detected);
    }

    private static VirtualCluster Create(int nodes) => new(nodes, partitions: nodes == 3 ? 8 : 16, settings:
        NodeSettings.Standard with { ReapAfter = TimeSpan.FromSeconds(1), ReapEvery = TimeSpan.FromSeconds(2) });

    private void Run(double seconds) => _cluster.Run(TimeSpan.FromSeconds(seconds));

    private void PutAll()
    {
        foreach (var key in Deleted.Concat(Kept)) Assert.IsType<Stored>(_cluster.Put(First, key, "value"));
        Run(2);
    }

    private MemoryEngine SnapshotBeforeDeletes()
    {
        PutAll();
        var snapshot = _cluster.SnapshotDisk(First);
        DeleteAndReap();
        return snapshot;
    }

    private void DeleteAndReap()
    {
        foreach (var key in Deleted) _cluster.Delete(Second, key, VirtualCluster.ContextOf(_cluster.Get(Second, key)));
        Assert.True(_cluster.RunUntil(
            () => Deleted.All(key => _cluster.Nodes.All(node => _cluster.Local(node, key).IsEmpty)), Limit));
    }

    // Reads through the first two nodes from the first moment on, and again after a repair.
    private void AssertDeletedKeysNeverReturn()
    {
        List<List<Outcome>> reads = [];
        var options = new GetOptions { R = QuorumSize.One };
        for (var i = 0; i < 100; i++)
        {
            foreach (var node in (NodeId[])[First, Second])
                reads.Add(_cluster.Begin(node, new GetRequest(Deleted[i % Deleted.Length], options)));
            Run(0.1);
        }

        foreach (var node in _cluster.Nodes) _cluster.Repair(node);
        Run(30);
        Assert.Empty(reads.SelectMany(static read => read).SelectMany(VirtualCluster.Texts));
        foreach (var node in _cluster.Nodes)
        {
            Assert.All(Deleted, key => Assert.True(_cluster.Local(node, key).IsEmpty));
            Assert.False(StoreInfo.Of(_cluster.Store(node)).IsRefilling);
        }

        Assert.All(
            Kept, key => Assert.All(_cluster.Owners(key), node => Assert.False(_cluster.Local(node, key).IsEmpty)));
    }
}
