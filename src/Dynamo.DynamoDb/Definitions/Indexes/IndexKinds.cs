namespace Dynamo.DynamoDb;

/// <summary>The kinds of global indexes, and the table tags that choose between them.</summary>
internal static class IndexKinds
{
    public const string Colocated = "colocated", Partitioned = "partitioned", Converting = "converting";

    /// <summary>The kind of every vector index. No tag applies to it.</summary>
    public const string Vector = "vector";

    /// <summary>The <see cref="IndexDefinition.InitialKind"/> that depends on the size of the cluster.</summary>
    public const string Automatic = "automatic";

    /// <summary>The tag for all global indexes of a table, and the prefix of the tag for one.</summary>
    public const string TableTag = "dynamo:indexes", IndexTag = "dynamo:index:";

    /// <summary>Returns the kind that a table's tags choose for an index, or null.</summary>
    public static string? Tagged(TableDefinition table, IndexDefinition index) =>
        Parse(table.Tags.GetValueOrDefault(IndexTag + index.Name)) ?? Parse(table.Tags.GetValueOrDefault(TableTag));

    /// <summary>Returns the initial kind for a restored copy of an index, whose table has no tags.</summary>
    public static string? Inherited(TableDefinition source, IndexDefinition index) => !index.IsGlobal ? null
        : Tagged(source, index) ?? (index.Build is null ? index.InitialKind : Partitioned);

    /// <exception cref="ApiException">The tag chooses a kind that does not exist.</exception>
    public static void Validate(string key, string value)
    {
        if ((key == TableTag || key.StartsWith(IndexTag, StringComparison.Ordinal)) && Parse(value) is null)
            throw ApiException.Validation($"The tag {key} is '{value}'. It must be {Partitioned} or {Colocated}.");
    }

    private static string? Parse(string? value) =>
        Array.Find([Colocated, Partitioned], kind => kind.Equals(value?.Trim(), StringComparison.OrdinalIgnoreCase));
}
