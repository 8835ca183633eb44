namespace Dynamo.Core;

/// <summary>An administrator's request to accept a loss, which <see cref="LossRecovery"/> executes.</summary>
/// <remarks>A loss can remove pages of change logs, so it gives the type a new <see cref="LogExtent.Generation"/>.</remarks>
internal sealed class InFlightAcceptLoss(CoordinatingNode node, RequestOrigin origin, AcceptLossRequest request)
    : InFlightCalls(node, origin, "accept_loss", request.Timeout)
{
    private bool _isRecovered;

    public override bool IsReadOnly => false;

    public override void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        base.OnMessage(from, message, now, effects);
        if (from != Node.Self || message is not ForwardReply reply || _isRecovered) return;
        _isRecovered = true;
        if (reply.Outcome is not Stored { Version: not 0 and var generation } || Node.View!.FormatLevel < LogId.Level)
        {
            Result ??= reply.Outcome;
            return;
        }

        var body = new WireWriter();
        body.Signed(generation);
        var write = new ConsistentOperation(OperationKind.Write, Value: new Value { Body = body.WrittenMemory });
        Call(LogShard.GenerationKey(request.Type), write, result => Result ??= result.Failure is null
            ? new Stored(ReadOnlyMemory<byte>.Empty, [])
            : new NotReady($"The change logs of {request.Type} have not been reset yet. Repeat the request."));
    }

    protected override void Begin()
    {
        Effects.Send(Node.Self, new AcceptLoss(Origin.Id, request.Type, (RequestDeadline - Now) * 0.9));
        WakeAt(RequestDeadline, () => Result ??= LossRecovery.NotLoaded(Node.Self));
    }
}
