using Dynamo.Core.Replication;
using static Dynamo.Core.Coordination.WriteState;

namespace Dynamo.Core.Coordination;

/// <summary>The state machine that decides which node issues a write's dot and which node coordinates it.</summary>
/// <remarks>
/// <code>
///   NotStarted    -> Coordinating                    this node is an owner
///   NotStarted    -> RequestingDot or Forwarding     it is not
///   RequestingDot -> Coordinating                    an owner issued the dot, or none responded (as a fallback)
///   Forwarding    -> Coordinating                    no candidate took the write (as a fallback)
///   Coordinating  -> RequestingDot or Forwarding     the local replica declined
/// </code>
/// Requesting only the dot leaves one node in charge, so that one request creates one version. The whole write is
/// forwarded only for increments, which an owner must apply. A write with a <see cref="ReservedVersion"/> needs no dot,
/// and is always coordinated here.
/// </remarks>
internal abstract class InFlightWrite(
    CoordinatingNode node, RequestOrigin origin, string operation, TimeSpan? timeout, long? delta = null)
    : InFlightRequest(node, origin, operation, timeout)
{
    private WriteQuorum _quorum;
    private bool _lastWriteWins;

    // The CRDT update to write, or null for a plain value.
    private DataUpdate? _update;

    // What earlier states have left behind: the nodes that failed to coordinate, and this node's own error if it is one
    // of them.
    private NodeId[] _failed = [];
    private Outcome? _localError;

    public override int Bytes => Write?.Value?.Body.Length ?? (int)Math.Min(_update?.Bytes ?? 0, int.MaxValue);

    public override RequestTally Tally
    {
        get
        {
            var (replicas, forwards) = State switch
            {
                RequestingDot(var request) => (0, request.Asked.Count),
                Forwarding(var forwarder) => (0, forwarder.Asked.Count),
                Coordinating(var put, var dotRequests) => (put.Asked, dotRequests),
                _ => (0, 0),
            };
            foreach (var node in _failed)
                if (node != Node.Self) forwards++;
            return new RequestTally(_quorum.N, 0, _quorum.W, replicas, forwards);
        }
    }

    protected WriteState State { get; private set; } = Initial;

    /// <summary>The write, or null until it has been validated.</summary>
    protected PutRequest? Write { get; private set; }

    /// <summary>The record after the write; empty until then, and if another node coordinates.</summary>
    protected Record WrittenRecord => State is Coordinating(var put, _) ? put.Result.Record : Record.Empty;

    protected override bool IsIdle => State is not Coordinating { Put.IsFinished: false };

    protected override Instant NextDeadline => State switch
    {
        RequestingDot(var request) => request.Deadline,
        Forwarding(var forwarder) => forwarder.Deadline,
        Coordinating(var put, _) => put.Deadline,
        _ => Instant.Never,
    };

    private bool HasFailedLocally => _failed.Contains(Node.Self);

    private ReservedVersion? Reserved => delta is null && _update is null ? Write!.Options.Reserved : null;

    // Every node that runs a reserved write must derive the same version, so its own clock does not count.
    private long KeptExpiry => Write!.Options is { ExpiresAt: not 0 and var at, Ttl: not null }
        ? Expiry.KeptBy(
            at, Node.View!.PropertiesOf(Write.Key.Bucket), Reserved is { } own ? own.At + own.Age : Origin.At)
        : 0;

    public override void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (State, message)
        {
            case (Coordinating(var put, _), CoordinateWriteReply reply):
                put.OnCoordinated(reply, now, effects);
                // The store's write queue counts towards the request's queueing delay.
                if (reply.Copy != CopyState.Issued) StopLagTimer(now);
                break;
            case (Coordinating(var put, _), ReplicaPutReply reply):
                put.OnReply(from, reply, effects);
                break;
            case (RequestingDot(var request), DotReply reply):
                request.OnReply(from, reply, now, effects);
                break;
            case (Forwarding(var forwarder), IncrementTicket ticket):
                forwarder.OnTicket(from, ticket.Ticket, now, effects);
                break;
            case (Forwarding(var forwarder), ForwardReply reply):
                forwarder.OnReply(from, reply.Outcome, now, effects);
                break;
        }
    }

    public override void OnTime(Instant now, Effects effects)
    {
        switch (State)
        {
            case RequestingDot(var request):
                request.OnTime(now, effects);
                break;
            case Forwarding(var forwarder):
                forwarder.OnTime(now, effects);
                break;
            case Coordinating(var put, _):
                put.OnTime(now, effects);
                break;
        }
    }

    public override void OnView(ClusterView view, Instant now, Effects effects)
    {
        switch (State)
        {
            case RequestingDot(var request):
                request.OnView(view, now, effects);
                break;
            case Coordinating(var put, _):
                put.OnView(view);
                break;
        }
    }

    public override Outcome? Advance(Instant now, Effects effects)
    {
        while (Transition(now, effects) is { } next) State = next;
        return State switch
        {
            Rejected(var error) => error,
            RequestingDot(var request) => request.Outcome,
            Forwarding(var forwarder) => forwarder.Outcome,
            Coordinating({ Outcome: Stored } put, _) => Acknowledge(put, now),
            Coordinating(var put, _) => put.Outcome,
            _ => null,
        };
    }

    public override Outcome Abandon() => State is Coordinating or Forwarding
        ? new Unavailable(QuorumKind.W, _quorum.W, 0, MayTakeEffect: true)
        : base.Abandon();

    public override string Describe() =>
        State is Coordinating(var put, _) ? put.Describe() : $"{Operation} {State.GetType().Name}";

    public override void CheckInvariants() => (State as Coordinating)?.Put.CheckInvariants();

    /// <summary>Validates the write and leaves <see cref="NotStarted"/>.</summary>
    protected void StartWrite(PutRequest write, Instant now, Effects effects, DataUpdate? update = null)
    {
        _update = update;
        State = Route(write, now, effects);
    }

    /// <summary>Starts replicating a version that already has its dot.</summary>
    protected void StartMerge(PutRequest write, Record version, Instant now, Effects effects)
    {
        var view = Node.View!;
        var bucket = view.PropertiesOf(write.Key.Bucket);
        (Write, _lastWriteWins) = (write, bucket.IsLastWriteWins);
        _quorum = WriteQuorum.Resolve(bucket, write.Options, view.Ring.Nodes.Length);
        StopLagTimer(now);
        var put = NewCoordinator(CausalContext.Empty, TargetsFor(view, _quorum), now);
        put.Start(version, VersionVector.Empty, Record.Empty, now, effects);
        State = new Coordinating(put);
    }

    // Returns the next state, or null if the current one has not ended.
    private WriteState? Transition(Instant now, Effects effects)
    {
        switch (State)
        {
            // A forwarded write is returned to its sender instead, which tries the next candidate.
            case Coordinating({ ShouldMoveOn: true } put, _) when Origin.ReplyTo.IsOwnClient && !HasFailedLocally:
                _localError = put.Outcome;
                _failed = [.. _failed, Node.Self];
                return Route(Write!, now, effects);
            case RequestingDot({ Version: { } version } request):
                return Replicate(version, request.Asked.Count, now, effects);
            case RequestingDot({ IsExhausted: true, Outcome: null } request) when !HasFailedLocally:
                _failed = [.. _failed, .. request.Asked];
                return Route(Write!, now, effects, isLastResort: true);
            case Forwarding({ IsExhausted: true, Outcome: null } forwarder) when !HasFailedLocally:
                _failed = [.. _failed, .. forwarder.Asked];
                return Route(Write!, now, effects, isLastResort: true);
            default:
                return null;
        }
    }

    // Chooses the node that issues the dot, among those that have not failed yet.
    private WriteState Route(PutRequest write, Instant now, Effects effects, bool isLastResort = false)
    {
        var view = Node.View!;
        if (DecodeContext(write, out var context) is { } invalid) return invalid;
        var bucket = view.PropertiesOf(write.Key.Bucket);
        if (delta is not null && bucket.IsLastWriteWins) return new Rejected(new BadRequest(IncrementRequest.NeedsSiblings));
        if (WriteQuorum.Validate(bucket, write.Options) is { } error) return new Rejected(new BadRequest(error.Message));

        var quorum = WriteQuorum.Resolve(bucket, write.Options, view.Ring.Nodes.Length);
        (Write, _quorum, _lastWriteWins) = (write, quorum, bucket.IsLastWriteWins);
        var targets = TargetsFor(view, quorum);
        if (Reserved is { } reserved)
        {
            if (Node.Reaping.Outdates(targets.Partition, reserved))
                return new Rejected(new BadContext("The version was reserved before tombstones were reaped."));
            if (HasFailedLocally || !targets.IsCoordinator(Node.Self))
            {
                StopLagTimer(now);
                var name = reserved.NameFor(context, Expiry.TtlOf(write, bucket));
                var version = new DotReply(Origin.Id, name, Record.Empty, WriteRefusal.None, "");
                return Replicate(version, dotRequests: 0, now, effects);
            }
        }
        else if (HasFailedLocally || !(isLastResort || targets.IsCoordinator(Node.Self) || !Origin.ReplyTo.IsOwnClient))
        {
            List<NodeId> candidates = [.. targets.Coordinators().Where(other => !_failed.Contains(other))];
            if (HasFailedLocally || candidates.Count > 0) return Delegate(context, targets, candidates, now, effects);
        }

        StartLagTimer(now);
        var put = NewCoordinator(context, targets, now);
        put.Start(effects);
        return new Coordinating(put);
    }

    private WriteState Delegate(
        CausalContext context, ReplicaTargets targets, List<NodeId> candidates, Instant now, Effects effects)
    {
        // Prefer the owner that responded first to the read that produced the context (section 5 of the paper),
        // unless that read happened far from here.
        var (view, write, fastest) = (Node.View!, Write!, context.FastestReplica);
        if (targets.ReachablePrimaries > 0 && candidates.Count > 0 && view.WayTo(fastest) <= view.WayTo(candidates[0])
            && candidates.Remove(fastest)) candidates.Insert(0, fastest);
        StopLagTimer(now);
        if (candidates.Count == 0) return new Rejected(_localError!);
        if (delta is not { } increment)
        {
            var request = new DotRequester(
                DotRequest(context, targets.Partition), _quorum.W, candidates, RequestDeadline,
                Node.Settings.ReplicaTimeout + targets.MorePatience);
            request.Start(now, effects);
            return new RequestingDot(request);
        }

        var forwarded =
            new IncrementRequest(write.Key, increment, write.Options) { Update = _update?.ToValue() ?? write.Value };
        var forwarder = new IncrementForwarder(
            Origin.Id, forwarded, _quorum.W, candidates, RequestDeadline, TimeoutFor(targets));
        forwarder.Start(now, effects);
        return new Forwarding(forwarder);
    }

    private WriteState Replicate(DotReply version, int dotRequests, Instant now, Effects effects)
    {
        if (DecodeContext(Write!, out var context) is { } invalid) return invalid;
        var put = NewCoordinator(context, TargetsFor(Node.View!, _quorum), now);
        if (WithKeptExpiry(version.Name) is { } name)
            put.Start(name.Of(context.Vector, Write!.Value), context.Vector.With(name.Claim), version.Record, now, effects);
        else
            put.Start(version.Record, VersionVector.Empty, Record.Empty, now, effects);
        return new Coordinating(put, dotRequests);
    }

    private Rejected? DecodeContext(PutRequest write, out CausalContext context)
    {
        context = CausalContext.Empty;
        return write.Context.IsEmpty || Node.Contexts.Decode(write.Key, write.Context.Span, out context) is not { } error
            ? null
            : new Rejected(new BadContext(error.Message));
    }

    private PutCoordinator NewCoordinator(CausalContext context, ReplicaTargets targets, Instant now)
    {
        var (view, write) = (Node.View!, Write!);
        var bucket = view.PropertiesOf(write.Key.Bucket);
        var ttl = Expiry.TtlOf(write, bucket);
        return new PutCoordinator(
            Origin.Id, write, context, _quorum, _lastWriteWins, targets, Node.Self,
            now, RequestDeadline - now, TimeoutFor(targets), delta, OtherGroup(bucket))
        {
            Ttl = ttl,
            ExpiresAt = KeptExpiry,
            Name = WithKeptExpiry(Reserved?.NameFor(context, ttl)),
            Update = _update,
            HearsNobody = view.HearsNobody,
        };
    }

    private VersionName? WithKeptExpiry(VersionName? name) =>
        name is not null && KeptExpiry is not 0 and var at ? name with { ExpiresAt = at } : name;

    private DotRequest DotRequest(CausalContext context, PartitionId partition) =>
        new(Origin.Id, partition, Write!.Key, context.Vector, context.Timestamp)
        {
            Ttl = Expiry.TtlOf(Write, Node.View!.PropertiesOf(Write.Key.Bucket)),
            Bytes = Bytes,
            LastWriteWins = _lastWriteWins,
            Shows = Write.Options.ReturnBody,
            Update = _update?.ToValue(),
        };

    private TimeSpan TimeoutFor(ReplicaTargets targets) => Node.Settings.TimeoutFor(Bytes) + targets.MorePatience;

    // During a membership change a write must meet its quorum on both rings.
    private WriteGroup? OtherGroup(BucketProperties bucket)
    {
        if (Node.View!.Other is not { } other) return null;
        var quorum = WriteQuorum.Resolve(bucket, Write!.Options, other.Ring.Nodes.Length);
        return new WriteGroup(TargetsFor(other, quorum), quorum);
    }

    // Nodes that failed to coordinate count as unreachable for this request, unless that leaves too few for the
    // quorum: a node that timed out may only be busy.
    private ReplicaTargets TargetsFor(ClusterView view, WriteQuorum quorum)
    {
        var partition = view.Ring.PartitionOf(Write!.Key);
        var left = view.Without(_failed).TargetsOf(partition, quorum.N);
        return _failed.Length == 0 || new WriteGroup(left, quorum).Refusal is null ? left : view.TargetsOf(partition, quorum.N);
    }

    private Stored Acknowledge(PutCoordinator put, Instant now)
    {
        var (record, written) = put.Result;
        var returnsBody = Write!.Options.ReturnBody;
        // An increment or CRDT update did not read the key, so it has no context to return.
        if ((delta is not null && !returnsBody) || _update is not null) return new Stored(ReadOnlyMemory<byte>.Empty, []);
        var context = new CausalContext(returnsBody ? record.Clock : written, Timestamp: record.LatestTimestamp);
        return new Stored(
            Node.Contexts.Encode(Write.Key, context), returnsBody ? record.Visible(_lastWriteWins, now) : [])
        {
            HasFallenBack = put.Outcome is Stored { HasFallenBack: true },
        };
    }
}

/// <summary>A put, or a delete with a context.</summary>
internal sealed class InFlightPut(CoordinatingNode node, RequestOrigin origin, string operation, PutRequest put)
    : InFlightWrite(node, origin, operation, put.Options.Timeout + (put.Options.FallbackTime ?? TimeSpan.Zero))
{
    public override Key Key => put.Key;

    public override void Start(Instant now, Effects effects) => StartWrite(put, now, effects);
}

/// <summary>A write of versions that already have their dots, from a remote cluster or a migration.</summary>
internal sealed class InFlightMerge(CoordinatingNode node, RequestOrigin origin, MergeRequest merge)
    : InFlightWrite(node, origin, "merge", timeout: null)
{
    public override Key Key => merge.Key;

    public override int Bytes => (int)merge.Record.BodyBytes;

    public override void Start(Instant now, Effects effects) =>
        StartMerge(new PutRequest(merge.Key, default, null, PutOptions.None), merge.Record, now, effects);
}
