using System.Collections.Immutable;
using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>One operation on one key, which a coordinator forwards to a voter.</summary>
/// <remarks>
/// An owner proposes its own clients' writes and intents, so that they depend on no particular peer. For other
/// operations and for contended keys, all coordinators try the owners in the same order, so a key has one proposer.
/// After a rejection the next owner is tried, and after the last the list is tried again until the deadline. A client's
/// write that may have begun is never sent again: without a response, its outcome is unknown. Every other operation is
/// idempotent, and moves on as soon as its voter is <see cref="VoterProbes">suspect</see>.
/// </remarks>
/// <param name="request">The request that the call belongs to.</param>
/// <param name="number">The number by which the request tells the responses to its idempotent calls apart.</param>
/// <param name="key">The key.</param>
/// <param name="operation">The operation.</param>
/// <param name="deadline">The time at which the call fails.</param>
/// <param name="then">The action to run with the result.</param>
/// <param name="proposer">The owner to try before the first one, or none.</param>
internal sealed class VoterCall(
    InFlightCalls request, ulong number, Key key, ConsistentOperation operation, Instant deadline,
    Action<CallResult> then, NodeId proposer)
{
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(250);

    private readonly List<(NodeId Voter, ConsistentOperation Operation)> _candidates = [];

    // The nodes that the current pass includes, whether or not they have been called yet.
    private List<NodeId> _included = [];
    private State _state;
    private NodeId _voter;
    private ulong _sequence;
    private ConsistentOperation? _sent;
    private Instant _sentAt, _retryAt = Instant.Never, _probeAt = Instant.Never;
    private int _passes, _owners, _reachableOwners;
    private bool _mayReachMajority, _skipsRetiring;
    private NodeId _untrustedClock;

    private enum State
    {
        /// <summary>No message is in flight.</summary>
        BackingOff,

        /// <summary>A message that may be repeated is in flight: an idempotent one, or a write without a session.</summary>
        Querying,

        /// <summary>A slow voter has queued an idempotent operation, so no other voter is called.</summary>
        Queued,

        /// <summary>A write is in flight, and may take effect.</summary>
        Writing,

        Ended,
    }

    public Instant Deadline => Instant.Min(Instant.Min(_retryAt, _probeAt), deadline);

    /// <summary>Whether a client's write is in flight.</summary>
    public bool IsWriting => _state == State.Writing;

    private CoordinatingNode Node => request.Coordinator;

    private TimeSpan HedgeDelay => Node.View!.HedgeDelayTo(_voter, Node.Settings);

    private Instant DueAt => Node.Voters.Calls.DueAt(_sentAt, request.Now);

    // A large transaction makes its own voters suspect, and each change of proposer stores a row once more.
    private bool IsPartOfLargeRequest => !operation.IsWrite && request.Bytes >= 1 << 20;

    // A late probe means little beside a slow round, and a second proposer would preempt the first again and again.
    private bool KeepsProposer => operation.IsTransactional && Node.Voters.AreRoundsSlow(request.Now);

    // The intents of a transaction then share their messages. Taking over a large row would cost more than that saves.
    private bool PrefersOwnVoter =>
        operation.IsWrite || (operation.ChangesIntent && request.HasSmallIntents && !KeepsProposer);

    // A voter that has used up its time while no owner is down is slow, and not unavailable.
    private bool HasVoterTimedOut => request.Now >= _sentAt + ((deadline - _sentAt) * 0.85) && Node.View is { } view
        && GroupOwners.Of(view, key).All(view.IsReachable);

    private int Majority => (_owners / 2) + 1;

    private QuorumKind Quorum => request.IsReadOnly ? QuorumKind.PR : QuorumKind.PW;

    public bool IsCalling(NodeId voter) => _state != State.BackingOff && _voter == voter;

    /// <summary>Returns whether a response belongs to this call. Only a write has to ignore late ones.</summary>
    public bool Expects(NodeId from, ConsistentReply reply) =>
        operation.IsWrite ? IsCalling(from) && reply.Sequence == _sequence : reply.Sequence == number;

    /// <summary>Begins to call the owners in turn.</summary>
    public void StartPass()
    {
        var view = Node.View!;
        SetEra(view);
        var owners = GroupOwners.Of(view, key);
        List<NodeId> reachable = new(owners.Length);
        foreach (var owner in owners)
            if (view.IsReachable(owner)) reachable.Add(owner);
        _owners = owners.Length;
        _reachableOwners = reachable.Count;
        _mayReachMajority = reachable.Count >= Majority;
        request.Owners = _owners;
        var isOwner = reachable.Contains(Node.Self);
        if (view.Other is { } other)
        {
            // Owners in both rings come first: a proposer that retires cannot learn the outcome of its writes.
            var others = GroupOwners.Of(view, key, other.Ring);
            List<NodeId> staying = [.. reachable.Intersect(others)];
            _skipsRetiring = WaitsFor(staying.Count);
            reachable = _skipsRetiring
                ? staying
                : [.. staying.Union(reachable).Union(others.Where(view.IsReachable))];
            isOwner &= others.Contains(Node.Self);

            // No group moves while the change waits for a member that is down.
            _mayReachMajority |= view.Rings!.MayTransfer && 2 * others.Count(view.IsReachable) > others.Length;
        }

        if (!view.Out.IsEmpty) AddFormerOwners(view, reachable);
        if (_passes == 0 && reachable.Remove(proposer)) reachable.Insert(0, proposer);
        if (!view.Impaired.IsEmpty)
        {
            // A proposer whose own write fails cannot learn the outcome.
            reachable = [.. reachable.OrderBy(view.Impaired.Contains)];
            isOwner &= !view.Impaired.Contains(Node.Self);
        }

        if (isOwner && _passes == 0 && reachable[0] != Node.Self && LocalAttempt() is { } local)
            _candidates.Add((Node.Self, local));
        foreach (var owner in reachable) _candidates.Add((owner, operation));
        _included = reachable;
        CallNext();
    }

    public void OnReply(NodeId from, ConsistentReply reply)
    {
        // The session of a stopping voter is not kept, so that no later write is sent to it unannounced.
        var isStopping = Node.Voters.IsStopping(from, request.Now);
        if (operation.IsWrite && !isStopping) Node.Tickets.SetSession(from, reply.Session);

        // A key stays contended until this node has not written it for two hedge delays.
        if (PrefersOwnVoter && (reply.WasPreempted || Node.Contended.Contains(key, _sentAt)
            || (operation.ChangesIntent && reply.Status == CallStatus.Locked)))
            Node.Contended.Add(key, request.Now + (HedgeDelay * 2));

        if (reply.Status == CallStatus.Queued) Node.Voters.OnSlowRounds(request.Now);
        switch (reply.Status)
        {
            case CallStatus.Done or CallStatus.FailedOnExistingKey or CallStatus.FailedOnAbsentKey or CallStatus.Locked
                or CallStatus.Rows or CallStatus.Backlogged:
                Node.Voters.Calls.Add(_sentAt, request.Now);
                End(new CallResult(reply.Status, reply.Record) { Rows = reply.Rows, Absence = reply.Absence });
                break;
            case var _ when !IsCalling(from):
                break;
            case CallStatus.Queued:
                _state = State.Queued;
                _retryAt = Instant.Never;
                break;
            case CallStatus.EraEnded:
                OnEraEnded(new Ballot(ConsistentRow.VersionOf(reply.Record)));
                break;
            case CallStatus.WrongSession when _state == State.Querying:
                if (isStopping) CallNext();
                else Send(from, _sent!);
                break;
            case CallStatus.NoQuorum or CallStatus.Unknown when HasVoterTimedOut:
                End(CallResult.Of(new TimedOut(Quorum, Majority, 0, reply.Status == CallStatus.Unknown)));
                break;
            case CallStatus.WrongSession or CallStatus.Unknown:
                End(CallResult.Of(Failure(mayTakeEffect: true)));
                break;
            case CallStatus.UntrustedClock:
                _untrustedClock = from;
                CallNext();
                break;
            default:
                Follow(reply.Voters);
                CallNext();
                break;
        }
    }

    public void OnTime()
    {
        if (_state == State.Ended) return;
        if (request.Now >= deadline) End(CallResult.Of(new TimedOut(Quorum, Majority, 0, IsWriting)));
        else if (request.Now >= _retryAt && _state == State.BackingOff) StartPass();
        else if (request.Now >= _retryAt && request.Now < DueAt) _retryAt = DueAt;
        else if (request.Now >= _retryAt) GiveUpVoter();
        else if (request.Now >= _probeAt) OnOverdue();
    }

    // Each direction has its own connection, so the response to a write may still arrive.
    public void OnDisconnected(NodeId voter)
    {
        if (_state == State.Ended || !IsCalling(voter)) return;
        if (IsWriting) _retryAt = Instant.Min(_retryAt, request.Now + HedgeDelay);
        else CallNext();
    }

    public void OnView(ClusterView view)
    {
        // A voter that has merely left the ring still responds.
        if (_state is not (State.Writing or State.Queued) || view.IsReachable(_voter)
            || !view.Everybody.Contains(_voter)) return;
        GiveUpVoter();
    }

    public Unavailable Failure(bool mayTakeEffect) =>
        new(Quorum, Majority, Math.Min(_reachableOwners, Majority - 1), mayTakeEffect);

    public override string ToString() => $"{operation.Kind} of {key}: {_state} at {_voter}";

    // A voter cannot tell an item's delete from another, so a delete names even the first era.
    private void SetEra(ClusterView view)
    {
        var isPut = operation.PutsItem(key);
        if (!isPut && operation.OwnEra is null) return;
        var era = operation.OwnEra is { } own ? new Ballot(own.Last) : Node.Eras.Of(view.Ring.PartitionOf(key));
        if (era > operation.Era && (era > Eras.First || (!isPut && view.WireLevel >= Eras.Level)))
            operation = operation with { Era = era };
    }

    // Only the caller can tell whether a write with an era of its own has the terms and the capture of the next.
    private void OnEraEnded(Ballot current)
    {
        Node.Eras.Learn(Node.View!.Ring.PartitionOf(key), current);
        _candidates.Clear();
        if (operation.OwnEra is { } own && own.Suits?.Invoke(key, current.Value) != true)
        {
            End(CallResult.Of(new ConditionFailed(KeyExists: true) { Eras = Node.Eras }));
            return;
        }

        // A transaction would otherwise have to release its other locks, and start again.
        if (current > operation.Era) operation = operation with { Era = current };
        StartPass();
    }

    // Returns the form in which this owner's voter may execute the operation out of turn, or null.
    private ConsistentOperation? LocalAttempt() => operation.Kind switch
    {
        OperationKind.Read when operation.PrecedesInsert => operation with { Kind = OperationKind.ReadIfAgreed },
        OperationKind.Read => ConsistentOperation.ReadIfAgreed,
        OperationKind.Range => operation,
        _ when PrefersOwnVoter && !Node.Contended.Contains(key, request.Now) => operation with { Yields = true },
        _ => null,
    };

    // A slow round is no reason to call another voter, because the two would preempt each other.
    private void OnOverdue()
    {
        var now = request.Now;
        Node.Voters.Probe(_voter, now, request.Effects);
        _probeAt = now + TimeSpan.FromTicks(Math.Max(HedgeDelay.Ticks, (now - _sentAt).Ticks / 2));

        // The values of a large transaction delay the probe too.
        if (now < _sentAt + TimeSpan.FromMicroseconds(request.Bytes) || now < DueAt) return;
        if (!IsWriting && !KeepsProposer && Node.Voters.IsAvoided(_voter, now) && FirstResponsive() >= 0) CallNext();
    }

    // Voters that stay reject writes while they store a new epoch, which is just when another voter retires. If they
    // are a majority, no round succeeds without one of them anyway. The time limit allows for broken links.
    private bool WaitsFor(int stayingVoters) => operation.IsWrite && stayingVoters >= Majority
        && request.Now < request.Origin.At + ((deadline - request.Origin.At) / 3);

    private void AddFormerOwners(ClusterView view, List<NodeId> reachable)
    {
        if (WaitsFor(reachable.Count(owner => !view.Out.IsReturning(owner)))) return;
        List<NodeId> former = [.. GroupOwners.Former(view, key).Where(view.IsReachable).Except(reachable)];
        reachable.AddRange(former);
        _mayReachMajority |= _reachableOwners + former.Count >= Majority;
    }

    // Groups follow a ring change a few at a time, so the voters may be nodes that have already left the ring.
    private void Follow(ImmutableArray<NodeId> voters)
    {
        var view = Node.View!;
        if (WaitsFor(voters.Count(_included.Contains)))
        {
            _skipsRetiring = true;
            return;
        }

        foreach (var voter in voters)
        {
            var isReachable = view.IsReachable(voter) || view.Rings?.Leaving.Contains(voter) == true;
            if (!isReachable || _included.Contains(voter)) continue;
            _included.Add(voter);
            _candidates.Add((voter, operation));
        }
    }

    private void GiveUpVoter()
    {
        if (IsWriting) End(CallResult.Of(Failure(mayTakeEffect: true)));
        else CallNext();
    }

    private int FirstResponsive()
    {
        for (var i = 0; i < _candidates.Count; i++)
            if (!Node.Voters.IsAvoided(_candidates[i].Voter, request.Now)) return i;
        return -1;
    }

    private void CallNext()
    {
        while (_candidates.Count > 0)
        {
            // Only a probe ends a suspicion.
            var index = IsPartOfLargeRequest || KeepsProposer ? 0 : Math.Max(0, FirstResponsive());
            for (var i = 0; i < index; i++) Node.Voters.Probe(_candidates[i].Voter, request.Now, request.Effects);
            var next = _candidates[index];
            _candidates.RemoveAt(index);
            if (Node.Voters.IsStopping(next.Voter, request.Now)) continue;
            Send(next.Voter, next.Operation, _skipsRetiring && Node.Voters.IsAvoided(next.Voter, request.Now));
            return;
        }

        var backoff = TimeSpan.FromTicks(Math.Min(FirstBackoff.Ticks << Math.Min(_passes++, 8), MaxBackoff.Ticks));
        _state = State.BackingOff;
        _retryAt = request.Now + backoff;
        _probeAt = Instant.Never;
        if (_mayReachMajority && _retryAt < deadline) return;
        End(CallResult.Of(_untrustedClock.IsNone ? Failure(mayTakeEffect: false) : new NotReady(
            $"The request depends on a TTL, and a majority of the members has not confirmed {_untrustedClock}'s clock. "
            + "Synchronize the clocks with NTP, and start the members that are down.")));
    }

    private void Send(NodeId voter, ConsistentOperation sent, bool isSuspect = false)
    {
        var ticket = Node.Tickets.Issue(voter, sent.IsWrite);
        if (!sent.IsWrite) ticket = ticket with { Sequence = number };

        // An owner rarely calls its peers, so it has no reason to suspect a frozen one. Without a session, the write
        // cannot take effect until the peer has responded.
        if ((isSuspect || _sent is { Yields: true }) && voter != Node.Self) ticket = ticket with { Session = 0 };
        _voter = voter;
        _sent = sent;
        _sentAt = request.Now;
        _sequence = ticket.Sequence;
        _state = sent.IsWrite && ticket.Session != 0 ? State.Writing : State.Querying;
        var timeout = Node.Settings.TimeoutFor(request.Bytes) + (Node.View!.WayTo(voter) * 3);
        _retryAt = IsWriting ? Instant.Never : request.Now + timeout;
        _probeAt = voter == Node.Self ? Instant.Never : request.Now + (HedgeDelay / 2) + Node.View.WayTo(voter);
        request.MessagesSent++;

        // The voter gives up a little earlier, so that its definite rejection arrives in time.
        var remaining = (deadline - request.Now) * 0.9;
        request.Effects.Send(voter, new ConsistentCall(request.Origin.Id, ticket, key, sent, remaining));
    }

    private void End(CallResult result)
    {
        _state = State.Ended;
        request.OnCallEnded(this);
        then(result);
    }
}

/// <summary>The result of a <see cref="VoterCall"/>: a voter's decision, or the reason why there is none.</summary>
internal readonly record struct CallResult(CallStatus Status, Record Record, Outcome? Failure = null)
{
    public RangeRows? Rows { get; init; }

    /// <inheritdoc cref="ConsistentReply.Absence"/>
    public ulong Absence { get; init; }

    public static CallResult Of(Outcome failure) => new(CallStatus.NoQuorum, Record.Empty, failure);
}
