using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>Hosts the node's <see cref="Coordinator"/> and routes each outcome to its caller.</summary>
/// <remarks>
/// One actor serves all requests: an actor or FSM per request costs a third of the throughput and doubles p99.
/// Responses are correlated by request id, without Akka's Ask pattern.
/// </remarks>
internal sealed class CoordinatorActor : MachineActor
{
    private readonly Coordinator _coordinator;
    private readonly Dictionary<RequestId, IOutcomeReceiver> _answers = [];

    public CoordinatorActor(NodeWiring wiring)
        : this(wiring, wiring.Machines.CreateCoordinator(wiring.Keys.Contexts))
    {
    }

    private CoordinatorActor(NodeWiring wiring, Coordinator coordinator)
        : base(wiring, coordinator) => _coordinator = coordinator;

    protected override bool OnInput(object message, Instant now)
    {
        switch (message)
        {
            case FromNodeBatch batch:
                foreach (var m in batch.Messages) _coordinator.OnMessage(batch.From, m, now, Effects);
                return true;
            case Ask ask:
                Request(ask, now);
                return true;
            case AskBatch batch:
                foreach (var ask in batch.Requests) Request(ask, now);
                return true;
            case ClusterKeys keys:
                _coordinator.Take(keys.Contexts);
                return true;
            case ReadNextPage read:
                _coordinator.ReadOn(read.Listing.Request, now, Effects);
                return true;
            case CancelNodeListing left:
                _answers.Remove(left.Listing.Request);
                _coordinator.Leave(left.Listing.Request, now, Effects);
                return true;
            default:
                return false;
        }
    }

    protected override void OnStep()
    {
        Wiring.RequestsInFlight = _coordinator.InFlight;
        Wiring.Requests.Limit = _coordinator.DoorLimit;
        Wiring.BackgroundShare = _coordinator.Background.Share;
    }

    protected override void OnReply(RequestId request, Outcome outcome)
    {
        if (!_answers.TryGetValue(request, out var answer)) return;
        if (outcome is not Listing { Last: false }) _answers.Remove(request);
        answer.Complete(outcome);
    }

    protected override void PostStop()
    {
        var last = new Effects();
        _coordinator.Stop(Wiring.Clock.Now, last);
        foreach (var effect in last.List)
            if (effect is Effect.Reply reply) OnReply(reply.Request, reply.Outcome);
        // Requests that never reached the state machine.
        foreach (var answer in _answers.Values) answer.Complete(new NotReady($"{Wiring.Self} is stopping."));
        base.PostStop();
    }

    private void Request(Ask ask, Instant now)
    {
        var arrival = new Arrival(ask.At ?? now, ask.Activity is not null) { HasPassedDoor = ask.Request is not ListRequest };
        var id = _coordinator.Request(ask.Request, now, Effects, arrival);
        _answers[id] = ask.Answer;
        if (ask.Answer is PagesAnswer pages) pages.Request = id;
        Wiring.Telemetry.Follow(id, ask.Activity);
    }
}
