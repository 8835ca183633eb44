using System.Collections.Immutable;

namespace Dynamo.Core;

/// <content>Reads and writes of CRDTs, which may consist of very many rows.</content>
public sealed partial class Replica
{
    // Reading a page blocks other requests for about a millisecond.
    private const int RowPageSize = 2_000;

    private readonly CrdtDigestCache _digests = new();
    private readonly Queue<(NodeId From, Message Get)> _queuedReads = new();
    private RowsRead? _reading;

    // Reads a CRDT, merging each own row with its hints as for a plain key.
    private void OnGetRows(NodeId from, RequestId id, Key crdtKey, bool isDigest, Effects effects)
    {
        isDigest &= !IsUnfilled;
        var failures = _store.FailedTransactions;
        var hinted = HintedRows(crdtKey);
        if (isDigest && hinted.IsEmpty && _digests.Find(crdtKey, failures) is { } known)
        {
            SendReadReply(from, new ReplicaDigestReply(id, StoreReadStatus.Found, known), _store.Backlog > 0, effects);
            return;
        }

        var read = new RowsRead(from, id, crdtKey, isDigest, hinted, failures);
        if (!DataPath.HasRows(crdtKey.Path))
        {
            var only = ReadOwn(crdtKey, effects);
            if (only.Status == StoreReadStatus.Failed) throw new StoreFailedException(only.Error ?? "The store could not be read.");
            read.Read(only);
            Respond(read, only.Queued || !hinted.IsEmpty, effects);
        }
        else if (read.Read(_store, _partition, RowPageSize))
        {
            Respond(read, _store.Backlog > 0, effects);
        }
        else if (_reading is null)
        {
            _reading = read;
        }
        else
        {
            // Large reads run one at a time, because each holds its rows in memory until it completes.
            _queuedReads.Enqueue((from, isDigest ? new ReplicaDigest(id, _partition, crdtKey) : new ReplicaGet(id, _partition, crdtKey)));
        }
    }

    // Reads the next page of a large CRDT.
    private void ContinueRead(Instant now, Effects effects)
    {
        if (_reading is { } read)
        {
            try
            {
                if (!read.Read(_store, _partition, RowPageSize)) return;
                _reading = null;
                Respond(read, _store.Backlog > 0, effects);
            }
            catch (StoreFailedException fault)
            {
                _reading = null;
                effects.Observe(new Observation.StoreFailed(fault.Message));
                effects.Send(read.From, read.IsDigest
                    ? new ReplicaDigestReply(read.Id, StoreReadStatus.Failed, 0) : new ReplicaGetReply(read.Id, StoreReadStatus.Failed, Record.Empty));
            }
        }

        if (_reading is null && _queuedReads.TryDequeue(out var next)) OnMessage(next.From, next.Get, now, effects);
    }

    private void Respond(RowsRead read, bool isQueued, Effects effects)
    {
        var mayBeIncomplete = read.IsDamaged || IsUnfilled;
        if (mayBeIncomplete && read.Record is null)
        {
            // The digest of an incomplete CRDT would be mistaken for that of a complete one, so return the rows.
            OnGetRows(read.From, read.Id, read.CrdtKey, isDigest: false, effects);
            return;
        }

        foreach (var key in read.Damaged) ReportCorruption(key, effects);
        var status = read.Record?.IsEmpty ?? read.Count == 0 ? StoreReadStatus.Missing : StoreReadStatus.Found;
        Message reply = read.IsDigest && !mayBeIncomplete
            ? new ReplicaDigestReply(read.Id, status, status == StoreReadStatus.Found ? read.Digest : 0)
            : new ReplicaGetReply(read.Id, status, read.Record!) { IsUnfilled = mayBeIncomplete };
        if (read is { Record: null, IsOutdated: false }) _digests.Add(read.CrdtKey, read.Count, read.Digest, _store.FailedTransactions);
        SendReadReply(read.From, reply, isQueued, effects);
    }

    // Durability is not tracked per row here, so any store backlog requires a write barrier.
    private void SendReadReply(NodeId from, Message reply, bool isQueued, Effects effects)
    {
        effects.Observe(Observation.ReplicaRead.Instance);
        if (isQueued && !MayExposeBuffered) Write([], new PendingWrite(from, reply), effects);
        else effects.Send(from, reply);
    }

    private DataRows HintedRows(Key crdtKey)
    {
        var all = DataRows.Empty;
        foreach (var owner in _store.HintOwners()) all = all.Merge(HintedRows(owner, crdtKey));
        return all;
    }

