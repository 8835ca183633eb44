using System.Text.Json;
using System.Text.Json.Nodes;

namespace Dynamo.DynamoDb;

/// <summary>Converts a request, a table's description or a NoSQL Workbench table into a definition.</summary>
/// <remarks>It builds a CreateTable request, so that a file cannot create a table that the API would reject.</remarks>
internal sealed class FileSchema
{
    private static readonly string[] Settings =
        ["StreamSpecification", "Tags", "DeletionProtectionEnabled", "TableClass", "OnDemandThroughput"];

    private readonly List<(string? Name, string? Type)> _attributes = [];

    /// <summary>Returns a definition with the schema's keys, indexes and capacity, and a request's settings.</summary>
    /// <exception cref="SourceException">The schema is invalid.</exception>
    public static TableDefinition Read(string place, JsonElement schema, string name)
    {
        try
        {
            schema = Member(schema, "Table") ?? schema;
            var request = JsonElement.Parse(new FileSchema().Request(schema, name).ToJsonString());
            var table = TableCreation.Read(new RequestReader(request), out var viewType);
            if (TimeToLiveOf(schema) is { } attribute) table = TimeToLiveOperations.Change(table, attribute, true);
            if (viewType is null) return table;
            var history = new TableHistory(TableHistory.NewLog(nodes: 1), Generation: 0);
            return table with { History = history.WithStream(viewType, table.CreatedAt, new long[history.Log.Shards]) };
        }
        catch (Exception error) when (error is ApiException or InvalidOperationException or JsonException)
        {
            throw SourceException.Invalid(
                place, $"The schema of {name} is invalid. Correct it, or create the table first. {error.Message}");
        }
    }

    /// <summary>Names what a table lacks of a definition, such as "key and TTL"; null if nothing.</summary>
    public static string? Mismatch(TableDefinition defined, TableDefinition other)
    {
        List<string> parts = defined.Keys.SequenceEqual(other.Keys) ? [] : ["key"];
        parts.AddRange(defined.Indexes.Where(index => other.FindIndex(index.Name)?.HasSchemaOf(index) != true)
            .Select(static index => $"index {index.Name}"));
        if (defined.History?.EnabledStream() is { } own && own.ViewType != other.History?.EnabledStream()?.ViewType)
            parts.Add("stream");
        if (defined.TimeToLive is { } ttl && ttl.Attribute != other.TimeToLive?.Attribute) parts.Add("TTL");
        return parts.Count == 0 ? null : string.Join(" and ", parts);
    }

    private static JsonElement? Member(JsonElement? json, string name) =>
        json is { } parent ? JsonInput.Member(parent, name) : null;

    private static JsonNode? Node(JsonElement? json) => json is { } value ? JsonNode.Parse(value.GetRawText()) : null;

    private static string? TimeToLiveOf(JsonElement table)
    {
        var reader = new RequestReader(table);
        var ttl = reader.Structure("TimeToLiveSpecification");
        var attribute = ttl?.RequiredBoolean("Enabled") == true ? ttl.RequiredString("AttributeName", 1, 255) : null;
        reader.ThrowIfInvalid();
        return attribute;
    }

    // DescribeTable shows a capacity of 0 for an on-demand table.
    private static JsonElement? CapacityOf(JsonElement owner) =>
        Member(Member(owner, "ProvisionedCapacitySettings") ?? owner, "ProvisionedThroughput") is var capacity
        && Member(capacity, "ReadCapacityUnits")?.ToString() is not (null or "0")
            ? capacity
            : null;

    private JsonObject Request(JsonElement table, string name)
    {
        var mode = Member(Member(table, "BillingModeSummary") ?? table, "BillingMode")?.ToString();
        var capacity = mode == "PAY_PER_REQUEST" ? null : CapacityOf(table);
        var request = new JsonObject
        {
            ["TableName"] = name,
            ["BillingMode"] = capacity is null ? "PAY_PER_REQUEST" : "PROVISIONED",
            ["ProvisionedThroughput"] = Node(capacity),
            ["KeySchema"] = Keys(table),
            ["LocalSecondaryIndexes"] = Indexes(Member(table, "LocalSecondaryIndexes"), null),
            ["GlobalSecondaryIndexes"] = Indexes(Member(table, "GlobalSecondaryIndexes"), capacity),
            ["VectorIndexes"] = Node(Member(table, "VectorIndexes")),
            ["AttributeDefinitions"] = Node(Member(table, "AttributeDefinitions")) ?? new JsonArray(
            [
                .. _attributes.Distinct()
                    .Select(static it => new JsonObject { ["AttributeName"] = it.Name, ["AttributeType"] = it.Type }),
            ]),
        };

        // The settings of a description or a model are those of another deployment.
        if ((Member(table, "CreationDateTime") ?? Member(table, "TableArn") ?? Member(table, "KeyAttributes")) is null)
            foreach (var setting in Settings) request[setting] = Node(Member(table, setting));
        return request;
    }

    private JsonArray? Indexes(JsonElement? list, JsonElement? tableCapacity)
    {
        if (list is not { } indexes || !JsonInput.Elements(indexes).Any()) return null;
        return new JsonArray([.. indexes.EnumerateArray().Select(Index)]);

        JsonNode Index(JsonElement index)
        {
            var projection = Member(index, "Projection");
            var type = Member(projection, "ProjectionType")?.ToString() ?? "ALL";
            var included = type == "INCLUDE" ? Member(projection, "NonKeyAttributes") : null;
            return new JsonObject
            {
                ["IndexName"] = Node(Member(index, "IndexName")),
                ["KeySchema"] = Keys(index),
                ["Projection"] = new JsonObject { ["ProjectionType"] = type, ["NonKeyAttributes"] = Node(included) },
                ["ProvisionedThroughput"] = Node(tableCapacity is null ? null : CapacityOf(index) ?? tableCapacity),
            };
        }
    }

    // A model declares an attribute's type with each key that uses it.
    private JsonNode? Keys(JsonElement owner)
    {
        if (Member(owner, "KeyAttributes") is not { } keys) return Node(Member(owner, "KeySchema"));
        List<JsonNode> schema = [];
        Add("PartitionKey", "HASH");
        Add("SortKey", "RANGE");
        return new JsonArray([.. schema]);

        void Add(string member, string keyType)
        {
            if (Member(keys, member) is not { } key) return;
            _attributes.Add((Member(key, "AttributeName")?.ToString(), Member(key, "AttributeType")?.ToString()));
            schema.Add(new JsonObject { ["AttributeName"] = _attributes[^1].Name, ["KeyType"] = keyType });
        }
    }
}
