using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>Removes a group's tombstones once every voter has them, and turns expired values into tombstones.</summary>
/// <remarks>
/// Each voter tracks its own rows. The first voter acts soonest, so the others normally find nothing left to do.
/// Source: Rystsov, CASPaxos (2018), section 3.1. Differs: a ballot floor replaces the proposers' ages.
/// </remarks>
internal sealed class TombstoneReaper(ConsensusNode node, ConsensusGroup group) : ConsensusTask(node)
{
    private const int MaxTracked = 10_000, MaxBatch = 256, SyncsPerRead = 6;

    // Range reads pay for every tombstone that they pass, so beyond this number the oldest are reaped early.
    private const int MaxWaiting = 2_048;

    private static readonly TimeSpan ExpiryRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan HurryEvery = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<Key, (Instant At, bool IsTombstone)> _dueAt = [];
    private readonly SortedSet<int> _vetoed = [];
    private ImmutableArray<Tombstone> _batch = [];
    private VoteCount _responses;

    // The number of the batch's removal. Between batches, it is the one that the next has to exceed.
    private Ballot _number;
    private int _timeouts, _tombstones;
    private Instant _nextHurry;
    private readonly TombstoneOverflow _overflow = new(node, group);

    // The start of the latest prefetch. Rows that have become due since then wait for the next batch.
    private Instant _plannedAt = Instant.Never;

    // Whether rows are waiting because the node has reached its limit of background rounds.
    private bool _awaitsRounds;

    /// <summary>Whether the table can take another page of tombstones.</summary>
    public bool HasRoom => _dueAt.Count + GroupRows.PageSize <= 2 * MaxTracked;

    public IEnumerable<Key> Tombstones =>
        _dueAt.Where(static row => row.Value.IsTombstone).Select(static row => row.Key);

    /// <summary>The values that expire, each with the time at which this voter acts on it.</summary>
    public IEnumerable<(Key Key, Instant DueAt)> Expiries =>
        _dueAt.Where(static row => !row.Value.IsTombstone).Select(static row => (row.Key, row.Value.At));

    /// <summary>Whether there are tombstones that did not fit in the table.</summary>
    public bool HasOverflowed => !_overflow.IsEmpty;

    /// <summary>Whether there are so many tombstones that the oldest are reaped early.</summary>
    public bool HasBacklog => _tombstones > MaxWaiting || HasOverflowed;

    /// <summary>The earliest time at which a value expires that did not fit in the table.</summary>
    public Instant RescanAt { get; private set; } = Instant.Never;

    private int WaitingLimit => group.VoterIndex == 0 ? MaxWaiting : 2 * MaxWaiting;

    private bool MayReap => group.Configuration.Voters.All(voter => Node.IsReachable(voter.Node));

    private bool IsCrowded => _tombstones > MaxWaiting && _tombstones > WaitingLimit && MayReap;

    private bool Reaps => Node.Settings.ReapEvery > TimeSpan.Zero;

    private TimeSpan Interval => Reaps ? Node.Settings.ReapEvery : NodeSettings.Standard.ReapEvery;

    private TimeSpan NextAttemptDelay => _awaitsRounds ? ExpiryRetryDelay / Node.BackgroundShare() : Interval;

    /// <summary>Notes that a row was written or removed.</summary>
    public void Track(Key key, ConsistentRow row)
    {
        var isTombstone = !row.HasContent;
        var dueAt = !row.Exists ? Instant.Never
            : isTombstone ? (Reaps ? Node.Now + GraceFor(row) : Instant.Never)
            : row.ExpiresAt + Node.Settings.MaxClockSkew;

        // Values that expire in the future get only half of the table, so that they cannot crowd out the rest.
        var limit = isTombstone || dueAt <= Node.Now ? 2 * MaxTracked : MaxTracked;
        var wasTracked = Forget(key);
        if (dueAt == Instant.Never) return;
        if (_dueAt.Count < limit || wasTracked)
        {
            dueAt += Interval * 2 * group.VoterIndex;
            _dueAt[key] = (dueAt, isTombstone);
            if (isTombstone) _tombstones++;
            if (_batch.IsEmpty) WakeBy(IsCrowded ? Node.Now + HurryEvery : dueAt + Interval);
        }
        else if (isTombstone)
        {
            _overflow.Add(key);
        }
        else
        {
            RescanAt = Instant.Min(RescanAt, dueAt);
            if (_batch.IsEmpty) WakeBy(dueAt + Interval);
        }
    }

