namespace Dynamo.Core.Consensus;

/// <summary>The Paxos rounds for the operations that are queued on one key.</summary>
/// <remarks>
/// <code>
///                 +------- the last ballot was chosen (fast path) -------+
///                 |                                                      v
///   Waiting --start a round--> Preparing --a majority promised--> Accepting --a majority accepted--> respond,
///      ^                           |                                  |                              next round
///      +------ random backoff -----+--- preempted, or timed out ------+
/// </code>
/// If another voter wrote the key last, the first round begins with Requesting, to take over its fast path. A prepare
/// that has run ahead of its insert waits for it in Prepared.
/// </remarks>
internal sealed class KeyProposer(ConsensusNode node, ConsensusGroup group, Key key) : ConsensusTask(node)
{
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(4);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(200);

    private readonly List<PendingOperation> _queue = new(1);
    private Phase _phase;
    private Instant _sentAt, _phaseDeadline;
    private Instant? _defersUntil;
    private VoteCount _votes;
    private Ballot _ballot;
    private Ballot _highestSeen;
    private (Ballot Accepted, Record Record) _latest;
    private Record _proposed = Record.Empty;
    private FreshChanges? _fresh;

    // The record of the latest request, if that was left to wait for a batch.
    private Record? _waiting;
    private int _failures;
    private int _timeouts;
    private bool _isLarge, _wasRejected, _hasOwnVote, _isAhead;

    // Whether the latest record was read without its value.
    private bool _lacksValue;

    private enum Phase
    {
        Idle,
        Waiting,
        Requesting,
        Preparing,
        Prepared,
        Accepting,
    }

    public int QueueLength => _queue.Count;

    // The node's own vote cannot be lost, so a delay of it shows a slow disk rather than a faulty network.
    private bool AwaitsOwnDisk => _phase is Phase.Preparing or Phase.Accepting && !_hasOwnVote && !_wasRejected;

    private Instant SlowAt => _sentAt + group.Proposer.SlowPhase;

    // Such a write replaces the value without looking at it.
    private bool IsBlindWrite => _queue is
        [{ Attempts: null, Operation: { IsWrite: true, Condition: WriteCondition.None, Capture: null } }];

    public void Enqueue(PendingOperation pending)
    {
        _queue.Add(pending);
        _isAhead = false;
        if (pending.IsBackground) Node.BackgroundRounds++;
        if (_phase == Phase.Idle) StartRound();
        else if (_phase == Phase.Prepared) SendAccept();
        else Join(pending);
    }

    /// <summary>Prepares a key that has no row, although no operation is queued yet.</summary>
    public void PrepareAhead()
    {
        _isAhead = true;
        if (!Begin(ConsistentRow.None)) Finish();
    }

    /// <inheritdoc cref="Proposer.Interrupt"/>
    public void Interrupt(bool staysVoter)
    {
        Fail(CallStatus.NotVoter, pending => !staysVoter || pending.Attempts is null);
        BackOff();
    }

    public override void OnTimer()
    {
        var now = Node.Now;
        Fail(CallStatus.NoQuorum, pending => pending.Deadline <= now);
        if (AwaitsOwnDisk && now >= SlowAt) AllowForSlowDisks();
        if (_queue.Count > 0 && now < _phaseDeadline)
        {
            Enter(_phase, _phaseDeadline - now);
            return;
        }

        if (_phase is Phase.Preparing or Phase.Accepting && !_isAhead)
        {
            var busyUntil = _isLarge
                ? Instant.Min(Node.Stalled.BusyUntil, _sentAt + (Node.Settings.RequestTimeout / 2))
                : Node.Votes.DueAt(_sentAt, now);
            if (!_wasRejected && _queue.Count > 0 && now < busyUntil)
            {
                Enter(_phase, busyUntil - now);
                return;
            }

            _timeouts++;
            _failures++;
            group.Proposer.OnPhaseTimedOut(now - _sentAt);
        }

        StartRound();
    }

    public override void OnResponse(NodeId from, Message response)
    {
        if (response is not PaxosReply reply) return;
        if (_phase == Phase.Requesting) OnBallotResponse(reply.Vote);
        else OnVote(from, reply);
    }

    // An accept that has yet to be sent can still serve a read.
    private void Join(PendingOperation pending)
    {
        WakeBy(pending.Deadline);
        if (Node.Batcher.TryHurry(key) && _phase == Phase.Accepting && _waiting is { } record
            && pending.Operation.Kind is OperationKind.Read or OperationKind.ReadIfAgreed)
            pending.Result = (CallStatus.Done, record);
    }

