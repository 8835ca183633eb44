global using SdkItem = System.Collections.Generic.Dictionary<string, Amazon.DynamoDBv2.Model.AttributeValue>;
using System.Globalization;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Simulation.Linearizability;

namespace Dynamo.Chaos.Tables;

/// <summary>The table that all clients share, and the layout of its items.</summary>
/// <remarks>
/// <c>writer</c> is the id of the write that stored an item. <c>shade</c> and <c>hue</c> follow from it, so most writes
/// move their item within every index. An item without <c>writer</c> counts as absent, and is in no index.
/// </remarks>
internal static class ChaosTable
{
    public const string Name = "chaos", Partition = "pk", Sort = "sk", Writer = "writer", Balance = "balance";

    /// <summary>The clause that stores a value. Its parameters are those of <see cref="Parameters"/>.</summary>
    public const string SetValue = "SET writer = :writer, shade = :shade, hue = :hue";

    /// <summary>The clause that removes a value.</summary>
    public const string RemoveValue = "REMOVE writer, shade, hue";

    /// <summary>A local index, a global one, and a global one that is added under faults.</summary>
    public static readonly ChaosIndex Local = new("local", Partition), Global = new("global", "shade"),
        Added = new("added", "hue");

    private static readonly Projection Everything = new() { ProjectionType = ProjectionType.ALL };

    public static CreateTableRequest Create() => new()
    {
        TableName = Name,
        BillingMode = BillingMode.PAY_PER_REQUEST,
        AttributeDefinitions = Definitions(Partition, Sort, Global.Partition),
        KeySchema = [new(Partition, KeyType.HASH), new(Sort, KeyType.RANGE)],
        Tags = [KindTag(Global, isPartitioned: true), KindTag(Added, isPartitioned: true)],
        StreamSpecification = new() { StreamEnabled = true, StreamViewType = StreamViewType.NEW_AND_OLD_IMAGES },
        LocalSecondaryIndexes = [new() { IndexName = Local.Name, KeySchema = KeysOf(Local), Projection = Everything }],
        GlobalSecondaryIndexes =
            [new() { IndexName = Global.Name, KeySchema = KeysOf(Global), Projection = Everything }],
    };

    public static TagResourceRequest Convert(bool isPartitioned) => new()
    {
        ResourceArn = $"arn:aws:dynamodb:us-east-1:123456789012:table/{Name}",
        Tags = [KindTag(Global, isPartitioned)],
    };

    public static UpdateTableRequest AddIndex() => new()
    {
        TableName = Name,
        AttributeDefinitions = Definitions(Added.Partition),
        GlobalSecondaryIndexUpdates =
            [new() { Create = new() { IndexName = Added.Name, KeySchema = KeysOf(Added), Projection = Everything } }],
    };

    /// <summary>Returns the key of a named item. Names that end in the same character share a partition key.</summary>
    public static SdkItem KeyOf(string name) => new() { [Partition] = new(name[^1..]), [Sort] = new(name) };

    /// <summary>Returns the item that a write stores.</summary>
    public static SdkItem ItemOf(string name, long writer) => new(KeyOf(name).Concat(ValueOf(writer)));

    /// <summary>Returns the parameters of <see cref="SetValue"/>.</summary>
    public static SdkItem Parameters(long writer) =>
        ValueOf(writer).ToDictionary(static attribute => $":{attribute.Key}", static attribute => attribute.Value);

    /// <summary>Returns a condition's expression, or null for none, and adds its parameter.</summary>
    public static string? Condition(RegisterCondition condition, long expected, SdkItem parameters)
    {
        if (condition == RegisterCondition.Unchanged) parameters[":expected"] = Number(expected);
        return condition switch
        {
            RegisterCondition.Absent => "attribute_not_exists(writer)",
            RegisterCondition.Exists => "attribute_exists(writer)",
            RegisterCondition.Unchanged => "writer = :expected",
            _ => null,
        };
    }

    public static AttributeValue Number(long number) => new() { N = number.ToString(CultureInfo.InvariantCulture) };

    /// <summary>Returns a numeric attribute, or 0 if it or the item is absent.</summary>
    public static long NumberOf(SdkItem? item, string name) =>
        item?.GetValueOrDefault(name) is { } value ? long.Parse(value.N, CultureInfo.InvariantCulture) : 0;

    /// <summary>Returns a string that is the same for equal items.</summary>
    public static string Format(SdkItem? item) => item is null ? "(absent)" : string.Join(' ', item
        .Select(static attribute => $"{attribute.Key}={attribute.Value.S ?? attribute.Value.N}")
        .Order(StringComparer.Ordinal));

    /// <summary>Describes the first difference between a table's items and those of a copy; null for none.</summary>
    public static string? Compare(IEnumerable<SdkItem> table, IEnumerable<SdkItem> copy)
    {
        var expected = table.Select(Format).ToHashSet();
        foreach (var item in copy.Select(Format))
            if (!expected.Remove(item)) return $"returned an item twice, or one that the table lacks: {item}";
        return expected.Count == 0 ? null : $"missed {expected.Count} of the table's items, such as {expected.First()}";
    }

    private static Tag KindTag(ChaosIndex index, bool isPartitioned) =>
        new() { Key = $"dynamo:index:{index.Name}", Value = isPartitioned ? "partitioned" : "colocated" };

    private static SdkItem ValueOf(long writer) => new()
    {
        [Writer] = Number(writer),
        [Global.Partition] = new($"s{writer % 5}"),
        [Added.Partition] = new($"h{writer % 3}"),
    };

    private static List<AttributeDefinition> Definitions(params string[] strings) =>
    [
        new(Writer, ScalarAttributeType.N),
        .. strings.Select(static name => new AttributeDefinition(name, ScalarAttributeType.S)),
    ];

    private static List<KeySchemaElement> KeysOf(ChaosIndex index) =>
        [new(index.Partition, KeyType.HASH), new(Writer, KeyType.RANGE)];
}

/// <summary>An index whose sort key is <see cref="ChaosTable.Writer"/>.</summary>
/// <param name="Name">The index's name.</param>
/// <param name="Partition">The attribute that is its partition key.</param>
internal sealed record ChaosIndex(string Name, string Partition);
