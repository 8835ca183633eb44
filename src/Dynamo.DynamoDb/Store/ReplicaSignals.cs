using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>Wakes the nodes of this cluster that replicate a global table. It is thread-safe.</summary>
/// <remarks>A signal can be lost, which delays replication until the table's next turn.</remarks>
internal sealed class ReplicaSignals(TableStore store)
{
    /// <summary>The end of the name of an announcement's repetition, which matters only if that was lost.</summary>
    public const string Repeated = "?";

    /// <summary>The protocol level of <see cref="ReplicaSignal.Measure"/>.</summary>
    public const int MeasureLevel = 13;

    public static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(2);
    public static readonly TimeSpan AnnounceEvery = TimeSpan.FromMilliseconds(100);

    // The value is whether another call has followed the latest send.
    private readonly ConcurrentDictionary<(ReplicaSignal, ulong), bool> _sending = [];

    /// <summary>Returns the key of a replica's cursor for a peer, or with its own id, of its status.</summary>
    public static Key KeyOf(ulong replica, ulong peer) =>
        Key.OfSorted(TableType.Name, "replication", $"{replica:x16}", $"{peer:x16}");

    public static string NameOf(ReplicaSignal signal, ulong replica) => $"{(int)signal} {replica:x16}";

    /// <summary>Returns the nodes that may work on a replica.</summary>
    public static WorkOwners OwnersOf(TableDefinition table) =>
        new(KeyOf(table.Replicas!.Self, table.Replicas.Self), table.History!.Log.Shards);

    /// <summary>Sends a signal about the local replica or a peer. It is cheap enough for every write.</summary>
    public void Send(TableDefinition table, ReplicaSignal signal, ulong? peer = null)
    {
        if (table.Replicas is not { Detached: null } set) return;
        var key = (signal, peer ?? set.Self);
        while (!_sending.GetValueOrDefault(key) && !_sending.TryUpdate(key, true, false))
        {
            if (!_sending.TryAdd(key, false)) continue;
            var announces = signal == ReplicaSignal.Announced
                || (signal == ReplicaSignal.Written && set.AnnouncesWrites());
            _ = announces ? Announce(table, key) : SendTwice(table, key);
            return;
        }
    }

    private async Task Announce(TableDefinition table, (ReplicaSignal, ulong) key)
    {
        do
        {
            _sending[key] = false;
            SendOnce(table, key);
            await Task.Delay(AnnounceEvery, store.Time).ConfigureAwait(false);
        }
        while (!_sending.TryRemove(new(key, false)));

        await Task.Delay(RepeatAfter, store.Time).ConfigureAwait(false);
        SendOnce(table, key, Repeated);
    }

    // The repetition stands for the calls in between, and makes up for a brief loss of the connection.
    private async Task SendTwice(TableDefinition table, (ReplicaSignal, ulong) key)
    {
        SendOnce(table, key);
        await Task.Delay(RepeatAfter, store.Time).ConfigureAwait(false);
        _sending.TryRemove(key, out _);
        SendOnce(table, key);
    }

    private void SendOnce(TableDefinition table, (ReplicaSignal Signal, ulong Replica) key, string suffix = "")
    {
        if (store.Node.View() is not { } view) return;
        var nodes = OwnersOf(table).Reachable(store.Node);
        foreach (var node in nodes.Take(key.Signal == ReplicaSignal.Busy ? int.MaxValue : 1))
            store.Node.TableMailbox()?.Signal(view.Self, node, NameOf(key.Signal, key.Replica) + suffix);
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

    /// <summary>A peer has announced a write; from level 11.</summary>
    Announced = 3,

    /// <summary>The status is being read, and is older than the log's end; from level 13.</summary>
    Measure = 4,
}
