using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>A secondary index that a CreateTable or UpdateTable request adds.</summary>
internal sealed record IndexRequest(
    string Name, bool IsLocal, KeySchema Schema, string? Projection, IReadOnlyList<string>? NonKeyAttributes,
    Throughput Throughput)
{
    public const int MaxGlobalIndexes = 20;

    private const int MaxLocalIndexes = 5;
    private const int MaxNonKeyAttributes = 20, MaxNonKeyAttributesPerTable = 100, MaxAttributeNameLength = 255;

    public static IndexRequest Read(RequestReader index, bool isLocal)
    {
        var schema = KeySchema.Read(index, isLocal ? 2 : 2 * KeySchema.MaxIndexAttributes);
        var (type, attributes) = ReadProjection(index);
        return new IndexRequest(
            index.RequiredName("IndexName"), isLocal, schema, type, attributes,
            isLocal ? new Throughput() : Throughput.Read(index));
    }

    public static (string? Type, IReadOnlyList<string>? Attributes) ReadProjection(RequestReader index)
    {
        var projection = index.RequiredStructure("Projection");
        var type = projection.Enum("ProjectionType", "ALL", "INCLUDE", "KEYS_ONLY");
        var attributes = projection.Strings("NonKeyAttributes", 1, MaxNonKeyAttributes);
        if (attributes?.Any(static name => name.Length is 0 or > MaxAttributeNameLength) == true)
            projection.AddViolation(
                projection.PathOf("NonKeyAttributes"), $"[{string.Join(", ", attributes)}]",
                "Member must satisfy constraint: [Member must have length less than or equal to "
                + $"{MaxAttributeNameLength}, Member must have length greater than or equal to 1]");
        return (type, attributes);
    }

    /// <summary>Returns a global index's capacity settings with requested ones applied.</summary>
    public static Throughput ApplyThroughput(string index, Throughput current, Throughput requested, bool isOnDemand)
    {
        if (isOnDemand && requested.Provisioned is not null)
            throw ApiException.InvalidParameter(
                $"ProvisionedThroughput should not be specified for index: {index} "
                + "when BillingMode is PAY_PER_REQUEST");
        var applied = current.Apply(requested, isOnDemand);
        return isOnDemand || applied.Provisioned is not null ? applied
            : throw ApiException.InvalidParameter($"ProvisionedThroughput must be specified for index: {index}");
    }

    /// <summary>Makes those checks of <see cref="AddTo"/> that need no table.</summary>
    public void Check()
    {
        Schema.CheckOrder(IsLocal ? 1 : KeySchema.MaxIndexAttributes);
        ResolveProjection(Projection, NonKeyAttributes);
    }

    /// <summary>Validates the index against a table, and returns the table with the index under a new id.</summary>
    /// <param name="table">The table.</param>
    /// <param name="definitions">The request's attribute definitions.</param>
    /// <param name="needsBackfill">Whether the table may already have items.</param>
    public TableDefinition AddTo(TableDefinition table, ImmutableArray<KeyAttribute> definitions, bool needsBackfill)
    {
        var (partition, sort) = Schema.Resolve(definitions, IsLocal ? 1 : KeySchema.MaxIndexAttributes);
        if (IsLocal) CheckLocalKeys(table, partition[0], sort);
        var index = new IndexDefinition(Name, table.LastIndexId + 1, IsLocal, partition, sort)
        {
            Projection = ResolveProjection(Projection, NonKeyAttributes),
            NonKeyAttributes = [.. NonKeyAttributes ?? []],
            IsBackfilling = needsBackfill,
            InitialKind = IsLocal ? null : IndexKinds.Automatic,
        };
        if (table.FindIndex(Name) is not null) throw ApiException.InvalidParameter($"Duplicate index name: {Name}");
        if (!IsLocal)
            index = index with { Throughput = ApplyThroughput(Name, new(), Throughput, table.Settings.IsOnDemand) };
        return Append(table, index);
    }

    /// <summary>Returns a table with a new index, and throws if that breaks a rule for all its indexes.</summary>
    public static TableDefinition Append(TableDefinition table, IndexDefinition index)
    {
        table = table with { Indexes = table.Indexes.Add(index), LastIndexId = index.Id };
        CheckLimits(table.Indexes);
        return VectorDefinition.ConflictIn(table) is { } error ? throw ApiException.InvalidParameter(error) : table;
    }

    private static void CheckLimits(ImmutableArray<IndexDefinition> indexes)
    {
        if (indexes.Count(static index => index.IsLocal) > MaxLocalIndexes)
            throw ApiException.InvalidParameter(
                $"Number of LocalSecondaryIndexes exceeds per-table limit of {MaxLocalIndexes}");
        if (indexes.Count(static index => index.IsGlobal) > MaxGlobalIndexes)
            throw ApiException.InvalidParameter(
                $"GlobalSecondaryIndex count exceeds the per-table limit of {MaxGlobalIndexes}");
        if (indexes.Sum(static index => index.NonKeyAttributes.Length) is > MaxNonKeyAttributesPerTable and var count)
            throw ApiException.InvalidParameter(
                $"Number of projected attributes in all indexes exceeds limit of {MaxNonKeyAttributesPerTable}, "
                + $"number of projected attributes: {count}");
    }

    private void CheckLocalKeys(TableDefinition table, KeyAttribute partition, ImmutableArray<KeyAttribute> sort)
    {
        if (sort.IsEmpty)
            throw ApiException.InvalidParameter($"Index KeySchema does not have a range key for index: {Name}");
        if (partition != table.PartitionKey)
            throw ApiException.InvalidParameter(
                $"Index KeySchema does not have the same leading hash key as table KeySchema for index: {Name}. "
                + $"index hash key: {partition.Name}, table hash key: {table.PartitionKey.Name}");
    }

    public static ProjectionType ResolveProjection(string? type, IReadOnlyList<string>? names) => (type, names) switch
    {
        (null, _) => throw ApiException.InvalidParameter("Unknown ProjectionType: null"),
        ("ALL", null) => ProjectionType.All,
        ("KEYS_ONLY", null) => ProjectionType.KeysOnly,
        ("INCLUDE", not null) => ProjectionType.Include,
        ("INCLUDE", null) =>
            throw ApiException.InvalidParameter("ProjectionType is INCLUDE, but NonKeyAttributes is not specified"),
        _ => throw ApiException.InvalidParameter($"ProjectionType is {type}, but NonKeyAttributes is specified"),
    };
}
