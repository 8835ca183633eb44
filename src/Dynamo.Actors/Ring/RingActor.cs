using System.Collections.Immutable;
using Akka.Actor;
using Dynamo.Core;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>Hosts <see cref="ClusterViewManager"/>, which maintains the membership and publishes the cluster view.</summary>
internal sealed class RingActor : MachineActor
{
    private readonly ClusterViewManager _ring;
    private readonly TaskCompletionSource _ready;
    private readonly Dictionary<RequestId, TaskCompletionSource<string>> _pendingUpdates = [];

    /// <summary>Loads the ring from the store.</summary>
    /// <remarks><c>ready</c> completes with the first view, or fails with <see cref="DynamoStartException"/>.</remarks>
    public RingActor(NodeWiring wiring, TaskCompletionSource ready)
        : this(wiring, ready, LoadRing(wiring, ready))
    {
    }

    private RingActor(NodeWiring wiring, TaskCompletionSource ready, ClusterViewManager ring)
        : base(wiring, ring) => (_ready, _ring) = (ready, ring);

    protected override void PreStart()
    {
        // Starting may send a message to this actor before its parent has stored the reference.
        Wiring.RingActor = Self;
        base.PreStart();
        _ready.TrySetResult();
    }

    protected override void OnStartFailed(StoreFailedException fault) => FailStartup(_ready, fault);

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
            case AcceptanceChanged unaccepted:
                OnRefusal(unaccepted.Refusal);
                return true;
            case SetProperties set:
                _pendingUpdates.Add(_ring.Set(set.Bucket, set.Properties), set.Done);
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
        if (_pendingUpdates.Remove(request, out var done)) done.TrySetResult(outcome is NotReady { Reason: var reason } ? reason : "");
    }

    protected override void OnStartOver(IReadOnlyList<StoreChange> first)
    {
        Wiring.Log(EventLevel.Warning, EventNames.StartsOver, "dynamo.ring", _ring.Membership.State.Absence);
        Wiring.StartsOver.TrySetResult(first);
    }

    private static ClusterViewManager LoadRing(NodeWiring wiring, TaskCompletionSource ready)
    {
        try
        {
            return wiring.Machines.CreateViewManager();
        }
        catch (StoreFailedException fault)
        {
            FailStartup(ready, fault);
            throw;
        }
    }

    private static void FailStartup(TaskCompletionSource ready, StoreFailedException fault) =>
        ready.TrySetException(new DynamoStartException($"The store cannot be read: {fault.Message}"));

    private void OnRefusal(string rejection)
    {
        var before = _ring.Rejection;
        _ring.OnRejection(rejection, Effects);
        if (_ring.Membership.State.Absence.Length > 0 || (rejection.Length > 0) == (before.Length > 0)) return;
        if (rejection.Length > 0) Wiring.Log(EventLevel.Warning, EventNames.NotAccepted, "dynamo.ring", $"{rejection} The node rejects requests.");
        else Wiring.Log(EventLevel.Info, EventNames.NotAccepted, "dynamo.ring", $"{Wiring.Self} is accepted, and takes requests again.");
    }
}

/// <summary>A callback that reads or changes the membership on the ring actor's thread.</summary>
internal sealed record AskMembership(Action<ClusterViewManager, Effects> Answer) : INoSerializationVerificationNeeded;

/// <summary>A snapshot of one node's view of the membership.</summary>
/// <param name="History">All committed changes.</param>
/// <param name="Rings">The settled ring and any pending one.</param>
/// <param name="Standings">The last known status of each member.</param>
/// <param name="Staged">The changes staged on this node and not yet committed.</param>
public sealed record MembershipNow(
    MembershipHistory History, RingState Rings, ImmutableArray<Standing> Standings, ImmutableArray<MembershipChange> Staged)
{
    internal static MembershipNow Of(ClusterViewManager ring) =>
        new(ring.Membership.History, ring.Membership.State, [.. ring.Membership.Standings], ring.Membership.StagedBy(ring.View));
}
