namespace Dynamo.Core;

/// <summary>One request that this node carries out, from its arrival until nothing is waited for. Each kind is a class of its own.</summary>
/// <remarks>
/// The coordinator gives it what comes in and then lets it <see cref="Advance"/>, which tells the client's answer as soon as
/// there is one. It may stay in the table after that, to repair what is stale or to leave hints.
/// </remarks>
/// <param name="node">The node.</param>
/// <param name="origin">Where the request comes from.</param>
/// <param name="operation">What it is called in counters and traces.</param>
/// <param name="timeout">How long it may take; the node's setting when null.</param>
internal abstract class InFlightRequest(CoordinatingNode node, RequestOrigin origin, string operation, TimeSpan? timeout)
{
    // A data type has many rows to read, so its replicas are taken for silent later.
    private const int RowsTimeoutFactor = 4;

    // Since when it has been in this node's queues; never when it is not.
    private Instant _queuedSince = origin.At;
    private TimeSpan? _lag;

    /// <summary>Where it comes from.</summary>
    public RequestOrigin Origin => origin;

    /// <inheritdoc cref="InFlightRequest(CoordinatingNode, RequestOrigin, string, TimeSpan?)" path="/param[@name='operation']"/>
    public string Operation => operation;

    /// <summary>What is to begin when the node knows the ring to work by; null once it has begun.</summary>
    public ClientRequest? Held { get; private set; }

    /// <summary>When its client is answered at the latest.</summary>
    public Instant Ends { get; private set; }

    /// <summary>Whether its client has been answered.</summary>
    public bool IsAnswered { get; set; }

    /// <summary>Whether it counts as open: unanswered, and no listing.</summary>
    public bool IsOpen { get; set; }

    /// <summary>Whether it was turned away as too much.</summary>
    public bool IsShed { get; set; }

    /// <summary>Whether it began before what the node has last said of itself, see <see cref="RequestsEnded"/>.</summary>
    public bool IsEarlier { get; set; }

    /// <summary>The moment at which it is queued to be told the time.</summary>
    public Instant Queued { get; set; } = Instant.Never;

    /// <summary>Whether it is answered and nothing more is waited for.</summary>
    public bool IsFinished => IsAnswered && IsAtRest;

    /// <summary>When to tell it the time.</summary>
    public Instant Deadline => Held is null ? NextDeadline : Ends;

    /// <summary>The key that it is about; null for a listing.</summary>
    public virtual Key? Key => null;

    /// <summary>Bytes of the value that it writes.</summary>
    public virtual int Bytes => 0;

    /// <summary>The counts asked for, and how many nodes were asked.</summary>
    public virtual RequestTally Tally => default;

    protected CoordinatingNode Node => node;

    /// <summary>Why it could not begin; null when it could.</summary>
    protected Outcome? Refusal { get; set; }

    /// <summary>Whether its machines wait for nothing more.</summary>
    protected virtual bool IsAtRest => true;

    /// <summary>When its machines are to be told the time.</summary>
    protected abstract Instant NextDeadline { get; }

    /// <summary>Sets its end.</summary>
    /// <param name="now">The time.</param>
    /// <param name="remaining">What is left of its time, where another node or an earlier wait has used some; else null.</param>
    public void Limit(Instant now, TimeSpan? remaining) => Ends = now + (remaining ?? timeout ?? node.Settings.RequestTimeout);

    /// <summary>Has it wait until the ring to work by is known.</summary>
    public void Hold(ClientRequest request) => Held = request;

    /// <summary>Ends such a wait; what was waited for.</summary>
    public ClientRequest Release(Instant now)
    {
        var held = Held!;
        Held = null;
        _queuedSince = now;
        return held;
    }

    /// <summary>Begins.</summary>
    public abstract void Start(Instant now, Effects effects);

    /// <summary>Takes an answer to it; one of a stage that is over does nothing.</summary>
    public abstract void OnMessage(NodeId from, Message message, Instant now, Effects effects);

