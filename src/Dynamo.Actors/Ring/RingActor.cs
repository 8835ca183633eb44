using System.Collections.Immutable;
using Akka.Actor;
using Dynamo.Core;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>What this node knows of its cluster, and everybody's view of it: Core's <see cref="RingKeeper"/>.</summary>
internal sealed class RingActor : MachineActor
{
    private readonly RingKeeper _ring;
    private readonly TaskCompletionSource _ready;
    private readonly Dictionary<RequestId, TaskCompletionSource<string>> _setting = [];

    /// <summary>A ring as the node's store remembers it.</summary>
    /// <param name="wiring">The node.</param>
    /// <param name="ready">Ends when the first view is out, or with <see cref="DynamoStartException"/>.</param>
    public RingActor(NodeWiring wiring, TaskCompletionSource ready)
        : this(wiring, ready, Recall(wiring, ready))
    {
    }

    private RingActor(NodeWiring wiring, TaskCompletionSource ready, RingKeeper ring)
        : base(wiring, ring) => (_ready, _ring) = (ready, ring);

    protected override void PreStart()
    {
        // The membership may have something to say to this very node, before whoever makes this actor knows its reference.
        Wiring.RingActor = Self;
        base.PreStart();
        _ready.TrySetResult();
    }

    protected override void OnStartFailed(StoreFailedException fault) => GiveUp(_ready, fault);

    protected override bool OnInput(object message, Instant now)
    {
        switch (message)
        {
            case Heard heard:
                _ring.OnHeard(heard.Node, Effects);
                return true;
            case ClusterVerdict verdict:
                _ring.OnVerdict(verdict.Node, verdict.Verdict, Effects);
                return true;
            case Unaccepted unaccepted:
                OnRefusal(unaccepted.Refusal);
                return true;
            case SetProperties set:
                _setting.Add(_ring.Set(set.Bucket, set.Properties), set.Done);
                return true;
            case AskMembership ask:
                ask.Answer(_ring, Effects);
                return true;
            default:
                return false;
        }
    }

    protected override void OnReply(RequestId request, Outcome outcome)
    {
        if (_setting.Remove(request, out var done)) done.TrySetResult(outcome is NotReady { Reason: var why } ? why : "");
    }

    protected override void OnStartOver(IReadOnlyList<StoreChange> first)
    {
        Wiring.Log(EventLevel.Warning, EventNames.StartsOver, "dynamo.ring", _ring.Membership.State.Absence);
        Wiring.StartsOver.TrySetResult(first);
    }

    private static RingKeeper Recall(NodeWiring wiring, TaskCompletionSource ready)
    {
        try
        {
            return wiring.Machines.Ring();
        }
        catch (StoreFailedException fault)
        {
            GiveUp(ready, fault);
            throw;
        }
    }

    // Whoever waits for the start would wait for ever.
    private static void GiveUp(TaskCompletionSource ready, StoreFailedException fault) =>
        ready.TrySetException(new DynamoStartException($"The store cannot be read: {fault.Message}"));

    private void OnRefusal(string refusal)
    {
        var before = _ring.Refusal;
        _ring.OnRefusal(refusal, Effects);
        if (_ring.Membership.State.Absence.Length > 0 || (refusal.Length > 0) == (before.Length > 0)) return;
        if (refusal.Length > 0) Wiring.Log(EventLevel.Warning, EventNames.NotAccepted, "dynamo.ring", $"{refusal} It takes no requests.");
        else Wiring.Log(EventLevel.Info, EventNames.NotAccepted, "dynamo.ring", $"{Wiring.Self} is accepted, and takes requests again.");
    }
}

/// <summary>A question about the membership, asked on the ring actor's thread.</summary>
/// <param name="Answer">Looks and acts.</param>
internal sealed record AskMembership(Action<RingKeeper, Effects> Answer) : INoSerializationVerificationNeeded;

/// <summary>The membership as one node knows it at one moment.</summary>
/// <param name="History">Everything ever committed.</param>
/// <param name="Rings">Which rings the node works by.</param>
/// <param name="Standings">How far each node has come, as far as this one knows.</param>
/// <param name="Staged">What was asked for at this node and not committed yet.</param>
public sealed record MembershipNow(
    MembershipHistory History, RingState Rings, ImmutableArray<Standing> Standings, ImmutableArray<MembershipChange> Staged)
{
    internal static MembershipNow Of(RingKeeper ring) =>
        new(ring.Membership.History, ring.Membership.State, [.. ring.Membership.Standings], ring.Membership.StagedBy(ring.View));
}
