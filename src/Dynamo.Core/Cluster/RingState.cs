using System.Collections.Immutable;

namespace Dynamo.Core.Contracts;

/// <summary>The rings that a node reads from and writes to, and its membership state, at one moment.</summary>
/// <remarks>
/// <code>
///                 reads      writes          until
///   settled       R0         R0              a commit creates R1
///   moving        R0         R0 and R1       every receiving node has its new partitions
///   switched      R1         R0 and R1       every node reads from R1
///   settled       R1         R1
/// </code>
/// No two nodes are more than one phase apart, so every node writes to whichever ring another one reads from. A leaving
/// node hands over its rows and hints after all others have settled without it (<see
/// cref="PublishedStatus.Departed"/>).
/// Source: DeCandia et al., Dynamo (SOSP 2007), sections 4.8.2 and 4.9.
/// </remarks>
/// <param name="Settled">The current ring (R0), which stays in use until all nodes have switched.</param>
/// <param name="Next">The pending ring (R1), or null.</param>
/// <param name="ReadsNext">Whether this node already reads from the pending ring.</param>
/// <param name="MayTransfer">Whether all participants write to the pending ring, so a transfer misses nothing.</param>
/// <param name="Gone">The nodes that the pending ring or a later one declares dead; no node waits for them.</param>
/// <param name="Leaving">The nodes that have left the settled ring and still have data to hand over.</param>
/// <param name="IsSealed">Whether this node accepts no more records, having left every ring in use.</param>
/// <param name="Stamp">The sequence number of this node's status from which the state was derived.</param>
/// <param name="NVals">The n_vals whose replicas must move before the pending ring is read.</param>
internal sealed record RingState(
    RingVersion Settled, RingVersion? Next, bool ReadsNext, bool MayTransfer, ImmutableArray<NodeId> Gone,
    ImmutableArray<NodeId> Leaving, bool IsSealed, ulong Stamp, NValSet NVals)
{
    /// <summary>The reason why this node rejects requests, or "" if it serves them.</summary>
    public string NotServingReason { get; init; } = "";

    /// <summary>Returns the state with the given reason for rejecting requests, unless it already has one.</summary>
    internal RingState WithNotServingReason(string reason) =>
        reason.Length == 0 || NotServingReason.Length > 0 ? this : this with { NotServingReason = reason };

    /// <summary>Returns a state that holds requests while a refilling member lacks the bucket properties.</summary>
    /// <remarks>With the default n_val it would read from non-owners and refill the wrong replicas.</remarks>
    internal RingState OrAwaitingProperties(bool hasProperties) =>
        hasProperties || !IsUnfilled || NotServingReason.Length > 0 ? this : this with { IsAsking = true };

    /// <summary>Whether requests are held because the node has no stored state and no peer has responded.</summary>
    public bool IsAsking { get; init; }

    /// <summary>Whether no peer has confirmed the membership. This state has no timeout.</summary>
    internal bool IsUnconfirmed { get; init; }

    /// <summary>The only initial member, or none if there are several.</summary>
    internal NodeId SoleFounder { get; init; }

    /// <summary>Whether this node is the <see cref="SoleFounder"/>, and none of its peers is a contact.</summary>
    internal bool LacksContacts { get; init; }

    /// <summary>Whether this node has started a second cluster, and so no longer communicates with any node.</summary>
    internal bool HasDiverged { get; init; }

    /// <summary>Returns the error message for a request to a node in the <see cref="IsAsking"/> state.</summary>
    public static string AskingSentence(NodeId node) =>
        $"{node} has no stored cluster state and has not yet received it from another member.";

    /// <summary>Whether the store started empty and has not yet been synchronized with the other owners.</summary>
    /// <remarks>A key missing here may exist elsewhere, as after a disk loss or briefly in a new cluster.</remarks>
    public bool IsUnfilled { get; init; }

    /// <inheritdoc cref="StoreTrust"/>
    internal StoreTrust Trust { get; init; }

    /// <summary>The time at which this process last detected a rollback of its store, or the default value.</summary>
    internal Instant RollbackDetectedAt { get; init; }

    /// <summary>The raised n_vals for which this node is refilling, or null.</summary>
    internal NValRaise? Raise { get; init; }

    /// <summary>Whether this node participates in the settled ring or a pending one, and may store records.</summary>
    /// <remarks>Rows stored before the node knows of its join would belong to no membership epoch.</remarks>
    public bool TakesPart { get; init; } = true;

    /// <summary>Whether this node has left or been removed, so that other nodes ignore its messages.</summary>
    public bool HasDeparted { get; init; }

    /// <summary>Whether this node is rejoining and must first wipe a store from an earlier membership epoch.</summary>
    public bool IsOver { get; init; }

    /// <summary>The joining nodes that have not yet acknowledged their join.</summary>
    /// <remarks>Their records are rejected, because a former member may hold values that have been reaped.</remarks>
    public ImmutableArray<NodeId> Newcomers { get; init; } = [];

    /// <summary>The protocol level (<see cref="Core.Contracts.FormatLevel"/>) for stored data and messages.</summary>
    public int FormatLevel { get; init; } = Core.Contracts.FormatLevel.Floor;

    /// <summary>The protocol level for messages, which exceeds <see cref="FormatLevel"/> until it is durable.</summary>
    public int WireLevel { get; init; } = Core.Contracts.FormatLevel.Floor;

    /// <summary>The level that this node has stored; 0 until every member of a new cluster has started.</summary>
    public int AgreedLevel { get; init; }

    /// <summary>Whether the node has learned its first protocol level, and has yet to store it.</summary>
    public bool IsStoringLevel { get; init; }

    /// <summary>Whether members may run a release that is too old, so that only membership is exchanged.</summary>
    public bool IsBelowFloor { get; init; }

    /// <summary>The nodes that block the next protocol level because they have not announced support.</summary>
    /// <remarks>If no level is being negotiated: the joining nodes that have not announced the active one.</remarks>
    public ImmutableArray<NodeId> BlockingNodes { get; init; } = [];

    /// <summary>The consistent bucket types of all commits, including those that have not settled.</summary>
    internal ImmutableSortedDictionary<string, ConsistentType> CommittedTypes { get; init; } = ConsistentType.None;

    /// <summary>Returns the error for a feature that needs every initial member to have started, or null.</summary>
    /// <remarks>
    /// Until then this may be one of several nodes that have lost their disks, and not a new cluster.
    /// </remarks>
    internal DynamoError? RequireAllStarted(string feature) => AgreedLevel > 0 ? null : NotServingError ?? new(
        ErrorCode.Unavailable,
        $"{feature} need every member to have started once, which this node has not yet learned"
        + (BlockingNodes.IsEmpty ? "." : $"; waiting for: {string.Join(", ", BlockingNodes)}."));

    /// <summary><see cref="NotServingReason"/> as an error, or null if this node serves requests.</summary>
    internal DynamoError? NotServingError =>
        NotServingReason.Length == 0 ? null : new(ErrorCode.Unavailable, NotServingReason);

    /// <summary>Returns whether a bucket type that is not active here may exist, because this node is behind.</summary>
    /// <remarks>Empty nodes that reach only each other confirm the initial ring, but agree on no level.</remarks>
    internal bool MayLackType(string name) => IsAsking || IsUnconfirmed || (IsUnfilled && AgreedLevel == 0)
        || NotServingReason.Length > 0 || CommittedTypes.ContainsKey(name);

    /// <inheritdoc cref="Core.Contracts.LinkHold"/>
    internal LinkHold LinkHold { get; init; }

    /// <summary>The linked remote cluster, or null if there is none or the link is being changed or held.</summary>
    internal ClusterLink? Link =>
        LinkHold == LinkHold.None && Settled.Link is { } link && (Next is null || link.Equals(Next.Link)) ? link : null;

    /// <summary>The link, even while it is being created, changed or removed; null if there is none.</summary>
    internal ClusterLink? AnyLink => Next?.Link ?? Settled.Link;

    /// <summary>The ring to read from.</summary>
    public Ring Ring => ReadsNext ? Next!.Ring : Settled.Ring;

    /// <summary>The second ring to write to during a change, or null.</summary>
    public Ring? Other => Next is null ? null : ReadsNext ? Settled.Ring : Next.Ring;
}
