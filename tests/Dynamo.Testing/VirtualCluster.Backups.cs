using Dynamo.Core.Membership;
using Dynamo.Core;
using Dynamo.Core.Replication;
using Dynamo.Core.Restoring;
using Dynamo.Storage;

namespace Dynamo.Testing;

// File-level copies and online backups of node stores.
public sealed partial class VirtualCluster
{
    /// <summary>Returns a store's records, leases and refill state, like a copy of its data directory.</summary>
    public IReadOnlyList<StoreChange> Backup(NodeId node)
    {
        var changes = new List<StoreChange>();
        var store = _nodes[node].Store;
        if (store.MetadataEntry(StoreInfo.RefillEntryName) is { } refill) changes.Add(new StoreChange.PutMetadata(StoreInfo.RefillEntryName, refill));
        foreach (var partition in store.Partitions())
        {
            if (store.Lease(partition) is { } lease) changes.Add(new StoreChange.PutLease(partition, lease));
            foreach (var (key, stored) in store.Scan(partition, null, int.MaxValue))
                changes.Add(new StoreChange.PutRecord(partition, key, stored));
        }

        return changes;
    }

    /// <summary>Puts a <see cref="Backup"/> into the store of a node that is down.</summary>
    public void PutBack(NodeId node, IReadOnlyList<StoreChange> backup) => _nodes[node].Store.Enqueue(backup, static _ => { });

    /// <summary>
    /// Takes an online backup as the runtimes do: records, hints, metadata and a backup marker, but no leases.
    /// </summary>
    internal MemoryEngine TakeBackup(NodeId node)
    {
        var (copy, store) = (new MemoryEngine(), _nodes[node].Store);
        List<StoreChange> changes = [.. Backup(node).Where(static change => change is not StoreChange.PutLease)];
        foreach (var owner in store.HintOwners())
            changes.AddRange(store.ScanHints(owner, null, int.MaxValue).Select(static hint => new StoreChange.PutHint(hint)));
        for (var p = 0; p < Ring.PartitionCount; p++)
            if (ReapMark.Of(store, new PartitionId(p)) is var mark && mark != default) changes.Add(mark.Keep(new PartitionId(p)));
        foreach (var type in Machine(node).View!.ConsistentTypes.Values)
            foreach (var name in store.Partitions().Select(type.GroupEntryName))
                if (store.MetadataEntry(name) is { } state) changes.Add(new StoreChange.PutMetadata(name, state));
        if (store.MetadataEntry(MembershipMachine.MetadataName) is { } history)
            changes.Add(new StoreChange.PutMetadata(MembershipMachine.MetadataName, history));
        changes.Add(new StoreChange.PutMetadata(BackupMark.MetadataName, BackupMark.Of(Machine(node).View!, BootstrapConfig, Now).ToBytes()));
        copy.Enqueue(changes, static _ => { });
        return copy;
    }
}
