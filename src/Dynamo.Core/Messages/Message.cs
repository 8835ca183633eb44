using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A message between nodes. The set of subtypes is closed, and <c>MessageTable</c> describes each.</summary>
/// <remarks>State machines must tolerate lost, delayed, duplicated and reordered messages.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record Message
{
    private protected Message()
    {
    }
}

/// <summary>A request for a replica's record of a key.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaGet(RequestId Id, PartitionId Partition, Key Key) : Message
{
    /// <summary>
    /// Whether a large record may be returned as a <see cref="ReplicaDigestReply"/>, because the coordinator is
    /// fetching the full record from another replica.
    /// </summary>
    public bool MayBeDigest { get; init; }
}

/// <summary>The response to <see cref="ReplicaGet"/>. The record is empty unless the status is Found.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaGetReply(RequestId Id, StoreReadStatus Status, Record Record) : Message
{
    /// <summary>
    /// Whether the response may be incomplete, because the replica's store started empty and is still refilling
    /// (<see cref="RingState.IsUnfilled"/>) or because rows of a CRDT are corrupt.
    /// </summary>
    public bool IsUnfilled { get; init; }
}

/// <summary>A digest read: a request for a hash of a key's versions instead of its record.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaDigest(RequestId Id, PartitionId Partition, Key Key) : Message;

/// <summary>The response to <see cref="ReplicaDigest"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Status">The result of the read.</param>
/// <param name="Digest">The record's <see cref="RecordCodec.DigestOf(Core.Record)"/>, or 0 if none was found.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaDigestReply(RequestId Id, StoreReadStatus Status, ulong Digest) : Message;

/// <summary>A node-local request that the coordinator's replica issue a dot for a write and store it.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Key">The key.</param>
/// <param name="Context">The causal context, which covers the siblings to replace.</param>
/// <param name="Value">The value, or null for a tombstone.</param>
/// <param name="LastWriteWins">Whether the write replaces all stored siblings.</param>
/// <param name="IntendedFor">The owner for which this node is a fallback, or <c>default</c> if it is an owner.</param>
/// <param name="After">The highest timestamp that the client has read, which the new version's must exceed.</param>
/// <param name="Increment">
/// The amount to add to a counter, or null for a put or delete. If set, the replica computes the value to write.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CoordinateWrite(
    RequestId Id, PartitionId Partition, Key Key, VersionVector Context, Value? Value, bool LastWriteWins, NodeId IntendedFor,
    long After = 0, long? Increment = null) : Message
{
    /// <summary>The value's time to live, or null if it never expires.</summary>
    public TimeSpan? Ttl { get; init; }

    /// <summary>The CRDT update to apply instead of a value, or null for any other write.</summary>
    internal DataUpdate? Update { get; init; }
}

/// <summary>The response to <see cref="CoordinateWrite"/>, sent when the local copy is durable.</summary>
/// <remarks>An earlier response precedes it if the record can safely be replicated before then.</remarks>
/// <param name="Id">The request id.</param>
/// <param name="Record">The record after the write, or <see cref="Core.Record.Empty"/> if it was rejected.</param>
/// <param name="Written">The request's context plus the range of dots that the write claims, and nothing else.</param>
/// <param name="Refusal">The reason for rejecting the write, or None.</param>
/// <param name="Reason">The error message, or "" if the write was accepted.</param>
/// <param name="WasHandedOver">
/// Whether the write reached the store before it failed. A failing disk may persist a write that it reports as failed.
/// </param>
/// <param name="Copy">The state of the local copy. Unless it is Durable, another response follows.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CoordinateWriteReply(
    RequestId Id, Record Record, VersionVector Written, WriteRefusal Refusal, string Reason, bool WasHandedOver = false,
    CopyState Copy = CopyState.Durable) : Message;

/// <summary>The durability of the coordinator's local copy of a write.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum CopyState
{
    /// <summary>Not on disk yet. It counts towards no quorum, but the record may be replicated.</summary>
    Issued,

    /// <summary>Held in a write buffer. It counts towards W and PW.</summary>
    Applied,

    /// <summary>Synced to disk.</summary>
    Durable,
}

/// <summary>The reason why a replica rejected a write.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum WriteRefusal
{
    /// <summary>The write was accepted.</summary>
    None,

    /// <summary>The replica's store failed.</summary>
    StoreFailed,

    /// <summary>The key has as many siblings as the limit allows.</summary>
    TooManySiblings,

    /// <summary>The record would be too large.</summary>
    TooLarge,

    /// <summary>The node has reached its limit of hints for that owner.</summary>
    HintsFull,

    /// <summary>The fencing token was outdated. The sender has been sent the current one and may retry.</summary>
    Fenced,

    /// <summary>The record holds a value that a reaper has established as superseded on all nodes.</summary>
    Outdated,

    /// <summary>The node has left the cluster and is handing off its data.</summary>
    Departed,

    /// <summary>The store's backlog is too long, so the write was not attempted.</summary>
    Overloaded,

    /// <summary>The node's clock is skewed, so the version would get a wrong timestamp.</summary>
    WrongClock,
}

