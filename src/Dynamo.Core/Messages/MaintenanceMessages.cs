using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A digest of the sender's membership state [section 4.8.1]. If it matches, no state is sent.</summary>
/// <param name="ClusterId">The sender's cluster id. Messages from other clusters are rejected.</param>
/// <param name="Digest">A hash of the membership history and of every member's status.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembershipDigest(string ClusterId, ulong Digest) : Message;

/// <summary>The sender's full membership state, for the receiver to merge.</summary>
/// <param name="History">All committed membership changes.</param>
/// <param name="Standings">Each member's status, as known to the sender.</param>
/// <param name="WantsReply">Whether the receiver should send its state in return.</param>
/// <param name="Settled">
/// The owners of the sender's settled ring, which saves the receiver from computing every earlier ring. Null for the
/// initial ring, or if the receiver is known to have it.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembershipState(
    MembershipHistory History, ImmutableArray<Standing> Standings, bool WantsReply, RingOwners? Settled = null) : Message;

/// <summary>A node-local notification that this node has received every partition that a ring assigns it.</summary>
/// <param name="Digest">The ring's <see cref="RingVersion.Digest"/>.</param>
/// <param name="NVals">The n_vals whose replicas were transferred.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GainsHeld(ulong Digest, NValSet NVals) : Message;

/// <summary>A node-local notification that this node's store has finished refilling from the other owners.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StoreFilled : Message
{
    /// <summary>The <see cref="NValRaise.Id"/> that the refill has covered, or null.</summary>
    internal ulong? Raise { get; init; }
}

/// <summary>A node-local notification that all requests begun before a member status update have ended.</summary>
/// <param name="Stamp">The stamp of that update of this node's status.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RequestsEnded(ulong Stamp) : Message;

/// <summary>A node-local request to drop a partition's rows, which its current owners now have.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record DropRows(PartitionId Partition) : Message;

/// <summary>The status of a replica's response to a Merkle tree request.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum TreeStatus
{
    /// <summary>The response contains the requested data.</summary>
    Ready,

    /// <summary>The tree is being built. Retry soon.</summary>
    Building,

    /// <summary>The replica is serving too many other requests. Retry soon.</summary>
    Busy,

    /// <summary>The store could not be read, or the request is invalid.</summary>
    Failed,
}

/// <summary>A request for the hashes of the children of some Merkle tree nodes [section 4.7].</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The partition.</param>
/// <param name="NVal">The n_val, which selects one of the partition's trees.</param>
/// <param name="Level">The tree nodes' level: 0 for the root, and less than <see cref="MerkleTree.Levels"/>.</param>
/// <param name="Nodes">The indexes of the tree nodes within that level.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TreeGet(RequestId Id, PartitionId Partition, int NVal, int Level, ImmutableArray<int> Nodes) : Message;

/// <summary>The response to <see cref="TreeGet"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Status">Ready, Building or Failed.</param>
/// <param name="Hashes">Sixteen hashes per requested node, in request order. Empty unless Ready.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TreeGetReply(RequestId Id, TreeStatus Status, ImmutableArray<ulong> Hashes) : Message
{
    /// <inheritdoc cref="ReplicaGetReply.IsUnfilled"/>
    public bool IsUnfilled { get; init; }
}

/// <summary>A request for a page of the keys in some Merkle tree leaves, with the hashes of their versions.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The partition.</param>
/// <param name="NVal">The n_val of the keys to list.</param>
/// <param name="Leaves">The indexes of the leaves.</param>
/// <param name="After">The last key of the previous page, or null for the first page.</param>
/// <param name="Limit">The maximum number of entries, 1..<see cref="ReplicaTrees.MaxPage"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LeafGet(
    RequestId Id, PartitionId Partition, int NVal, ImmutableArray<int> Leaves, Key? After, int Limit) : Message
{
    /// <summary>Whether a requester in a linked cluster can read <see cref="LeafGetReply.Cursor"/>.</summary>
    /// <remarks>Linked clusters do not know each other's protocol level. Older nodes ignore this flag.</remarks>
    internal bool AcceptsCursor { get; init; }
}

/// <summary>A page of keys and their versions, in key order.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Status">Ready, Busy or Failed.</param>
/// <param name="Entries">The keys; empty unless Ready.</param>
/// <param name="Last">Whether this is the last page.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LeafGetReply(RequestId Id, TreeStatus Status, ImmutableArray<LeafEntry> Entries, bool Last)
    : Message
{
    /// <summary>The protocol level from which a page can have a cursor.</summary>
    internal const int CursorLevel = 10;

    /// <summary>The last key that was scanned if the page ran out of time, else null. The listing continues.</summary>
    internal Key? Cursor { get; init; }
}

/// <summary>A key in a Merkle tree leaf, with the <see cref="VersionsHash"/> of its record.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LeafEntry(Key Key, ulong Versions);

/// <summary>A request to rebuild a partition's Merkle trees, which are suspected not to match its rows.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TreeDoubt(PartitionId Partition) : Message;

/// <summary>The stages of the protocol that confirms that no node holds anything older than a record.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ReapStage
{
    /// <summary>Each owner confirms that it durably holds exactly this record.</summary>
    Agree,

    /// <summary>Each node starts rejecting superseded values, and confirms that it has no hint for the key.</summary>
    Guard,

    /// <summary>Each node's coordinator confirms that no request for the key is in flight.</summary>
    Idle,

    /// <summary>Each node's anti-entropy worker confirms that it is not repairing the key.</summary>
    IdleSync,

    /// <summary>Each node reports its fencing token and then advances it.</summary>
    Fence,

    /// <summary>Each node confirms that it still has its guard, and no hint or other record for the key.</summary>
    Verify,

    /// <summary>The owners remove the record or prune its clock (see <see cref="ReapRemove"/>).</summary>
    Remove,

    /// <summary>Each node removes its guards.</summary>
    Release,
}