    private void OnVote(NodeId from, PaxosReply reply)
    {
        if (!_votes.Add(from, reply.Vote == Vote.Granted)) return;

        if (from == Node.Self && AwaitsOwnDisk && Node.Now >= SlowAt) AllowForSlowDisks();
        _hasOwnVote |= from == Node.Self;
        _highestSeen = Ballot.Max(_highestSeen, reply.Promised);

        // If a value has been chosen, the highest accepted ballot in any majority carries it or a successor of it.
        if (_phase == Phase.Preparing && reply.Vote == Vote.Granted && reply.Accepted > _latest.Accepted)
            _latest = (reply.Accepted, reply.Record);

        if (_votes.HasMajority && !_isLarge) Node.Votes.Add(_sentAt, Node.Now);
        if (_votes.HasMajority) group.Proposer.OnPhaseCompleted(Node.Now - _sentAt);
        if (_votes.HasMajority && _isAhead) AwaitInsert();
        else if (_votes.HasMajority && _phase == Phase.Preparing) SendAccept();
        else if (_votes.HasMajority) OnChosen();
        else if (reply.Vote != Vote.Granted) OnRejected(reply.Vote);
    }

    private void AwaitInsert()
    {
        ForgetRequest();
        Enter(Phase.Prepared, Node.Settings.ReplicaTimeout);
    }

    // Without a majority by now, other disks are slow too. A new round would only queue behind this one, and so would
    // that of another proposer. A peer's vote may have just missed a sync, and then takes twice as long.
    private void AllowForSlowDisks()
    {
        foreach (var pending in _queue) pending.ReportQueued(Node);
        var until = Instant.Min(_sentAt + ((Node.Now - _sentAt) * 3), _sentAt + (Node.Settings.RequestTimeout / 2));
        if (until > _phaseDeadline) _phaseDeadline = until;
    }

    private void OnRejected(Vote vote)
    {
        _wasRejected = true;
        if (vote == Vote.Preempted) Yield();
        if (_queue.Count == 0 || !_votes.MayReachMajority || (vote == Vote.Preempted && _votes.NeedsSuspect(Node)))
        {
            BackOff();
            return;
        }

        // The voters that have yet to respond may be down, so do not wait for them long. A voter can abstain for good,
        // though, and the others may then need more time.
        var delay = Node.HedgeDelay(group.Configuration);
        Enter(_phase, vote == Vote.Preempted && !_isLarge ? delay : Extended(delay));
    }

    // A write that has been sent in an accept must stay: the next proposer could adopt it, and then apply it again.
    private void Yield()
    {
        foreach (var pending in _queue) pending.WasPreempted = pending.Operation.Yields;
        Fail(CallStatus.Busy, static pending => pending is { WasPreempted: true, Attempts: null });
    }

    // The last writer probably holds the next ballot, and requesting it costs no sync, unlike a prepare.
    private bool TryRequestBallot(ConsistentRow row)
    {
        if (_phase != Phase.Idle || !MayFollow(row, row.Accepted)
            || !Node.ChosenBallots.IsRecent(new Instant(row.Record.LatestTimestamp), Node.Now)) return false;
        var peer = LastProposerOf(row);
        if (peer.IsNone || peer == Node.Self || !Node.IsReachable(peer) || Node.IsSuspect(peer)
            || Node.View.WayTo(peer) > TimeSpan.Zero) return false;

        // A response that comes after the hedge delay is wasted.
        var delay = Node.View.HedgeDelayTo(peer, Node.Settings);
        if (Node.Reads.AverageAt(Node.Now) > delay) return false;
        Node.Send(peer, new BallotRequest(NewRequest(), key, row.Accepted));
        Node.ExpectResponse(peer);
        Enter(Phase.Requesting, delay);
        return true;
    }

    private NodeId LastProposerOf(ConsistentRow row)
    {
        foreach (var voter in group.Configuration.Voters)
            if (IsLastProposer(row, voter)) return voter.Node;
        return Node.LockProposers.Of(key);
    }

    // A promise without its accept shows another voter's round. If phases are slow, some read or clear arrives during
    // each of that voter's attempts, and would preempt them all. The wait is bounded, because the voter may have died.
    private bool TryDefer(ConsistentRow row)
    {
        var (promised, phase) = (row.Promised, Node.LastPhaseTime);
        if (phase <= group.Proposer.SlowPhase / 4 || promised.Epoch != group.Configuration.Epoch
            || promised == row.Accepted.Next()
            || promised == Ballot.Of(promised.Epoch, promised.Round, group.VoterIndex)) return false;
        _defersUntil ??= Instant.Min(Node.Now + (phase * 3), Node.Now + (Node.Settings.RequestTimeout / 8));
        if (Node.Now >= _defersUntil.Value) return false;
        ForgetRequest();
        Enter(Phase.Waiting, group.Proposer.SlowPhase / 8);
        return true;
    }

