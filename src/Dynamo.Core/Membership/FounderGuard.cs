namespace Dynamo.Core;

/// <summary>Keeps an initial member that has lost its disk from running a second cluster under the same id.</summary>
/// <remarks>
/// <code>
///   AwaitingContacts --any commit arrives, or all contacts have none--> Running --histories fork--> Diverged
/// </code>
/// The only initial member has no peer to query, so an empty store looks like a new cluster unless it has contacts.
/// </remarks>
internal sealed class FounderGuard
{
    private const string MetadataName = "diverged";
    private static readonly byte[] DivergedMark = [1];

    private readonly NodeId _self;
    private readonly IReadOnlyList<NodeId>? _contacts;
    private readonly SortedSet<NodeId> _awaited = [];
    private readonly RetriedWrite _write;

    /// <summary>Loads the state. <paramref name="contacts"/> is <see cref="NodeSettings.Contacts"/>.</summary>
    public FounderGuard(
        NodeId self, MembershipHistory history, IReadOnlyList<NodeId>? contacts, INodeStore store,
        MembershipWrites writes)
    {
        _self = self;
        _contacts = contacts;
        _write = new RetriedWrite(writes);
        IsSoleFounder = history.Founding.Members is [var only] && only.Node == self;
        if (store.Cell(MetadataName) is not null) State = Phase.Diverged;
        else if (contacts is not null) Await(contacts, history, store);
    }

    public enum Phase { Running, AwaitingContacts, Diverged }

    public Phase State { get; private set; }

    /// <summary>Whether this node is the cluster's only initial member.</summary>
    public bool IsSoleFounder { get; }

    /// <summary>The nodes to query for the membership.</summary>
    public IEnumerable<NodeId> Awaited => _awaited;

    /// <summary>The reason why the node must take no part in any cluster, or null.</summary>
    public string? NotServingReason => State switch
    {
        Phase.AwaitingContacts =>
            $"{_self} has an empty data directory, and is waiting to learn the membership from "
            + $"{string.Join(" or ", _awaited)}. To start a new cluster instead, restart it without "
            + "dynamo.node.contacts.",
        Phase.Diverged =>
            $"{_self} has diverged from its cluster: it started with an empty data directory and formed a cluster of "
            + "its own. Its data is kept. Save it with 'dynamo backup', set dynamo.node.contacts to the other members, "
            + "and restart it with an empty data directory. See docs/operations/membership.md#recover-a-diverged-node.",
        _ => null,
    };

    /// <summary>Makes the only initial member wait for the given nodes, if its store is empty.</summary>
    public void Await(IEnumerable<NodeId> nodes, MembershipHistory history, INodeStore store)
    {
        if (!IsSoleFounder || !history.Commits.IsEmpty || !Membership.IsUnfilled(store)) return;
        if (store.Partitions().Count == 0) _awaited.UnionWith(nodes.Where(node => node != _self));
        if (_awaited.Count > 0) State = Phase.AwaitingContacts;
    }

    /// <summary>Returns whether the node would not find any of its peers after losing its disk.</summary>
    public bool LacksContacts(IEnumerable<NodeId> peers) => IsSoleFounder && _contacts is not null
        && peers.ToList() is [_, ..] others && !others.Exists(_contacts.Contains);

    /// <summary>Handles another node's history; returns true if it ends the wait.</summary>
    public bool OnHistory(NodeId from, MembershipHistory history)
    {
        if (State != Phase.AwaitingContacts) return false;

        // A contact without commits may have lost its disk too, so it speaks only for itself.
        if (history.Commits.IsEmpty) _awaited.Remove(from);
        else _awaited.Clear();
        if (_awaited.Count > 0) return false;
        State = Phase.Running;
        return true;
    }

    /// <summary>Records the divergence durably, so that a restart does not make the node serve again.</summary>
    public void MarkDiverged(Effects effects)
    {
        State = Phase.Diverged;
        _write.Start(new StoreChange.PutCell(MetadataName, DivergedMark), effects);
    }

    public void OnWritten(WriteId id, WriteResult result) => _write.OnWritten(id, result);

    /// <summary>Repeats a failed write.</summary>
    public void OnGossipRound(Effects effects)
    {
        if (_write.IsDue) MarkDiverged(effects);
    }
}
