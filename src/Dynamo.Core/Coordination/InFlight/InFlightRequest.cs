using Dynamo.Core.Consensus;
using Dynamo.Core.Membership;

namespace Dynamo.Core.Coordination;

/// <summary>A request that this node is coordinating, from its arrival until it expects no more responses.</summary>
/// <remarks>
/// The coordinator passes it each input and then calls <see cref="Advance"/>, which returns the client's outcome once
/// it is known. The request may stay in flight after that, for read repair or to store hints.
/// A null timeout selects the node's default. The operation name appears in metrics and traces.
/// </remarks>
internal abstract class InFlightRequest(CoordinatingNode node, RequestOrigin origin, string operation, TimeSpan? timeout)
{
    // A CRDT may have many rows to read, so its replica timeout is longer.
    private const int RowsTimeoutFactor = 4;

    // The time at which the request entered this node's queues, or Never if it is not in them.
    private Instant _queuedSince = origin.At;
    private TimeSpan? _lag;

    public RequestOrigin Origin => origin;

    /// <summary>The operation's name in metrics and traces.</summary>
    public string Operation => operation;

    public TimeSpan? RequestedTimeout => timeout;

    /// <summary>The request while it waits for the node to confirm the current ring, otherwise null.</summary>
    public ClientRequest? HeldRequest { get; private set; }

    /// <summary>The time at which the request times out.</summary>
    public Instant RequestDeadline { get; private set; }

    public bool HasResponded { get; set; }

    /// <summary>Whether the request counts towards the admission limit: it is unanswered and not a listing.</summary>
    public bool IsOpen { get; set; }

    /// <summary>Whether admission control rejected the request.</summary>
    public bool IsShed { get; set; }

    /// <summary>Whether the request started before the latest ring state; see <see cref="RequestsEnded"/>.</summary>
    public bool PredatesRingState { get; set; }

    /// <summary>The time of the request's earliest entry in the coordinator's timer queue.</summary>
    public Instant ScheduledTimer { get; set; } = Instant.Never;

    public bool IsFinished => HasResponded && IsIdle;

    /// <summary>The time at which to call <see cref="OnTime"/>.</summary>
    public Instant Deadline => HeldRequest is null ? NextDeadline : RequestDeadline;

    /// <summary>The key, or null for a listing or index query.</summary>
    public virtual Key? Key => null;

    /// <summary>The size of the value being written.</summary>
    public virtual int Bytes => 0;

    /// <summary>The quorum sizes and the number of nodes contacted, for telemetry.</summary>
    public virtual RequestTally Tally => default;

    protected CoordinatingNode Node => node;

    /// <summary>The error that prevented the request from starting, or null.</summary>
    protected Outcome? Rejection { get; set; }

    /// <summary>Whether the request's state machines expect no more responses.</summary>
    protected virtual bool IsIdle => true;

    /// <summary>The earliest deadline of the request's state machines.</summary>
    protected abstract Instant NextDeadline { get; }

    /// <summary>Sets <see cref="RequestDeadline"/> from the remaining time if some was used up, or else the timeout.</summary>
    public void SetDeadline(Instant now, TimeSpan? remaining) => RequestDeadline = now + (remaining ?? timeout ?? node.Settings.RequestTimeout);

    /// <summary>Holds the request until the node has confirmed the current ring.</summary>
    public void Hold(ClientRequest request) => HeldRequest = request;

    /// <summary>Stops holding the request and returns it.</summary>
    public ClientRequest Release(Instant now)
    {
        var held = HeldRequest!;
        HeldRequest = null;
        _queuedSince = now;
        return held;
    }

    public abstract void Start(Instant now, Effects effects);

    /// <summary>Handles a response. Responses for an earlier state are ignored.</summary>
    public abstract void OnMessage(NodeId from, Message message, Instant now, Effects effects);

    public abstract void OnTime(Instant now, Effects effects);

    public virtual void OnView(ClusterView view, Instant now, Effects effects)
    {
    }

    /// <summary>Makes any state transitions that are due. Called after every input while the client waits.</summary>
    /// <returns>The client's outcome, or null while it is undecided.</returns>
    public abstract Outcome? Advance(Instant now, Effects effects);

