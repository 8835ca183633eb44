namespace Dynamo.Core;

/// <summary>An administrator's request to accept a loss, which <see cref="LossRecovery"/> executes.</summary>
internal sealed class InFlightAcceptLoss(CoordinatingNode node, RequestOrigin origin, AcceptLossRequest request)
    : InFlightRequest(node, origin, "accept_loss", request.Timeout)
{
    private Outcome? _outcome;

    protected override Instant NextDeadline => RequestDeadline;

    public override void Start(Instant now, Effects effects)
    {
        StopLagTimer(now);
        effects.Send(Node.Self, new AcceptLoss(Origin.Id, request.Type, (RequestDeadline - now) * 0.9));
    }

    public override void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        if (from == Node.Self && message is ForwardReply reply) _outcome ??= reply.Outcome;
    }

    public override void OnTime(Instant now, Effects effects)
    {
        if (now >= RequestDeadline) _outcome ??= LossRecovery.NotLoaded(Node.Self);
    }

    public override Outcome? Advance(Instant now, Effects effects) => _outcome;
}