/// <summary>The reason for sending a record to a replica.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum PutReason
{
    /// <summary>A client's put or delete.</summary>
    Write,

    /// <summary>Read repair [section 5].</summary>
    ReadRepair,

    /// <summary>Hinted handoff [section 4.6].</summary>
    Handoff,

    /// <summary>Anti-entropy [section 4.7].</summary>
    AntiEntropy,
}

/// <summary>A request that a replica merge a record into its own.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Key">The key.</param>
/// <param name="Record">The record to merge.</param>
/// <param name="IntendedFor">The owner to store a hint for, or <c>default</c> if the receiver is the owner.</param>
/// <param name="Reason">The reason for sending it.</param>
/// <param name="Fence">The receiver's fencing token, which the sender's <see cref="FenceGate"/> fills in.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaPut(
    RequestId Id, PartitionId Partition, Key Key, Record Record, NodeId IntendedFor, PutReason Reason,
    Fence Fence = default) : Message, IFencedWrite
{
    Message IFencedWrite.WithFence(Fence fence) => this with { Fence = fence };

    Message? IFencedWrite.Rejection() => new ReplicaPutReply(Id, Durable: false, WriteRefusal.Fenced, IntendedFor);
}

/// <summary>The response to <see cref="ReplicaPut"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Durable">Whether the merged record is durable. If it is only buffered, another reply follows.</param>
/// <param name="Refusal">The reason for rejecting the write, or None.</param>
/// <param name="IntendedFor">Echoed from the request, since one node may store hints for several owners.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaPutReply(RequestId Id, bool Durable, WriteRefusal Refusal, NodeId IntendedFor) : Message;

/// <summary>A put or delete that is forwarded to a node that can coordinate it.</summary>
/// <param name="Id">The id that the forwarding node gave the client's request.</param>
/// <param name="Request">The request. Both nodes decode its context.</param>
/// <param name="Remaining">The time left until the client's deadline.</param>
/// <param name="Fence">The receiver's fencing token, which the sender's <see cref="FenceGate"/> fills in.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ForwardPut(RequestId Id, PutRequest Request, TimeSpan Remaining, Fence Fence = default)
    : Message, IFencedWrite
{
    Message IFencedWrite.WithFence(Fence fence) => this with { Fence = fence };

    // No outcome is sent, because the put may have been executed before a restart.
    Message? IFencedWrite.Rejection() => null;
}

/// <summary>An increment that is forwarded in two steps, so that it is applied at most once.</summary>
/// <remarks>
/// <code>
///   ForwardIncrement, ticket 0   ->   requests a ticket; nothing is written, so another node may still be tried
///                                &lt;-   IncrementTicket
///   ForwardIncrement, ticket     ->   accepted once, by the process that issued the ticket; no other node is tried
///                                &lt;-   ForwardReply
/// </code>
/// </remarks>
/// <param name="Id">The id that the forwarding node gave the client's request.</param>
/// <param name="Ticket">The ticket that the receiver issued, or 0 to request one.</param>
/// <param name="Request">The increment.</param>
/// <param name="Remaining">The time left until the client's deadline.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ForwardIncrement(RequestId Id, ulong Ticket, IncrementRequest Request, TimeSpan Remaining) : Message;

/// <summary>A single-use ticket, never 0, that permits a node to forward an increment.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record IncrementTicket(RequestId Id, ulong Ticket) : Message;

/// <summary>Confirmation that a forwarded put is being coordinated, so no other node needs to be tried.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ForwardAccepted(RequestId Id) : Message;

/// <summary>The outcome of a forwarded put.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ForwardReply(RequestId Id, Outcome Outcome) : Message;

/// <summary>A liveness probe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Ping(ulong Number) : Message;

/// <summary>The response to <see cref="Ping"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Pong(ulong Number) : Message;

/// <summary>A digest of the sender's gossiped cluster state [section 4.8.1].</summary>
/// <param name="ClusterId">The sender's cluster id. Messages from other clusters are rejected.</param>
/// <param name="Digest">A hash of the state. If the receiver's is equal, no state is sent.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GossipDigest(string ClusterId, ulong Digest) : Message;

