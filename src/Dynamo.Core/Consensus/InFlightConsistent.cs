namespace Dynamo.Core;

/// <summary>The coordinator's side of a consistent get or write, which it forwards to a voter.</summary>
/// <remarks>
/// All coordinators try the owners in the same order, so a key normally has one proposer. After a rejection the next
/// owner is tried, and after the last the list is tried again until the timeout. A write that may have begun is never
/// sent again: without a response, its outcome is unknown.
/// </remarks>
internal sealed class InFlightConsistent : InFlightRequest
{
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(250);

    private readonly Key _key;
    private readonly GetRequest? _get;
    private readonly ConsistentWriteRequest? _write;
    private readonly Queue<(NodeId Voter, ConsistentOperation Operation)> _candidates = new();
    private ConsistentOperation _operation = ConsistentOperation.Read;
    private State _state;
    private NodeId _voter;
    private WriteTicket _ticket;
    private Instant _retryAt = Instant.Never;
    private int _passes, _calls, _owners, _reachableOwners;
    private bool _mayReachMajority;
    private NodeId _untrustedClock;
    private Outcome? _outcome;
    private VersionAgeQuery? _ageQuery;

    public InFlightConsistent(CoordinatingNode node, RequestOrigin origin, GetRequest get)
        : base(node, origin, "get", get.Options.Timeout) => (_key, _get) = (get.Key, get);

    public InFlightConsistent(CoordinatingNode node, RequestOrigin origin, ConsistentWriteRequest write)
        : base(node, origin, write.Value is null ? "delete" : "put", write.Options.Timeout) =>
        (_key, _write) = (write.Key, write);

    private enum State
    {
        /// <summary>No call is in flight.</summary>
        BackingOff,

        /// <summary>A call that changes nothing is in flight: a read, or a write without a session.</summary>
        Querying,

        /// <summary>A write is in flight, and may take effect.</summary>
        Writing,
    }

    public override Key Key => _key;

    public override int Bytes => _write?.Value?.Body.Length ?? 0;

    public override RequestTally Tally =>
        new(_owners, _write is null ? Majority : 0, _write is null ? 0 : Majority, _calls, 0);

    protected override Instant NextDeadline => _ageQuery?.Deadline ?? Instant.Min(_retryAt, RequestDeadline);

    private int Majority => (_owners / 2) + 1;

    private QuorumKind Quorum => _write is null ? QuorumKind.PR : QuorumKind.PW;

    /// <summary>Returns whether a call to a voter is in flight.</summary>
    public bool IsCalling(NodeId voter) => _outcome is null && _state != State.BackingOff && _voter == voter;

    public override void Start(Instant now, Effects effects)
    {
        StopLagTimer(now);
        if (_write is not null && (_outcome = Decode(_write)) is not null) return;
        StartPass(now, effects);
    }

    public override void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        _ageQuery?.OnMessage(from, message);
        if (message is not ConsistentReply reply || _outcome is not null) return;

        // A read can use the late result of an earlier call.
        var isCurrent = _state != State.BackingOff && from == _voter && reply.Sequence == _ticket.Sequence;
        if (!isCurrent && (_write is not null || reply.Status != CallStatus.Done)) return;

        // The session of a stopping voter is not kept, so that no later write is sent to it unannounced.
        var isStopping = Node.Voters.IsStopping(from, now);
        if (_write is not null && !isStopping) Node.Tickets.SetSession(from, reply.Session);

