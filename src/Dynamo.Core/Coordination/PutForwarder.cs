namespace Dynamo.Core;

/// <summary>The state machine that forwards a write to another coordinator, trying each candidate in turn.</summary>
/// <remarks>
/// A candidate that has accepted a put is waited for, since trying another could write twice. The next one is tried
/// only if it becomes unreachable, and then both writes may appear as siblings with the same value.
/// A duplicate increment would count twice, so an increment is sent only to a node that has issued a ticket for it
/// (<see cref="ForwardIncrement"/>). After that no other node is tried unless that node declines, and no response
/// ends as a timeout that may take effect.
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.5 and 6.4.
/// </remarks>
public sealed class PutForwarder
{
    private readonly RequestId _id;
    private readonly PutRequest _request;
    private readonly int _needed;
    private readonly Queue<NodeId> _candidates;
    private readonly Instant _deadline;
    private readonly TimeSpan _acceptTimeout;
    private readonly long? _increment;
    private Instant _acceptDeadline;
    private NodeId _current;
    private ForwardState _state = ForwardState.Offered;
    private Overloaded? _overload;
    private int _answered;

    /// <summary>A put that has not been handed to anybody yet.</summary>
    /// <param name="id">This node's number for it.</param>
    /// <param name="request">The request.</param>
    /// <param name="needed">W, for the outcome when nobody answers.</param>
    /// <param name="candidates">Who may coordinate, best first; this node not among them.</param>
    /// <param name="now">The time.</param>
    /// <param name="timeout">How long the request may take.</param>
    /// <param name="acceptTimeout">How long a candidate may take to say that it accepts.</param>
    /// <param name="increment">What is to be added to a counter, when it is that rather than a put.</param>
    public PutForwarder(
        RequestId id, PutRequest request, int needed, IEnumerable<NodeId> candidates,
        Instant now, TimeSpan timeout, TimeSpan acceptTimeout, long? increment = null)
    {
        _id = id;
        _request = request;
        _needed = needed;
        _candidates = new Queue<NodeId>(candidates);
        _deadline = now + timeout;
        _acceptTimeout = acceptTimeout;
        _increment = increment;
        _acceptDeadline = Instant.Never;
    }

    private enum ForwardState
    {
        /// <summary>Waiting for the current candidate to accept the put, or to issue a ticket for the increment.</summary>
        Offered,

        /// <summary>The current candidate is coordinating the put.</summary>
        Accepted,

        /// <summary>The increment has been sent with the current candidate's ticket.</summary>
        IncrementSent,

        /// <summary>No candidate is left. One that timed out may still respond.</summary>
        Exhausted,

        /// <summary>Final: the write has an outcome.</summary>
        Finished,
    }

    /// <summary>The outcome of the write, or null while it is undecided.</summary>
    public Outcome? Outcome { get; private set; }

    /// <summary>Whether every candidate has timed out or declined, so that this node may coordinate as a fallback.</summary>
    public bool IsExhausted => _state == ForwardState.Exhausted || (_state == ForwardState.Finished && _current.IsNone);

    /// <summary>Those asked so far.</summary>
    public List<NodeId> Asked { get; } = [];

    /// <summary>When to call <see cref="OnTime"/>; calling it earlier does nothing.</summary>
    public Instant Deadline => _state == ForwardState.Finished ? Instant.Never : Instant.Min(_acceptDeadline, _deadline);

    /// <summary>Hands the put to the best candidate.</summary>
    public void Start(Instant now, Effects effects) => TryNext(now, effects);

    /// <summary>A node says that it coordinates the put.</summary>
    public void OnAccepted(NodeId from)
    {
        if (_state != ForwardState.Offered || from != _current) return;
        _state = ForwardState.Accepted;
        _acceptDeadline = Instant.Never;
    }

    /// <summary>A node lets the increment be handed to it; only the one asked last gets it, and only once.</summary>
    public void OnTicket(NodeId from, ulong ticket, Instant now, Effects effects)
    {
        if (_state != ForwardState.Offered || _increment is null || from != _current || now >= _deadline) return;
        _state = ForwardState.IncrementSent;
        _acceptDeadline = Instant.Never;
        effects.Send(from, Increment(ticket, now));
    }