    // The writer also runs the round that clears a captured write, which follows that write directly.
    private static bool IsLastProposer(ConsistentRow row, Voter voter) =>
        new Ballot(ConsistentRow.LastWriteOf(row.Record, voter)) is var written
        && (written == row.Accepted || (!written.IsNone && written.Value == ConsistentRow.VersionOf(row.Record)
            && written.Next() == row.Accepted));

    private void OnBallotResponse(Vote vote)
    {
        if (vote == Vote.Granted) Node.ChosenBallots.Add(key, _latest.Accepted, Node.Now);
        if (vote == Vote.Preempted) Yield();
        StartRound();
    }

    private bool MayFollow(ConsistentRow row, Ballot chosen) => chosen.Epoch == group.Configuration.Epoch
        && chosen.Round <= Ballot.HighRound && row.Accepted == chosen
        && group.Acceptor.PromiseInEra(row) == chosen.Next() && group.AllowsFastPath(row);

    private void StartRound()
    {
        if (_queue.Count == 0)
        {
            Finish();
        }
        else if (!group.IsVoting)
        {
            BackOff();
        }
        else if (!Node.ReachesMajority(group.Configuration) || ReadRow() is not { } row || !Begin(row))
        {
            Fail(CallStatus.NoQuorum, static _ => true);
            Finish();
        }
    }

    private ConsistentRow? ReadRow()
    {
        var hasRecord = _phase == Phase.Requesting && (IsBlindWrite || !_lacksValue);
        if (!(hasRecord || IsBlindWrite) || !group.Rows.TryPeek(key, out var cached)) return ReadWholeRow();

        // A ballot has one value, so the record that was read before the request is still the row's.
        var row = cached.Ballots;
        if (hasRecord && row.Accepted == _latest.Accepted) return row with { Record = _latest.Record };
        var outline = IsBlindWrite ? RecordCodec.MetadataOfConsistent(cached.Bytes,
            Node.Buffers.VersionMetadata) : null;
        _lacksValue = outline is not null;
        return outline is null ? cached.With(cached.Bytes) : row with { Record = Record.OfBytes(outline) };
    }

    private ConsistentRow? ReadWholeRow()
    {
        _lacksValue = false;
        return group.Rows.Read(key, out _);
    }

    // Returns false if the epoch has no ballots left, or the row cannot be read.
    private bool Begin(ConsistentRow row)
    {
        // The round of a rejected write repeats the value.
        if (_lacksValue && _queue[0].IsOutdatedAt(row.Promised)) return BeginWithValue();
        var epoch = group.Configuration.Epoch;
        _latest = (row.Accepted, row.Record);

        // The majority that accepted the last ballot has promised the next one, so that majority rejects every ballot
        // between the two. Taking the entry ensures that it is used only once.
        if (Node.ChosenBallots.Take(key) is { } chosen && MayFollow(row, chosen))
        {
            _highestSeen = _ballot = chosen.Next();
            SendAccept();
            return true;
        }

        if (TryRequestBallot(row) || TryDefer(row)) return true;

        // The queue can change during a prepare, and the accept may then have to repeat the value.
        if (_lacksValue) return BeginWithValue();

        // A proposer on the fast path advances by one round per write, so a retry must leap to overtake it.
        var rounds = 1 << Math.Min(3 * _failures, 12);
        var highest = Ballot.Max(Ballot.Max(_highestSeen, group.RestoreFloor), group.Acceptor.PromiseInEra(row));
        if (highest.Above(epoch, group.VoterIndex, rounds) is not { } ballot) return false;
        _highestSeen = _ballot = ballot;
        Broadcast(Phase.Preparing, new PaxosPrepare(NewRequest(), key, ballot, row.Accepted), row.Record);
        return true;
    }

    private bool BeginWithValue() => ReadWholeRow() is { } whole && Begin(whole);

    private void SendAccept()
    {
        Invariant.Holds(group.VotesIn(_ballot.Epoch), "A round ends with its epoch.");
        if (!Node.View.Clock.IsTrusted && !RejectWhatNeedsClock()) return;
        var record = Proposal.Evaluate(_latest.Record, _queue, _ballot, group.Configuration, Node.Voter, Node.Now);
        Proposal.Verify(_latest.Record, record, _queue);
        Invariant.Holds(
            !_lacksValue || ConsistentRow.VersionOf(record) == _ballot.Value, "A value that was omitted is replaced.");
        _proposed = record.Changes.IsEmpty ? Record.Empty : record;
        _fresh = Node.Unpublished.FreshChangesOf(key, _latest.Record, record);
        Broadcast(Phase.Accepting, new PaxosAccept(NewRequest(), key, _ballot, record), record);
    }

