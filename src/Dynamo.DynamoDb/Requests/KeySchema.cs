using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>The <c>KeySchema</c> of a table or an index in a request, before its attributes are resolved.</summary>
internal sealed class KeySchema
{
    /// <summary>The most partition attributes of a global secondary index, and also the most sort attributes.</summary>
    public const int MaxIndexAttributes = 4;

    private const int MaxAttributeNameLength = 255;

    private readonly ImmutableArray<(string Name, string KeyType)> _elements;

    private KeySchema(ImmutableArray<(string Name, string KeyType)> elements) => _elements = elements;

    public IReadOnlyList<string> Names => [.. _elements.Select(static element => element.Name)];

    /// <summary>Reads the required member <c>KeySchema</c>.</summary>
    public static KeySchema Read(RequestReader request, int maxCount)
    {
        ImmutableArray<(string Name, string KeyType)> elements =
        [
            .. request.RequiredStructures("KeySchema", minCount: 1)
                .Select(static element => (ReadName(element), element.RequiredEnum("KeyType", "HASH", "RANGE"))),
        ];
        if (elements.Length > maxCount)
        {
            var shown = elements.Select(static e => $"KeySchemaElement(attributeName={e.Name}, keyType={e.KeyType})");
            request.AddViolation(
                request.PathOf("KeySchema"), $"[{string.Join(", ", shown)}]",
                $"Member must have length less than or equal to {maxCount}");
        }

        return new KeySchema(elements);
    }

    /// <summary>Reads the elements of <c>AttributeDefinitions</c>.</summary>
    public static ImmutableArray<KeyAttribute> ReadDefinitions(IEnumerable<RequestReader> definitions) =>
    [
        .. definitions.Select(static definition => new KeyAttribute(
            ReadName(definition),
            definition.RequiredEnum("AttributeType", "B", "N", "S") switch
            {
                "B" => AttributeType.B,
                "N" => AttributeType.N,
                _ => AttributeType.S,
            })),
    ];

    /// <summary>Throws if an attribute is defined twice.</summary>
    public static void CheckDistinct(ImmutableArray<KeyAttribute> definitions)
    {
        if (definitions.DistinctBy(static definition => definition.Name).Count() < definitions.Length)
            throw ApiException.Validation("Cannot have two attributes with the same name");
    }

    /// <summary>Checks the order of the elements, and returns their attributes.</summary>
    /// <param name="definitions">The request's attribute definitions.</param>
    /// <param name="maxPerKey">The most partition attributes, and the most sort attributes.</param>
    public (ImmutableArray<KeyAttribute> Partition, ImmutableArray<KeyAttribute> Sort) Resolve(
        ImmutableArray<KeyAttribute> definitions, int maxPerKey)
    {
        ImmutableArray<KeyAttribute> keys = [.. Names.SelectMany(name => definitions.Where(d => d.Name == name))];
        if (keys.Length < _elements.Length)
            throw ApiException.InvalidParameter(
                "Some index key attributes are not defined in AttributeDefinitions. "
                + $"Keys: [{string.Join(", ", Names)}], "
                + $"AttributeDefinitions: [{string.Join(", ", definitions.Select(static d => d.Name))}]");
        var partitionCount = CheckOrder(maxPerKey);
        return (keys[..partitionCount], keys[partitionCount..]);
    }

    /// <summary>Checks the elements' names and order, and returns the number of partition attributes.</summary>
    public int CheckOrder(int maxPerKey)
    {
        if (Names.Distinct().Count() < _elements.Length)
            throw ApiException.Validation(_elements.Length == 2
                ? "Both the Hash Key and the Range Key element in the KeySchema have the same name"
                : "Invalid KeySchema: Two KeySchemaElements have the same name");
        var partitionCount = _elements.TakeWhile(static element => element.KeyType == "HASH").Count();
        var error = partitionCount == 0 ? "The first KeySchemaElement is not a HASH key type"
            : partitionCount > 1 && maxPerKey == 1 ? "The second KeySchemaElement is not a RANGE key type"
            : _elements.Skip(partitionCount).Any(static element => element.KeyType == "HASH")
                ? "All HASH key types must precede the RANGE key types"
            : Math.Max(partitionCount, _elements.Length - partitionCount) > maxPerKey
                ? $"An index can have at most {maxPerKey} HASH and {maxPerKey} RANGE key attributes"
            : null;
        return error is null ? partitionCount : throw ApiException.Validation($"Invalid KeySchema: {error}");
    }

    public static string ReadName(RequestReader element) =>
        element.RequiredString("AttributeName", 1, MaxAttributeNameLength);
}
