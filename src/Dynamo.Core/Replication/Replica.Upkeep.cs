using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace Dynamo.Core;

// What a replica does besides serving requests: its hash trees, and its part in reaping.
public sealed partial class Replica
{
    private readonly LeaseComparison _comparison = new();
    private readonly Queue<(NodeId From, Message Write)> _waitingForLease = new();

    private bool _hasEnded;

    private const int DropPage = 100;
    private static readonly TimeSpan DropAgain = TimeSpan.FromSeconds(1);
    private readonly SortedSet<ulong> _drops = [];
    private Instant _dropAt = Instant.Never;
    private Instant _lastDrop;
    private Key? _dropped;

    // The highest counter of every generation met in a record of the partition.
    private readonly Dictionary<ReplicaId, ulong> _highest = [];

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline => _reading is not null || _toRead.Count > 0 || (_waitingForLease.Count > 0 && _comparison.Verdict is not null)
        ? default
        : Instant.Min(Instant.Min(_dropAt, _expiry.Deadline), Instant.Min(_trees.Deadline, _comparison.Deadline));

    /// <summary>
    /// Begins: over a store that was not closed in order the lease of a new generation is written now, and not with the first
    /// put, which would wait for it.
    /// </summary>
    public void Start(Effects effects)
    {
        try
        {
            if (_store.Lease(_partition) is { IsSealed: false } && Dots.LeaseAhead(effects) is { } lease)
                Write([new StoreChange.PutLease(_partition, lease)], new Waiting(_self, null, lease), effects);
        }
        catch (StoreFailedException fault)
        {
            // The first put will tell whoever asks for it.
            effects.Observe(new Observation.StoreFailed(fault.Message));
        }
    }

    void INodeMachine.Start(Instant now, Effects effects) => Start(effects);

    void INodeMachine.OnView(ClusterView view, Instant now, Effects effects) => OnView(view);

    void INodeMachine.OnWritten(WriteId id, WriteResult result, Instant now, Effects effects) => OnWritten(id, result, effects);

    private void SeeLatest()
    {
        if (Latest() is { } view && !ReferenceEquals(view, _view)) OnView(view);
    }

