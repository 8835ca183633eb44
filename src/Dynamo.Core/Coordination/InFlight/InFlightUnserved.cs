namespace Dynamo.Core;

/// <summary>A request for a consistent bucket, which this node has no state machine to serve.</summary>
internal sealed class InFlightUnserved(CoordinatingNode node, RequestOrigin origin)
    : InFlightRequest(node, origin, "put", null)
{
    protected override Instant NextDeadline => Instant.Never;

    public override void Start(Instant now, Effects effects)
    {
    }

    public override void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
    }

    public override void OnTime(Instant now, Effects effects)
    {
    }

    public override Outcome? Advance(Instant now, Effects effects) =>
        new NotReady($"{Node.Self} does not serve consistent buckets.");
}
