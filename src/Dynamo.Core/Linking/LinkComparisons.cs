namespace Dynamo.Core;

/// <summary>Compares the hash trees of the partitions that a node sees to with those of a linked cluster, one after the other.</summary>
/// <param name="self">The node.</param>
/// <param name="peers">The nodes there.</param>
/// <param name="sender">Takes the keys that differ.</param>
/// <param name="every">How often a partition is compared for no other reason; zero for never.</param>
/// <param name="nextId">Numbers questions.</param>
internal sealed class LinkComparisons(NodeId self, LinkPeers peers, LinkSender sender, TimeSpan every, Func<RequestId> nextId)
{
    // While so many keys are queued, those that the trees show wait in their exchange.
    private const int MostQueued = 4096;
    private readonly SortedDictionary<(int Partition, int NVal), Instant> _due = [];
    private readonly SortedSet<(Instant Due, int Partition, int NVal)> _inOrder = [];

    // Those that may differ in keys that the sender does not know of.
    private readonly SortedSet<(int Partition, int NVal)> _behind = [];
    private SyncExchange? _exchange;
    private Instant _silentAt;

    /// <summary>How many partitions are still to be compared before the other cluster is known to lack nothing else.</summary>
    public int Behind => _behind.Count;

    /// <summary>When to call <see cref="GoOn"/> while the link is open.</summary>
    public Instant Deadline => _exchange is not null ? _silentAt : _inOrder.Count > 0 ? _inOrder.Min.Due : Instant.Never;

    /// <summary>Chooses the remote owner to compare a partition with; by default, the first responsive one.</summary>
    public Func<PartitionId, int, Instant, NodeId> ChoosePeer { get; init; } = peers.Owner;

    /// <summary>Whether a key that differs is sent even if another remote owner already has it.</summary>
    public bool SendsUnconditionally { get; init; }

    /// <summary>Takes over the partitions whose first reachable owner is this node, and releases the others.</summary>
    public void TakeOver(ClusterView view, Instant now)
    {
        var own = new SortedSet<(int Partition, int NVal)>();
        for (var p = 0; p < view.Ring.PartitionCount; p++)
            foreach (var nVal in view.Buckets.NVals.Values)
                if (FirstOwner(view, new PartitionId(p), nVal) == self) own.Add((p, nVal));
        Assign(own, now);
    }

    /// <summary>Sets the trees to compare. Those that are new are compared at once.</summary>
    public void Assign(SortedSet<(int Partition, int NVal)> trees, Instant now)
    {
        foreach (var pair in _due.Keys.Where(pair => !trees.Contains(pair)).ToList()) Forget(pair);
        foreach (var pair in trees.Where(pair => !_due.ContainsKey(pair))) Hurry(pair, now);
    }

    /// <summary>Anything may differ.</summary>
    public void HurryAll(Instant now)
    {
        foreach (var pair in _due.Keys.ToList()) Hurry(pair, now);
    }

    /// <summary>A key of a partition has changed that the sender had no room for.</summary>
    public void Hurry(PartitionId partition, Instant now)
    {
        for (var nVal = 1; nVal <= BucketProperties.MaxNVal; nVal++)
            if (_due.ContainsKey((partition.Index, nVal))) Hurry((partition.Index, nVal), now + LinkPeers.Again);
    }

    /// <summary>Takes an answer of this node's replica, or of one there.</summary>
    public void OnMessage(NodeId from, RequestId id, Message message, Instant now, Effects effects)
    {
        if (_exchange is null || !_exchange.Awaits(from, id)) return;
        _silentAt = now + LinkPeers.Timeout;
        _exchange.OnMessage(from, message, effects);
    }

    /// <summary>Hands on what differs, and begins the next comparison that is due; true when it has found keys. The link is open.</summary>
    public bool GoOn(Instant now, Effects effects)
    {
        var hasFound = _exchange is not null && HandOn(_exchange, now, effects);
        while (_exchange is null && _inOrder.Count > 0 && _inOrder.Min is var (due, partition, nVal) && due <= now)
        {
            var peer = ChoosePeer(new PartitionId(partition), nVal, now);
            Plan((partition, nVal), peer.IsNone ? now + LinkPeers.Again : Instant.Never);
            if (peer.IsNone) continue;
            _exchange = new SyncExchange(self, new SyncPair(new PartitionId(partition), nVal + ReplicaTrees.OfLinked, peer), nextId);
            _silentAt = now + LinkPeers.Timeout;
            _exchange.Start(effects);
        }

        return hasFound;
    }

    private static NodeId FirstOwner(ClusterView view, PartitionId partition, int nVal)
    {
        foreach (var node in view.Ring.PreferenceList(partition, nVal))
            if (view.IsReachable(node)) return node;
        return default;
    }

    private bool HandOn(SyncExchange exchange, Instant now, Effects effects)
    {
        var hasFound = false;
        // It is this side that lets the other one wait then.
        if (exchange.Waiting > 0) _silentAt = now + LinkPeers.Timeout;
        while (exchange.Waiting > 0 && sender.Queued < MostQueued)
        {
            // What this side does not have at all the other one finds by itself.
            if (exchange.TakeNext(effects) is not { } key) continue;
            if (sender.TryAdd(new KeyIn(exchange.Pair.Partition, key), now, SendsUnconditionally)) hasFound = true;
            else Hurry(exchange.Pair.Partition, now);
        }

        if (now >= _silentAt || peers.IsAway(exchange.Pair.Peer)) exchange.TimeOut();
        if (exchange.End is { } end) Ended(exchange.Pair, end, now);
        return hasFound;
    }

    private void Ended(SyncPair compared, SyncEnd end, Instant now)
    {
        _exchange = null;
        if (end == SyncEnd.Failed) peers.OnSilent(compared.Peer, now);
        var pair = (compared.Partition.Index, compared.NVal - ReplicaTrees.OfLinked);
        // It is another node's by now, or was hurried meanwhile.
        if (!_due.TryGetValue(pair, out var due) || due != Instant.Never) return;
        Plan(pair, end != SyncEnd.Done ? now + LinkPeers.Again : every > TimeSpan.Zero ? now + every : Instant.Never);
        if (end == SyncEnd.Done) _behind.Remove(pair);
    }

    private void Hurry((int Partition, int NVal) pair, Instant due)
    {
        Plan(pair, Instant.Min(due, _due.GetValueOrDefault(pair, Instant.Never)));
        _behind.Add(pair);
    }

    private void Plan((int Partition, int NVal) pair, Instant due)
    {
        if (_due.TryGetValue(pair, out var before)) _inOrder.Remove((before, pair.Partition, pair.NVal));
        _due[pair] = due;
        _inOrder.Add((due, pair.Partition, pair.NVal));
    }

    private void Forget((int Partition, int NVal) pair)
    {
        _inOrder.Remove((_due[pair], pair.Partition, pair.NVal));
        _due.Remove(pair);
        _behind.Remove(pair);
    }
}