        switch (reply.Status)
        {
            case CallStatus.Done:
                _outcome = _write is null ? ReadOutcome(reply.Record) : WriteOutcome(_write, reply.Record);
                break;
            case CallStatus.FailedOnExistingKey or CallStatus.FailedOnAbsentKey:
                _outcome = new ConditionFailed(KeyExists: reply.Status == CallStatus.FailedOnExistingKey);
                break;
            case CallStatus.WrongSession when _state == State.Querying:
                if (isStopping) CallNext(now, effects);
                else Call(from, _operation, now, effects);
                break;
            case CallStatus.WrongSession or CallStatus.Unknown:
                _outcome = Failure(mayTakeEffect: true);
                break;
            case CallStatus.UntrustedClock:
                _untrustedClock = from;
                CallNext(now, effects);
                break;
            default:
                CallNext(now, effects);
                break;
        }
    }

    public override void OnTime(Instant now, Effects effects)
    {
        if (_outcome is not null || HeldRequest is not null) return;
        if (now >= RequestDeadline) _outcome = new TimedOut(Quorum, Majority, 0, _state == State.Writing);
        else if (now >= _retryAt && _state == State.BackingOff) StartPass(now, effects);
        else if (now >= _retryAt) CallNext(now, effects);
    }

    public override void OnView(ClusterView view, Instant now, Effects effects)
    {
        if (_state != State.Writing || _outcome is not null || view.IsReachable(_voter)) return;

        // A voter that has merely left the ring still responds.
        if (view.Everybody.Contains(_voter)) _outcome = Failure(mayTakeEffect: true);
    }

    public override Outcome? Advance(Instant now, Effects effects)
    {
        if (_outcome is not Found found || _get is not { Options.IncludeAge: true }) return _outcome;
        _ageQuery ??= new VersionAgeQuery(Node, Origin.Id, _key, found, now, RequestDeadline, effects);
        return _ageQuery.Advance(now);
    }

    public override Outcome Abandon() => _state == State.Writing ? Failure(mayTakeEffect: true) : base.Abandon();

    public override string Describe() => $"consistent {Operation} of {_key}: {_state} at {_voter}";

    // Sets the operation, or returns the error in the request's context.
    private BadContext? Decode(ConsistentWriteRequest write)
    {
        var (condition, version) = (write.Condition, 0L);
        if (condition == WriteCondition.Unchanged)
        {
            var context = CausalContext.Empty;
            if (!write.Context.IsEmpty && Node.Contexts.Decode(_key, write.Context.Span, out context) is { } error)
                return new BadContext(error.Message);

            if (context.Vector.IsEmpty) condition = WriteCondition.Absent;
            else if (context.Vector.Ranges is [var only] && ConsistentRow.IsVersion(new Dot(only.Replica, only.Last)))
                version = (long)only.Last;
            else return new BadContext("The context is not from a consistent bucket. Use the context of a get.");
        }

        var ttl = write.Value is null ? null : write.Options.Ttl ?? Node.View!.PropertiesOf(_key.Bucket).Ttl;
        _operation = new ConsistentOperation(OperationKind.Write, condition, version, write.Value, ttl);
        return null;
    }

    private void StartPass(Instant now, Effects effects)
    {
        var view = Node.View!;
        var (partition, n) = (view.Ring.PartitionOf(_key), view.PropertiesOf(_key.Bucket).NVal);
        var owners = view.Ring.PreferenceList(partition, n);
        List<NodeId> reachable = [.. owners.Where(view.IsReachable)];
        _owners = owners.Length;
        _reachableOwners = reachable.Count;
        _mayReachMajority = reachable.Count >= Majority || view.Other is not null;
        if (view.Other is { } other)
            reachable.AddRange(other.Ring.PreferenceList(partition, n).Except(owners).Where(view.IsReachable));

        // Any voter can serve a read on which the voters agree, and using this one saves a round trip.
        if (_write is null && _passes == 0 && reachable.IndexOf(Node.Self) > 0)
            _candidates.Enqueue((Node.Self, ConsistentOperation.ReadIfAgreed));
        foreach (var owner in reachable)
            if (!Node.Voters.IsAvoided(owner, now)) _candidates.Enqueue((owner, _operation));
        foreach (var owner in reachable)
            if (Node.Voters.IsAvoided(owner, now)) _candidates.Enqueue((owner, _operation));
        CallNext(now, effects);
    }

    private void CallNext(Instant now, Effects effects)
    {
        while (_candidates.TryDequeue(out var next))
        {
            if (Node.Voters.IsStopping(next.Voter, now)) continue;
            Call(next.Voter, next.Operation, now, effects);
            return;
        }

        var backoff = TimeSpan.FromTicks(Math.Min(FirstBackoff.Ticks << Math.Min(_passes++, 8), MaxBackoff.Ticks));
        _state = State.BackingOff;
        _retryAt = now + backoff;
        if (_mayReachMajority && _retryAt < RequestDeadline) return;
        _outcome = _untrustedClock.IsNone ? Failure(mayTakeEffect: false) : new NotReady(
            $"The request depends on a TTL, and a majority of the members has not confirmed {_untrustedClock}'s clock. "
            + "Synchronize the clocks with NTP, and start the members that are down.");
    }

    private void Call(NodeId voter, ConsistentOperation operation, Instant now, Effects effects)
    {
        _voter = voter;
        _ticket = Node.Tickets.Issue(voter, operation.IsWrite);
        _state = operation.IsWrite && _ticket.Session != 0 ? State.Writing : State.Querying;
        var timeout = Node.Settings.TimeoutFor(Bytes) + (Node.View!.WayTo(voter) * 3);
        _retryAt = _state == State.Writing ? Instant.Never : now + timeout;
        _calls++;

        // The voter gives up a little earlier, so that its definite rejection arrives in time.
        effects.Send(voter, new ConsistentCall(Origin.Id, _ticket, _key, operation, (RequestDeadline - now) * 0.9));
    }

    private Unavailable Failure(bool mayTakeEffect) =>
        new(Quorum, Majority, Math.Min(_reachableOwners, Majority - 1), mayTakeEffect);

    private Outcome ReadOutcome(Record record)
    {
        var included = _get!.Options.IncludeRecord ? record : null;
        Outcome outcome = record.Siblings is [{ IsTombstone: false } value]
            ? new Found(record.Siblings, ContextOf(value)) { Record = included }
            : new NotFound(ContextOf(null), DeletedAt: null) { Record = included };
        return Expiry.AsRequested(outcome, _get.Options, Node.View!.PropertiesOf(_key.Bucket));
    }

    private Stored WriteOutcome(ConsistentWriteRequest write, Record record)
    {
        var written = record.Siblings[0] with { Value = write.Value };
        var value = written.IsTombstone ? null : written;
        return new Stored(ContextOf(value), write.Options.ReturnBody && value is not null ? [value] : [])
        {
            Version = (long)written.Dot.Counter,
        };
    }

    // The context of an absent key names no version, so it stays valid when the tombstone is reaped.
    private byte[] ContextOf(Sibling? value) => Node.Contexts.Encode(
        _key, value is null ? CausalContext.Empty : new CausalContext(VersionVector.Of(DotRange.Of(value.Dot))));
}