    /// <summary>Tells the time.</summary>
    public abstract void OnTime(Instant now, Effects effects);

    /// <summary>A new view of the cluster.</summary>
    public virtual void OnView(ClusterView view, Instant now, Effects effects)
    {
    }

    /// <summary>Takes the next stage after any input, as long as its client waits.</summary>
    /// <returns>What the client is told; null while that is open.</returns>
    public abstract Outcome? Advance(Instant now, Effects effects);

    /// <summary>What the client is told when the node stops.</summary>
    public virtual Outcome Abandon() => new NotReady($"{node.Self} is stopping.");

    /// <summary>One line for a person who looks at a stuck request.</summary>
    public virtual string Describe() => operation;

    /// <summary>Throws when a rule of a machine is broken.</summary>
    public virtual void CheckInvariants()
    {
    }

    /// <summary>How long it has been in this node's own queues, told once a stage; null when there is nothing to tell.</summary>
    public TimeSpan? TakeLag()
    {
        var lag = _lag;
        _lag = null;
        return lag;
    }

    /// <summary>It has passed this node's own queues.</summary>
    protected void Passed(Instant now)
    {
        if (_queuedSince == Instant.Never) return;
        _lag = now - _queuedSince;
        _queuedSince = Instant.Never;
    }

    /// <summary>It enters this node's own queues, unless it is in them already.</summary>
    protected void Queue(Instant now)
    {
        if (_queuedSince == Instant.Never) _queuedSince = now;
    }

    /// <summary>Begins to read a key; null when the counts asked for cannot be, and <see cref="Refusal"/> says so.</summary>
    /// <param name="key">The key.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="now">The time.</param>
    /// <param name="effects">Receives the questions.</param>
    /// <param name="within">How long it may take, where that is less than the request has left.</param>
    protected GetCoordinator? StartGet(Key key, GetOptions options, Instant now, Effects effects, TimeSpan? within = null)
    {
        var view = node.View!;
        var bucket = view.PropertiesOf(key.Bucket);
        var quorum = ReadQuorum.Resolve(bucket, options, view.Ring.Nodes.Length, out var error);
        if (error.Length > 0)
        {
            Refusal = new BadRequest(error);
            return null;
        }

        var targets = view.TargetsOf(view.Ring.PartitionOf(key), quorum.N);
        var get = new GetCoordinator(
            origin.Id, key, quorum, bucket.IsLastWriteWins, targets, node.Self, now,
            within < Ends - now ? within.Value : Ends - now, (key.IsData ? node.Settings.ReplicaTimeout * RowsTimeoutFactor : node.Settings.ReplicaTimeout) + targets.MorePatience)
        {
            HearsNobody = view.HearsNobody,
        };
        if (!targets.Includes(node.Self)) Passed(now);
        get.Start(effects);
        return get;
    }
}

/// <summary>Where a request comes from.</summary>
/// <param name="Id">This coordinator's number for it.</param>
/// <param name="ReplyTo">Who waits for the answer.</param>
/// <param name="At">When it reached the node.</param>
/// <param name="IsTraced">Whether each answer to it is observed.</param>
internal readonly record struct RequestOrigin(RequestId Id, ReplyAddress ReplyTo, Instant At, bool IsTraced);

/// <summary>The node that carries requests out, as they see it.</summary>
internal sealed class CoordinatingNode(NodeId self, NodeSettings settings, ContextCodec contexts)
{
    /// <summary>The node.</summary>
    public NodeId Self => self;

    /// <summary>Times and limits.</summary>
    public NodeSettings Settings => settings;

    /// <summary>Reads and makes context tokens.</summary>
    public ContextCodec Contexts { get; set; } = contexts;

    /// <summary>The cluster as last seen; no request begins before there is one.</summary>
    public ClusterView? View { get; set; }
}
