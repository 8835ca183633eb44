using System.Text.Json.Serialization;
using Dynamo.Core.AntiEntropy;

namespace Dynamo.Http;

/// <summary><c>/admin/cluster</c>: the cluster as one node sees it.</summary>
internal sealed record ClusterResponse(
    string Name, string Id, string Self, int Partitions, int TargetNVal, IReadOnlyList<MemberResponse> Members,
    MembershipDocument? Membership);

/// <summary>A ring member as one node sees it; the share is in partitions, the URL "" when it is not known.</summary>
internal sealed record MemberResponse(
    string Name, int Weight, string Zone, int Share, bool Reachable, string Url,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] double RoundTripMs = 0);

/// <summary><c>/admin/ring</c>: each partition's owner by name, and its replicas as indexes into the nodes.</summary>
internal sealed record RingResponse(
    int Partitions, IReadOnlyList<string> Owners, string[] Nodes, int[][] Replicas, RingChangeDocument? Change);

internal sealed record RingChangeDocument(string[] Owners, string[] OwnersNext, int[] Moved);

/// <summary>The membership as one node knows it.</summary>
internal sealed record MembershipDocument(
    string Digest, int Commits, [property: JsonPropertyName("absence")] string? NotServingReason,
    VersionDocument Settled, VersionDocument? Next, int TransfersLeft,
    IReadOnlyList<NodeStepDocument> Nodes, IReadOnlyList<ChangeDocument> Staged);

/// <summary>A ring's version (its number of commits) and the placement rules that it violates.</summary>
internal sealed record VersionDocument(int Version, string Digest, IReadOnlyList<string> Violations);

/// <summary>A node of the current or pending ring, and its step in the membership change.</summary>
internal sealed record NodeStepDocument(
    string Name, string Zone, int Weight, int WeightNext, int Partitions, int PartitionsNext, string Step,
    bool Reachable, string Url,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] double RoundTripMs = 0)
{
    /// <summary>Whether the node is in the pending ring only.</summary>
    internal bool IsJoining => Weight == 0 && WeightNext > 0;

    /// <summary>Whether the node is joining but has never contacted the cluster.</summary>
    internal bool IsMissing => IsJoining && !Reachable && Url.Length == 0;
}

/// <summary>A staged change. It has only the properties that its kind needs, and its author and description.</summary>
internal sealed record ChangeDocument(
    string Change, string? Cluster = null, string? Node = null, string? Old = null, string? New = null,
    bool? HandsOver = null, int? Weight = null, string? Zone = null, string? By = null, string? Sentence = null);

/// <summary>The response to staging or clearing changes.</summary>
internal sealed record StagedDocument(IReadOnlyList<ChangeDocument> Staged);

/// <summary><c>/admin/cluster/plan</c>: what committing would do.</summary>
internal sealed record PlanDocument(
    string BasedOn,
    IReadOnlyList<ChangeDocument> Changes,
    IReadOnlyList<IgnoredDocument> Ignored,
    IReadOnlyList<PlannedNodeDocument> Nodes,
    int PartitionsMoved,
    int ReplicasMoved,
    long? KeysMoved,
    long? BytesMoved,
    bool MovedIsEstimated,
    IReadOnlyList<MoveDocument> Moves,
    IReadOnlyList<string> Violations,
    IReadOnlyList<string> Warnings);

internal sealed record IgnoredDocument(string Change, string Why);

/// <summary>A node's row in a plan.</summary>
internal sealed record PlannedNodeDocument(
    string Name, string Zone, string State, int Weight, int WeightNext, int Partitions, int PartitionsNext);

/// <summary>A planned transfer between two nodes. It has no source if all its replicas are being removed.</summary>
internal sealed record MoveDocument(string? From, string To, int Replicas, long? Keys, long? Bytes);

/// <summary><c>/admin/preflist/{bucket}/{key}</c>: a key's preference list.</summary>
internal sealed record PreferenceListResponse(
    string Bucket,
    string Key,
    int NVal,
    int Partition,
    string Position,
    IReadOnlyList<PreferredNode> Primaries,
    IReadOnlyList<PreferredNode> Fallbacks);

/// <summary>A node of a preference list.</summary>
internal sealed record PreferredNode(string Node, bool Reachable);

/// <summary><c>/admin/repair</c>: a node's anti-entropy totals since it started, and its remaining work.</summary>
internal sealed record RepairStatusResponse(
    string Name, int Pairs, int PairsOfRepair, int PairsLeft, long Exchanges, long Failed, long KeysRepaired,
    ScrubProgress? Scrub = null);

/// <summary><c>/admin/backup</c>: a node's latest backup, and the restore that it is in, if any.</summary>
internal sealed record BackupStatusResponse(string Name, BackupDocument? Backup, RestoreDocument? Restore);

internal sealed record BackupDocument(string Folder, bool Running, long Bytes, long BytesInAll, string? Error);

internal sealed record RestoreDocument(
    bool Over, int Partitions, int PartitionsLeft, int PartitionsLeftOut, long KeysTaken, string WaitsFor);

/// <summary><c>/admin/link</c>: a cluster and its replication link, as one node sees them.</summary>
/// <param name="Self">The responding node.</param>
/// <param name="Name">The cluster's name.</param>
/// <param name="Id">The cluster's id.</param>
/// <param name="Partitions">The number of partitions.</param>
/// <param name="Addresses">The nodes' node-to-node addresses.</param>
/// <param name="Urls">The nodes' HTTP addresses.</param>
/// <param name="Buckets">The bucket type and bucket properties that must match in both clusters.</param>
/// <param name="Link">The link; null if there is none.</param>
internal sealed record LinkStatusResponse(
    string Self, string Name, string Id, int Partitions, IReadOnlyList<string> Addresses, IReadOnlyList<string> Urls,
    IReadOnlyDictionary<string, string> Buckets, LinkDocument? Link);

/// <summary>A link as one node sees it, with the replication lag of that node's partitions.</summary>
internal sealed record LinkDocument(
    string Name, string Cluster, string Address, bool Paused, string? Problem, double BehindSeconds, long BehindKeys,
    int PartitionsToCompare)
{
    /// <summary>The nodes that the remote cluster reports as unreachable.</summary>
    public IReadOnlyList<string> RemoteUnreachable { get; set; } = [];

    /// <summary>Whether the link is not used, because all nodes have new addresses.</summary>
    public bool MayBeCopy { get; init; }
}

/// <summary><c>/admin/link/barrier</c>: the status of a node's replication barrier.</summary>
internal sealed record BarrierDocument(
    string State, string? Problem, long Hints, int PartitionsToCompare, long BehindKeys)
{
    internal bool IsComplete => State == "complete";

    internal bool IsStarted => IsComplete || State == "running";
}