    /// <summary>A node says how the put ended; the first to say so, whoever it is, is believed.</summary>
    public void OnReply(NodeId from, Outcome outcome, Instant now, Effects effects)
    {
        if (_state == ForwardState.Finished) return;
        // A node that could not begin says so with nothing written, so the next one may be tried without harm. Said twice,
        // it is not the word of the one that is being tried now.
        if (outcome is not (NotReady or Overloaded))
        {
            Finish(outcome);
        }
        else if (from == _current)
        {
            _answered++;
            if (outcome is Overloaded overload) _overload = overload;
            TryNext(now, effects);
        }
    }

    /// <summary>The view changed: an accepting node that has become unreachable is given up.</summary>
    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        if (_state == ForwardState.Accepted && !view.IsReachable(_current)) TryNext(now, effects);
    }

    /// <summary>Tells the time.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (_state == ForwardState.Finished) return;
        var may = _increment is null ? Asked.Count > 0 : _state == ForwardState.IncrementSent;
        if (now >= _deadline) Finish(new TimedOut(QuorumKind.W, _needed, 0, MayTakeEffect: may));
        else if (now >= _acceptDeadline) TryNext(now, effects);
    }

    private void TryNext(Instant now, Effects effects)
    {
        if (!_candidates.TryDequeue(out _current))
        {
            _acceptDeadline = Instant.Never;
            _state = ForwardState.Exhausted;
            // Writing a hint for an overloaded owner would add work for both nodes.
            if (_overload is not null && _answered == Asked.Count) Finish(_overload);
            return;
        }

        _state = ForwardState.Offered;
        Asked.Add(_current);
        _acceptDeadline = now + _acceptTimeout;
        effects.Observe(new Observation.Forwarded(_id, _current));
        effects.Send(
            _current, _increment is null ? new ForwardPut(_id, _request, _deadline - now) : Increment(ticket: 0, now));
    }

    private void Finish(Outcome outcome) => (_state, Outcome) = (ForwardState.Finished, outcome);

    private ForwardIncrement Increment(ulong ticket, Instant now) =>
        new(_id, ticket, new IncrementRequest(_request.Key, _increment!.Value, _request.Options) { Update = _request.Value }, _deadline - now);
}

/// <summary>The permissions to hand an increment to this node, each good for one handing over in this run of the node.</summary>
/// <remarks>
/// A put that arrives twice makes two siblings of one value, an increment counts twice, and <see cref="RecentForwards"/>
/// is not enough to prevent that: it forgets what is long ago, and all of it when the node restarts. A ticket is
/// used up when the increment is taken and dies with the process; what comes with a ticket that is not known is not taken.
/// Losing one only costs an answer.
/// </remarks>
internal sealed class IncrementTickets(ulong entropy)
{
    /// <summary>How many may be out; an older one is no longer good.</summary>
    private const int Limit = 8192;

    private readonly SortedSet<ulong> _open = [];
    private readonly Queue<ulong> _order = new();
    private ulong _last = entropy;

    /// <summary>A new ticket, never 0.</summary>
    public ulong Issue()
    {
        if (++_last == 0) _last = 1;
        if (_order.Count == Limit) _open.Remove(_order.Dequeue());
        _order.Enqueue(_last);
        _open.Add(_last);
        return _last;
    }

    /// <summary>Uses a ticket up; false when it is not, or no longer, good.</summary>
    public bool TryUse(ulong ticket) => _open.Remove(ticket);
}

/// <summary>Forwarded puts seen lately, so that a message delivered twice is not written twice.</summary>
/// <remarks>They are forgotten by number, not by time: a clock that jumps must not make an old message a new one.</remarks>
internal sealed class RecentForwards
{
    /// <summary>How many are remembered.</summary>
    private const int Limit = 8192;

    private readonly Dictionary<ReplyAddress, Outcome?> _seen = [];
    private readonly Queue<ReplyAddress> _order = new();

    /// <summary>What is known of a forwarded put.</summary>
    public enum State
    {
        New,
        InFlight,
        Ended,
    }

    /// <summary>Notes a forwarded put and says whether it was noted before.</summary>
    public State Seen(ReplyAddress address, out Outcome? outcome)
    {
        if (_seen.TryGetValue(address, out outcome)) return outcome is null ? State.InFlight : State.Ended;
        if (_order.Count == Limit) _seen.Remove(_order.Dequeue());
        _seen.Add(address, null);
        _order.Enqueue(address);
        return State.New;
    }

    /// <summary>Notes how it ended, for whoever asks again.</summary>
    public void Ended(ReplyAddress address, Outcome outcome)
    {
        if (_seen.ContainsKey(address)) _seen[address] = outcome;
    }
}
