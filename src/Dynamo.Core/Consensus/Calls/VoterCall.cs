namespace Dynamo.Core;

/// <summary>One operation on one key, which a coordinator forwards to a voter.</summary>
/// <remarks>
/// All coordinators try the owners in the same order, so a key normally has one proposer. After a rejection the next
/// owner is tried, and after the last the list is tried again until the deadline. A client's write that may have begun
/// is never sent again: without a response, its outcome is unknown. Every other operation is idempotent.
/// </remarks>
/// <param name="request">The request that the call belongs to.</param>
/// <param name="number">The number by which the request tells the responses to its idempotent calls apart.</param>
/// <param name="key">The key.</param>
/// <param name="operation">The operation.</param>
/// <param name="deadline">The time at which the call fails.</param>
/// <param name="then">The action to run with the result.</param>
internal sealed class VoterCall(
    InFlightCalls request, ulong number, Key key, ConsistentOperation operation, Instant deadline,
    Action<CallResult> then)
{
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(250);

    private readonly Queue<(NodeId Voter, ConsistentOperation Operation)> _candidates = new();
    private State _state;
    private NodeId _voter;
    private ulong _sequence;
    private Instant _retryAt = Instant.Never;
    private int _passes, _owners, _reachableOwners;
    private bool _mayReachMajority;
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

    public Instant Deadline => Instant.Min(_retryAt, deadline);

    /// <summary>Whether a client's write is in flight.</summary>
    public bool IsWriting => _state == State.Writing;

    private CoordinatingNode Node => request.Coordinator;

    private int Majority => (_owners / 2) + 1;

    private QuorumKind Quorum => request.IsReadOnly ? QuorumKind.PR : QuorumKind.PW;

    public bool IsCalling(NodeId voter) => _state != State.BackingOff && _voter == voter;

    /// <summary>Returns whether a response belongs to this call. Only a write has to ignore late ones.</summary>
    public bool Expects(NodeId from, ConsistentReply reply) =>
        operation.IsWrite ? IsCalling(from) && reply.Sequence == _sequence : reply.Sequence == number;

    public void StartPass()
    {
        var (view, now) = (Node.View!, request.Now);
        var (partition, n) = (view.Ring.PartitionOf(key), view.PropertiesOf(key.Bucket).NVal);
        var owners = view.Ring.PreferenceList(partition, n);
        List<NodeId> reachable = [.. owners.Where(view.IsReachable)];
        _owners = owners.Length;
        _reachableOwners = reachable.Count;
        _mayReachMajority = reachable.Count >= Majority || view.Other is not null;
        request.Owners = _owners;
        if (view.Other is { } other)
            reachable.AddRange(other.Ring.PreferenceList(partition, n).Except(owners).Where(view.IsReachable));

        // Any voter can serve a range, or a read on which the voters agree, and using this one saves a round trip.
        if (operation.Kind is OperationKind.Read or OperationKind.Range && _passes == 0 && reachable.IndexOf(Node.Self) > 0)
            _candidates.Enqueue((Node.Self, operation.Range is null ? ConsistentOperation.ReadIfAgreed : operation));
        foreach (var owner in reachable)
            if (!Node.Voters.IsAvoided(owner, now)) _candidates.Enqueue((owner, operation));
        foreach (var owner in reachable)
            if (Node.Voters.IsAvoided(owner, now)) _candidates.Enqueue((owner, operation));
        CallNext();
    }

    public void OnReply(NodeId from, ConsistentReply reply)
    {
        // The session of a stopping voter is not kept, so that no later write is sent to it unannounced.
        var isStopping = Node.Voters.IsStopping(from, request.Now);
        if (operation.IsWrite && !isStopping) Node.Tickets.SetSession(from, reply.Session);

        switch (reply.Status)
        {
            case CallStatus.Done or CallStatus.FailedOnExistingKey or CallStatus.FailedOnAbsentKey or CallStatus.Locked
                or CallStatus.Rows:
                End(new CallResult(reply.Status, reply.Record) { Rows = reply.Rows });
                break;
            case var _ when !IsCalling(from):
                break;
            case CallStatus.Queued:
                _state = State.Queued;
                _retryAt = Instant.Never;
                break;
            case CallStatus.WrongSession when _state == State.Querying:
                if (isStopping) CallNext();
                else Send(from, operation);
                break;
            case CallStatus.WrongSession or CallStatus.Unknown:
                End(CallResult.Of(Failure(mayTakeEffect: true)));
                break;
            case CallStatus.UntrustedClock:
                _untrustedClock = from;
                CallNext();
                break;
            default:
                CallNext();
                break;
        }
    }

    public void OnTime()
    {
        if (_state == State.Ended) return;
        if (request.Now >= deadline) End(CallResult.Of(new TimedOut(Quorum, Majority, 0, IsWriting)));
        else if (request.Now >= _retryAt && _state == State.BackingOff) StartPass();
        else if (request.Now >= _retryAt) CallNext();
    }

    public void OnView(ClusterView view)
    {
        // A voter that has merely left the ring still responds.
        if (_state is not (State.Writing or State.Queued) || view.IsReachable(_voter)
            || !view.Everybody.Contains(_voter)) return;
        if (IsWriting) End(CallResult.Of(Failure(mayTakeEffect: true)));
        else CallNext();
    }

    public Unavailable Failure(bool mayTakeEffect) =>
        new(Quorum, Majority, Math.Min(_reachableOwners, Majority - 1), mayTakeEffect);

    public override string ToString() => $"{operation.Kind} of {key}: {_state} at {_voter}";

    private void CallNext()
    {
        while (_candidates.TryDequeue(out var next))
        {
            if (Node.Voters.IsStopping(next.Voter, request.Now)) continue;
            Send(next.Voter, next.Operation);
            return;
        }

        var backoff = TimeSpan.FromTicks(Math.Min(FirstBackoff.Ticks << Math.Min(_passes++, 8), MaxBackoff.Ticks));
        _state = State.BackingOff;
        _retryAt = request.Now + backoff;
        if (_mayReachMajority && _retryAt < deadline) return;
        End(CallResult.Of(_untrustedClock.IsNone ? Failure(mayTakeEffect: false) : new NotReady(
            $"The request depends on a TTL, and a majority of the members has not confirmed {_untrustedClock}'s clock. "
            + "Synchronize the clocks with NTP, and start the members that are down.")));
    }

    private void Send(NodeId voter, ConsistentOperation sent)
    {
        var ticket = Node.Tickets.Issue(voter, sent.IsWrite);
        if (!sent.IsWrite) ticket = ticket with { Sequence = number };
        _voter = voter;
        _sequence = ticket.Sequence;
        _state = sent.IsWrite && ticket.Session != 0 ? State.Writing : State.Querying;
        var timeout = Node.Settings.TimeoutFor(request.Bytes) + (Node.View!.WayTo(voter) * 3);
        _retryAt = IsWriting ? Instant.Never : request.Now + timeout;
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

    public static CallResult Of(Outcome failure) => new(CallStatus.NoQuorum, Record.Empty, failure);
}
