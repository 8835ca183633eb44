namespace Dynamo.Core;

/// <content>Issuing dots for puts, deletes and increments, and storing them in the own row or a hint.</content>
public sealed partial class Replica
{
    private void OnCoordinate(NodeId from, CoordinateWrite write, Instant now, Effects effects)
    {
        if (IsOverloaded(_settings.MaxStoreBacklog, effects))
        {
            effects.Send(from, Reject(write.Id, WriteRefusal.Overloaded, OverloadedMessage));
            return;
        }

        if (DeferForLeaseCheck(from, write, now, effects)) return;
        var owner = HintedOwner(write);
        if (!owner.IsNone && IsHintRejected(owner, write.Key, effects))
        {
            effects.Send(from, Reject(write.Id, WriteRefusal.HintsFull, HintsFullMessage(owner)));
            return;
        }

        EndGenerationAfterStoreFailure(effects);
        if (write.Update is { } update)
        {
            CoordinateRows(from, write, update, owner, now, effects);
            return;
        }

        var read = owner.IsNone ? ReadOwn(write.Key, effects, outline: write.Increment is null) : ReadHint(owner, write.Key);
        if (read is { IsOutline: true, Stored.Record: var outline } && !Replaces(write, outline))
            read = ReadOwn(write.Key, effects);
        if (read.Status == StoreReadStatus.Failed)
        {
            effects.Send(from, Reject(write.Id, WriteRefusal.StoreFailed, read.Error ?? "The store could not be read."));
            return;
        }

        if (read.Stored is { } row) Dots.Meet(row.Record.Clock, effects);
        Dots.Meet(write.Context, effects);
        var prepared = PrepareWrite(read.Stored, write, effects, now);
        if (prepared.CheckLimits(_settings) is { } rejection)
        {
            effects.Send(from, Reject(write.Id, rejection.Kind, rejection.Message));
            return;
        }

        if (prepared.Record.Siblings.Length > _settings.SiblingsWarn)
            effects.Observe(new Observation.ManySiblings(write.Key, prepared.Record.Siblings.Length));
        Persist(from, write, owner, prepared, repairsCorruption: read.Status == StoreReadStatus.Corrupt, now, effects);
    }

    private string OverloadedMessage => $"{_self} is overloaded: {_store.Backlog} writes wait in its store.";

    // Issue the dot before looking up the last delegated one, because issuing may start a new generation.
    private RowWrite PrepareWrite(StoredRecord? held, CoordinateWrite write, Effects effects, Instant now)
    {
        var dot = Dots.Next(effects);
        return RowWrite.Of(held, write, dot, _delegated.LastOf(write.Key, dot.Replica), now, _settings);
    }

    // Whether the write supersedes every stored sibling, so that their values need not be read.
    private bool Replaces(CoordinateWrite write, Record held)
    {
        if (write.Value?.Body.Length > _settings.MaxRecordBytes) return false;
        if (write.LastWriteWins) return true;
        foreach (var sibling in held.Siblings)
            if (!write.Context.Covers(sibling.Dot)) return false;
        return true;
    }

    // The owner to store a hint for, or default for the own row. The ring may have changed since the request began.
    private NodeId HintedOwner(CoordinateWrite write) =>
        !write.IntendedFor.IsNone && write.IntendedFor != _self ? write.IntendedFor
        : Owns(write.Key) ? default
        : Owners(write.Key)[0];

    // The row, the lease and the floors of the key's other rows change in one transaction.
    private void Persist(NodeId from, CoordinateWrite write, NodeId owner, RowWrite prepared, bool repairsCorruption, Instant now, Effects effects)
    {
        var response = new CoordinateWriteReply(write.Id, prepared.Record, prepared.Written, WriteRefusal.None, "");
        var lease = Dots.LeaseToWrite();
        var change = Change(write.Key, prepared.Row, owner);
        List<StoreChange> changes = lease is null ? [change] : [new StoreChange.PutLease(_partition, lease), change];
        RaiseOtherFloors(write.Key, owner, prepared.Dot, changes);
        if (owner.IsNone) OnOwnRowChanged(write.Key, prepared.Previous, prepared.Record, now);
        Respond(from, response, changes, lease, owner, repairsCorruption, effects);
    }

    private void Respond(
        NodeId from, CoordinateWriteReply response, List<StoreChange> changes, GenerationLease? lease, NodeId owner, bool repairsCorruption, Effects effects)
    {
        Write(changes, new PendingWrite(from, response, lease, owner.IsNone ? default : [owner], repairsCorruption, !Dots.IsCovered), effects);
        if (!Dots.IsCovered) _unleasedWrites++;
        else if (_unleasedWrites == 0 && !_store.IsImmediate)
            effects.Send(from, response with { Copy = _store.Buffer == StoreBuffer.Open ? CopyState.Applied : CopyState.Issued });
    }

    // A store may hold several rows for one key: its own, and one hint per owner. Only one of them contains the new
    // dot, so the others' floors are raised to keep their next writes from claiming it.
    private void RaiseOtherFloors(Key key, NodeId written, Dot dot, List<StoreChange> changes)
    {
        _delegated.MarkCovered(key);
        if (!written.IsNone && _store.Read(_partition, key).Stored is { } own)
            changes.Add(Change(key, RaiseFloor(own), default));
        if (_store.HintOwners().Count == 0) return;
        foreach (var hint in _store.HintsFor(key))
            if (hint.Owner != written) changes.Add(Change(key, RaiseFloor(hint.Stored), hint.Owner));

        StoredRecord RaiseFloor(StoredRecord row) => row.WithFloor(dot);
    }

