namespace Dynamo.Core.Replication;

/// <summary>Creates the new versions of puts, deletes, increments and CRDT updates, each with a new dot.</summary>
/// <remarks>
/// For this node's coordinator (<see cref="CoordinateWrite"/>) it also stores the version, in the own row or a hint.
/// For a coordinator that does not own the key, or that reserves a version for a client (<see cref="DotRequest"/>), it
/// only returns the dot.
/// </remarks>
internal sealed class VersionWriter(ReplicaContext node, ReplicaGeneration generation, ReplicaRows rows, PendingWrites writes)
{
    private DotIssuer Dots => generation.Dots;

    /// <summary>Issues a dot for a write and stores the new version.</summary>
    public void OnWrite(NodeId from, CoordinateWrite write, Instant now, Effects effects)
    {
        if (Write(from, write, now, effects) is { } rejection) effects.Send(from, rejection.ToWriteReply(write.Id));
    }

    /// <summary>Issues a dot for a write that another node will store and replicate.</summary>
    public void OnDotRequest(NodeId from, DotRequest ask, Instant now, Effects effects)
    {
        if (Delegate(from, ask, now, effects) is { } rejection) effects.Send(from, rejection.ToVersionReply(ask.Id));
    }

    private WriteRejection? Write(NodeId from, CoordinateWrite write, Instant now, Effects effects)
    {
        if (Shed(effects) is { } overloaded) return overloaded;
        if (write.Name is null && generation.TryDefer(from, write, now, effects)) return null;
        var owner = !write.IntendedFor.IsNone && write.IntendedFor != node.Self ? write.IntendedFor : HintOwnerOf(write.Key);
        if (!owner.IsNone && node.RejectsHint(owner, write.Key, effects))
        {
            return new WriteRejection(
                WriteRefusal.HintsFull, $"{node.Self} holds {node.Settings.MaxHintsPerOwner} hints for {owner}, which is its limit.");
        }

        if (write.Name is { } name) return WriteReserved(from, write, name, owner, now, effects);
        generation.EndAfterLoss(effects);
        if (node.Store.FailedTransactions > 0 && Dots.LeaseForNext(effects) is { } lease)
        {
            // If a write fails together with its lease, it can be neither replicated nor repeated elsewhere. So a store
            // that has failed before gets the lease alone, and the write comes back here once that is durable.
            writes.Enqueue([], new PendingWrite(from, write, lease), effects);
            return null;
        }

        if (write.Update is { } update) return WriteCrdt(from, write, update, owner, now, effects);
        var read = ReadFor(write, owner, mayOmitValues: write.Increment is null, effects);
        if (Prepare(write, read, valueBytes: 0, now, effects, out var row) is { } rejection) return rejection;
        var changes = new List<StoreChange>(1);
        rows.PutVersion(write.Key, owner, row, changes, now);
        var response = new CoordinateWriteReply(write.Id, row.Record, row.Written, WriteRefusal.None, "");
        Commit(from, response, changes, owner, repairsCorruption: read.Status == StoreReadStatus.Corrupt, effects);
        return null;
    }

    // Merges a version that already has its dot, and that the row may already hold or have superseded.
    private WriteRejection? WriteReserved(
        NodeId from, CoordinateWrite write, VersionName name, NodeId owner, Instant now, Effects effects)
    {
        var read = ReadFor(write, owner, mayOmitValues: true, effects);
        if (read.Status == StoreReadStatus.Failed) return WriteRejection.StoreFailed(read.Error);
        var (held, version) = (read.Stored?.Record ?? Record.Empty, name.Of(write.Context, write.Value));
        Dots.Meet(version.Clock, effects);
        var merged = write.LastWriteWins ? held.Merge(version).LatestOnly() : held.Merge(version);
        if (RowWrite.CheckLimits(held, merged, node.Settings) is { } rejection) return rejection;
        ReportSiblings(write.Key, merged, effects);
        var changes = new List<StoreChange>(1);
        if (!merged.HasSameVersions(held)) rows.PutMerged(write.Key, owner, read.Stored, merged, changes, now);
        var response = new CoordinateWriteReply(write.Id, merged, version.Clock, WriteRefusal.None, "");
        var pending = new PendingWrite(
            from, response, read.Stored is null ? Dots.UnrecordedLease : null, owner.IsNone ? default : [owner],
            RepairsCorruption: read.Status == StoreReadStatus.Corrupt);
        Commit(changes, pending, response, effects);
        return null;
    }

    // An update writes its rows in one transaction. Each gets its own dot, so a remove affects only the rows it saw.
    private WriteRejection? WriteCrdt(NodeId from, CoordinateWrite write, DataUpdate update, NodeId owner, Instant now, Effects effects)
    {
        if (PrepareCrdt(write, update, owner, now, effects, out var prepared, out var repairsCorruption) is { } rejection)
            return rejection;
        var written = prepared.Select(static row => new DataRow(row.Key.Path.ToArray(), row.Write.Record));
        var response = new CoordinateWriteReply(write.Id, Record.Of(DataRows.Of([.. written])), VersionVector.Empty, WriteRefusal.None, "");
        var changes = new List<StoreChange>(prepared.Count);
        foreach (var (key, row) in prepared) rows.PutVersion(key, owner, row, changes, now);
        Commit(from, response, changes, owner, repairsCorruption, effects);
        return null;
    }

