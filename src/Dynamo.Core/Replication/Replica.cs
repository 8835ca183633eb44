using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>One node's replica of a partition, which merges records, issues dots and stores hints.</summary>
/// <remarks>
/// It serves the partition whether the node is an owner or a fallback. All changes to the partition's rows pass
/// through it one at a time, except the removal of delivered hints, which is conditional on the hint's stamp.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.4 to 4.6.
/// </remarks>
public sealed partial class Replica : INodeMachine
{
    // A larger record does not share a frame with others, and is returned as a digest if the request allows that.
    private const int LargeRecordBytes = 64 << 10;

    private readonly NodeId _self;
    private readonly PartitionId _partition;
    private readonly INodeStore _store;
    private readonly NodeSettings _settings;
    private readonly Prng _random;

    // Usually at most one write is pending, so it is held in a field to avoid the dictionary.
    private readonly Dictionary<WriteId, PendingWrite> _pending = [];
    private (WriteId Id, PendingWrite? Write) _firstPending;
    private readonly ReplicaTrees _trees;
    private readonly ReplicaReaping _reaping;
    private ClusterView? _view;
    private DotIssuer? _dots;
    private ulong _nextWrite;

    // Pending writes whose dots no durable lease covers, and the store's failure count when the last dot was issued.
    private int _unleasedWrites;
    private long _failures;

    /// <summary>Creates a partition's replica. <paramref name="entropy"/> seeds its generation numbers.</summary>
    public Replica(NodeId self, PartitionId partition, INodeStore store, NodeSettings settings, ulong entropy)
    {
        _self = self;
        _partition = partition;
        _store = store;
        _settings = settings;
        _random = new Prng(entropy);
        _failures = store.FailedTransactions;
        _reaping = new ReplicaReaping(partition, store, settings, _random.Next());
        _trees = new ReplicaTrees(partition, store, settings, OnRowScanned);
        _expiry = new ReplicaExpiry(settings);
    }

    // Created lazily, so that an unreadable lease fails one message instead of the whole replica.
    private DotIssuer Dots =>
        _dots ??= new DotIssuer(_self, _partition, _store.Lease(_partition), _settings.LeaseBlock, _random);

    /// <summary>A source of the current cluster view, which is polled before each step.</summary>
    /// <remarks>A node has hundreds of replicas, so pushing every view to each would flood their mailboxes.</remarks>
    internal Func<ClusterView?> LatestView { private get; init; } = static () => null;

