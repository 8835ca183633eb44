using System.Diagnostics;
using Akka.Actor;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>A message for one partition replica of this node.</summary>
internal sealed record ReplicaInput(PartitionId Partition, NodeId From, Message Message)
    : INoSerializationVerificationNeeded;

/// <summary>A message of a node, this one included, for whichever machine takes its kind.</summary>
internal sealed record FromNode(NodeId From, Message Message) : INoSerializationVerificationNeeded;

/// <summary>Messages of one frame for the coordinator: one mailbox entry for all of them.</summary>
internal sealed record FromNodeBatch(NodeId From, IReadOnlyList<Message> Messages) : INoSerializationVerificationNeeded;

/// <summary>Messages for other nodes, in order.</summary>
internal sealed record ToNodes(IReadOnlyList<Effect.Send> Messages) : INoSerializationVerificationNeeded;

/// <summary>A request of a client of this node, and who waits for its outcome.</summary>
internal sealed record Ask(ClientRequest Request, IAnswer Answer) : INoSerializationVerificationNeeded
{
    /// <summary>When it reached the node; null when nobody has looked.</summary>
    public Instant? At { get; init; }

    /// <summary>The activity that follows it; null when nobody listens.</summary>
    public Activity? Activity { get; init; }
}

/// <summary>Requests of one batch of a remote client.</summary>
internal sealed record AskBatch(IReadOnlyList<Ask> Requests) : INoSerializationVerificationNeeded;

/// <summary>Who reads a listing wants its next page.</summary>
internal sealed record ReadOn(PagesAnswer Listing) : INoSerializationVerificationNeeded;

/// <summary>Nobody reads a listing any more.</summary>
internal sealed record LeaveListing(PagesAnswer Listing) : INoSerializationVerificationNeeded;

/// <summary>A write that a machine waited for has ended.</summary>
/// <remarks>
/// Owner is the actor instance that asked: after a restart its successor must not take it for a write of its own.
/// </remarks>
internal sealed record Written(object Owner, WriteId Id, WriteResult Result) : INoSerializationVerificationNeeded;

/// <summary>A hint was stored here for <paramref name="Owner"/>.</summary>
internal sealed record HintWaits(NodeId Owner) : INoSerializationVerificationNeeded;

/// <summary>A node spoke.</summary>
internal sealed record Heard(NodeId Node) : INoSerializationVerificationNeeded;

/// <summary>Akka.Cluster's verdict on a node.</summary>
internal sealed record ClusterVerdict(NodeId Node, PeerVerdict Verdict) : INoSerializationVerificationNeeded;

/// <summary>Sets a bucket's properties; the source ends with "" or one sentence.</summary>
internal sealed record SetProperties(string Bucket, BucketProperties? Properties, TaskCompletionSource<string> Done)
    : INoSerializationVerificationNeeded;

/// <summary>Compare everything with everybody now; the answer is given once that is under way.</summary>
internal sealed record Repair(ProgressAnswer Begun) : INoSerializationVerificationNeeded;

/// <summary>Tells the node's telemetry how far a linked cluster is behind.</summary>
internal sealed class CheckLink : INoSerializationVerificationNeeded
{
    public static readonly CheckLink Instance = new();
}

/// <summary>Asks what anti-entropy has done here, and what is left of a repair.</summary>
internal sealed record RepairProgress(ProgressAnswer Answer) : INoSerializationVerificationNeeded;

/// <summary>Where the outcome of a request goes; for a listing it is given one page after the other.</summary>
internal interface IAnswer
{
    void Give(Outcome outcome);
}

/// <summary>A caller in this process that awaits one outcome.</summary>
/// <param name="ended">Told when the outcome is there; null when nobody wants to know.</param>
internal sealed class TaskAnswer(Action<IAnswer>? ended = null) : IAnswer
{
    // The caller goes on elsewhere: the coordinator's thread is not his.
    private readonly TaskCompletionSource<Outcome> _source = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<Outcome> Task => _source.Task;

    public void Give(Outcome outcome)
    {
        if (_source.TrySetResult(outcome)) ended?.Invoke(this);
    }
}

/// <summary>Somebody who reads the pages of a listing.</summary>
/// <param name="take">Is given each page on the coordinator's thread, and must not keep it.</param>
internal sealed class PagesAnswer(Action<Outcome> take) : IAnswer
{
    /// <summary>The coordinator's number for it, known to the coordinator alone.</summary>
    public RequestId Request { get; set; }

    public void Give(Outcome outcome) => take(outcome);
}

/// <summary>A caller in this process that wants to know what anti-entropy has done here.</summary>
internal sealed class ProgressAnswer
{
    // The caller goes on elsewhere: the worker's thread is not his.
    private readonly TaskCompletionSource<SyncProgress> _source = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<SyncProgress> Task => _source.Task;

    public void Give(SyncProgress progress) => _source.TrySetResult(progress);
}

/// <summary>A remote client, by way of the gateway.</summary>
/// <param name="gateway">The gateway.</param>
/// <param name="client">Who asked.</param>
/// <param name="correlation">The client's number for it.</param>
/// <param name="limiter">The door that the request came in by; null for a listing, which takes none.</param>
internal sealed class GatewayAnswer(IActorRef gateway, IActorRef client, ulong correlation, RequestLimiter? limiter) : IAnswer
{
    public void Give(Outcome outcome)
    {
        limiter?.Leave();
        gateway.Tell(new ClientOutcome(client, correlation, outcome));
    }
}