    private void Commit(
        NodeId from, CoordinateWriteReply response, List<StoreChange> changes, NodeId owner, bool repairsCorruption, Effects effects)
    {
        var pending = new PendingWrite(
            from, response, Dots.LeaseToWrite(), owner.IsNone ? default : [owner], repairsCorruption, IsUnleased: !Dots.IsCovered);
        Commit(changes, pending, response, effects);
    }

    // Responds when the changes are durable. If every dot is leased, an early response lets replication start sooner.
    private void Commit(List<StoreChange> changes, PendingWrite pending, CoordinateWriteReply response, Effects effects)
    {
        writes.Enqueue(changes, pending, effects);
        var copy = node.Store.Buffer == StoreBuffer.Open ? CopyState.Applied : CopyState.Issued;
        if (writes.Unleased == 0 && !node.Store.IsImmediate) effects.Send(pending.To, response with { Copy = copy });
    }

    private WriteRejection? Delegate(NodeId from, DotRequest ask, Instant now, Effects effects)
    {
        if (Shed(effects) is { } overloaded) return overloaded;
        if (node.View is { Clock: { IsWrong: true } clock }) return new WriteRejection(WriteRefusal.WrongClock, clock.Doubt);
        if (generation.TryDefer(from, ask, now, effects)) return null;
        generation.EndAfterLoss(effects);
        var owner = HintOwnerOf(ask.Key);
        var write = new CoordinateWrite(ask.Id, ask.Partition, ask.Key, ask.Context, null, ask.LastWriteWins, owner, ask.After)
        {
            Ttl = ask.Ttl,
        };
        if (ask.Update is not null) return DelegateCrdt(from, write, ask.Update, owner, now, effects);
        var returnsRecord = ask.Shows;
        var read = ReadFor(write, owner, mayOmitValues: !returnsRecord, effects);
        if (Prepare(write, read, ask.Bytes, now, effects, out var row) is { } rejection) return rejection;
        var replaced = ask.LastWriteWins ? row.Previous.Clock : VersionVector.Empty;
        var name = new VersionName(row.Claim, replaced, row.Version.Timestamp, row.Version.ExpiresAt);
        var limit = from == node.Self ? DelegatedDots.ReservedLimit : DelegatedDots.Limit;
        generation.Delegate(ask.Key, row.Dot, effects, limit);
        var reply = new DotReply(ask.Id, name, returnsRecord ? row.Previous : Record.Empty, WriteRefusal.None, "");
        // As with a get, the stored record is returned only once it is durable.
        SendWhenLeased(from, reply, mustAwaitDurability: returnsRecord && read.Queued && !writes.MayExposeBuffered, effects);
        return null;
    }

    private WriteRejection? DelegateCrdt(NodeId from, CoordinateWrite write, Value encoded, NodeId owner, Instant now, Effects effects)
    {
        if (DataUpdate.Read(encoded, out var error) is not { } update) return new WriteRejection(WriteRefusal.TooLarge, error!.Message);
        if (PrepareCrdt(write, update, owner, now, effects, out var prepared, out _) is { } rejection) return rejection;
        foreach (var (key, row) in prepared) generation.Delegate(key, row.Dot, effects);
        var versions = prepared.Select(static row => new DataRow(row.Key.Path.ToArray(), row.Write.VersionOnly));
        var reply = new DotReply(write.Id, null, Record.Of(DataRows.Of([.. versions])), WriteRefusal.None, "");
        SendWhenLeased(from, reply, mustAwaitDurability: false, effects);
        return null;
    }

    // A dot is sent only once a durable lease covers it, so that it cannot be issued again after a crash.
    private void SendWhenLeased(NodeId from, DotReply reply, bool mustAwaitDurability, Effects effects)
    {
        var lease = Dots.LeaseToWrite();
        var mustWait = mustAwaitDurability || !Dots.IsCovered;
        if (lease is not null || mustWait) writes.Enqueue([], new PendingWrite(from, mustWait ? reply : null, lease), effects);
        if (!mustWait) effects.Send(from, reply);
    }

    private WriteRejection? Shed(Effects effects) => node.ShedsWrite(node.Settings.MaxStoreBacklog, effects)
        ? new WriteRejection(WriteRefusal.Overloaded, $"{node.Self} is overloaded: {node.Store.Backlog} writes wait in its store.")
        : null;

    // The owner to store a hint for, or default for the own row. The ring may have changed since the request began.
    private NodeId HintOwnerOf(Key key) => node.Owns(key) ? default : node.OwnersOf(key)[0];

