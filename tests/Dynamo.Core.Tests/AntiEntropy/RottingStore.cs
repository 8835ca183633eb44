using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Dynamo.Testing;

namespace Dynamo.Core.Tests;

/// <summary>A store in which some rows are corrupt until they are written again.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
internal class RottingStore : DispatchProxy, IRowRebuilder
{
    private readonly HashSet<Key> _corrupt = [];
    private readonly List<(PartitionId Partition, Key? Key)> _discarded = [];
    private VirtualCluster _cluster = null!;
    private NodeId _node;

    /// <summary>Whether reads of single rows come from an intact cache.</summary>
    public bool IsCached { get; set; }

    /// <summary>Whether the checksums are the corrupt part, so that no copy rebuilds a row.</summary>
    public bool HasCorruptChecksums { get; set; }

    /// <summary>Restarts a node on such a store.</summary>
    public static RottingStore Install(VirtualCluster cluster, NodeId node)
    {
        var proxy = Create<INodeStore, RottingStore>();
        var rotting = (RottingStore)proxy;
        (rotting._cluster, rotting._node) = (cluster, node);
        var (wrap, intercept) = (cluster.WrapStore, cluster.InterceptWrite);
        cluster.WrapStore = (at, store) => at == node ? proxy : wrap(at, store);
        cluster.InterceptWrite = (at, changes) => rotting.OnWrite(at, changes) ?? intercept(at, changes);
        cluster.Stop(node);
        cluster.Start(node);
        cluster.Run(TimeSpan.FromSeconds(10));
        return rotting;
    }

    public void Corrupt(Key key)
    {
        Assert.NotNull(RowOf(key));
        _corrupt.Add(key);
    }

    /// <summary>Removes a row, and reports it to the next scan as one whose key is unreadable.</summary>
    public void CorruptKey(Key key)
    {
        var partition = _cluster.Ring.PartitionOf(key);
        _cluster.Store(_node).Enqueue([new StoreChange.RemoveRecord(partition, key)], static _ => { });
        _discarded.Add((partition, null));
    }

    public bool IsCorrupt(Key key) => _corrupt.Contains(key);

    public StoredRecord? Rebuild(PartitionId partition, Key key, StoredRecord copy) =>
        !HasCorruptChecksums && RowOf(key) is { } row && row.Floor == copy.Floor
            ? copy with { Generation = row.Generation }
            : null;

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.Invoke(_cluster.Store(_node), args) switch
        {
            StoreRead when !IsCached && IsCorrupt((Key)args![1]!) => new StoreRead(StoreReadStatus.Corrupt),
            IReadOnlyList<(Key Key, StoredRecord Stored)> page => page.Where(row => !IsCorrupt(row.Key)).ToList(),
            IReadOnlyList<(PartitionId Partition, Key? Key)> => TakeDiscarded(),
            var other => other,
        };

    private (PartitionId Partition, Key? Key)[] TakeDiscarded()
    {
        var taken = _discarded.ToArray();
        _discarded.Clear();
        return taken;
    }

    private WriteResult? OnWrite(NodeId node, IReadOnlyList<StoreChange> changes)
    {
        if (node != _node) return null;
        _corrupt.ExceptWith(changes.OfType<StoreChange.PutRecord>().Select(static put => put.Key));
        _corrupt.ExceptWith(changes.OfType<StoreChange.RemoveRecord>().Select(static remove => remove.Key));
        return null;
    }

    private StoredRecord? RowOf(Key key) => _cluster.Store(_node).Read(_cluster.Ring.PartitionOf(key), key).Stored;
}