/// <summary>Digests of the sender's bucket properties, for nodes that compare them part by part.</summary>
/// <param name="ClusterId">The sender's cluster id. Messages from other clusters are rejected.</param>
/// <param name="Digests">Either one overall digest or one per part (see <see cref="Gossip"/>).</param>
/// <param name="WantsReply">Whether the receiver should send its digests. An overall digest implies this.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PropertyDigests(string ClusterId, ImmutableArray<ulong> Digests, bool WantsReply) : Message;

/// <summary>All or part of the sender's cluster state, for the receiver to merge.</summary>
/// <param name="ClusterId">The sender's cluster id. Messages from other clusters are rejected.</param>
/// <param name="Properties">The latest properties of each bucket.</param>
/// <param name="WantsReply">Whether the receiver should send its state in return.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GossipState(
    string ClusterId, ImmutableSortedDictionary<string, PropertyEntry> Properties, bool WantsReply) : Message;

/// <summary>A request for one page of the keys that a node stores in the given partitions.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partitions">The partitions to list, in order.</param>
/// <param name="Bucket">The bucket whose keys to list, or null to list buckets.</param>
/// <param name="After">The cursor in the first partition, or null to start at its beginning.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ListPage(
    RequestId Id, ImmutableArray<PartitionId> Partitions, string? Bucket, Key? After) : Message;

/// <summary>A page of keys.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Keys">Live keys or, when listing buckets, one key per bucket.</param>
/// <param name="Rest">The unfinished partitions, starting with the current one. Empty after the last page.</param>
/// <param name="After">The cursor for the next page.</param>
/// <param name="Failed">Whether the store could not be read.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ListPageReply(
    RequestId Id, ImmutableArray<Key> Keys, ImmutableArray<PartitionId> Rest, Key? After, bool Failed) : Message
{
    /// <inheritdoc cref="ReplicaGetReply.IsUnfilled"/>
    public bool IsUnfilled { get; init; }
}

/// <summary>A request that an owner issue the dot, timestamp and expiry time for another node's write.</summary>
/// <remarks>
/// The owner stores no version; only the node that received the client's request does. One request therefore creates
/// one version, however often its messages are duplicated or delayed. If a response arrives after the coordinator has
/// moved on to another owner, its dot is never used.
/// </remarks>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Key">The key.</param>
/// <param name="Context">The causal context, which covers the siblings to replace.</param>
/// <param name="After">A timestamp that the new version's must exceed.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record VersionAsk(RequestId Id, PartitionId Partition, Key Key, VersionVector Context, long After) : Message
{
    /// <summary>The lowest protocol level (<see cref="FormatLevel"/>) that supports this message.</summary>
    public const int Level = 3;

    /// <summary>The value's time to live, or null if it never expires.</summary>
    public TimeSpan? Ttl { get; init; }

    /// <summary>The size of the value in bytes, for checking limits; 0 for a tombstone.</summary>
    public int Bytes { get; init; }

    /// <summary>Whether the write replaces all stored siblings.</summary>
    public bool LastWriteWins { get; init; }

    /// <summary>Whether the response should include the stored record.</summary>
    public bool Shows { get; init; }

    /// <summary>The encoded CRDT update, or null for other writes. The response holds the resulting rows.</summary>
    public Value? Update { get; init; }
}

/// <summary>The response to <see cref="VersionAsk"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Name">The new version's identity, or null for a rejection or a CRDT update.</param>
/// <param name="Record">For a CRDT, the rows to write. Otherwise the stored record if requested, or empty.</param>
/// <param name="Refusal">The reason for rejecting the write, or None.</param>
/// <param name="Reason">The error message, or "" if the write was accepted.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record VersionReply(RequestId Id, VersionName? Name, Record Record, WriteRefusal Refusal, string Reason) : Message;

/// <summary>The identity and metadata of a new version: everything except its value.</summary>
/// <param name="Claim">The range that ends in the version's dot. No other dot in it was issued for this key.</param>
/// <param name="Replaced">The stored clock if the last write wins. It is added to the client's context.</param>
/// <param name="Timestamp">The timestamp, which exceeds those of all siblings that the replica held.</param>
/// <param name="ExpiresAt">The expiry time in microseconds since the Unix epoch, or 0 for never.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record VersionName(DotRange Claim, VersionVector Replaced, long Timestamp, long ExpiresAt)
{
    /// <summary>The version's dot.</summary>
    public Dot Dot => new(Claim.Replica, Claim.Last);

    /// <summary>Returns a record that holds only this version.</summary>
    /// <param name="context">The client's causal context.</param>
    /// <param name="value">The value, or null for a tombstone.</param>
    public Record Of(VersionVector context, Value? value) => Record.Empty.Put(
        context.Merge(Replaced), new Sibling(Dot, Timestamp, value) { ExpiresAt = ExpiresAt }, Claim);
}