    // Reads the row that a write changes. Its values are needed only if a sibling survives the write.
    private StoreRead ReadFor(CoordinateWrite write, NodeId owner, bool mayOmitValues, Effects effects)
    {
        var read = rows.Read(write.Key, owner, effects, mayOmitValues);
        return read is { IsMetadataOnly: true, Stored.Record: var metadata } && !ReplacesAll(write, metadata)
            ? rows.Read(write.Key, default, effects)
            : read;
    }

    private bool ReplacesAll(CoordinateWrite write, Record held)
    {
        // An oversized value is compared with the size of the stored ones, so they must be read.
        if (write.Value?.Body.Length > node.Settings.MaxRecordBytes) return false;
        if (write is { LastWriteWins: true, Name: null }) return true;
        foreach (var sibling in held.Siblings)
            if (!write.Context.Covers(sibling.Dot)) return false;
        return true;
    }

    // Computes a plain key's new row. valueBytes is the size of a value that the write itself does not carry.
    private WriteRejection? Prepare(
        CoordinateWrite write, in StoreRead read, int valueBytes, Instant now, Effects effects, out RowWrite row)
    {
        row = default;
        if (read.Status == StoreReadStatus.Failed) return WriteRejection.StoreFailed(read.Error);
        if (read.Stored is { } held) Dots.Meet(held.Record.Clock, effects);
        Dots.Meet(write.Context, effects);
        row = IssueDot(read.Stored, write, now, effects);
        if (row.CheckLimits(node.Settings, valueBytes) is { } rejection) return rejection;
        ReportSiblings(write.Key, row.Record, effects);
        return null;
    }

    private void ReportSiblings(Key key, Record record, Effects effects)
    {
        if (record.Siblings.Length > node.Settings.SiblingsWarn)
            effects.Observe(new Observation.ManySiblings(key, record.Siblings.Length));
    }

    // Computes the new rows of a CRDT, sorted by key.
    private WriteRejection? PrepareCrdt(
        CoordinateWrite write, DataUpdate update, NodeId owner, Instant now, Effects effects,
        out List<(Key Key, RowWrite Write)> prepared, out bool repairsCorruption)
    {
        prepared = [];
        repairsCorruption = false;
        var reads = new List<(DataChange Change, Key Key, StoreRead Read)>(update.Count);
        foreach (var change in update.Changes)
        {
            var key = write.Key.At(change.Path);
            var read = rows.Read(key, owner, effects);
            if (read.Status == StoreReadStatus.Failed) return WriteRejection.StoreFailed(read.Error);

            // This may start a new generation, so it must precede the first dot.
            if (read.Stored is { } held) Dots.Meet(held.Record.Clock, effects);
            if (change.Seen is not null) Dots.Meet(change.Seen, effects);
            reads.Add((change, key, read));
        }

        foreach (var (change, key, read) in reads)
        {
            var row = IssueDot(read.Stored, ToPlainWrite(write, change, key, read.Stored), now, effects);
            if (row.CheckLimits(node.Settings) is { } rejection) return rejection;
            repairsCorruption |= read.Status == StoreReadStatus.Corrupt;
            prepared.Add((key, row));
        }

        prepared.Sort(static (x, y) => x.Key.CompareTo(y.Key));
        return null;
    }

    // Issues the dot before looking up the last delegated one, because issuing may start a new generation.
    private RowWrite IssueDot(StoredRecord? held, CoordinateWrite write, Instant now, Effects effects)
    {
        var dot = Dots.Next(effects);
        return RowWrite.Of(held, write, dot, generation.Delegated.LastOf(write.Key, dot.Replica), now, node.Settings);
    }

    // Translates a change to one row of a CRDT into a write to a plain key.
    private static CoordinateWrite ToPlainWrite(CoordinateWrite write, DataChange change, Key key, StoredRecord? held)
    {
        var bytes = change.Action switch
        {
            DataAction.Remove => null,
            DataAction.Disable => new byte[] { 0 },
            DataAction.MergeRegisters when change.Seen is null && held is { Record.IsDeleted: false } =>
                HyperLogLog.Merge(DataView.Resolve(change.Path.Bytes, held.Record), change.Bytes.Span),
            _ => (ReadOnlyMemory<byte>?)change.Bytes,
        };
        var value = bytes is { } body ? new Value { ContentType = "", Body = body } : null;
        var replacesAll = change.Action == DataAction.Put || (change.Action == DataAction.MergeRegisters && change.Seen is null);
        return new CoordinateWrite(
            write.Id, write.Partition, key, change.Seen ?? VersionVector.Empty, value, replacesAll, write.IntendedFor,
            write.After, change.Action == DataAction.Increment ? change.Delta : null);
    }
}

/// <summary>The reason why a replica does not create a version.</summary>
internal readonly record struct WriteRejection(WriteRefusal Kind, string Message)
{
    public const string Unreadable = "The store could not be read.";

    public static WriteRejection StoreFailed(string? error) => new(WriteRefusal.StoreFailed, error ?? Unreadable);

    public CoordinateWriteReply ToWriteReply(RequestId id) => new(id, Record.Empty, VersionVector.Empty, Kind, Message);

    public DotReply ToVersionReply(RequestId id) => new(id, null, Record.Empty, Kind, Message);
}
