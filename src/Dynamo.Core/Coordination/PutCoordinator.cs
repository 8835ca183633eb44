using Dynamo.Core.Replication;

namespace Dynamo.Core.Coordination;

/// <summary>The states of a <see cref="PutCoordinator"/>.</summary>
internal enum PutState
{
    /// <summary>Waiting for the local replica to issue a dot. Nothing has been sent to another node.</summary>
    WritingLocally,

    /// <summary>The record has been sent to the other replicas, and the client is waiting for W, DW and PW.</summary>
    AwaitingQuorum,

    /// <summary>The client has its outcome. Waiting until every owner has the record or a durable hint.</summary>
    AwaitingOwners,

    /// <summary>Final: the local replica wrote nothing and used no dot, so another node may coordinate.</summary>
    Declined,

    /// <summary>Final: the put has an outcome and expects no more responses.</summary>
    Finished,
}

/// <summary>The state machine of one put or delete at its coordinator.</summary>
/// <remarks>
/// <code>
///   WritingLocally -> AwaitingQuorum -> AwaitingOwners -> Finished
///        +-> Declined, or Finished with an error
/// </code>
/// The local replica responds twice, once when it has issued the dot and once when the write is durable, so the other
/// replicas write in parallel with it. A buffered replica also responds twice: "applied" counts for W and PW, while
/// only "durable" counts for DW and covers an owner. docs/design/requests.md has the full state diagram.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.5 and 4.6.
/// Differs: a replica that times out or rejects the write is replaced by a fallback within the request.
/// </remarks>
internal sealed class PutCoordinator
{
    // A write that a node rejects for its outdated fence token (see FenceGate) is sent again, up to this many times.
    private const int MaxFencedRetries = 2;
    private readonly RequestId _id;
    private readonly PutRequest _request;
    private readonly CausalContext _context;
    private readonly WriteQuorum _quorum;
    private readonly bool _lastWriteWins;
    private readonly ReplicaTargets _targets;
    private readonly WriteAcknowledgements _acks;
    private readonly NodeId _self;
    private readonly NodeId _localOwner;
    private readonly Instant _deadline;
    private readonly TimeSpan _replicaTimeout;
    private readonly long? _increment;
    private Instant _replicaDeadline = Instant.Never;
    private Instant _fallbackAt = Instant.Never;
    private bool _isIsolated;
    private string? _storeError;

    // The record that the other replicas are sent, and the message that all owners share.
    private Record _replicated = Record.Empty;
    private ReplicaPut? _toOwners;

    /// <summary>Creates a put that has not written anything yet.</summary>
    /// <remarks>
    /// A replica that does not respond within <c>replicaTimeout</c> is replaced by a fallback. <c>increment</c> is null
    /// unless a counter is updated. <c>other</c> is the second ring's write group during a membership change. With
    /// <c>lastWriteWins</c>, the put replaces all stored versions.
    /// </remarks>
    public PutCoordinator(
        RequestId id, PutRequest request, CausalContext context, WriteQuorum quorum, bool lastWriteWins,
        ReplicaTargets targets, NodeId self, Instant now, TimeSpan timeout, TimeSpan replicaTimeout, long? increment = null,
        WriteGroup? other = null)
    {
        var group = new WriteGroup(targets, quorum);
        _acks = new WriteAcknowledgements(other is null ? [group] : [group, other]);
        _id = id;
        _request = request;
        _context = context;
        _quorum = quorum;
        _lastWriteWins = lastWriteWins;
        _targets = targets;
        _self = self;
        _localOwner = OwnerRepresentedBy(targets, self);
        _deadline = now + timeout;
        if (request.Options.FallbackTime is { } fallback)
            _fallbackAt = timeout > fallback ? now + (timeout - fallback) : now;
        _replicaTimeout = replicaTimeout;
        _increment = increment;
    }

    /// <summary>The time to live, or null for none. The local replica turns it into the expiry time of all replicas.</summary>
    public TimeSpan? Ttl { get; init; }

    /// <inheritdoc cref="CoordinateWrite.ExpiresAt"/>
    public long ExpiresAt { get; init; }

    /// <summary>Whether this node is isolated, so that a put that needs a peer fails at its first timeout.</summary>
    public bool HearsNobody { init => _isIsolated = value; }

    /// <summary>The number of replica writes requested so far, including the local one.</summary>
    public int Asked => _acks.Slots.Count;