    // An expiry is permanent, so a clock that may be wrong must neither cause nor schedule one. Returning a value that
    // has not expired by such a clock is safe: at worst the value expires late. Returns false if the round has ended.
    private bool RejectWhatNeedsClock()
    {
        var looksExpired = _latest.Record.Intent is null && _latest.Record.NextExpiry <= Node.Now.Microseconds;
        Fail(CallStatus.UntrustedClock, pending => looksExpired || pending.Operation.Ttl is not null);
        if (_queue.Count == 0) Finish();
        return _queue.Count > 0;
    }

    private void Broadcast(Phase phase, Message message, Record record)
    {
        // Each phase has its own request id, so a late response to an earlier one is never counted.
        _isLarge = record.EstimatedSize >= StalledRows.LargeRowBytes;
        var isBatched = !_isLarge && Node.View.WireLevel >= VoteBatcher.Level
            && (_isAhead || _queue[0].Operation.ChangesIntent);
        _waiting = isBatched && _queue is [{ Operation.MayWait: true }] ? record : null;
        _votes = isBatched
            ? Node.Batcher.Broadcast(
                group.Configuration, key, message, record.EstimatedSize + key.Name.Length, _waiting is not null)
            : Node.Broadcast(group.Configuration, message);
        _sentAt = Node.Now;
        _defersUntil = null;
        _wasRejected = false;
        _hasOwnVote = false;
        Enter(phase, Extended(Node.TimeoutFor(group.Configuration, record.EstimatedSize)));
    }

    private TimeSpan Extended(TimeSpan timeout) =>
        TimeSpan.FromTicks(Math.Max(timeout.Ticks << Math.Min(_timeouts, 7), group.Proposer.MinPhaseTimeout.Ticks));

    private void OnChosen()
    {
        Invariant.Holds(_phase == Phase.Accepting, "Only a majority of accepts chooses a value.");
        Node.ChosenBallots.Add(key, _ballot, Node.Now);
        group.Proposer.OnChosen(_ballot);
        _failures = 0;
        _timeouts = 0;

        // The publisher's own rounds would otherwise announce its keys again and again.
        if (!_proposed.Changes.IsEmpty && _queue.Exists(static pending => pending.IsBackground
            || pending.Operation.Kind is not (OperationKind.Read or OperationKind.ReadIfAgreed or OperationKind.Clear)))
            Node.Unpublished.Announce(key, _proposed, _fresh);
        if (!_proposed.Changes.IsEmpty && _queue.Exists(static pending => pending.Operation.IsChange))
            Node.Unpublished.SpillIfStalled(key, _proposed);
        foreach (var pending in _queue)
        {
            // An earlier attempt that is not part of the chosen record can never be chosen.
            pending.Attempts = null;
            if (pending.Result is var (status, record)) pending.Respond(Node, status, record);
        }

        Remove(static pending => pending.Result is not null);
        StartRound();
    }

    private void BackOff()
    {
        ForgetRequest();

        // Every prepare stores a large row again, so the other proposer gets the time for a whole round.
        var round = _isLarge ? group.Proposer.MinPhaseTimeout : TimeSpan.Zero;

        // On slow disks, a retry after the usual backoff would always preempt the other proposer's accept.
        if (!_isLarge && _wasRejected && Node.LastPhaseTime > group.Proposer.SlowPhase)
            round = Node.Backoff(0, group.Proposer.MinPhaseTimeout, Node.Settings.ReplicaTimeout * 2);
        if (_queue.Count == 0) Finish();
        else Enter(Phase.Waiting, round + Node.Backoff(_failures++, FirstBackoff, MaxBackoff));
    }

    private void Enter(Phase phase, TimeSpan timeout)
    {
        _phase = phase;
        _phaseDeadline = Node.Now + timeout;
        var wakeAt = AwaitsOwnDisk && Node.Now < SlowAt ? Instant.Min(SlowAt, _phaseDeadline) : _phaseDeadline;
        foreach (var pending in _queue) wakeAt = Instant.Min(wakeAt, pending.Deadline);
        WakeAt(wakeAt);
    }

    private void Fail(CallStatus rejection, Predicate<PendingOperation> match)
    {
        foreach (var pending in _queue)
            if (match(pending)) pending.Fail(Node, rejection);
        Remove(match);
    }

    private void Remove(Predicate<PendingOperation> match)
    {
        foreach (var pending in _queue)
            if (pending.IsBackground && match(pending)) Node.BackgroundRounds--;
        _queue.RemoveAll(match);
    }

    private void Finish()
    {
        Stop();
        _phase = Phase.Idle;
        group.Proposer.OnIdle(key);
    }
}