    // Dots issued for writes that a non-owner coordinates.
    private readonly DelegatedDots _delegated = new();

    private void OnVersionAsk(NodeId from, VersionAsk ask, Instant now, Effects effects)
    {
        if (IsOverloaded(_settings.MaxStoreBacklog, effects))
        {
            effects.Send(from, Reject(ask, WriteRefusal.Overloaded, OverloadedMessage));
            return;
        }

        if (_view is { Clock: { IsWrong: true } clock })
        {
            effects.Send(from, Reject(ask, WriteRefusal.WrongClock, clock.Doubt));
            return;
        }

        if (DeferForLeaseCheck(from, ask, now, effects)) return;
        EndGenerationAfterStoreFailure(effects);
        var owner = Owns(ask.Key) ? default : Owners(ask.Key)[0];
        var write = new CoordinateWrite(
            ask.Id, ask.Partition, ask.Key, ask.Context, null, ask.LastWriteWins, owner, ask.After)
        { Ttl = ask.Ttl };
        if (ask.Update is null) IssueVersion(from, ask, write, owner, now, effects);
        else if (DataUpdate.Read(ask.Update, out var error) is { } update) IssueRowVersions(from, write, update, owner, now, effects);
        else effects.Send(from, Reject(ask, WriteRefusal.TooLarge, error!.Message));
    }

    private void IssueVersion(NodeId from, VersionAsk ask, CoordinateWrite write, NodeId owner, Instant now, Effects effects)
    {
        var read = owner.IsNone ? ReadOwn(ask.Key, effects, outline: !ask.Shows) : ReadHint(owner, ask.Key);
        // The size limit needs the values of the siblings that survive.
        if (read is { IsOutline: true, Stored.Record: var outline } && !Replaces(write, outline)) read = ReadOwn(ask.Key, effects);
        if (read.Status == StoreReadStatus.Failed)
        {
            effects.Send(from, Reject(ask, WriteRefusal.StoreFailed, read.Error ?? "The store could not be read."));
            return;
        }

        if (read.Stored is { } row) Dots.Meet(row.Record.Clock, effects);
        Dots.Meet(ask.Context, effects);
        var prepared = PrepareWrite(read.Stored, write, effects, now);
        if (prepared.CheckLimits(_settings, ask.Bytes) is { } rejection)
        {
            effects.Send(from, Reject(ask, rejection.Kind, rejection.Message));
            return;
        }

        if (prepared.Record.Siblings.Length > _settings.SiblingsWarn)
            effects.Observe(new Observation.ManySiblings(ask.Key, prepared.Record.Siblings.Length));
        var replaced = ask.LastWriteWins ? prepared.Previous.Clock : VersionVector.Empty;
        var name = new VersionName(prepared.Claim, replaced, prepared.Version.Timestamp, prepared.Version.ExpiresAt);
        DelegateDot(ask.Key, prepared.Dot, effects);
        // As with a get, the stored record is returned only once it is durable.
        var mustAwaitDurability = ask.Shows && read.Queued && !MayExposeBuffered;
        SendWhenLeased(from, new VersionReply(ask.Id, name, ask.Shows ? prepared.Previous : Record.Empty, WriteRefusal.None, ""), mustAwaitDurability, effects);
    }

    private void IssueRowVersions(NodeId from, CoordinateWrite write, DataUpdate update, NodeId owner, Instant now, Effects effects)
    {
        if (PrepareRows(write, update, owner, now, effects, out var prepared, out _) is { } rejection)
        {
            effects.Send(from, new VersionReply(write.Id, null, Record.Empty, rejection.Kind, rejection.Message));
            return;
        }

        foreach (var (key, row) in prepared) DelegateDot(key, row.Dot, effects);
        var rows = prepared.Select(static row => new DataRow(row.Key.Path.ToArray(), row.Write.VersionOnly));
        SendWhenLeased(from, new VersionReply(write.Id, null, Record.Of(DataRows.Of([.. rows])), WriteRefusal.None, ""), mustAwaitDurability: false, effects);
    }

    // A dot is sent only once a durable lease covers it, so that it cannot be issued again after a crash.
    private void SendWhenLeased(NodeId from, VersionReply reply, bool mustAwaitDurability, Effects effects)
    {
        var lease = Dots.LeaseToWrite();
        var mustWait = mustAwaitDurability || !Dots.IsCovered;
        if (lease is not null || mustWait)
        {
            List<StoreChange> changes = lease is null ? [] : [new StoreChange.PutLease(_partition, lease)];
            Write(changes, new PendingWrite(from, mustWait ? reply : null, lease), effects);
        }

        if (!mustWait) effects.Send(from, reply);
    }

    private void DelegateDot(Key key, Dot dot, Effects effects)
    {
        // The dot remains safe to use, because a generation that has ended claims no more dots.
        if (!_delegated.TryAdd(key, dot)) Dots.End("too many dots issued to other nodes were never written", effects);
    }

    private static VersionReply Reject(VersionAsk ask, WriteRefusal rejection, string reason) =>
        new(ask.Id, null, Record.Empty, rejection, reason);
}
