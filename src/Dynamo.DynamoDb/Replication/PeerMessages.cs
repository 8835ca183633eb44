using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Dynamo.DynamoDb;

/// <summary>A call from one region to another about a table. Regions upgrade separately, so only add members.</summary>
/// <param name="To">The region that the caller means to reach.</param>
internal abstract record PeerRequest(string To)
{
    /// <summary>The ids of the global table, of the calling replica and of the called one, where they exist.</summary>
    public ReplicaIds? Ids { get; init; }
}

/// <inheritdoc cref="PeerRequest.Ids"/>
internal sealed record ReplicaIds(ulong Table, ulong Caller, ulong Target);

/// <summary>Checks that a region can be called, and that it can call some others.</summary>
/// <param name="To">The region.</param>
/// <param name="Onward">The other regions.</param>
/// <param name="IsTarget">Whether the table's name must be free in the region.</param>
internal sealed record ProbeRequest(string To, ImmutableArray<string> Onward, bool IsTarget) : PeerRequest(To)
{
    /// <summary>Whether to return the protocol level instead of true. Releases before 0.8.0 ignore it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WantsLevel { get; init; }

    /// <summary>The process that the onward region must recognize as its own, or null; from level 13.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ProbeOrigin? Origin { get; init; }
}

/// <summary>The node and the random process id with which an <see cref="OriginCheck"/> began.</summary>
internal sealed record ProbeOrigin(string Node, ulong Process);

/// <summary>Creates a replica. The response is its <see cref="ReplicaReport"/>.</summary>
internal sealed record JoinRequest(string To, ReplicaReport Caller) : PeerRequest(To);

/// <summary>Exchanges reports. The response is the peer's <see cref="ReplicaReport"/>, after it has merged.</summary>
internal sealed record SyncRequest(string To, ReplicaReport Caller, bool Drains) : PeerRequest(To)
{
    /// <summary>Whether the caller has nothing new, so that an idle peer may stay idle; from level 10.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsIdle { get; init; }
}

/// <summary>Reports that the caller is writing an item; from level 11. The response is true.</summary>
internal sealed record AnnounceRequest(string To) : PeerRequest(To);

/// <summary>Reads the changes after a cursor. The response is a <see cref="ChangeBatch"/>.</summary>
/// <param name="To">The region.</param>
/// <param name="Cursor">The cursor, or null to start with a copy.</param>
/// <param name="Process">The <see cref="ChangeBatch.Process"/> that has just returned the cursor, or 0.</param>
internal sealed record PullRequest(string To, ReplicaCursor? Cursor, ulong Process) : PeerRequest(To)
{
    /// <summary>The most keys in <see cref="Rejected"/> and in <see cref="Wanted"/>.</summary>
    public const int MaxRejected = 16, MaxWanted = 512;

    /// <summary>The keys whose images the caller could not store, and wants in their current version.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ImmutableArray<ReadOnlyMemory<byte>>? Rejected { get; init; }

    /// <summary>The shards to read, or null for all; from level 10.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ImmutableArray<int>? Shards { get; init; }

    /// <summary>Whether the response may have <see cref="ChangeBatch.Offers"/>; from level 10.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TakesOffers { get; init; }

    /// <summary>The offered keys whose current versions the caller wants instead of changes, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ImmutableArray<ReadOnlyMemory<byte>>? Wanted { get; init; }
}

/// <summary>Runs a call of the DynamoDB API on a replica. The response is a string with its JSON.</summary>
internal sealed record ForwardRequest(string To, string Operation, string Json) : PeerRequest(To);

/// <summary>The state that a replica reports to a peer.</summary>
internal sealed record ReplicaReport(ReplicaSet Replicas, SharedSettings Settings) : ReplicaSettings(Replicas, Settings)
{
    /// <summary>The replica's cursor in the peer's log, or null.</summary>
    public ReplicaCursor? Cursor { get; init; }

    /// <summary>The ends of the replica's log after a drain, if one was requested.</summary>
    public ImmutableArray<long> Ends { get; set; } = [];

    /// <summary>The age of the replica's oldest change that the peer has not confirmed, or null if unknown.</summary>
    public double? LagSeconds { get; init; }

    /// <summary>The error that keeps the replica from following the peer, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Error { get; init; }

    /// <summary>The responding node's <see cref="NodeSettings.MaxValueBytes"/>, or null if unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int? MaxValueBytes { get; init; }

    public static ReplicaReport Of(TableDefinition table) => new(table.Replicas!, SharedSettings.Of(table));
}

/// <summary>The part of a peer's changes that a replica has applied.</summary>
/// <param name="Shards">The position in each shard of the peer's log.</param>
/// <param name="Copy">The position of the unfinished copy of the peer's items, or null.</param>
internal sealed record ReplicaCursor(ImmutableArray<ShardPosition> Shards, CopyPosition? Copy)
{
    /// <summary>Returns whether the replica has every change before the given ends of the log.</summary>
    public bool HasReached(IReadOnlyList<long> ends) => Copy is null && ends.Count == Shards.Length
        && Shards.Zip(ends).All(static pair => pair.First.Page >= pair.Second);
}

/// <summary>The number of the next page of a shard, and the digest of the previous one, or 0 if unknown.</summary>
internal sealed record ShardPosition(long Page, ulong Digest)
{
    public static ulong DigestOf(LogPage page) => page.Entries.Aggregate(
        (ulong)page.Time, static (digest, entry) => VersionsHash.Mix(digest ^ (ulong)entry.Change.Time)) | 1;
}

/// <summary>The serialized form of a <see cref="ScanCursor"/>.</summary>
internal sealed record CopyPosition(int Partition, ReadOnlyMemory<byte> After);

/// <summary>The response to a <see cref="PullRequest"/>.</summary>
/// <param name="Images">The highest version of each changed key.</param>
/// <param name="Next">The cursor after them.</param>
/// <param name="HasMore">Whether further changes are ready.</param>
/// <param name="Process">A random id of the process that responds.</param>
internal sealed record ChangeBatch(ImmutableArray<ItemImage> Images, ReplicaCursor Next, bool HasMore, ulong Process)
{
    /// <summary>The peer's <see cref="ReplicaSet.SettingsVersion"/> after it read the images, from level 10.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Stamp SettingsVersion { get; init; }

    /// <summary>The encoded <see cref="DynamoDb.Offers"/> of the versions that the caller may have, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public byte[]? Offers { get; init; }

    /// <summary>The number of the first <see cref="PullRequest.Wanted"/> keys that the images cover.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Served { get; init; }
}

/// <summary>The name of a key, and its item or marker as it is stored, without index terms.</summary>
internal sealed record ItemImage(ReadOnlyMemory<byte> Name, ReadOnlyMemory<byte> Payload)
{
    public static Key KeyIn(string bucket, ReadOnlySpan<byte> name) =>
        Key.TryIn(bucket, name, out var key) ? key : throw ApiException.Serialization("A key is invalid.");

    public Value Value() => new() { Body = Payload };

    public Stamp Stamp() => StoredItem.StampOf(Value());
}
