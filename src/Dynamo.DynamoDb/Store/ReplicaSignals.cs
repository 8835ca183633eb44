using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>Wakes the nodes of this cluster that replicate a global table. It is thread-safe.</summary>
/// <remarks>A signal can be lost, which delays replication until the table's next turn.</remarks>
internal sealed class ReplicaSignals(TableStore store)
{
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<(ReplicaSignal, ulong), bool> _sending = [];

    /// <summary>Returns the key of a replica's cursor for a peer, or with its own id, of its status.</summary>
    public static Key KeyOf(ulong replica, ulong peer) =>
        Key.OfSorted(TableType.Name, "replication", $"{replica:x16}", $"{peer:x16}");

    public static string NameOf(ReplicaSignal signal, ulong replica) => $"{(int)signal} {replica:x16}";

    /// <summary>Returns the reachable nodes that may work on a replica. The first one leads.</summary>
    public List<NodeId> NodesOf(TableDefinition table)
    {
        if (store.Node.View() is not { } view) return [];
        var partition = view.Ring.PartitionOf(KeyOf(table.Replicas!.Self, table.Replicas.Self));
        var count = Math.Min(table.History!.Log.Shards, view.Ring.Nodes.Length);
        return [.. view.Ring.PreferenceList(partition, count).Where(view.IsReachable)];
    }

    /// <summary>Sends a signal about the local replica or a peer. It is cheap enough for every write.</summary>
    public void Send(TableDefinition table, ReplicaSignal signal, ulong? peer = null)
    {
        if (table.Replicas is not { Detached: null } set) return;
        var key = (signal, peer ?? set.Self);
        if (!_sending.ContainsKey(key) && _sending.TryAdd(key, true)) _ = SendTwice(table, key);
    }

    // The repetition stands for the calls in between, and makes up for a brief loss of the connection.
    private async Task SendTwice(TableDefinition table, (ReplicaSignal Signal, ulong Replica) key)
    {
        SendOnce();
        await Task.Delay(RepeatAfter, store.Time).ConfigureAwait(false);
        _sending.TryRemove(key, out _);
        SendOnce();

        void SendOnce()
        {
            if (store.Node.View() is not { SpokenLevel: >= ReplicaSet.MergeLevel } view) return;
            foreach (var node in NodesOf(table).Take(key.Signal == ReplicaSignal.Busy ? int.MaxValue : 1))
                store.Node.TableMailbox()?.Signal(view.Self, node, NameOf(key.Signal, key.Replica));
        }
    }
}

/// <summary>The reasons for waking a replica. The numbers are sent.</summary>
internal enum ReplicaSignal
{
    /// <summary>An item is about to be written, so the peers must wake too.</summary>
    Written = 0,

    /// <summary>A peer has changes, or a barrier is waiting.</summary>
    Needed = 1,

    /// <summary>A peer has more changes than one node should apply.</summary>
    Busy = 2,
}
