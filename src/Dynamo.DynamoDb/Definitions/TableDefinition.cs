using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>A table's entry in the <see cref="Catalog"/>.</summary>
/// <remarks>A feature keeps its state in a member, and its rules in its own directory.</remarks>
/// <param name="Name">The table's name.</param>
/// <param name="Id">A random id that names the table's bucket, so that a recreated table starts empty.</param>
/// <param name="PartitionKey">The partition key attribute.</param>
/// <param name="SortKey">The sort key attribute, or null if the table has none.</param>
internal sealed partial record TableDefinition(string Name, string Id, KeyAttribute PartitionKey, KeyAttribute? SortKey)
{
    /// <summary>The account in every ARN. It is the placeholder that the AWS documentation uses.</summary>
    public const string Account = "123456789012";

    public const string DefaultRegion = "us-east-1";

    /// <summary>The cluster's region, for ARNs. It is not stored, and that in a request's ARN is ignored.</summary>
    public string Region { get => ClientRegion.Current ?? field; init; } = DefaultRegion;

    /// <summary>The table's id, from which <see cref="Bucket"/> is derived.</summary>
    public string Id { get; private init => (field, Bucket) = (value, TableType.BucketOf(value)); } = Id;

    /// <summary>The encoded name of the sorted bucket that holds the items.</summary>
    public string Bucket { get; private init; } = TableType.BucketOf(Id);

    /// <summary>The partition key attribute, followed by the sort key attribute if there is one.</summary>
    public ImmutableArray<KeyAttribute> Keys { get; } = SortKey is { } sort ? [PartitionKey, sort] : [PartitionKey];

    /// <summary>The secondary and vector indexes, including those that are being backfilled.</summary>
    public ImmutableArray<IndexDefinition> Indexes { get; init; } = [];

    /// <summary>The builds of the partitioned indexes.</summary>
    public IEnumerable<IndexBuild> Builds => Indexes.Select(static index => index.Build).OfType<IndexBuild>();

    public bool HasBuilds => Indexes.Any(static index => index.Build is not null);

    public bool HasVectors => Indexes.Any(static index => index.Vector is not null);

    /// <summary>The ids of the buckets of its items and entries. An archived table needs no entries.</summary>
    public IEnumerable<string> BucketIds =>
        Archived is null ? Builds.Select(static build => build.BucketId).Append(Id) : [Id];

    /// <summary>The TTL setting, or null if TTL is disabled.</summary>
    public TimeToLiveDefinition? TimeToLive { get; init; }

    /// <summary>A number that grows whenever an index is added or removed, or TTL is enabled or disabled.</summary>
    public int SchemaVersion { get; init; } = 1;

    /// <summary>The highest id that an index or a TTL setting of this table has ever had.</summary>
    public int LastIndexId { get; init; }

    /// <summary>The <see cref="LastIndexId"/> above which each backfill ends the writes in flight.</summary>
    /// <remarks>It is null until <see cref="Eras.Level"/> is active, and in a copy.</remarks>
    public int? ConclusiveAfter { get; init; }

    /// <summary>The generation for which the states of the indexes hold; see <see cref="AcceptedLosses"/>.</summary>
    /// <remarks>It is null if unknown: releases before 0.8.0 drop it, and a copy does not set it.</remarks>
    public long? IndexedIn { get; init; }

    /// <summary>Whether the table has been deleted, and remains only until the caches have expired.</summary>
    public bool IsDeleting { get; init; }

    public bool IsDeletionProtected { get; init; }

    public DateTimeOffset CreatedAt { get; init; } = DateTimeOffset.UnixEpoch;

