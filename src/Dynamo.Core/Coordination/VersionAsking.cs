namespace Dynamo.Core;

/// <summary>The state machine that requests a dot for a put from the key's owners, trying each in turn.</summary>
/// <remarks>
/// Nothing is written meanwhile, so the put cannot be written twice: the first dot is used and later ones are ignored.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.4. Differs: the paper forwards the whole put to an owner.
/// </remarks>
public sealed class VersionAsking
{
    private readonly VersionAsk _ask;
    private readonly int _needed;
    private readonly Queue<NodeId> _candidates;
    private readonly Instant _deadline;
    private readonly TimeSpan _patience;
    private Instant _nextAt = Instant.Never;
    private NodeId _current;
    private Overloaded? _overload;
    private int _answered;
    private DotRequestState _state = DotRequestState.Requesting;

    /// <summary>A question that nobody has been asked yet.</summary>
    /// <param name="ask">The question.</param>
    /// <param name="needed">W, for the outcome when nobody answers.</param>
    /// <param name="candidates">Whom to ask, best first; this node not among them.</param>
    /// <param name="deadline">When the request ends.</param>
    /// <param name="patience">How long one may be silent before the next is asked.</param>
    public VersionAsking(VersionAsk ask, int needed, IEnumerable<NodeId> candidates, Instant deadline, TimeSpan patience)
    {
        _ask = ask;
        _needed = needed;
        _candidates = new Queue<NodeId>(candidates);
        _deadline = deadline;
        _patience = patience;
    }

    private enum DotRequestState
    {
        /// <summary>Waiting for the current candidate.</summary>
        Requesting,

        /// <summary>No candidate is left. One that timed out may still respond.</summary>
        Exhausted,

        /// <summary>Final: an owner has issued the dot.</summary>
        Issued,

        /// <summary>Final: the put has failed without writing anything.</summary>
        Failed,
    }

    /// <summary>The response with the dot, or null while there is none.</summary>
    public VersionReply? Version { get; private set; }

    /// <summary>How the put ends where nothing can be written; null otherwise.</summary>
    public Outcome? Outcome { get; private set; }

    /// <summary>Whether every candidate has timed out or declined.</summary>
    public bool IsExhausted => _state == DotRequestState.Exhausted || (IsOver && _current.IsNone);

    /// <summary>Those asked so far.</summary>
    public List<NodeId> Asked { get; } = [];

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline => IsOver ? Instant.Never : Instant.Min(_nextAt, _deadline);

    private bool IsOver => _state is DotRequestState.Issued or DotRequestState.Failed;

    /// <summary>Asks the best candidate.</summary>
    public void Start(Instant now, Effects effects) => AskNext(now, effects);

    /// <summary>Takes an answer, of whomever was asked.</summary>
    public void OnReply(NodeId from, VersionReply reply, Instant now, Effects effects)
    {
        if (IsOver) return;
        switch (reply.Refusal)
        {
            case WriteRefusal.None:
                (_state, Version) = (DotRequestState.Issued, reply);
                return;
            case WriteRefusal.TooManySiblings or WriteRefusal.TooLarge:
                Fail(new TooLarge(reply.Reason));
                return;
            case WriteRefusal.Overloaded:
                _overload = new Overloaded(reply.Reason);
                break;
        }

        if (from != _current) return;
        _answered++;
        AskNext(now, effects);
    }

    /// <summary>The view changed: who has become unreachable is not waited for.</summary>
    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        if (!IsOver && !view.IsReachable(_current)) AskNext(now, effects);
    }

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (IsOver) return;
        if (now >= _deadline) Fail(new TimedOut(QuorumKind.W, _needed, 0, MayTakeEffect: false));
        else if (now >= _nextAt) AskNext(now, effects);
    }

    private void Fail(Outcome outcome) => (_state, Outcome) = (DotRequestState.Failed, outcome);

    private void AskNext(Instant now, Effects effects)
    {
        if (!_candidates.TryDequeue(out _current))
        {
            (_state, _nextAt) = (DotRequestState.Exhausted, Instant.Never);
            // Writing a hint for an overloaded owner would add work for both nodes.
            if (_overload is not null && _answered == Asked.Count) Fail(_overload);
            return;
        }

        Asked.Add(_current);
        _nextAt = now + _patience;
        effects.Observe(new Observation.Forwarded(_ask.Id, _current));
        effects.Send(_current, _ask);
    }
}