    /// <summary>A new view of the cluster.</summary>
    public void OnView(ClusterView view)
    {
        _view = view;
        _trees.OnView(view);
    }

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        SeeLatest();
        ReadOn(now, effects);
        _trees.OnTime(now, effects);
        // One change of a row a step, whoever makes it.
        if (now >= _dropAt) Drop(now, effects);
        else if (_waitingForLease.Count == 0) LetGo(now, effects);
        _comparison.OnTime(now);
        GoOnWithLease(now, effects);
    }

    /// <summary>The node stops in order, with every write handed to the store: what is to be written last.</summary>
    /// <remarks>
    /// Nothing where a version was named for another node and has not come: the rows do not tell its dot, and a later run of
    /// the generation could claim it.
    /// </remarks>
    public StoreChange? Seal() => _dots?.Seal is { } seal && !IsForgetful && _given.IsEmptyFor(_dots.Replica)
        ? new StoreChange.PutLease(_partition, seal) : null;

    // No dot is drawn from a lease that an earlier run has left before the other owners were asked what they know of it.
    private bool MustWait(NodeId from, Message write, Instant now, Effects effects)
    {
        if (_comparison.Verdict is not null) return false;
        if (!_comparison.HasBegun)
        {
            if (_store.Lease(_partition) is not { IsSealed: true } lease) _comparison.Skip();
            else _comparison.Begin(
                _view, _partition, lease, new RequestId(_random.Next() | 1), now + _settings.ReplicaTimeout, effects);
            EndWhenInDoubt(effects);
            if (_comparison.Verdict is not null) return false;
        }

        _waitingForLease.Enqueue((from, write));
        return true;
    }

    // One write a step: what it changes is in the store only when the step is over, and the next one must build on it.
    private void GoOnWithLease(Instant now, Effects effects)
    {
        if (_waitingForLease.Count == 0 || _comparison.Verdict is null) return;
        EndWhenInDoubt(effects);
        var (from, write) = _waitingForLease.Dequeue();
        OnMessage(from, write, now, effects);
    }

    private void EndWhenInDoubt(Effects effects)
    {
        if (_comparison.Verdict is not { Length: > 0 } doubt || _hasEnded) return;
        _hasEnded = true;
        Dots.End(doubt, effects);
    }

    private void SeeRow(Key key, Record record, Instant now)
    {
        See(record.Clock);
        _reaping.See(key, record, now);
        _expiry.See(key, record);
    }

    private void See(VersionVector clock)
    {
        foreach (ref readonly var range in clock.Ranges)
        {
            ref var highest = ref CollectionsMarshal.GetValueRefOrAddDefault(_highest, range.Replica, out _);
            highest = Math.Max(highest, range.Last);
        }
    }

    private void OnUpkeep(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case TreeGet or LeafGet or TreeDoubt:
                _trees.OnMessage(from, message, now, effects);
                break;
            case DropRows when from == _self:
                (_dropAt, _dropped) = (now, null);
                break;
            case LeaseAsk ask:
                var highest = _highest.GetValueOrDefault(new ReplicaId(from, ask.Generation));
                effects.Send(from, new LeaseReply(ask.Id, _partition, highest, _trees.HasScanned && !IsUnfilled));
                break;
            case LeaseReply reply:
                _comparison.OnReply(from, reply, _store.Lease(_partition)?.LeasedUpTo ?? 0);
                GoOnWithLease(now, effects);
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
                var answer = _reaping.Answer(ask, now);
                effects.Send(from, ask.Stage == ReapStage.Guard ? answer with { Number = (long)SettledRing } : answer);
                break;
        }
    }

    // A page of rows a step, damaged ones too, as long as the ring is the one that has made them needless.
    private void Drop(Instant now, Effects effects)
    {
        (_dropAt, _lastDrop) = (_reading is null ? Instant.Never : now + DropAgain, now);
        if (_reading is not null) return;
        if (_view is not { Other: null } && _view?.Rings?.Leaving.Contains(_self) != true) return;
        IReadOnlyList<(Key Key, bool IsDeleted)> page;
        try
        {
            page = _store.ScanKeys(_partition, null, _dropped, DropPage);
        }
        catch (StoreFailedException fault)
        {
            effects.Observe(new Observation.StoreFailed(fault.Message));
            _dropAt = now + DropAgain;
            return;
        }

        var changes = new List<StoreChange>();
        foreach (var (key, _) in page)
        {
            _dropped = key;
            if (_view!.Ring.PreferenceList(_partition, _view.PropertiesOf(key.Bucket).NVal).Contains(_self)) continue;
            changes.Add(new StoreChange.RemoveRecord(_partition, key));
            _reaping.See(key, Record.Empty, now);
            _expiry.See(key, Record.Empty);
        }

        if (changes.Count > 0)
        {
            // Of keys of another n_val it may be an owner still.
            _trees.Drop();
            _digests.Clear();
            var id = new WriteId(++_nextWrite);
            _drops.Add(id.Value);
            effects.Write(id, changes);
        }

        if (page.Count > 0) _dropAt = now;
    }

    // Rows that the next write changes and a linked cluster is to hear of.
    private readonly List<KeyIn> _changed = [];

    // The ring that this node works by alone; 0 while that changes. Who reaps for a linked cluster must know all of its nodes.
    private ulong SettledRing => _view?.Rings is { Next: null, Leaving.IsEmpty: true } rings ? rings.Settled.Digest : 0;

    // A change of an own row is on its way to the store.
    private void Changed(Key key, Record before, Record after, Instant now)
    {
        OnRowChange(key, before);
        _trees.OnChange(key, before, after);
        _reaping.See(key, after, now);
        _expiry.See(key, after);
        if (_view?.Rings?.AnyLink is not null && !after.IsEmpty && _view.PropertiesOf(key.Bucket).Replicate) _changed.Add(new KeyIn(_partition, key));
    }

    // What was queued behind a failed write fails as well, so what the store holds now is not what the trees were told.
    private void OnWriteFailed(string error, Effects effects)
    {
        effects.Observe(new Observation.StoreFailed(error));
        _trees.Drop();
    }

    // Values whose time is over are let go of: what is left says that they were there, as a delete's tombstone does.

    // Exchanges read every row soon after a start. Where nobody exchanges anything, on a single node, this does.
    private static readonly TimeSpan CheckAfter = TimeSpan.FromMinutes(10);
    private readonly ReplicaExpiry _expiry;
    private Instant _lookAt = Instant.Never;

    private void LetGo(Instant now, Effects effects)
    {
        if (now < _expiry.Deadline) return;
        if (_view is { Clock.IsTrusted: false })
        {
            _expiry.Wait(now);
            return;
        }

        var changes = new List<StoreChange>();
        try
        {
            foreach (var key in _expiry.Take(now))
                if (_store.Read(_partition, key).Stored is { } row) LetGo(key, row, now, changes);
        }
        catch (StoreFailedException fault)
        {
            // The scan that follows meets the others again.
            OnWriteFailed(fault.Message, effects);
        }

        if (changes.Count > 0) effects.Write(new WriteId(++_nextWrite), changes);
        if (_expiry.MustRescan()) _trees.Renew(now);
    }

    private void LetGo(Key key, StoredRecord row, Instant now, List<StoreChange> changes)
    {
        var left = row.Record.LetGo(new Instant(now.Microseconds - (long)_settings.MaxClockSkew.TotalMicroseconds));
        if (!ReferenceEquals(left, row.Record)) changes.Add(Change(key, row with { Record = left }, default));
        Changed(key, row.Record, left, now);
    }

    private void ScanOnce(Instant now)
    {
        if (_trees.HasScanned || _view is null or { FormatLevel: < Expiry.Level }) return;
        if (_lookAt == Instant.Never) _lookAt = now + CheckAfter;
        if (now < _lookAt || _trees.IsBuilding) return;
        _lookAt = now + CheckAfter;
        _trees.Renew(now);
    }

    // What a replica lets go of for good, and what it remembers of that.

    private void Remove(NodeId from, ReapRemove ask, Instant now, Effects effects)
    {
        var mark = ReapMark.Of(_store, _partition);
        if (mark.Term != ask.Term)
        {
            // It was carried out before, or this node has promised since that it will not be.
            ImmutableArray<int> no = [.. Enumerable.Range(0, ask.Items.Length).Where(i => _reaping.HeldFor(ask.Items[i]) is not null)];
            effects.Send(from, new ReapReply(ask.Id, 0, 0, no));
            return;
        }

        var changes = new List<StoreChange>();
        GenerationLease? lease = null;
        foreach (var item in ask.Items)
        {
            if (_reaping.HeldFor(item) is not { } held) continue;
            if (held.IsDeleted)
            {
                changes.Add(new StoreChange.RemoveRecord(_partition, item.Key));
                Changed(item.Key, held, Record.Empty, now);
                continue;
            }

            // The clock forgets which dots this store has issued for the key, so the next claim begins above all of them.
            var shortened = held.Shorten();
            changes.Add(new StoreChange.PutRecord(
                _partition, item.Key, new StoredRecord(shortened, Dots.Replica.Generation, Dots.Issued)));
            lease ??= Dots.UnrecordedLease;
            Changed(item.Key, held, shortened, now);
        }

        // With the rows or not at all: an old copy of this store must be known by what it has not let go of.
        if (changes.Count > 0) changes.Add(mark.After(ask.Number).Keep(_partition));
        if (lease is not null) changes.Insert(0, new StoreChange.PutLease(_partition, lease));
        Write(changes, new Waiting(from, new ReapReply(ask.Id, 0, 0, []), lease), effects);
    }

    private void OnReaped(NodeId from, Message message, Effects effects)
    {
        var mark = ReapMark.Of(_store, _partition);
        switch (message)
        {
            case ReapedAsk ask:
                Write([(mark with { Term = mark.Term + 1 }).Keep(_partition)], new Waiting(from, new ReapedReply(ask.Id, mark.Reaped)), effects);
                break;
            case ReapedIs reaped when mark.After(reaped.Number) != mark:
                effects.Write(new WriteId(++_nextWrite), [mark.After(reaped.Number).Keep(_partition)]);
                break;
        }
    }
}
