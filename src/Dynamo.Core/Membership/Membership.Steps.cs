using System.Collections.Immutable;

namespace Dynamo.Core;

// Derives the ring state, the participants and this node's next phase from the history and the members' statuses.
public sealed partial class Membership
{
    // Members of the settled ring or of any pending ring, and leaving nodes, except those declared dead.
    private IEnumerable<NodeId> Participants => ParticipantsOf(State);

    private IEnumerable<NodeId> ParticipantsOf(RingState state) =>
        MembersOf(History.Fold().Versions[state.Settled.Number..]).Union(state.Leaving)
            .Where(node => !state.Gone.Contains(node)).Order();

    private static IEnumerable<NodeId> MembersOf(ImmutableArray<RingVersion> versions) =>
        versions.SelectMany(static version => version.Members.Select(static m => m.Node)).Distinct().Order();

    private bool TakesPart(NodeId node) => Participants.Contains(node);

    // A node that is in no ring, or knows only the initial members, accepts any sender: those may all have left.
    private bool AcceptsFrom(NodeId node) => TakesPart(node) || History.Commits.IsEmpty || !TakesPart(_self);

    // Returns the union of the histories, unless it would invalidate a ring that some node reads from. That happens
    // when a commit sorts before the ring but its readers never saw it, because the committing node failed after
    // gossiping it only to non-participants. Members reject such a commit, and a node that has it discards it here.
    private MembershipHistory MergeHistory(MembershipHistory theirs)
    {
        var union = History.Merge(theirs);
        if (!InvalidatesRingInUse(union)) return union;
        if (InvalidatesRingInUse(theirs)) return History;
        var last = theirs.Fold().Steps.Last(step => step.IsEffective && IsRingInUse(step.After.Digest)).Commit;
        var kept = theirs;
        foreach (var commit in History.Commits)
            if (commit.CompareTo(last) > 0) kept = kept.Add(commit);
        return kept;

        bool InvalidatesRingInUse(MembershipHistory history) => _statuses.Values.Append(_ownStatus)
            .SelectMany(static status => (ulong[])[status.Switched, status.Settled])
            .Any(digest => digest != 0 && history.Fold().Find(digest) is null
                && (History.Fold().Find(digest) is not null || theirs.Fold().Find(digest) is not null));
    }

    // The only history accepted from a non-participant is one that extends ours with commits made by participants:
    // the committing node may have gossiped them only to the joining node.
    private bool ExtendsHistory(MembershipHistory theirs)
    {
        var count = History.Commits.Length;
        return theirs.Commits.Length > count && theirs.Commits[..count].SequenceEqual(History.Commits)
            && theirs.Commits[count..].All(commit => TakesPart(commit.Author));
    }

    // On a joining node, drops commits whose authors are gone once all members have settled without those commits.
    // The members would never accept them from a non-participant.
    private MembershipHistory WithoutOrphans(MembershipHistory history)
    {
        // Fast path: a member receives gossip every second and has no orphaned commits.
        if (State.Settled.HasMember(_self)) return history;
        var progress = new MembershipProgress(history, _statuses);
        var settled = _statuses.Values.Max(status => progress.IndexOf(status.Settled));
        var version = progress.Versions[settled];
        if (settled == 0 || version.HasMember(_self)
            || !version.Members.All(member => _statuses.GetValueOrDefault(member.Node) is { } status
                && status.Settled == version.Digest && status.Acked == version.Digest)) return history;
        var last = history.Fold().Steps.Last(step => step.IsEffective && step.After.Digest == version.Digest).Commit;
        var orphans = history.Commits.Where(commit => commit.CompareTo(last) > 0).ToList();
        var leaving = progress.LeavingAt(settled);
        if (orphans.Count == 0
            || orphans.Exists(commit => version.HasMember(commit.Author) || leaving.Contains(commit.Author)))
            return history;
        return history.Commits[..^orphans.Count].Aggregate(
            MembershipHistory.Of(history.Founding), static (kept, commit) => kept.Add(commit));
    }

    private bool IsRingInUse(ulong digest) =>
        _statuses.Values.Append(_ownStatus).Any(s => s.Switched == digest || s.Settled == digest);

    // Advances through every phase that the known statuses allow; returns whether the ring state changed.
    private bool Advance(Effects effects)
    {
        var before = State;
        State = ComputeState();
        var (fold, settled) = (History.Fold(), State.Settled.Number);
        if (State.IsOver && !_isWiping)
        {
            _isWiping = true;
            effects.StartOver([new StoreChange.PutCell(Cell, Encode()), _epoch.Next(fold, settled), FillStateChange(isUnfilled: true)]);
        }

        // No node waits for a departed one, and a status published now would be trusted if it rejoined.
        if (State.HasDeparted) return HasStateChanged(before);
        if (TakesPart(_self) && _epoch.Begin(fold, settled) is { } epoch) PersistEpoch(epoch, effects);
        var progress = new MembershipProgress(History, _statuses);
        var nVals = _statuses.Values.Aggregate(_ownStatus.NVals | NVals(), static (all, status) => all | status.NVals);
        var mine = _ownStatus with
        {
            Settled = DigestOf(State.Settled), NVals = nVals,
            // An earlier confirmation does not cover the replicas of a new n_val.
            Confirmed = _ownStatus.NVals.Covers(nVals) ? _ownStatus.Confirmed : 0,
        };
        var leftAt = progress.LeftAt(_self, settled);
        var isHandingOver = State.Leaving.Contains(_self);
        if (!isHandingOver) mine = mine with { Acked = DigestOf(State.Next ?? State.Settled) };
        else if (State.IsSealed && _store.HintOwners().Count == 0 && _store.Partitions().Count == 0)
            mine = mine with { Departed = progress.Versions[leftAt].Digest };
        if (State is { Next: { } next, MayTransfer: true })
        {
            if (_completedTransfers?.Digest == next.Digest && _completedTransfers.NVals.Covers(nVals))
                mine = mine with { Confirmed = next.Digest };
            if (progress.ReceivingNodes(next.Number, nVals).All(node => progress.HasConfirmed(node, next.Number, nVals)))
                mine = mine with { Switched = next.Digest };
        }

        if (mine != _ownStatus)
        {
            _ownStatus = mine with { Stamp = _ownStatus.Stamp + 1 };
            State = ComputeState();
            Persist(effects);
        }

        return HasStateChanged(before);
    }