/// <summary>A record that all owners are to remove, or whose clock they are to prune.</summary>
/// <param name="Key">The key.</param>
/// <param name="NVal">Its bucket's n_val.</param>
/// <param name="Versions">The <see cref="VersionsHash"/> of the record.</param>
/// <param name="Clock">The record's clock.</param>
/// <param name="Live">The dots of its siblings, or empty if the key is deleted.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReapItem(Key Key, int NVal, ulong Versions, VersionVector Clock, VersionVector Live)
{
    /// <summary>Returns whether <paramref name="record"/> holds a value that this item supersedes.</summary>
    public bool Outdates(Record record)
    {
        foreach (var sibling in record.Siblings)
            if (!sibling.IsTombstone && Clock.Covers(sibling.Dot) && !Live.Covers(sibling.Dot)) return true;
        return false;
    }
}

/// <summary>A reaper's request for one stage. It is retried until it gets a response, so it is idempotent.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Stage">The stage.</param>
/// <param name="Partition">The partition of the items.</param>
/// <param name="Items">The records to reap. Empty for <see cref="ReapStage.Fence"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReapAsk(RequestId Id, ReapStage Stage, PartitionId Partition, ImmutableArray<ReapItem> Items) : Message
{
    /// <summary>Returns a response, with no run id, that vetoes the keys matching <paramref name="isBusy"/>.</summary>
    public ReapReply Refuse(Func<Key, bool> isBusy)
    {
        var vetoed = ImmutableArray.CreateBuilder<int>();
        for (var i = 0; i < Items.Length; i++)
            if (isBusy(Items[i].Key)) vetoed.Add(i);
        return new ReapReply(Id, 0, 0, vetoed.DrainToImmutable());
    }
}

/// <summary>The response to <see cref="ReapAsk"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Run">A random id that changes whenever the responder loses its in-memory state.</param>
/// <param name="Number">
/// At Guard, the digest of the node's ring, or 0 during a ring change. At Fence, the fencing token's number.
/// At Verify, the <see cref="ReapMark.Term"/>. Otherwise 0.
/// </param>
/// <param name="No">The indexes of the items that the responder vetoes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReapReply(RequestId Id, ulong Run, long Number, ImmutableArray<int> No) : Message;

/// <summary>An announcement of the sender's current fencing token.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record FenceIs(Fence Fence) : Message;

/// <summary>A node-local request for a replica's records that are ready to be reaped.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReapCandidates(RequestId Id, PartitionId Partition) : Message
{
    /// <summary>The maximum number of records. <see cref="NodeSettings.ReapBatch"/> also applies.</summary>
    internal int Limit { get; init; } = int.MaxValue;

    /// <summary>Whether to leave out the buckets that are replicated across clusters.</summary>
    internal bool IsUnreplicatedOnly { get; init; }

    /// <summary>Whether to read a page of the <see cref="CandidateScan"/> instead of returning records.</summary>
    internal bool IsScan { get; init; }
}

/// <summary>The node-local response to <see cref="ReapCandidates"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReapCandidatesReply(RequestId Id, PartitionId Partition, ImmutableArray<ReapItem> Items) : Message
{
    /// <summary>Whether more records may be ready.</summary>
    internal bool HasMore { get; init; }

    /// <summary>Whether the replica's <see cref="CandidateScan"/> has pages left to read.</summary>
    internal bool NeedsScan { get; init; }
}

/// <summary>A node-local request that anti-entropy repair keys on which two replicas differ.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SyncKeys(SyncPair Pair, ImmutableArray<Key> Keys) : Message;

/// <summary>A request that an owner remove records or prune their clocks (<see cref="ReapStage.Remove"/>).</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The partition of the items.</param>
/// <param name="Items">The records to reap.</param>
/// <param name="Term">The owner's <see cref="ReapMark.Term"/> at Verify. If it has changed, nothing is removed.</param>
/// <param name="Number">The removal's sequence number.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReapRemove(
    RequestId Id, PartitionId Partition, ImmutableArray<ReapItem> Items, ulong Term, ulong Number) : Message;

/// <summary>A one-way announcement of a removal's sequence number, used to recognize backups that predate it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReapedIs(PartitionId Partition, ulong Number) : Message;

/// <summary>A restoring node's request for the latest removal in a partition that the receiver knows of.</summary>
/// <remarks>By responding, the receiver promises not to execute any removal that was agreed on earlier.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReapedAsk(RequestId Id, PartitionId Partition) : Message;

/// <summary>The responder's <see cref="ReapMark.Reaped"/>, sent once its promise is durable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReapedReply(RequestId Id, ulong Reaped) : Message;

/// <summary>A request for the highest dot that another owner has seen from one of the sender's generations.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LeaseAsk(RequestId Id, PartitionId Partition, ulong Generation) : Message;

/// <summary>The response to <see cref="LeaseAsk"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="Partition">The partition, which routes the response to the requesting replica.</param>
/// <param name="Highest">The highest counter seen, or 0.</param>
/// <param name="HasLooked">Whether the responder has scanned all its rows since startup and is not refilling.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LeaseReply(RequestId Id, PartitionId Partition, ulong Highest, bool HasLooked) : Message;

/// <summary>A request for a node's current time, which carries the sender's. It is used to detect clock skew.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClockAsk(Instant At) : Message;

/// <summary>The response to <see cref="ClockAsk"/>.</summary>
/// <param name="Asked">The requester's time, echoed from the request.</param>
/// <param name="Shown">The responder's time when the request arrived.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClockIs(Instant Asked, Instant Shown) : Message;
