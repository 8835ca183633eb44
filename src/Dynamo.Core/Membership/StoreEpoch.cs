namespace Dynamo.Core;

/// <summary>The membership epoch in which a store was filled: the span from its node's join to its departure.</summary>
/// <remarks>
/// <code>
///   history:   bootstrap ..... node3 leaves ......... node3 joins
///   node3:     [==== epoch ======]                    [==== next epoch ====
/// </code>
/// A store from an earlier epoch may hold values that have since been deleted and reaped, so it must be wiped. The
/// epoch is written to the store before the first row, so that it is lost or copied together with the rows.
/// </remarks>
internal sealed class StoreEpoch
{
    private readonly NodeId _self;

    // Null while the store is empty and has no epoch.
    private ulong? _startCommit;

    /// <summary>Loads the epoch. A store with rows but no recorded epoch belongs to the initial one.</summary>
    public StoreEpoch(NodeId self, INodeStore store)
    {
        _self = self;
        var reader = new WireReader(store.Cell(Membership.StayCell) is { } cell ? cell.Span : default);
        var startCommit = reader.Fixed64();
        if (!reader.Failed) _startCommit = startCommit;
        else if (store.Partitions().Count > 0 || store.HintOwners().Count > 0) _startCommit = 0;
    }

    /// <summary>The hash of the commit that started the epoch, or 0 for an initial member.</summary>
    public ulong StartCommit => _startCommit ?? 0;

    /// <summary>Whether the store has never held data.</summary>
    public bool IsNew => _startCommit is null;

    /// <summary>Returns whether, as of the settled ring version, the node has left and is rejoining.</summary>
    public bool HasEnded(MembershipFold fold, int settled)
    {
        if (_startCommit is not { } startCommit) return false;
        var events = fold.JoinsAndDeparturesOf(_self).ToList();
        // The starting commit may not have arrived yet, or may have been lost with the node that made it.
        if (startCommit != 0 && !events.Exists(entry => entry.Commit == startCommit))
            return CurrentEpoch(fold, settled) != 0;
        var (inEpoch, isOver, rejoins) = (startCommit == 0, false, false);
        foreach (var (version, isJoin, commit) in events)
        {
            inEpoch |= isJoin && commit == startCommit;
            // The node keeps handing over until it has settled on a ring without itself.
            if (inEpoch && !isJoin && version <= settled) isOver = true;
            rejoins |= isOver && isJoin;
        }

        return isOver && rejoins;
    }

    /// <summary>Returns the change that records the store's first epoch, or null if it already has one.</summary>
    public StoreChange? Begin(MembershipFold fold, int settled)
    {
        if (_startCommit is not null) return null;
        _startCommit = CurrentEpoch(fold, settled);
        return Change(_startCommit.Value);
    }

    /// <summary>Returns the change that records the new epoch in a wiped store.</summary>
    public StoreChange Next(MembershipFold fold, int settled) => Change(CurrentEpoch(fold, settled));

    // The node's epoch as of the settled ring, or else its next one.
    private ulong CurrentEpoch(MembershipFold fold, int settled)
    {
        ulong? current = null;
        foreach (var (version, isJoin, commit) in fold.JoinsAndDeparturesOf(_self))
        {
            if (version > settled && current is not null) break;
            current = isJoin ? commit : null;
        }

        return current ?? 0;
    }

    /// <summary>Returns the change that records an epoch.</summary>
    public static StoreChange Change(ulong commit)
    {
        var writer = new WireWriter();
        writer.Fixed64(commit);
        return new StoreChange.PutCell(Membership.StayCell, writer.ToArray());
    }
}