    /// <summary>Fills the empty table with the expiry times from before a clean stop.</summary>
    public void Restore(SavedGroup saved)
    {
        RescanAt = saved.RescanAt;
        foreach (var (key, dueAt) in saved.Expiries) _dueAt[key] = (dueAt, IsTombstone: false);
        WakeBy(saved.Expiries.Select(static value => value.DueAt).Aggregate(RescanAt, Instant.Min) + Interval);
    }

    /// <summary>Notes a row that a scan has found.</summary>
    public void TrackIfNew(Key key, ConsistentRow row)
    {
        if (!_dueAt.ContainsKey(key)) Track(key, row);
    }

    /// <summary>Resumes work that was waiting for a voter to become reachable.</summary>
    public void Review()
    {
        if (_dueAt.Count > 0 && _batch.IsEmpty) WakeBy(Node.Now + Interval);
    }

    public override void Stop()
    {
        base.Stop();
        _dueAt.Clear();
        _tombstones = 0;
        _overflow.Stop();
        _batch = [];
    }

    public override void OnTimer()
    {
        if (IsCrowded && Node.Now >= _nextHurry) HurryOldest();
        if (!TryPrefetch(PlanDue)) return;
        ForgetRequest();
        _timeouts = _batch.IsEmpty ? 0 : _timeouts + 1;
        _batch = CollectDue(out var nextDue);
        if (!group.IsServing) return;
        if (_batch.IsEmpty)
        {
            RescanIfOverflowed();
            WakeAt(Instant.Min(nextDue, RescanAt > Node.Now ? RescanAt : Instant.Never) + Interval);
            if (_awaitsRounds) WakeAfter(Node.Jitter(NextAttemptDelay));
            return;
        }

        _vetoed.Clear();
        _number = NextNumber();
        var check = new TombstoneCheck(NewRequest(), group.Id, group.Configuration.Epoch, _batch) { Number = _number };
        _responses = Node.Broadcast(group.Configuration, check);
        WakeAfter(Interval + (Node.TimeoutFor(group.Configuration) * ConsensusNode.TimeoutFactor(_timeouts)));
    }

    public override void OnResponse(NodeId from, Message response)
    {
        if (response is TombstoneCheckRefusal refusal)
        {
            _number = Ballot.Max(_number, refusal.Consent);
            _batch = [];
            ForgetRequest();
            WakeAfter(IsCrowded ? HurryEvery : NextAttemptDelay);
        }

        if (response is not TombstoneCheckReply reply || !_responses.Add(from, isGranted: true)) return;
        _vetoed.UnionWith(reply.Vetoed);

        // A majority is not enough: a voter that has missed the tombstone would be the only one left with a value.
        if (!_responses.IsUnanimous) return;

        var batch = _batch;
        _batch = [];
        ForgetRequest();
        ImmutableArray<Tombstone> agreed = [.. batch.Where((_, i) => !_vetoed.Contains(i))];
        if (!agreed.IsEmpty)
        {
            var remove = new TombstoneRemove(group.Id, group.Configuration.Epoch, agreed) { Number = _number };
            Node.Broadcast(group.Configuration, remove);
            Node.Effects.Observe(new Observation.Reaped(agreed.Length));
        }

        // A full batch suggests that more tombstones are due. Its vetoed keys have been postponed already.
        var hasBacklog = batch.Length == MaxBatch && !agreed.IsEmpty;

        // A throttled reaper would fall behind the clients that delete.
        WakeAfter(hasBacklog ? Node.Settings.SyncPause / (IsCrowded ? 1 : Node.BackgroundShare())
            : NextAttemptDelay);
        for (var i = 0; i < batch.Length; i++)
            if (_vetoed.Contains(i) && Node.MayStartBackgroundRound) group.Proposer.Refresh(batch[i].Key);
    }

    private Ballot NextNumber() => Node.View.WireLevel < RowAge.Level
        ? default
        : Ballot.Max(group.State.Consent, _number).Above(group.Configuration.Epoch, group.VoterIndex) ?? default;