    /// <summary>Returns the client's outcome when the node shuts down.</summary>
    public virtual Outcome Abandon() => new NotReady($"{node.Self} is stopping.");

    /// <summary>Returns a one-line description for diagnosing a stuck request.</summary>
    public virtual string Describe() => operation;

    public virtual void CheckInvariants()
    {
    }

    /// <summary>Returns and clears the latest measured queueing delay, or null if there is none.</summary>
    public TimeSpan? TakeLag()
    {
        var lag = _lag;
        _lag = null;
        return lag;
    }

    /// <summary>Ends the measurement of the time spent in this node's queues.</summary>
    protected void StopLagTimer(Instant now)
    {
        if (_queuedSince == Instant.Never) return;
        _lag = now - _queuedSince;
        _queuedSince = Instant.Never;
    }

    /// <summary>Starts measuring the time spent in this node's queues, unless that is already running.</summary>
    protected void StartLagTimer(Instant now)
    {
        if (_queuedSince == Instant.Never) _queuedSince = now;
    }

    /// <summary>Starts a get, or sets <see cref="Rejection"/> and returns null if its quorum is invalid.</summary>
    /// <remarks><paramref name="within"/> optionally limits the get to less than the remaining time.</remarks>
    protected GetCoordinator? StartGet(Key key, GetOptions options, Instant now, Effects effects, TimeSpan? within = null)
    {
        var view = node.View!;
        var bucket = view.PropertiesOf(key.Bucket);
        var quorum = ReadQuorum.Resolve(bucket, options, view.Ring.Nodes.Length);
        if (ReadQuorum.Validate(bucket, options) is { } error)
        {
            Rejection = new BadRequest(error.Message);
            return null;
        }

        var targets = view.TargetsOf(view.Ring.PartitionOf(key), quorum.N);
        var remaining = within < RequestDeadline - now ? within.Value : RequestDeadline - now;
        var replicaTimeout = key.IsData ? node.Settings.ReplicaTimeout * RowsTimeoutFactor : node.Settings.ReplicaTimeout;
        var get = new GetCoordinator(
            origin.Id, key, quorum, bucket.IsLastWriteWins, targets, node.Self, now, remaining, replicaTimeout + targets.MorePatience)
        {
            HearsNobody = view.HearsNobody,
        };
        if (!targets.Includes(node.Self)) StopLagTimer(now);
        get.Start(effects);
        return get;
    }
}

/// <summary>The origin of a request.</summary>
/// <param name="Id">The request's id at this coordinator.</param>
/// <param name="ReplyTo">The destination of the response.</param>
/// <param name="At">The time at which the request reached the node.</param>
/// <param name="IsTraced">Whether each replica response is reported as a trace event.</param>
internal readonly record struct RequestOrigin(RequestId Id, ReplyAddress ReplyTo, Instant At, bool IsTraced);

/// <summary>The node state that all requests in flight share.</summary>
internal sealed class CoordinatingNode(NodeId self, NodeSettings settings, ContextCodec contexts)
{
    public NodeId Self => self;

    public NodeSettings Settings => settings;

    public ContextCodec Contexts { get; set; } = contexts;

    /// <summary>The source of tickets for consistent writes.</summary>
    public required TicketIssuer Tickets { get; init; }

    public required TransactionSessions Transactions { get; init; }

    public VoterAvailability Voters => field ??= new VoterAvailability(this);

    public Publishers Publishers => field ??= new Publishers(this);

    public DecodedPages DecodedPages => field ??= new DecodedPages();

    public ContendedKeys Contended { get; } = new();

    public KnownEras Eras { get; } = new();

    public ReapHorizon Reaping { get; } = new();

    /// <inheritdoc cref="Coordinator.Open"/>
    public int Open { get; set; }

    /// <summary>The number of bucket scans that have yet to respond.</summary>
    public int OpenScans { get; set; }

    /// <summary>The latest cluster view. No request starts while it is null.</summary>
    public ClusterView? View { get; set; }
}