    // ImmutableArray compares by reference, so reuse equal arrays: a needless view change delays pending timers.
    private bool HasStateChanged(RingState before)
    {
        if (State.Gone.SequenceEqual(before.Gone)) State = State with { Gone = before.Gone };
        if (State.Leaving.SequenceEqual(before.Leaving)) State = State with { Leaving = before.Leaving };
        if (State.Newcomers.SequenceEqual(before.Newcomers)) State = State with { Newcomers = before.Newcomers };
        if (State.NamesVersions.SequenceEqual(before.NamesVersions))
            State = State with { NamesVersions = before.NamesVersions };
        return State != before;
    }

    private static ulong DigestOf(RingVersion version) => version.Number == 0 ? 0 : version.Digest;

    private RingState ComputeState()
    {
        var progress = new MembershipProgress(History, _statuses);
        var settled = progress.IndexOf(_ownStatus.Settled);
        // A node settles only after all participants have switched, so another node's settled ring can be adopted.
        foreach (var status in _statuses.Values) settled = Math.Max(settled, progress.IndexOf(status.Settled));
        while (settled + 1 < progress.Versions.Length
            && progress.Participants(settled + 1).All(node => progress.HasSwitched(node, settled + 1)))
            settled++;
        var version = settled + 1;
        var next = version < progress.Versions.Length ? progress.Versions[version] : null;
        var dead = next is null ? [] : progress.DeclaredDeadFrom(version);
        var leaving = progress.LeavingAt(settled);
        var leftAt = progress.LeftAt(_self, settled);
        var mayReturn = next?.HasMember(_self) == true && !leaving.Contains(_self);
        var state = new RingState(
            progress.Versions[settled], next,
            ReadsNext: next is not null && progress.IndexOf(_ownStatus.Switched) >= version,
            MayTransfer: next is not null
                && progress.Participants(version).All(node => progress.HasAcked(node, version)),
            dead, leaving,
            IsSealed: leftAt > 0 && !mayReturn && progress.Versions[settled].Members.All(
                member => dead.Contains(member.Node) || progress.HasSettled(member.Node, leftAt)),
            _ownStatus.Stamp, _ownStatus.NVals);
        var takesPart = ParticipantsOf(state).Contains(_self);
        // A node that rejoins right after leaving must first finish handing over its old data.
        var isOver = takesPart && !leaving.Contains(_self) && _epoch.HasEnded(History.Fold(), settled);
        return state with
        {
            Newcomers = [.. ParticipantsOf(state)
                .Where(node => !state.Settled.HasMember(node) && !leaving.Contains(node)
                && !progress.HasAcked(node, progress.NextVersionWith(node, settled)))],
            IsOver = isOver,
            IsAsking = !(_knowsMembership && (_knowsLevel || _round > RecentRounds)) && !_queryTimedOut
                && ParticipantsOf(state).Any(node => node != _self),
            IsUnfilled = _isUnfilled,
            TakesPart = takesPart && !isOver,
            FormatLevel = Math.Min(_level, _settings.FormatLevel),
            SpokenLevel = WireLevel,
            KnowsLevel = _knowsLevel,
            NamesVersions = PeersSupportingVersionAsk(),
            Unsaid = _blockingNodes,
            HasDeparted = isOver || (!takesPart && (History.Fold().Knows(_self) || _epoch.StartCommit != 0)),
            Absence = isOver ? $"{_self} is rejoining the cluster and must first discard its old data."
                : _isSelfOutdated
                    ? $"{_self} runs an older version than its cluster and cannot read its data: upgrade it."
                : takesPart && (state.ReadsNext ? state.Next! : state.Settled).HasMember(_self) ? ""
                : NotServingReason(takesPart),
        };
    }

    private string NotServingReason(bool takesPart) => History.Fold().LatestOf(_self) switch
    {
        MembershipChange.Join =>
            $"{_self} is joining the cluster and will accept requests once its partitions have been transferred.",
        MembershipChange.Replace replace when replace.New == _self =>
            $"{_self} is replacing {replace.Old} and will accept requests once its partitions have been transferred.",
        _ when takesPart => $"{_self} is leaving the cluster.",
        MembershipChange.Leave => $"{_self} is no longer a member of the cluster: it has left.",
        MembershipChange.Remove => $"{_self} is no longer a member of the cluster: it was removed.",
        MembershipChange.Replace replace when replace.Old == _self =>
            $"{_self} is no longer a member of the cluster: it was replaced by {replace.New}.",
        _ => $"{_self} is not a member of the cluster.",
    };
}
