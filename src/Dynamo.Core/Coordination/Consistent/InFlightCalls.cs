using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>A request on consistent keys, which consists of <see cref="VoterCall"/>s.</summary>
/// <remarks>A call's continuation may run before the method that starts the call returns.</remarks>
internal abstract class InFlightCalls(CoordinatingNode node, RequestOrigin origin, string operation, TimeSpan? timeout)
    : InFlightRequest(node, origin, operation, timeout)
{
    // The sequence numbers of tickets start at 1 and never get this high.
    private const ulong FirstLaterNumber = 1UL << 48;

    private readonly List<VoterCall> _calls = new(1);
    private ulong _started;
    private Instant _timerAt = Instant.Never;
    private Action? _onTimer;

    public CoordinatingNode Coordinator => Node;

    /// <summary>The time of the current step.</summary>
    public Instant Now { get; private set; }

    /// <summary>The effects of the current step.</summary>
    public Effects Effects { get; private set; } = null!;

    /// <summary>Whether the request changes no value.</summary>
    public abstract bool IsReadOnly { get; }

    /// <inheritdoc cref="ScanRequest.AbortsUncaptured"/>
    public virtual bool AbortsUncaptured => false;

    /// <summary>Whether the request is a transaction whose values are small enough for batches.</summary>
    public virtual bool HasSmallIntents => false;

    /// <summary>The number of owners of the latest call's key.</summary>
    public int Owners { get; set; }

    public int MessagesSent { get; set; }

    public override RequestTally Tally =>
        new(Owners, IsReadOnly ? Majority : 0, IsReadOnly ? 0 : Majority, MessagesSent, 0);

    protected int Majority => (Owners / 2) + 1;

    /// <summary>The client's outcome, once it is known. Calls may continue after it.</summary>
    protected Outcome? Result { get; set; }

    protected override bool IsIdle => _calls.Count == 0;

    protected override Instant NextDeadline
    {
        get
        {
            var deadline = _timerAt;
            foreach (var call in _calls) deadline = Instant.Min(deadline, call.Deadline);
            return deadline;
        }
    }

    /// <summary>Returns whether a call to a voter is in flight.</summary>
    public virtual bool IsCalling(NodeId voter) => _calls.Exists(call => call.IsCalling(voter));

    /// <summary>Starts a call that fails at the request's deadline.</summary>
    public void Call(Key key, ConsistentOperation call, Action<CallResult> then) => Call(key, call, RequestDeadline, then);

    /// <summary>Starts a call that gets a whole timeout, even if the client's is used up.</summary>
    public void CallWithOwnTimeout(Key key, ConsistentOperation call, Action<CallResult> then) =>
        Call(key, call, Now + Node.Settings.RequestTimeout, then);

    /// <summary>Works like <see cref="CallWithOwnTimeout"/>, and prefers an owner for its rounds.</summary>
    public void CallAt(NodeId proposer, Key key, ConsistentOperation call, Action<CallResult> then) =>
        Call(key, call, Now + Node.Settings.RequestTimeout, then, proposer);

    public void OnCallEnded(VoterCall call) => _calls.Remove(call);

    public sealed override void Start(Instant now, Effects effects)
    {
        BeginStep(now, effects);
        StopLagTimer(now);
        Begin();
    }

    public override void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        BeginStep(now, effects);
        if (message is not ConsistentReply reply) return;
        for (var i = 0; i < _calls.Count; i++)
        {
            if (!_calls[i].Expects(from, reply)) continue;
            _calls[i].OnReply(from, reply);
            return;
        }
    }

    public override void OnTime(Instant now, Effects effects)
    {
        BeginStep(now, effects);
        foreach (var call in _calls.ToArray()) call.OnTime();
        if (now < _timerAt) return;
        _timerAt = Instant.Never;
        _onTimer!();
    }

    public override void OnView(ClusterView view, Instant now, Effects effects)
    {
        BeginStep(now, effects);
        foreach (var call in _calls.ToArray()) call.OnView(view);
    }

    public virtual void OnDisconnected(NodeId voter, Instant now, Effects effects)
    {
        BeginStep(now, effects);
        foreach (var call in _calls.ToArray()) call.OnDisconnected(voter);
    }

    public override Outcome? Advance(Instant now, Effects effects) => Result;

    public override Outcome Abandon() =>
        _calls.Find(static call => call.IsWriting)?.Failure(mayTakeEffect: true) ?? base.Abandon();

    public override string Describe() => $"consistent {Operation}: {string.Join(", ", _calls.Take(3))}";

    /// <summary>Starts the first calls, or sets <see cref="Result"/>.</summary>
    protected abstract void Begin();

    protected void BeginStep(Instant now, Effects effects)
    {
        Now = now;
        Effects = effects;
    }

    /// <summary>Sets the request's only timer.</summary>
    protected void WakeAt(Instant at, Action action)
    {
        _timerAt = at;
        _onTimer = action;
    }

    /// <summary>Returns the outcome for a request whose time is up and that has written nothing.</summary>
    protected TimedOut Timeout() => new(IsReadOnly ? QuorumKind.PR : QuorumKind.PW, Majority, 0);

    private void Call(
        Key key, ConsistentOperation call, Instant deadline, Action<CallResult> then, NodeId proposer = default)
    {
        if (Now >= deadline)
        {
            then(CallResult.Of(Timeout()));
            return;
        }

        var number = _started == 0 ? 0 : FirstLaterNumber + _started;
        var started = new VoterCall(this, number, key, call, deadline, then, proposer);
        _started++;
        _calls.Add(started);
        started.StartPass();
    }
}

/// <summary>Waits for a number of parallel steps, and then reports the first failure among them, or null.</summary>
internal sealed class ParallelSteps
{
    private readonly Action<Outcome?> _then;
    private Outcome? _failure;
    private int _remaining;

    private ParallelSteps(int count, Action<Outcome?> then)
    {
        _remaining = count;
        _then = then;
    }

    /// <summary>Starts the steps with the numbers 0 to <paramref name="count"/> - 1. Each must call its action once.</summary>
    public static void Run(int count, Action<int, Action<Outcome?>> start, Action<Outcome?> then)
    {
        if (count == 0) then(null);
        Action<Outcome?> onEnded = new ParallelSteps(count, then).OnEnded;
        for (var i = 0; i < count; i++) start(i, onEnded);
    }

    private void OnEnded(Outcome? failure)
    {
        _failure ??= failure;
        if (--_remaining == 0) _then(_failure);
    }
}