    // A read of several absent keys starts again if a vacancy is reaped, so on a slow disk it might never end.
    private TimeSpan GraceFor(ConsistentRow row) =>
        row.Record.Siblings is [{ Timestamp: 0 }]
        && Node.Budget.LastVoteDelay * SyncsPerRead > Node.Settings.ReapAfter + Interval
            ? Node.Settings.ReapAfter + Node.Settings.RequestTimeout
            : Node.Settings.ReapAfter;

    private bool Forget(Key key)
    {
        if (!_dueAt.Remove(key, out var old)) return false;
        if (old.IsTombstone) _tombstones--;
        return true;
    }

    // The newest stay, because writers may be about to compare their versions.
    private void HurryOldest()
    {
        _nextHurry = Node.Now + HurryEvery;
        var waiting = _dueAt.Where(row => row.Value.IsTombstone && row.Value.At > Node.Now).ToList();
        if (_tombstones - waiting.Count >= MaxBatch) return;
        var oldest = waiting.OrderByDescending(static row => row.Value.At.Microseconds).Skip(MaxWaiting / 2);
        foreach (var (key, _) in oldest) _dueAt[key] = (Node.Now, true);
    }

    private FetchPlan PlanDue()
    {
        _plannedAt = Node.Now;
        var due = _dueAt.Where(row => row.Value.At <= Node.Now)
            .ToLookup(static row => row.Value.IsTombstone, static row => row.Key);
        ImmutableArray<Key> keys = [.. due[true].Take(MaxBatch), .. due[false].Take(MaxBatch)];
        return FetchPlans.Rows(ReadLane.Background, group.Id.Partition, keys, withValues: false);
    }

    // Returns the tombstones that are due, and starts a round for each expired value.
    private ImmutableArray<Tombstone> CollectDue(out Instant nextDue)
    {
        var (now, batch) = (Node.Now, ImmutableArray.CreateBuilder<Tombstone>());
        var (mayReap, isSuperseding) = (MayReap, false);
        var dueBy = Instant.Min(now, _plannedAt);
        _plannedAt = Instant.Never;
        nextDue = Instant.Never;
        _awaitsRounds = false;
        if (!Node.ReachesMajority(group.Configuration)) return [];

        foreach (var (key, (dueAt, isTombstone)) in _dueAt.ToArray())
        {
            if (dueAt > dueBy || batch.Count == MaxBatch)
            {
                nextDue = Instant.Min(nextDue, dueAt);
                continue;
            }

            if (!isTombstone && !Node.MayStartBackgroundRound)
            {
                _awaitsRounds = true;
                continue;
            }

            // Nothing can be reaped while a voter is down, so reading every tombstone would be in vain.
            if (isTombstone && !mayReap) continue;

            // The rest waits for the rounds that have just started.
            if (isTombstone && isSuperseding && !Node.MayStartBackgroundRound)
            {
                _awaitsRounds = true;
                continue;
            }

            var read = group.Rows.Read(key, out _, mayOmitValue: true);
            if (!group.IsServing) return [];

            _dueAt[key] = (now + Interval, isTombstone);
            if (read is { HasContent: false } row)
            {
                if (!row.Exists) Forget(key);
                else if (mayReap && group.AllowsReaping(row)) batch.Add(new Tombstone(key, row.Accepted));
                else if (mayReap) nextDue = Supersede(key, nextDue);
                isSuperseding |= row.Exists && !group.AllowsReaping(row);
                continue;
            }

            nextDue = now;
            if (Node.View.Clock.IsTrusted && Node.MayStartBackgroundRound) group.Proposer.Refresh(key);
        }

        return batch.DrainToImmutable();
    }

    // The round ends any write under the row's promise, and leaves a tombstone that may be reaped.
    private Instant Supersede(Key key, Instant nextDue)
    {
        if (Node.MayStartBackgroundRound) group.Proposer.Refresh(key);
        return Instant.Min(nextDue, Node.Now);
    }

    private void RescanIfOverflowed()
    {
        if (Node.Now < RescanAt || _dueAt.Count > MaxTracked * 3 / 2) return;
        RescanAt = Instant.Never;
        group.Comparison.ScheduleScan();
    }
}