    /// <summary>The client's outcome, or null while it is undecided.</summary>
    public Outcome? Outcome { get; private set; }

    /// <summary>Whether another node should coordinate, because this one wrote nothing and used no dot.</summary>
    public bool ShouldMoveOn => State == PutState.Declined;

    /// <summary>Whether the put expects no more responses.</summary>
    public bool IsFinished => State is PutState.Finished or PutState.Declined;

    /// <summary>The record after the write, and the version vector that the put returns as its context.</summary>
    public (Record Record, VersionVector Written) Result { get; private set; } = (Record.Empty, VersionVector.Empty);

    /// <summary>The time at which to call <see cref="OnTime"/>. An earlier call does nothing.</summary>
    public Instant Deadline => IsFinished ? Instant.Never
        : Instant.Min(Instant.Min(_replicaDeadline, _deadline), Outcome is null ? _fallbackAt : Instant.Never);

    internal PutState State { get; private set; } = PutState.WritingLocally;

    /// <summary>The CRDT update to write, or null for a plain value.</summary>
    internal DataUpdate? Update { get; init; }

    /// <summary>The identity of a reserved version, or null if the local replica issues the dot.</summary>
    internal VersionName? Name { get; init; }

    /// <summary>Writes to the local replica, or fails without writing if too few replicas are reachable.</summary>
    public void Start(Effects effects)
    {
        if (_acks.Unreachable is { } unavailable)
        {
            Finish(unavailable);
            return;
        }

        effects.Send(_self, new CoordinateWrite(
            _id, _targets.Partition, _request.Key, _context.Vector, _request.Value, _lastWriteWins,
            _localOwner == _self ? default : _localOwner, _context.Timestamp, _increment)
        {
            Ttl = Ttl,
            ExpiresAt = ExpiresAt,
            Update = Update,
            Name = Name,
        });
    }

    /// <summary>Replicates a version that already has its dot, skipping the local write.</summary>
    /// <param name="version">The version, as a record of its own.</param>
    /// <param name="written">The versions that it covers, which the client receives as its context.</param>
    /// <param name="shown">The record of the owner that issued the dot if the client wants it back, otherwise empty.</param>
    /// <param name="now">The current time.</param>
    /// <param name="effects">Receives the effects.</param>
    public void Start(Record version, VersionVector written, Record shown, Instant now, Effects effects)
    {
        if (_acks.Unreachable is { } unavailable)
        {
            Finish(unavailable);
            return;
        }

        Result = (shown.Merge(version), written);
        Replicate(version, now, effects);
    }

    /// <summary>Handles a response of the local replica.</summary>
    public void OnCoordinated(CoordinateWriteReply reply, Instant now, Effects effects)
    {
        if (reply.Refusal == WriteRefusal.StoreFailed) _storeError = reply.Reason;
        switch (State)
        {
            case PutState.WritingLocally when reply.Refusal != WriteRefusal.None:
                OnLocalWriteRejected(reply);
                break;
            case PutState.WritingLocally:
                Result = (reply.Record, reply.Written);
                _acks.AddLocal(_self, _localOwner, reply.Copy);
                Replicate(reply.Record, now, effects);
                break;
            case PutState.AwaitingQuorum or PutState.AwaitingOwners:
                var isFinal = reply.Copy == CopyState.Durable || reply.Refusal != WriteRefusal.None;
                if (isFinal && _acks.Local is { IsOpen: true } local) OnFinalResponse(local, reply.Refusal, effects);
                break;
        }
    }

    /// <summary>Handles a response of another replica. Late and duplicate responses are ignored.</summary>
    public void OnReply(NodeId from, ReplicaPutReply reply, Effects effects)
    {
        if (State is not (PutState.AwaitingQuorum or PutState.AwaitingOwners)) return;
        if (_acks.FindOpen(from, reply.IntendedFor.IsNone ? from : reply.IntendedFor) is not { } slot) return;
        switch (reply)
        {
            case { Durable: false, Refusal: WriteRefusal.None }:
                slot.IsApplied = true;
                Advance();
                break;
            case { Refusal: WriteRefusal.Fenced } when slot.Retries < MaxFencedRetries:
                slot.Retries++;
                Send(slot, effects);
                break;
            default:
                OnFinalResponse(slot, reply.Refusal, effects);
                break;
        }
    }

