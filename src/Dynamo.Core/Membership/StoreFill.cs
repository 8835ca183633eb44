namespace Dynamo.Core;

/// <summary>Tracks whether the store may lack other owners' data (<see cref="RingState.IsUnfilled"/>).</summary>
/// <remarks>
/// A store that starts empty is marked "unfilled" before any other write. It is "filled" after an anti-entropy exchange
/// with every other owner or, on a joining node, when all transfers are complete. A store without the mark counts as
/// unfilled even if it has rows: an earlier release may have started it empty, or it is a restored backup.
/// A raised n_val is stored in place of the mark. Version 0.8.0 would take that for an empty store.
/// </remarks>
internal sealed class StoreFill(INodeStore store, MembershipWrites writes)
{
    private static readonly byte[] UnfilledMark = [1];
    private readonly RetriedWrite _write = new(writes);
    private bool _storesRaise = StoredRaise(store) is not null;

    public bool IsUnfilled { get; private set; } = StoreInfo.IsUnfilled(store) && StoredRaise(store) is null;

    /// <inheritdoc cref="RingState.Raise"/>
    public NValRaise? Raise { get; private set; } = StoredRaise(store);

    private bool IsMarked => IsUnfilled || (_storesRaise && Raise is not null);

    /// <summary>Returns the store change that records the state.</summary>
    public static StoreChange.PutCell Change(bool isUnfilled) =>
        new(StoreInfo.RefillCell, isUnfilled ? UnfilledMark : ReadOnlyMemory<byte>.Empty);

    public void Persist(Effects effects) => _write.Start(
        !IsUnfilled && _storesRaise && Raise is not null
            ? new StoreChange.PutCell(StoreInfo.RefillCell, Raise.Encode())
            : Change(IsUnfilled),
        effects);

    public void OnRaise(NValRaise raise, int level, Effects effects)
    {
        var isNew = Raise?.Id != raise.Id;
        Raise = raise;
        _storesRaise |= level >= NValRaise.Level;
        if (isNew && _storesRaise && !IsUnfilled) Persist(effects);
    }

    /// <summary>Marks a store that was rolled back, and so lacks the writes since its copy was taken.</summary>
    public void MarkUnfilled(Effects effects)
    {
        IsUnfilled = true;
        Persist(effects);
    }

    /// <summary>Marks the store as filled.</summary>
    /// <remarks>After a restart, "filled" implies a known protocol level, so the write waits for the level.</remarks>
    public void MarkFilled(bool knowsLevel, Effects effects)
    {
        IsUnfilled = false;
        Raise = null;
        if (knowsLevel) Persist(effects);
        else _write.IsDue = true;
    }

    public void OnWritten(WriteId id, WriteResult result) => _write.OnWritten(id, result);

    /// <summary>Issues a write that failed or was deferred.</summary>
    public void OnGossipRound(bool knowsLevel, Effects effects)
    {
        if (_write.IsDue && (IsMarked || knowsLevel)) Persist(effects);
    }

    private static NValRaise? StoredRaise(INodeStore store) =>
        NValRaise.Decode(store.Cell(StoreInfo.RefillCell).GetValueOrDefault().Span);
}