    /// <summary>Handles a message for this partition.</summary>
    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        RefreshView();
        _delegated.ResolveMarks(wasEnqueued: false);
        try
        {
            switch (message)
            {
                case ReplicaGet get:
                    OnGet(from, get.Id, get.Key, isDigest: false, effects, get.MayBeDigest);
                    break;
                case ReplicaDigest digest:
                    OnGet(from, digest.Id, digest.Key, isDigest: true, effects);
                    break;
                case CoordinateWrite write:
                    OnCoordinate(from, write, now, effects);
                    break;
                case ReplicaPut put:
                    OnPut(from, put, now, effects);
                    break;
                case VersionAsk ask:
                    OnVersionAsk(from, ask, now, effects);
                    break;
                default:
                    OnMaintenance(from, message, now, effects);
                    break;
            }
        }
        catch (StoreFailedException fault)
        {
            // A read failed before anything was written, so the request can safely be rejected.
            effects.Observe(new Observation.StoreFailed(fault.Message));
            if (FailureReplyTo(message) is { } response) effects.Send(from, AsStoreFailure(response, fault.Message));
        }
    }

    private static Message? FailureReplyTo(Message message) => message switch
    {
        ReplicaGet get => new ReplicaGetReply(get.Id, StoreReadStatus.Failed, Record.Empty),
        ReplicaDigest digest => new ReplicaDigestReply(digest.Id, StoreReadStatus.Failed, 0),
        CoordinateWrite write => Reject(write.Id, WriteRefusal.StoreFailed, ""),
        ReplicaPut put => new ReplicaPutReply(put.Id, Durable: false, WriteRefusal.StoreFailed, put.IntendedFor),
        VersionAsk ask => Reject(ask, WriteRefusal.StoreFailed, ""),
        _ => null,
    };

    /// <summary>Handles the completion of a store write, which is either durable or not applied at all.</summary>
    public void OnWritten(WriteId id, WriteResult result, Effects effects)
    {
        if (TakePending(id) is not { } pending)
        {
            // Retry a failed drop later.
            if (_pendingDrops.Remove(id.Value) && !result.Ok) (_dropAt, _dropCursor) = (_lastDrop + DropRetryDelay, null);
            if (!result.Ok) OnWriteFailed(result.Error!, effects);
            return;
        }

        if (pending.IsUncovered) _unleasedWrites--;
        if (!result.Ok) OnWriteFailed(result.Error!, effects);
        else if (pending.Lease is { } lease) Dots.OnLeased(lease);
        if (result.Ok && pending.Response is CoordinateWriteReply or ReplicaPutReply) effects.Observe(Observation.ReplicaWritten.Instance);
        if (result.Ok && pending.RepairsCorruption) effects.Observe(new Observation.RecordMended(_partition));
        if (result.Ok && !pending.HintsFor.IsDefaultOrEmpty)
            foreach (var owner in pending.HintsFor) effects.Observe(new Observation.HintStored(owner, _partition));
        // The reaper or restoring node retries until it gets a response.
        if (!result.Ok && pending.Response is (ReapReply or ReapedReply)) return;
        if (pending.Response is { } response) effects.Send(pending.To, result.Ok ? response : AsStoreFailure(response, result.Error!));
    }

    private static Message AsStoreFailure(Message response, string error) => response switch
    {
        CoordinateWriteReply reply => Reject(reply.Id, WriteRefusal.StoreFailed, error) with { WasHandedOver = true },
        ReplicaPutReply reply => reply with { Durable = false, Refusal = WriteRefusal.StoreFailed },
        ReplicaGetReply reply => new ReplicaGetReply(reply.Id, StoreReadStatus.Failed, Record.Empty),
        ReplicaDigestReply reply => new ReplicaDigestReply(reply.Id, StoreReadStatus.Failed, 0),
        VersionReply reply => new VersionReply(reply.Id, null, Record.Empty, WriteRefusal.StoreFailed, error),
        _ => response,
    };

    private static CoordinateWriteReply Reject(RequestId id, WriteRefusal rejection, string reason) =>
        new(id, Record.Empty, VersionVector.Empty, rejection, reason);

    // The response merges the node's own row with all of its hints for the key.
    private void OnGet(NodeId from, RequestId id, Key key, bool isDigest, Effects effects, bool mayBeDigest = false)
    {
        // Anti-entropy reads a CRDT one row at a time.
        if (key.IsData && !id.IsSync)
        {
            OnGetRows(from, id, key, isDigest, effects);
            return;
        }

        effects.Observe(Observation.ReplicaRead.Instance);
        // A digest does not need the values. Corruption in them is left to full reads and to the tree scan.
        var read = ReadOwn(key, effects, outline: isDigest || mayBeDigest, longerThan: LargeRecordBytes);
        var record = read.Stored?.Record ?? Record.Empty;
        var queued = read.Queued;
        foreach (var hint in _store.HintsFor(key))
        {
            var merged = record.Merge(hint.Stored.Record);
            // The store does not report whether a hint is durable, so assume that it is not.
            queued |= !ReferenceEquals(merged, record);
            record = merged;
        }

        var status = read.Status is StoreReadStatus.Corrupt or StoreReadStatus.Failed ? read.Status
            : record.IsEmpty ? StoreReadStatus.Missing
            : StoreReadStatus.Found;
        var isFound = status == StoreReadStatus.Found;
        var mayBeIncomplete = status == StoreReadStatus.Missing && IsUnfilled;
        isDigest |= read.IsOutline || (mayBeDigest && isFound && record.EstimatedSize > LargeRecordBytes);
        Message reply = isDigest && !mayBeIncomplete
            ? new ReplicaDigestReply(id, status, isFound ? RecordCodec.DigestOf(record) : 0)
            : new ReplicaGetReply(id, status, isFound ? record : Record.Empty) { IsUnfilled = mayBeIncomplete };
        // A version that is not durable could still be lost, so wait for a write barrier, unless buffering applies.
        if (queued && !MayExposeBuffered) Write([], new PendingWrite(from, reply), effects);
        else effects.Send(from, reply);
    }

    // While the store is refilling, other owners may have keys or CRDT rows that this replica lacks.
    private bool IsUnfilled => _view?.Rings is { IsUnfilled: true };

    private StoreRead ReadOwn(Key key, Effects effects, bool outline = false, int longerThan = 0)
    {
        var read = outline ? _store.ReadOutline(_partition, key, longerThan) : _store.Read(_partition, key);
        if (read.Status == StoreReadStatus.Corrupt)
        {
            ReportCorruption(key, effects);
        }
        else if (read.Status == StoreReadStatus.Failed)
        {
            effects.Observe(new Observation.StoreFailed(read.Error ?? ""));
        }

        return read;
    }

    private void ReportCorruption(Key key, Effects effects)
    {
        effects.Observe(new Observation.CorruptRecord(_partition, key));
        Dots.End("a record failed its checksum", effects);
        _trees.Doubt();
        _reading?.OnDamage(key);
    }

    private StoreRead ReadHint(NodeId owner, Key key) => _store.ReadHint(owner, key) is { } hint
        // The store does not report whether a hint is durable, and a write barrier is always safe.
        ? new StoreRead(StoreReadStatus.Found, hint.Stored, Queued: true)
        : new StoreRead(StoreReadStatus.Missing);

    private bool IsHintRejected(NodeId owner, Key key, Effects effects)
    {
        if (_store.HintCount(owner) < _settings.MaxHintsPerOwner || _store.ReadHint(owner, key) is not null) return false;
        effects.Observe(new Observation.HintRefused(owner));
        return true;
    }

    private bool IsOverloaded(int limit, Effects effects)
    {
        if (_store.Backlog < limit) return false;
        effects.Observe(new Observation.Shed(ShedPlace.Store));
        return true;
    }

    private string HintsFullMessage(NodeId owner) =>
        $"{_self} holds {_settings.MaxHintsPerOwner} hints for {owner}, which is its limit.";

    private StoreChange Change(Key key, StoredRecord stored, NodeId hintFor) => hintFor.IsNone
        ? new StoreChange.PutRecord(_partition, key, stored)
        : new StoreChange.PutHint(new Hint(hintFor, _partition, key, stored, _store.NextHintStamp()));

    private void Write(IReadOnlyList<StoreChange> changes, PendingWrite pending, Effects effects)
    {
        var id = new WriteId(++_nextWrite);
        _delegated.ResolveMarks(wasEnqueued: true);
        if (_firstPending.Write is null) _firstPending = (id, pending);
        else _pending.Add(id, pending);
        effects.Write(id, changes);
        if (_changed.Count == 0) return;
        effects.Send(_self, new LinkKeys([.. _changed]));
        _changed.Clear();
    }

    private PendingWrite? TakePending(WriteId id)
    {
        if (_firstPending.Write is not { } first || _firstPending.Id != id) return _pending.Remove(id, out var pending) ? pending : null;
        _firstPending = default;
        return first;
    }

    // A pending store write and the response to send when it is durable. RepairsCorruption: it overwrites a corrupt
    // record. IsUncovered: no durable lease covers its dot.
    private sealed record PendingWrite(
        NodeId To, Message? Response, GenerationLease? Lease = null, ImmutableArray<NodeId> HintsFor = default, bool RepairsCorruption = false,
        bool IsUncovered = false);

    // A list of hint owners in which default stands for the node's own row.
    private static readonly ImmutableArray<NodeId> OwnRow = [default];

    private void OnPut(NodeId from, ReplicaPut put, Instant now, Effects effects)
    {
        var reply = new ReplicaPutReply(put.Id, Durable: true, WriteRefusal.None, put.IntendedFor);
        var hintOwners = HintOwnersFor(from, put);
        if (from != _self && _view?.Rings is { IsSealed: true })
        {
            effects.Send(from, reply with { Durable = false, Refusal = WriteRefusal.Departed });
            return;
        }

        // Shed background writes first: they can be retried at any time, whereas a client is waiting for its put.
        if (IsOverloaded(put.Reason == PutReason.Write ? _settings.MaxStoreBacklog : Math.Max(1, _settings.MaxStoreBacklog / 2), effects))
        {
            effects.Send(from, reply with { Durable = false, Refusal = WriteRefusal.Overloaded });
            return;
        }

        foreach (var owner in hintOwners)
        {
            if (owner.IsNone || !IsHintRejected(owner, put.Key, effects)) continue;
            effects.Send(from, reply with { Durable = false, Refusal = WriteRefusal.HintsFull });
            return;
        }

        var batch = new MergeBatch([]);
        foreach (var owner in hintOwners)
        {
            var rejection = put.Record.Rows is { } rows
                ? MergeInto(put.Key, rows, owner, ref batch, now, effects)
                : MergeInto(put.Key, put.Record, owner, ref batch, now, effects);
            if (rejection == WriteRefusal.None) continue;
            effects.Send(from, reply with { Durable = false, Refusal = rejection });
            return;
        }

        if (batch.Lease is not null) batch.Changes.Insert(0, new StoreChange.PutLease(_partition, batch.Lease));
        if (batch.Changes.Count > 0 || batch.IsQueued)
        {
            Write(batch.Changes, new PendingWrite(from, reply, batch.Lease, batch.HintOwnersWritten, batch.RepairsCorruption), effects);
            // Only a put's coordinator counts buffered writes. Handoff, repair and transfers need durability.
            if (put.Reason == PutReason.Write && _store.Buffer == StoreBuffer.Open) effects.Send(from, reply with { Durable = false });
        }
        else
        {
            effects.Send(from, reply);
        }
    }

    // Merges a record into the node's own row if owner is none, and otherwise into the hint for that owner.
    private WriteRefusal MergeInto(Key key, Record record, NodeId owner, ref MergeBatch batch, Instant now, Effects effects)
    {
        var read = owner.IsNone ? ReadOwn(key, effects, outline: !IsBeingRead(key)) : ReadHint(owner, key);
        // The stored values are needed only if the incoming record does not supersede them all.
        if (read is { IsOutline: true, Stored.Record: var outline } && !ReferenceEquals(outline.Merge(record), record)) read = ReadOwn(key, effects);
        if (read.Status == StoreReadStatus.Failed) return WriteRefusal.StoreFailed;
        Dots.Meet(record.Clock, effects);
        var held = read.Stored?.Record ?? Record.Empty;
        var merged = held.Merge(record);
        if (read.Stored is not null && merged.HasSameVersions(held))
        {
            batch.IsQueued |= read.Queued;
            return WriteRefusal.None;
        }

        if (_reaping.Rejects(key, record, now)) return WriteRefusal.Outdated;
        batch.Changes.Add(Change(key, Merged(key, read.Stored, merged, owner, batch.Changes), owner));
        batch.RepairsCorruption |= read.Status == StoreReadStatus.Corrupt;
        if (read.Stored is null) batch.Lease ??= Dots.UnrecordedLease;
        if (owner.IsNone) OnOwnRowChanged(key, held, merged, now);
        else batch.HintOwnersWritten = batch.HintOwnersWritten.Add(owner);
        TrackHighestDots(merged.Clock);
        return WriteRefusal.None;
    }

    // A new row's floor is the current counter, because the row knows nothing of the key's earlier dots. If the record
    // contains the last dot delegated to another node, the floors of all the key's rows are raised to that dot.
    private StoredRecord Merged(Key key, StoredRecord? held, Record merged, NodeId owner, List<StoreChange> changes)
    {
        var delegated = new Dot(Dots.Replica, _delegated.LastOf(key, Dots.Replica));
        if (delegated.Counter == 0 || !merged.Clock.Covers(delegated))
            return held is null ? new StoredRecord(merged, Dots.Replica.Generation, Dots.Issued) : held with { Record = merged };
        RaiseOtherFloors(key, owner, delegated, changes);
        return (held ?? new StoredRecord(merged, delegated.Replica.Generation, delegated.Counter)).WithFloor(delegated) with { Record = merged };
    }

    // Buffered data must not be exposed while it has a dot that no durable lease covers. After a crash, the store could
    // still hold a lease that is sealed below that dot, and the dot would be issued twice.
    private bool MayExposeBuffered => _store.Buffer != StoreBuffer.None && _unleasedWrites == 0;

    // Other nodes may hold writes that the local store failed to keep, and the rolled-back row would claim their dots
    // with its next write. In a new generation it claims none of them, and a counter starts a new entry.
    private void EndGenerationAfterStoreFailure(Effects effects)
    {
        if (!HasStoreFailed) return;
        _failures = _store.FailedTransactions;
        Dots.End("a store transaction failed", effects);
    }

    private bool HasStoreFailed => _store.FailedTransactions != _failures;

    // Chooses between the own row and hints. A former owner stores incoming records as hints for the current owners,
    // since nothing would read its own row. Rows from its own exchanges are transferred before they are dropped.
    private ImmutableArray<NodeId> HintOwnersFor(NodeId from, ReplicaPut put) =>
        !put.IntendedFor.IsNone && put.IntendedFor != _self ? [put.IntendedFor]
        : from != _self && !Owns(put.Key) ? Owners(put.Key)
        : OwnRow;

    // During a ring change, writes go to the owners in both rings.
    private bool Owns(Key key)
    {
        if (_view?.Rings is null or { Settled.Number: 0, Next: null }) return true;
        return IsIn(_view) || (_view.Other is { } other && IsIn(other));

        bool IsIn(ClusterView view)
        {
            if (view.SelfIndex < 0) return false;
            Span<int> owners = stackalloc int[_view.PropertiesOf(key.Bucket).NVal];
            return owners[..view.Ring.PreferenceList(_partition, owners)].Contains(view.SelfIndex);
        }
    }

    private ImmutableArray<NodeId> Owners(Key key) => _view!.Ring.PreferenceList(_partition, _view.PropertiesOf(key.Bucket).NVal);

    // The changes accumulated for one ReplicaPut, which become a single store write.
    private struct MergeBatch(List<StoreChange> changes)
    {
        public readonly List<StoreChange> Changes = changes;
        public ImmutableArray<NodeId> HintOwnersWritten = [];
        public GenerationLease? Lease;
        public bool IsQueued, RepairsCorruption;
    }
}