    private DataRows HintedRows(NodeId owner, Key crdtKey)
    {
        var rows = ImmutableArray.CreateBuilder<DataRow>();
        if (crdtKey.Path.Length > 0 && _store.ReadHint(owner, crdtKey) is { } first)
            rows.Add(new DataRow(crdtKey.Path.ToArray(), first.Stored.Record));
        for (var after = crdtKey; DataPath.HasRows(crdtKey.Path);)
        {
            var page = _store.ScanHintsOf(crdtKey, owner, after, RowPageSize);
            foreach (var hint in page) rows.Add(new DataRow(hint.Key.Path.ToArray(), hint.Stored.Record));
            if (page.Count == 0) break;
            after = page[^1].Key;
        }

        return DataRows.Of(rows.DrainToImmutable());
    }

    private void OnRowChange(Key key, Record before)
    {
        if (!key.IsData) return;
        _digests.OnChange(key);
        _reading?.OnChange(key, before);
    }

    private bool IsBeingRead(Key key) => _reading is { } read && key.IsRowOf(read.CrdtKey);

    // Each element and field of a CRDT is a separate row, so an update writes and sends only the rows that it changes.
    // A row that a reaper's guard rejects is skipped, and the other rows are still merged.
    private WriteRefusal MergeInto(Key crdtKey, DataRows rows, NodeId owner, ref MergeBatch batch, Instant now, Effects effects)
    {
        // This may start a new generation, so it must precede all merges.
        foreach (var (_, record) in rows.Items) Dots.Meet(record.Clock, effects);
        foreach (var (path, record) in rows.Items)
        {
            var rejection = MergeInto(crdtKey.Row(path), record, owner, ref batch, now, effects);
            if (rejection is not (WriteRefusal.None or WriteRefusal.Outdated)) return rejection;
        }

        return WriteRefusal.None;
    }

    // An update writes its rows in one transaction. Each gets its own dot, so a remove affects only the rows it saw.
    private void CoordinateRows(NodeId from, CoordinateWrite write, DataUpdate update, NodeId owner, Instant now, Effects effects)
    {
        if (PrepareRows(write, update, owner, now, effects, out var prepared, out var repairsCorruption) is { } rejection)
            effects.Send(from, Reject(write.Id, rejection.Kind, rejection.Message));
        else
            Persist(from, write, owner, prepared, repairsCorruption, now, effects);
    }

    // Returns the reason for rejecting the update, or null if it is accepted.
    private (WriteRefusal Kind, string Message)? PrepareRows(
        CoordinateWrite write, DataUpdate update, NodeId owner, Instant now, Effects effects, out List<(Key Key, RowWrite Write)> prepared, out bool repairsCorruption)
    {
        prepared = [];
        repairsCorruption = false;
        var reads = new List<(DataChange Change, Key Key, StoreRead Read)>(update.Count);
        foreach (var change in update.Changes)
        {
            var key = write.Key.At(change.Path);
            var read = owner.IsNone ? ReadOwn(key, effects) : ReadHint(owner, key);
            if (read.Status == StoreReadStatus.Failed) return (WriteRefusal.StoreFailed, read.Error ?? "The store could not be read.");

            // This may start a new generation, so it must precede the first dot.
            if (read.Stored is { } row) Dots.Meet(row.Record.Clock, effects);
            if (change.Seen is not null) Dots.Meet(change.Seen, effects);
            reads.Add((change, key, read));
        }

        foreach (var (change, key, read) in reads)
        {
            var row = PrepareWrite(read.Stored, ToRowWrite(write, change, key, read.Stored), effects, now);
            if (row.CheckLimits(_settings) is { } rejection) return rejection;
            repairsCorruption |= read.Status == StoreReadStatus.Corrupt;
            prepared.Add((key, row));
        }

        prepared.Sort(static (x, y) => x.Key.CompareTo(y.Key));
        return null;
    }

    // Translates a change to one row into a write to a plain key.
    private static CoordinateWrite ToRowWrite(CoordinateWrite write, DataChange change, Key key, StoredRecord? held)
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

    private void Persist(
        NodeId from, CoordinateWrite write, NodeId owner, List<(Key Key, RowWrite Write)> prepared, bool repairsCorruption, Instant now,
        Effects effects)
    {
        var rows = prepared.Select(static row => new DataRow(row.Key.Path.ToArray(), row.Write.Record));
        var record = Record.Of(DataRows.Of([.. rows]));
        var response = new CoordinateWriteReply(write.Id, record, VersionVector.Empty, WriteRefusal.None, "");
        var lease = Dots.LeaseToWrite();
        var changes = new List<StoreChange>(prepared.Count + 1);
        if (lease is not null) changes.Add(new StoreChange.PutLease(_partition, lease));
        foreach (var (key, row) in prepared)
        {
            changes.Add(Change(key, row.Row, owner));
            RaiseOtherFloors(key, owner, row.Dot, changes);
            if (owner.IsNone) OnOwnRowChanged(key, row.Previous, row.Record, now);
        }

        Respond(from, response, changes, lease, owner, repairsCorruption, effects);
    }
}
