using System.Text.Json;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.TableFiles;

/// <summary>Converts a table of a NoSQL Workbench model, or DescribeTable's output, into a definition.</summary>
/// <remarks>It builds a CreateTable request, so that a file cannot create a table that the API would reject.</remarks>
internal sealed class FileSchema
{
    private readonly List<(string? Name, string? Type)> _attributes = [];

    /// <summary>Returns a definition with the schema's keys, indexes and capacity.</summary>
    /// <exception cref="CommandFailure">The schema is invalid.</exception>
    public static TableDefinition Read(string path, JsonElement schema, string name)
    {
        try
        {
            var request = new FileSchema().Request(Member(schema, "Table") ?? schema, name);
            return TableCreation.Read(new RequestReader(request)) with { CreatedAt = Time.GetUtcNow() };
        }
        catch (Exception error) when (error is ApiException or InvalidOperationException or JsonException)
        {
            throw ImportErrors.Invalid(
                path, $"The schema of {name} is invalid. Correct it, or create the table first. {error.Message}");
        }
    }

    private static JsonElement? Member(JsonElement? json, string name) =>
        json is { } parent ? JsonInput.Member(parent, name) : null;

    // DescribeTable shows a capacity of 0 for an on-demand table.
    private static JsonElement? CapacityOf(JsonElement owner) =>
        Member(Member(owner, "ProvisionedCapacitySettings") ?? owner, "ProvisionedThroughput") is var capacity
        && Member(capacity, "ReadCapacityUnits")?.ToString() is not (null or "0")
            ? capacity
            : null;

    private JsonElement Request(JsonElement table, string name)
    {
        var mode = Member(Member(table, "BillingModeSummary") ?? table, "BillingMode")?.ToString();
        var capacity = mode == "PAY_PER_REQUEST" ? null : CapacityOf(table);
        return JsonSerializer.SerializeToElement(new
        {
            TableName = name,
            BillingMode = capacity is null ? "PAY_PER_REQUEST" : "PROVISIONED",
            ProvisionedThroughput = capacity,
            KeySchema = Keys(table),
            LocalSecondaryIndexes = Indexes(Member(table, "LocalSecondaryIndexes"), null),
            GlobalSecondaryIndexes = Indexes(Member(table, "GlobalSecondaryIndexes"), capacity),
            VectorIndexes = Member(table, "VectorIndexes"),
            AttributeDefinitions = (object?)Member(table, "AttributeDefinitions") ?? _attributes.Distinct()
                .Select(static attribute => new { AttributeName = attribute.Name, AttributeType = attribute.Type }),
        });
    }

    private List<object>? Indexes(JsonElement? list, JsonElement? tableCapacity)
    {
        if (list is not { } indexes || !JsonInput.Elements(indexes).Any()) return null;
        return [.. indexes.EnumerateArray().Select(Index)];

        object Index(JsonElement index)
        {
            var projection = Member(index, "Projection");
            var type = Member(projection, "ProjectionType")?.ToString() ?? "ALL";
            var included = type == "INCLUDE" ? Member(projection, "NonKeyAttributes") : null;
            return new
            {
                IndexName = Member(index, "IndexName"),
                KeySchema = Keys(index),
                Projection = new { ProjectionType = type, NonKeyAttributes = included },
                ProvisionedThroughput = tableCapacity is null ? null : CapacityOf(index) ?? tableCapacity,
            };
        }
    }

    // A model declares an attribute's type with each key that uses it.
    private object? Keys(JsonElement owner)
    {
        if (Member(owner, "KeyAttributes") is not { } keys) return Member(owner, "KeySchema");
        var schema = new List<object>();
        Add("PartitionKey", "HASH");
        Add("SortKey", "RANGE");
        return schema;

        void Add(string member, string keyType)
        {
            if (Member(keys, member) is not { } key) return;
            _attributes.Add((Member(key, "AttributeName")?.ToString(), Member(key, "AttributeType")?.ToString()));
            schema.Add(new { AttributeName = _attributes[^1].Name, KeyType = keyType });
        }
    }
}