    /// <summary>Handles a new cluster view, which may report that this node is isolated.</summary>
    public void OnView(ClusterView view)
    {
        _isIsolated = view.HearsNobody;
        FailIfIsolated();
    }

    /// <summary>Replaces replicas that have timed out, and ends the request at its deadline.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (Outcome is null && _fallbackAt != Instant.Never && now >= _fallbackAt) OnQuorumTimeout();
        switch (State)
        {
            case PutState.WritingLocally when now >= _deadline:
                Finish(new TimedOut(QuorumKind.W, _quorum.W, 0, MayTakeEffect: true));
                break;
            case PutState.AwaitingQuorum or PutState.AwaitingOwners when now >= _deadline:
                OnRequestTimeout(effects);
                break;
            case PutState.AwaitingQuorum or PutState.AwaitingOwners when now >= _replicaDeadline:
                OnReplicaTimeout(now, effects);
                break;
        }
    }

    /// <summary>Returns a one-line description for diagnosing a stuck request.</summary>
    public string Describe() =>
        $"put {_request.Key} W={_quorum.W} DW={_quorum.DW} PW={_quorum.PW} {State}: {string.Join(", ", _acks.Slots)}";

    /// <summary>Throws if an invariant of the state machine is violated.</summary>
    public void CheckInvariants()
    {
        Invariant.Holds(
            (Outcome is null) == (State is PutState.WritingLocally or PutState.AwaitingQuorum),
            "A put has an outcome exactly when its client is no longer waiting.");
        Invariant.Holds(
            Outcome is not Stored || _acks.Unmet(QuorumState.Pending) is null, "An acknowledged put has met its quorum.");
    }

    private static NodeId OwnerRepresentedBy(ReplicaTargets targets, NodeId self)
    {
        foreach (var target in targets.Targets)
            if (target.Node == self) return target.Owner;
        if (targets.Primaries.Contains(self)) return self;
        // A sender with another view chose this node. It stands in for an owner that it cannot reach, or the last one.
        foreach (var target in targets.Targets)
            if (!target.IsPrimary) return target.Owner;
        return targets.Uncovered.IsEmpty ? targets.Primaries[^1] : targets.Uncovered[0];
    }

    private Unavailable Failure(Tally unmet) =>
        new(unmet.Kind, unmet.Needed, unmet.Got, MayTakeEffect: true) { StoreError = _storeError };

    // WritingLocally -> Finished or Declined.
    private void OnLocalWriteRejected(CoordinateWriteReply reply)
    {
        switch (reply.Refusal)
        {
            case WriteRefusal.TooManySiblings or WriteRefusal.TooLarge:
                Finish(new TooLarge(reply.Reason));
                break;
            case WriteRefusal.Overloaded:
                // Another coordinator would ask this node for the same work, and a fallback for a hint as well.
                Finish(new Overloaded(reply.Reason));
                break;
            case var _ when reply.WasHandedOver:
                // The write may have reached the disk, so another node's dot could make it two versions.
                Finish(new Unavailable(QuorumKind.W, _quorum.W, 0, MayTakeEffect: true) { StoreError = reply.Reason });
                break;
            default:
                (State, Outcome) = (PutState.Declined, new NotReady(reply.Reason));
                break;
        }
    }

    // WritingLocally -> AwaitingQuorum.
    private void Replicate(Record record, Instant now, Effects effects)
    {
        State = PutState.AwaitingQuorum;
        _replicated = record;
        _replicaDeadline = Instant.Min(_deadline, now + _replicaTimeout);
        foreach (var group in _acks.Groups)
        {
            foreach (var target in group.Targets.Targets)
                if (!_acks.HasSlot(group, target.Owner)) Request(target.Node, target.Owner, effects);
            // Hints for owners without a fallback stay on this node, which still counts only once.
            foreach (var owner in group.Owners)
                if (!_acks.HasSlot(group, owner)) Request(_self, owner, effects);
        }

        Advance();
    }

    // AwaitingQuorum -> AwaitingOwners -> Finished, as far as the acknowledgements allow.
    private void Advance()
    {
        if (State == PutState.AwaitingQuorum)
        {
            if (_fallbackAt != Instant.Never && _acks.Unmet(QuorumState.Impossible) is not null) LowerQuorum();
            if (_acks.Unmet(QuorumState.Pending) is null)
                Respond(new Stored(ReadOnlyMemory<byte>.Empty, []) { HasFallenBack = _acks.IsLowered });
            else if (_acks.Unmet(QuorumState.Impossible) is { } unmet) Respond(Failure(unmet));
        }

        if (State == PutState.AwaitingOwners && (_acks.CoversAllOwners() || !_acks.HasOpenSlot)) State = PutState.Finished;
    }

    // AwaitingQuorum -> AwaitingOwners: the client can try another node while this one still leaves its hints.
    private void FailIfIsolated()
    {
        if (State != PutState.AwaitingQuorum || !_isIsolated || !_acks.HasTimedOutSlot) return;
        // A slow local disk says nothing about the network.
        if (_acks.CanBeMetBy(_self)) return;
        if (_request.Options.FallbackTime is not null) OnQuorumTimeout();
        else Respond(Failure(_acks.Unmet(QuorumState.Pending) ?? default));
    }

    // The fallback time is only for the first acknowledgement. It does not prolong the wait for PW.
    private void OnQuorumTimeout()
    {
        LowerQuorum();
        Advance();
        if (State == PutState.AwaitingQuorum && _acks.Unmet(QuorumState.Pending) is { Kind: QuorumKind.PW } unmet)
            Respond(new TimedOut(unmet.Kind, unmet.Needed, unmet.Got, MayTakeEffect: true));
    }

    private void LowerQuorum()
    {
        _fallbackAt = Instant.Never;
        _acks.LowerQuorum();
    }

    // AwaitingQuorum or AwaitingOwners -> Finished, leaving a local hint for every owner that is not covered.
    private void OnRequestTimeout(Effects effects)
    {
        foreach (var owner in _acks.OwnersNeedingHintAt(_self)) Request(_self, owner, effects);
        var unmet = _acks.Unmet(QuorumState.Pending) ?? default;
        Finish(Outcome ?? new TimedOut(unmet.Kind, unmet.Needed, unmet.Got, MayTakeEffect: true));
    }

    private void Respond(Outcome outcome) => (State, Outcome) = (PutState.AwaitingOwners, outcome);

    private void Finish(Outcome outcome) => (State, Outcome) = (PutState.Finished, outcome);

    private void OnReplicaTimeout(Instant now, Effects effects)
    {
        foreach (var slot in _acks.Slots.FindAll(static s => s.State == SlotState.Requested))
        {
            slot.State = SlotState.TimedOut;
            RequestFallback(slot, effects);
        }

        _replicaDeadline = Instant.Min(_deadline, now + _replicaTimeout);
        Advance();
        FailIfIsolated();
    }

    private void OnFinalResponse(WriteSlot slot, WriteRefusal rejection, Effects effects)
    {
        slot.State = rejection == WriteRefusal.None ? SlotState.Acknowledged : SlotState.Rejected;
        if (slot.State == SlotState.Rejected)
        {
            // A buffered write that failed is gone. It stops counting, unless the client was already acknowledged.
            if (State == PutState.AwaitingQuorum) slot.IsApplied = false;
            RequestFallback(slot, effects, rejection == WriteRefusal.Overloaded);
        }

        Advance();
        if (slot.Node == _self) FailIfIsolated();
    }

    // Under overload each fallback in turn would reject the write too, so the hint stays on this node instead.
    // This node is the last resort and is not replaced itself, unless its buffer lost the local write.
    private void RequestFallback(WriteSlot slot, Effects effects, bool isOverloaded = false)
    {
        if (slot.Node == _self && !(slot == _acks.Local && slot.State == SlotState.Rejected)) return;
        foreach (var group in _acks.Groups)
        {
            if (!group.Owners.Contains(slot.Owner) || _acks.Covers(group, slot.Owner)) continue;
            var fallback = isOverloaded ? default : group.Targets.NextFallback();
            Request(fallback.IsNone ? _self : fallback, slot.Owner, effects);
        }
    }

    private void Request(NodeId node, NodeId owner, Effects effects) => Send(_acks.Add(node, owner), effects);

    private void Send(WriteSlot slot, Effects effects) => effects.Send(
        slot.Node, slot.Node == slot.Owner ? _toOwners ??= PutFor(default) : PutFor(slot.Owner));

    private ReplicaPut PutFor(NodeId owner) =>
        new(_id, _targets.Partition, _request.Key, _replicated, owner, PutReason.Write);
}
