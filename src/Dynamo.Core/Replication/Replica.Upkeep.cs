using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace Dynamo.Core;

// A replica's background maintenance: lease checks, Merkle trees, dropping rows, expiry and reaping.
public sealed partial class Replica
{
    private readonly LeaseCheck _leaseCheck = new();
    private readonly Queue<(NodeId From, Message Write)> _waitingForLease = new();

    private bool _hasEndedGeneration;

    private const int DropPageSize = 100;
    private static readonly TimeSpan DropRetryDelay = TimeSpan.FromSeconds(1);
    private readonly SortedSet<ulong> _pendingDrops = [];
    private Instant _dropAt = Instant.Never;
    private Instant _lastDrop;
    private Key? _dropCursor;

    // The highest counter seen in the partition's records, per generation.
    private readonly Dictionary<ReplicaId, ulong> _highest = [];

    /// <summary>The time at which <see cref="OnTime"/> must be called. Earlier calls have no effect.</summary>
    public Instant Deadline => _reading is not null || _queuedReads.Count > 0 || (_waitingForLease.Count > 0 && _leaseCheck.Verdict is not null)
        ? default
        : Instant.Min(Instant.Min(_dropAt, _expiry.Deadline), Instant.Min(_trees.Deadline, _leaseCheck.Deadline));

    /// <summary>Starts the replica.</summary>
    /// <remarks>After an unclean shutdown, writes a new lease now so that the first put need not wait.</remarks>
    public void Start(Effects effects)
    {
        try
        {
            if (_store.Lease(_partition) is { IsSealed: false } && Dots.LeaseAhead(effects) is { } lease)
                Write([new StoreChange.PutLease(_partition, lease)], new PendingWrite(_self, null, lease), effects);
        }
        catch (StoreFailedException fault)
        {
            // The first put will report the failure to its client.
            effects.Observe(new Observation.StoreFailed(fault.Message));
        }
    }

    void INodeMachine.Start(Instant now, Effects effects) => Start(effects);

    void INodeMachine.OnView(ClusterView view, Instant now, Effects effects) => OnView(view);

    void INodeMachine.OnWritten(WriteId id, WriteResult result, Instant now, Effects effects) => OnWritten(id, result, effects);

    private void RefreshView()
    {
        if (LatestView() is { } view && !ReferenceEquals(view, _view)) OnView(view);
    }

    /// <summary>Applies a new cluster view.</summary>
    public void OnView(ClusterView view)
    {
        _view = view;
        _trees.OnView(view);
    }