    public ImmutableSortedDictionary<string, string> Tags { get; init; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    public TableSettings Settings { get; init; } = new();

    /// <summary>The enabled settings of Contributor Insights, or null if there have never been any.</summary>
    public IReadOnlyList<InsightsSetting>? Insights { get; init; }

    /// <summary>The change log and its uses, or null if the table has never needed one.</summary>
    public TableHistory? History { get; init; }

    /// <summary>The identity of a backup or a deleted table, or null for a table in the catalog.</summary>
    public ArchiveEntry? Archived { get; init; }

    /// <summary>The work that has yet to fill the bucket, or null.</summary>
    public CopyJob? Filling { get; init; }

    /// <summary>The export or import that owns this definition, or null.</summary>
    public TransferMark? Transfer { get; init; }

    /// <summary>The marks of the jobs that copy from this table or backup.</summary>
    public ImmutableArray<CopyHold> Holds { get; init; } = [];

    /// <summary>The replicas, or null if the table has never had one in another region.</summary>
    public ReplicaSet? Replicas { get; init; }

    /// <summary>The stream triggers, by name. No copy of the table has them.</summary>
    public ImmutableArray<TriggerDefinition> Triggers { get; init; } = [];

    public string Arn => ArnOf(Name, Region);

    /// <summary>The protocol's <c>TableStatus</c>.</summary>
    public string Status => IsDeleting ? "DELETING" : Filling is not null ? "CREATING"
        : Replicas is { Detached: null } set ? set.Local().Status() : this.IsIncompleteReplica ? "CREATING" : "ACTIVE";

    /// <summary>The key attributes of the table and its indexes, by name.</summary>
    public IEnumerable<KeyAttribute> Attributes => Keys.Concat(Indexes.SelectMany(static index => index.Keys))
        .Distinct().OrderBy(static attribute => attribute.Name, StringComparer.Ordinal);

    public static string ArnOf(string name, string region = DefaultRegion) =>
        $"arn:aws:dynamodb:{region}:{Account}:table/{name}";

    /// <summary>Returns the definition with another id, and so with another bucket.</summary>
    public TableDefinition WithId(string id) => this with { Id = id };

    /// <summary>Returns whether no backfill lies between this definition and another of the same table.</summary>
    public bool HasTermsOf(TableDefinition other) => LastIndexId == other.LastIndexId && IndexedIn == other.IndexedIn;

    public IndexDefinition? FindIndex(string name) => Indexes.FirstOrDefault(index => index.Name == name);

    /// <summary>Returns the definition with the same index, identified by its id, in another state.</summary>
    public TableDefinition WithChanged(IndexDefinition changed) =>
        this with { Indexes = [.. Indexes.Select(index => index.Id == changed.Id ? changed : index)] };

    /// <summary>Returns the definition with the indexes and the TTL setting of a table in another cluster.</summary>
    public TableDefinition WithIndexesOf(TableDefinition source)
    {
        // The items lack the terms of a new index, so it gets a new id and a backfill.
        var lastId = LastIndexId;
        return this with
        {
            Indexes = [.. source.Indexes.Select(index => FindIndex(index.Name) is { } own && own.HasSchemaOf(index)
                ? own with { Throughput = index.Throughput }
                : index.WithoutState() with { Id = ++lastId, IsBackfilling = true })],
            TimeToLive = source.TimeToLive is not { } ttl ? null
                : ttl.Attribute == TimeToLive?.Attribute ? TimeToLive
                : ttl with { IndexId = ++lastId },
            LastIndexId = lastId,
            SchemaVersion = SchemaVersion + 1,
        };
    }
}

/// <summary>A table's TTL setting.</summary>
/// <param name="Attribute">The attribute that holds an item's expiry, in seconds since the Unix epoch.</param>
/// <param name="IndexId">The id of the hidden index on that attribute; see <see cref="IndexDefinition.Id"/>.</param>
internal sealed record TimeToLiveDefinition(string Attribute, int IndexId);

/// <summary>An enabled setting of Contributor Insights.</summary>
/// <param name="IndexId">The index's id, or null for the table itself.</param>
/// <param name="Mode">The <c>ContributorInsightsMode</c>.</param>
internal sealed record InsightsSetting(int? IndexId, string Mode);
