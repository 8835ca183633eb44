using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A request for the remote cluster's status.</summary>
/// <param name="Id">The request id.</param>
/// <param name="RingDigest">The digest of the remote ring that the sender already has, or 0.</param>
/// <param name="SettingsDigest">The digest of the settings that must match (<see cref="Core.LinkCompatibility"/>).</param>
/// <param name="SentAt">The time on the sender's clock.</param>
internal sealed record RemoteStatusGet(RequestId Id, ulong RingDigest, ulong SettingsDigest, Instant SentAt) : Message;

/// <summary>The response to <see cref="RemoteStatusGet"/>: the sender's view of its own cluster.</summary>
/// <param name="Id">The request id.</param>
/// <param name="RingDigest">The digest of the sender's current ring.</param>
/// <param name="Members">The members, in order.</param>
/// <param name="Owners">Each partition's owner as a member index. Empty if the requester already has this ring.</param>
/// <param name="Unreachable">The members that the sender cannot reach.</param>
internal sealed record RemoteStatusReply(
    RequestId Id, ulong RingDigest, ImmutableArray<NodeId> Members, ImmutableArray<ushort> Owners, ImmutableArray<NodeId> Unreachable) : Message
{
    /// <summary>Whether no membership change is in progress.</summary>
    public bool IsSettled { get; init; }

    /// <summary>The number of partitions.</summary>
    public int Partitions { get; init; }

    /// <summary>The bucket properties, or null if they match the digest in the request.</summary>
    public ImmutableSortedDictionary<string, PropertyEntry>? Properties { get; init; }

    /// <summary>The keys that authenticate the cluster's contexts (<see cref="ContextCodec.Keys"/>).</summary>
    public ReadOnlyMemory<byte> ContextKeys { get; init; }

    /// <summary>The requester's time, echoed from the request.</summary>
    public Instant RequestedAt { get; init; }

    /// <summary>The time on the responder's clock.</summary>
    public Instant RespondedAt { get; init; }
}

/// <summary>A notification to a <see cref="LinkWorker"/> that these keys may differ in the remote cluster.</summary>
internal sealed record LinkKeys(ImmutableArray<PartitionedKey> Keys) : Message;

/// <summary>A record for the remote cluster's owners to merge. The response is a <see cref="ForwardReply"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Key">The key. For a CRDT, it has no row path.</param>
/// <param name="Record">The record, or the rows of a CRDT.</param>
/// <param name="Fence">The receiver's fencing token.</param>
internal sealed record ForwardMerge(RequestId Id, Key Key, Record Record, Fence Fence = default) : Message, IFencedWrite
{
    public Message WithFence(Fence fence) => this with { Fence = fence };

    public Message? Rejection() => new ForwardReply(Id, new NotReady("The write was in flight for too long."));
}

/// <summary>A node-local notification of the remote cluster's status, which is null if it is unreachable.</summary>
internal sealed record RemoteStatusChanged(RemoteCluster? Remote) : Message;
