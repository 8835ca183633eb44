namespace Dynamo.Cli.Http;

/// <summary>One of a key's values.</summary>
/// <param name="Tag">Its entity tag, which tells siblings apart.</param>
/// <param name="ContentType">Its content type.</param>
/// <param name="LastModified">The Last-Modified header; "" if absent.</param>
/// <param name="Metadata">The user's metadata, without the header's prefix.</param>
/// <param name="Deleted">Whether this is a tombstone.</param>
/// <param name="Bytes">The value.</param>
internal sealed record StoredValue(
    string Tag,
    string ContentType,
    string LastModified,
    IReadOnlyDictionary<string, string> Metadata,
    bool Deleted,
    byte[] Bytes)
{
    /// <summary>The secondary index terms, by field.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Index { get; init; } = new Dictionary<string, IReadOnlyList<string>>();
}

/// <summary>The result of reading or writing a key.</summary>
/// <param name="Context">The context for the next put or delete; null if the node sent none.</param>
/// <param name="Values">The values: none if the key was not found, several if it has siblings.</param>
/// <param name="Deleted">Whether the key was not found because it has been deleted.</param>
internal sealed record KeyResponse(string? Context, IReadOnlyList<StoredValue> Values, bool Deleted);

/// <summary>A page of a streamed list of keys or buckets.</summary>
internal sealed record ListPage(IReadOnlyList<string>? Keys, IReadOnlyList<string>? Buckets, string? Error);

/// <summary><c>/admin/cluster</c>: the cluster as one node sees it.</summary>
internal sealed record ClusterResponse(
    string Name, string Id, IReadOnlyList<MemberResponse> Members, MembershipDocument? Membership = null, string? Self = null);

/// <summary>A ring member as one node sees it; the share is in partitions, the URL "" when it is not known.</summary>
internal sealed record MemberResponse(string Name, int Weight, string Zone, int Share, bool Reachable, string Url, double RoundTripMs = 0);

/// <summary><c>/admin/ring</c>: the owner of every partition, in ring order.</summary>
internal sealed record RingResponse(int Partitions, IReadOnlyList<string> Owners);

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

/// <summary>The membership part of <c>/admin/cluster</c>, which is null if the node cannot report it.</summary>
internal sealed record ClusterMembershipResponse(string Name, string Id, string Self, MembershipDocument? Membership);

/// <summary>The membership as one node knows it.</summary>
internal sealed record MembershipDocument(
    int Commits, VersionDocument Settled, VersionDocument? Next, int TransfersLeft, IReadOnlyList<NodeStepDocument> Nodes,
    IReadOnlyList<ChangeDocument> Staged, string? Absence = null);

/// <summary>A ring's version (its number of commits) and the placement rules that it violates.</summary>
internal sealed record VersionDocument(int Version, IReadOnlyList<string> Violations);

/// <summary>A node of the current or pending ring, and its step in the membership change.</summary>
internal sealed record NodeStepDocument(
    string Name, string Zone, int Weight, int WeightNext, int Partitions, int PartitionsNext, string Step, bool Reachable,
    string Url, double RoundTripMs = 0)
{
    /// <summary>Whether the node is in the pending ring only.</summary>
    public bool IsJoining => Weight == 0 && WeightNext > 0;

    /// <summary>Whether the node is joining but has never contacted the cluster.</summary>
    public bool IsMissing => IsJoining && !Reachable && Url.Length == 0;

    /// <summary>Returns the remedy for a node that is missing.</summary>
    public static string MissingNodeRemedy(string name) =>
        $"Start it (see docs/operations/membership.md, or restart 'dynamo up'), or cancel the join with 'dynamo cluster remove {name}', then commit.";
}

/// <summary>A staged change: its author and description.</summary>
internal sealed record ChangeDocument(string By, string Sentence);

/// <summary>The response to staging or clearing changes.</summary>
internal sealed record StagedDocument(IReadOnlyList<ChangeDocument> Staged);

/// <summary><c>/admin/cluster/plan</c>: what committing would do.</summary>
internal sealed record PlanDocument(
    string BasedOn,
    IReadOnlyList<ChangeDocument> Changes,
    IReadOnlyList<PlannedNodeDocument> Nodes,
    int PartitionsMoved,
    int ReplicasMoved,
    long? KeysMoved,
    long? BytesMoved,
    IReadOnlyList<MoveDocument> Moves,
    IReadOnlyList<string> Violations,
    IReadOnlyList<string> Warnings);

/// <summary>A node's row in a plan.</summary>
internal sealed record PlannedNodeDocument(
    string Name, string Zone, string State, int Weight, int WeightNext, int Partitions, int PartitionsNext);

/// <summary>A planned transfer between two nodes. It has no source if all its replicas are being removed.</summary>
internal sealed record MoveDocument(string? From, string To, int Replicas, long? Keys, long? Bytes);
