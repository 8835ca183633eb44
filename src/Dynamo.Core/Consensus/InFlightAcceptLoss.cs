namespace Dynamo.Core;

/// <summary>An administrator's request to accept a loss, which <see cref="LossRecovery"/> executes.</summary>
/// <remarks>
/// A loss can remove pages of change logs, so it gives the type a new <see cref="LogExtent.Generation"/>.
/// </remarks>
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
        StoreGeneration(
            new ConsistentOperation(
                OperationKind.Swap, WriteCondition.Absent, Value: new Value { Body = body.WrittenMemory }));
    }

    protected override void Begin()
    {
        Effects.Send(Node.Self, new AcceptLoss(Origin.Id, request.Type, (RequestDeadline - Now) * 0.9));
        WakeAt(RequestDeadline, () => Result ??= LossRecovery.NotLoaded(Node.Self));
    }

    // Unlike a plain write, a compare-and-set that is delayed cannot replace the generation of a later loss.
    private void StoreGeneration(ConsistentOperation swap) => Call(LogShard.GenerationKey(request.Type), swap, result =>
    {
        if (result.Failure is not null)
            Result ??= new NotReady($"The change logs of {request.Type} have not been reset yet. Repeat the request.");
        else if (swap.Value!.Equals(result.Record.Siblings[0].Value))
            Result ??= new Stored(ReadOnlyMemory<byte>.Empty, []);
        else
            StoreGeneration(
                swap with { Condition = WriteCondition.Unchanged, Version = ConsistentRow.VersionOf(result.Record) });
    });
}