    /// <summary>Runs the background work that is due.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        RefreshView();
        ContinueRead(now, effects);
        _trees.OnTime(now, effects);
        // A step may change each row only once, so dropping, expiry and deferred writes must not share one.
        if (now >= _dropAt) Drop(now, effects);
        else if (_waitingForLease.Count == 0) ExpireValues(now, effects);
        _leaseCheck.OnTime(now);
        ResumeDeferredWrite(now, effects);
    }

    /// <summary>Returns the last change of a clean shutdown, which seals the lease, or null if there is none.</summary>
    /// <remarks>
    /// Call this after all other writes have been enqueued. The lease is not sealed while a delegated dot is missing
    /// from the rows, because the generation could then claim that dot after a restart.
    /// </remarks>
    public StoreChange? Seal() => _dots?.Seal is { } seal && !HasStoreFailed && _delegated.IsEmptyFor(_dots.Replica)
        ? new StoreChange.PutLease(_partition, seal) : null;

    // Defers a write until the other owners have confirmed a lease that was sealed before the last restart.
    private bool DeferForLeaseCheck(NodeId from, Message write, Instant now, Effects effects)
    {
        if (_leaseCheck.Verdict is not null) return false;
        if (!_leaseCheck.HasBegun)
        {
            if (_store.Lease(_partition) is not { IsSealed: true } lease) _leaseCheck.Skip();
            else _leaseCheck.Begin(
                _view, _partition, lease, new RequestId(_random.Next() | 1), now + _settings.ReplicaTimeout, effects);
            EndGenerationIfUnconfirmed(effects);
            if (_leaseCheck.Verdict is not null) return false;
        }

        _waitingForLease.Enqueue((from, write));
        return true;
    }

    // One write per step: the next must see this one's changes, which reach the store only when the step ends.
    private void ResumeDeferredWrite(Instant now, Effects effects)
    {
        if (_waitingForLease.Count == 0 || _leaseCheck.Verdict is null) return;
        EndGenerationIfUnconfirmed(effects);
        var (from, write) = _waitingForLease.Dequeue();
        OnMessage(from, write, now, effects);
    }

    private void EndGenerationIfUnconfirmed(Effects effects)
    {
        if (_leaseCheck.Verdict is not { Length: > 0 } reason || _hasEndedGeneration) return;
        _hasEndedGeneration = true;
        Dots.End(reason, effects);
    }

    private void OnRowScanned(Key key, Record record, Instant now)
    {
        TrackHighestDots(record.Clock);
        _reaping.Track(key, record, now);
        _expiry.Track(key, record);
    }

    private void TrackHighestDots(VersionVector clock)
    {
        foreach (ref readonly var range in clock.Ranges)
        {
            ref var highest = ref CollectionsMarshal.GetValueRefOrAddDefault(_highest, range.Replica, out _);
            highest = Math.Max(highest, range.Last);
        }
    }

    private void OnMaintenance(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case TreeGet or LeafGet or TreeDoubt:
                _trees.OnMessage(from, message, now, effects);
                break;
            case DropRows when from == _self:
                (_dropAt, _dropCursor) = (now, null);
                break;
            case LeaseAsk ask:
                var highest = _highest.GetValueOrDefault(new ReplicaId(from, ask.Generation));
                effects.Send(from, new LeaseReply(ask.Id, _partition, highest, _trees.HasScanned && !IsUnfilled));
                break;
            case LeaseReply reply:
                _leaseCheck.OnReply(from, reply, _store.Lease(_partition)?.LeasedUpTo ?? 0);
                ResumeDeferredWrite(now, effects);
                break;
            case ReapCandidates candidates when from == _self:
                ScanOnce(now);
                effects.Send(from, _reaping.Candidates(candidates, _view, now));
                if (_reaping.MustRescan()) _trees.Renew(now);
                break;
            case ReapRemove remove:
                Remove(from, remove, now, effects);
                break;
            case ReapedAsk or ReapedIs:
                OnReaped(from, message, effects);
                break;
            case ReapAsk ask:
                var response = _reaping.Respond(ask, now);
                effects.Send(from, ask.Stage == ReapStage.Guard ? response with { Number = (long)SettledRingDigest } : response);
                break;
        }
    }

    // Drops one page per step of the rows that this node no longer owns, including corrupt ones.
    private void Drop(Instant now, Effects effects)
    {
        (_dropAt, _lastDrop) = (_reading is null ? Instant.Never : now + DropRetryDelay, now);
        if (_reading is not null) return;
        if (_view is not { Other: null } && _view?.Rings?.Leaving.Contains(_self) != true) return;
        IReadOnlyList<(Key Key, bool IsDeleted)> page;
        try
        {
            page = _store.ScanKeys(_partition, null, _dropCursor, DropPageSize);
        }
        catch (StoreFailedException fault)
        {
            effects.Observe(new Observation.StoreFailed(fault.Message));
            _dropAt = now + DropRetryDelay;
            return;
        }

        var changes = new List<StoreChange>();
        foreach (var (key, _) in page)
        {
            _dropCursor = key;
            if (_view!.Ring.PreferenceList(_partition, _view.PropertiesOf(key.Bucket).NVal).Contains(_self)) continue;
            changes.Add(new StoreChange.RemoveRecord(_partition, key));
            _reaping.Track(key, Record.Empty, now);
            _expiry.Track(key, Record.Empty);
        }

        if (changes.Count > 0)
        {
            // The node may still own keys with another n_val, so their trees must be rebuilt.
            _trees.Drop();
            _digests.Clear();
            var id = new WriteId(++_nextWrite);
            _pendingDrops.Add(id.Value);
            effects.Write(id, changes);
        }

        if (page.Count > 0) _dropAt = now;
    }

    // The keys to report to cross-cluster replication with the next write.
    private readonly List<PartitionedKey> _changed = [];

    // The ring's digest, or 0 during a change. A reaper in a linked cluster checks it to be sure it knows every node.
    private ulong SettledRingDigest => _view?.Rings is { Next: null, Leaving.IsEmpty: true } rings ? rings.Settled.Digest : 0;

    // Called before a change to an own row is written to the store.
    private void OnOwnRowChanged(Key key, Record before, Record after, Instant now)
    {
        OnRowChange(key, before);
        _trees.OnChange(key, before, after);
        _reaping.Track(key, after, now);
        _expiry.Track(key, after);
        if (_view?.Rings?.AnyLink is not null && !after.IsEmpty && _view.PropertiesOf(key.Bucket).Replicate) _changed.Add(new PartitionedKey(_partition, key));
    }

    // Writes queued behind a failed one fail too, so the trees no longer match the store.
    private void OnWriteFailed(string error, Effects effects)
    {
        effects.Observe(new Observation.StoreFailed(error));
        _trees.Drop();
    }

    // Expiry learns of rows from the tree scan, which anti-entropy triggers soon after startup. Where there are no
    // exchanges, as on a single node, ScanOnce triggers it after this delay.
    private static readonly TimeSpan ExpiryScanDelay = TimeSpan.FromMinutes(10);
    private readonly ReplicaExpiry _expiry;
    private Instant _expiryScanAt = Instant.Never;

    // Replaces expired values with tombstones.
    private void ExpireValues(Instant now, Effects effects)
    {
        if (now < _expiry.Deadline) return;
        if (_view is { Clock.IsTrusted: false })
        {
            _expiry.Postpone(now);
            return;
        }

        var changes = new List<StoreChange>();
        try
        {
            foreach (var key in _expiry.TakeExpired(now))
                if (_store.Read(_partition, key).Stored is { } row) ExpireValues(key, row, now, changes);
        }
        catch (StoreFailedException fault)
        {
            // The next tree scan finds the remaining keys again.
            OnWriteFailed(fault.Message, effects);
        }

        if (changes.Count > 0) effects.Write(new WriteId(++_nextWrite), changes);
        if (_expiry.MustRescan()) _trees.Renew(now);
    }

    private void ExpireValues(Key key, StoredRecord row, Instant now, List<StoreChange> changes)
    {
        var remaining = row.Record.LetGo(new Instant(now.Microseconds - (long)_settings.MaxClockSkew.TotalMicroseconds));
        if (!ReferenceEquals(remaining, row.Record)) changes.Add(Change(key, row with { Record = remaining }, default));
        OnOwnRowChanged(key, row.Record, remaining, now);
    }

    private void ScanOnce(Instant now)
    {
        if (_trees.HasScanned || _view is null or { FormatLevel: < Expiry.Level }) return;
        if (_expiryScanAt == Instant.Never) _expiryScanAt = now + ExpiryScanDelay;
        if (now < _expiryScanAt || _trees.IsBuilding) return;
        _expiryScanAt = now + ExpiryScanDelay;
        _trees.Renew(now);
    }

    // Executes a reaper's Remove stage: removes tombstones and prunes clocks.
    private void Remove(NodeId from, ReapRemove ask, Instant now, Effects effects)
    {
        var mark = ReapMark.Of(_store, _partition);
        if (mark.Term != ask.Term)
        {
            // The removal was already executed, or this node has since promised a restoring node not to execute it.
            ImmutableArray<int> vetoed = [.. Enumerable.Range(0, ask.Items.Length).Where(i => _reaping.MatchingRecord(ask.Items[i]) is not null)];
            effects.Send(from, new ReapReply(ask.Id, 0, 0, vetoed));
            return;
        }

        var changes = new List<StoreChange>();
        GenerationLease? lease = null;
        foreach (var item in ask.Items)
        {
            if (_reaping.MatchingRecord(item) is not { } held) continue;
            if (held.IsDeleted)
            {
                changes.Add(new StoreChange.RemoveRecord(_partition, item.Key));
                OnOwnRowChanged(item.Key, held, Record.Empty, now);
                continue;
            }

            // The pruned clock no longer shows which dots were issued for the key, so raise the floor above them all.
            var shortened = held.Shorten();
            changes.Add(new StoreChange.PutRecord(
                _partition, item.Key, new StoredRecord(shortened, Dots.Replica.Generation, Dots.Issued)));
            lease ??= Dots.UnrecordedLease;
            OnOwnRowChanged(item.Key, held, shortened, now);
        }

        // The mark is written atomically with the rows, so that a backup shows which removals it includes.
        if (changes.Count > 0) changes.Add(mark.After(ask.Number).Keep(_partition));
        if (lease is not null) changes.Insert(0, new StoreChange.PutLease(_partition, lease));
        Write(changes, new PendingWrite(from, new ReapReply(ask.Id, 0, 0, []), lease), effects);
    }

    private void OnReaped(NodeId from, Message message, Effects effects)
    {
        var mark = ReapMark.Of(_store, _partition);
        switch (message)
        {
            case ReapedAsk ask:
                Write([(mark with { Term = mark.Term + 1 }).Keep(_partition)], new PendingWrite(from, new ReapedReply(ask.Id, mark.Reaped)), effects);
                break;
            case ReapedIs reaped when mark.After(reaped.Number) != mark:
                effects.Write(new WriteId(++_nextWrite), [mark.After(reaped.Number).Keep(_partition)]);
                break;
        }
    }
}
