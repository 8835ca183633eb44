using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>A local or global secondary index, or a vector index.</summary>
/// <param name="Name">The index's name.</param>
/// <param name="Id">The prefix of its terms. It is never reused, so a recreated index has no stale terms.</param>
/// <param name="IsLocal">Whether it is a local secondary index.</param>
/// <param name="PartitionKeys">Its one to four partition key attributes, or a vector index's HASH, if any.</param>
/// <param name="SortKeys">Its zero to four sort key attributes, or a vector index's filter attributes.</param>
internal sealed record IndexDefinition(
    string Name, int Id, bool IsLocal,
    ImmutableArray<KeyAttribute> PartitionKeys, ImmutableArray<KeyAttribute> SortKeys)
{
    /// <summary>The vector attribute of a vector index, otherwise null.</summary>
    public VectorDefinition? Vector { get; init; }

    /// <summary>Whether new terms of a vector index have its numeric filters as numbers instead of hashes.</summary>
    public bool HasNumberTerms { get; init; }

    /// <summary>Whether it is a vector index with a numeric filter.</summary>
    public bool FiltersNumbers => Vector is not null && SortKeys.Any(static key => key.Type == AttributeType.N);

    /// <summary>Whether it is a global secondary index.</summary>
    public bool IsGlobal => !IsLocal && Vector is null;

    /// <summary>The member of a description that lists the index.</summary>
    public string ListName => IsLocal ? "LocalSecondaryIndexes" : IsGlobal ? "GlobalSecondaryIndexes" : "VectorIndexes";

    public ProjectionType Projection { get; init; }

    /// <summary>The attributes of a <see cref="ProjectionType.Include"/> projection, otherwise none.</summary>
    public ImmutableArray<string> NonKeyAttributes { get; init; } = [];

    /// <summary>Whether items may still lack the index's terms. Writes maintain it, but it cannot be read.</summary>
    public bool IsBackfilling { get; init; }

    /// <summary>The entries if the index is partitioned or being converted, otherwise null.</summary>
    public IndexBuild? Build { get; init; }

    /// <summary>The kind that a new global index gets unless a tag chooses one, or null once that is done.</summary>
    public string? InitialKind { get; init; }

    /// <summary>One of the <see cref="IndexKinds"/>.</summary>
    public string Kind => Vector is not null ? IndexKinds.Vector
        : Build is null ? IndexKinds.Colocated
        : Build.State == BuildState.Ready ? IndexKinds.Partitioned : IndexKinds.Converting;

    public Throughput Throughput { get; init; } = new();

    /// <summary>The partition key attributes, followed by the sort key attributes.</summary>
    public IEnumerable<KeyAttribute> Keys => PartitionKeys.Concat(SortKeys);

    /// <summary>The protocol's <c>IndexStatus</c>.</summary>
    public string Status => IsBackfilling ? "CREATING" : "ACTIVE";

    /// <summary>Returns only what a client has specified, without the state that belongs to one cluster.</summary>
    public IndexDefinition WithoutState() => new(Name, 0, IsLocal, PartitionKeys, SortKeys)
    {
        Projection = Projection,
        NonKeyAttributes = NonKeyAttributes,
        Throughput = Throughput,
        Vector = Vector,
        InitialKind = IsGlobal ? IndexKinds.Automatic : null,
    };

    /// <summary>Returns the attributes that the index has, or null if it has all.</summary>
    public string[]? ProjectedIn(TableDefinition table) => Projection == ProjectionType.All ? null
        : [.. table.Keys.Concat(Keys).Select(static key => key.Name).Union(NonKeyAttributes)
            .Union(Vector is null ? [] : [Vector.Attribute])];

    public bool HasSchemaOf(IndexDefinition other) => (IsLocal, Projection) == (other.IsLocal, other.Projection)
        && Vector == other.Vector
        && PartitionKeys.SequenceEqual(other.PartitionKeys) && SortKeys.SequenceEqual(other.SortKeys)
        && NonKeyAttributes.ToHashSet().SetEquals(other.NonKeyAttributes);
}

/// <summary>The attributes that a read of an index returns. The numbers are stored.</summary>
internal enum ProjectionType
{
    All = 0,
    KeysOnly = 1,
    Include = 2,
}
