using System.Globalization;

namespace Dynamo.DynamoDb;

/// <summary>Maps items to the terms of vector indexes; see <see cref="VectorLayout"/>.</summary>
internal static class VectorTerms
{
    /// <summary>Returns an item's vector, or null if the index omits the item.</summary>
    /// <remarks>An invalid vector may be older than the index, or come from a region that lacked the index.</remarks>
    public static float[]? VectorOf(IndexDefinition index, Item item)
    {
        if (item[index.Vector!.Attribute] is not { } value
            || (index.PartitionKeys is [var key] && HashOf(key, item) == 0)) return null;
        var vector = new float[index.Vector.Dimensions];
        return NumberLists.TryConvert(value, vector) ? vector : null;
    }

    /// <inheritdoc cref="IndexTerms.TermOf"/>
    public static byte[]? TermOf(IndexDefinition index, Item item) => VectorOf(index, item) is { } vector
        ? new VectorLayout(vector.Length, index.Vector!.Metric, index.SortKeys.Length)
            .Encode(PrefixOf(index, item), FiltersOf(index, item), vector)
        : null;

    public static VectorPrefix PrefixOf(IndexDefinition index, Item item) =>
        new(index.Id, index.PartitionKeys is [var key] ? HashOf(key, item) : 0);

    /// <summary>Returns the filter value of each attribute, which is 0 if it is missing or has another type.</summary>
    public static ulong[] FiltersOf(IndexDefinition index, Item item) =>
    [
        .. index.SortKeys.Select(key =>
            index.HasNumberTerms && key.Type == AttributeType.N ? NumberOf(item[key.Name]) : HashOf(key, item)),
    ];

    /// <summary>Returns the filter value of a number, which DynamoDB rounds to a double; 0 for anything else.</summary>
    public static ulong NumberOf(AttributeValue? value) => value is { Type: AttributeType.N } number
        ? VectorFilter.ValueOf(double.Parse(number.AsNumber().ToString(), CultureInfo.InvariantCulture))
        : 0;

    public static ulong HashOf(AttributeValue value) => VersionsHash.Mix(StableHash.Of(value.Bytes.Span)) | 1;

    /// <summary>Returns the size that DynamoDB counts for the projection of an indexed item.</summary>
    public static int EntrySize(VectorDefinition vector, Item projected) =>
        projected.Size - projected[vector.Attribute]!.Value.Size + (sizeof(float) * vector.Dimensions);

    /// <summary>Checks the vector of the item that a write results in, unless the write has left it alone.</summary>
    public static void Validate(IndexDefinition index, Item? old, Item item)
    {
        var (name, dimensions, _) = index.Vector!;
        if (item[name] is not { } value || old?[name] == value
            || NumberLists.TryConvert(value, stackalloc float[dimensions])) return;

        const string Expected = "Expected: 32-bit floating point number";
        if (value.Type != AttributeType.L) throw Invalid($"type for parameter {name}, {Expected} list");
        foreach (var (i, element) in value.Elements.Index())
        {
            if (element.Type != AttributeType.N)
                throw Invalid($"type for parameter {name}[{i}], {Expected}, Actual: {element.Type}.");
            if (!float.IsFinite(Number.ToSingle(element.Bytes.Span)))
                throw Invalid($"value for parameter {name}[{i}], {Expected}, Actual: {element.AsNumber()}.");
        }

        throw Invalid($"size for parameter {name}, Expected: {dimensions}, Actual: {value.Elements.Count()}");

        ApiException Invalid(string detail) => ApiException.Validation(
            $"One or more parameter values were invalid. Invalid {detail} IndexName: {index.Name}");
    }

    private static ulong HashOf(KeyAttribute key, Item item) =>
        item[key.Name] is { } value && value.Type == key.Type ? HashOf(value) : 0;
}
