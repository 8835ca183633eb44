using System.Text.Json.Nodes;

namespace Dynamo.DynamoDb;

/// <summary>The items that stand for the records on which a trigger has given up.</summary>
internal static class DeadLetters
{
    private static readonly ApiOperation Put = new("PutItem", Right.Write, ItemOperations.PutItem);

    /// <summary>Returns a table if it can take dead letters, or throws.</summary>
    public static async Task<TableDefinition> RequireTable(Catalog catalog, string name) =>
        await catalog.Read(name) is { PartitionKey.Type: AttributeType.S, SortKey: null, Triggers: [] } table
            ? table
            : throw ApiException.Validation(
                $"The dead-letter table {name} must exist, with a string partition key, no sort key and no trigger.");

    /// <summary>Stores a dead letter. Its key derives from the record, so a repetition replaces it.</summary>
    public static async Task Store(
        DynamoDbService service, string source, TriggerDefinition trigger, TriggerRecord record, string error)
    {
        var table = await RequireTable(service.Catalog, trigger.Options.DeadLetterTable!);
        var json = JsonNode.Parse(record.Json, documentOptions: new() { MaxDepth = 4 * AttributeValue.MaxLevels })!;
        var item = new JsonObject
        {
            ["Keys"] = new JsonObject { ["M"] = json["dynamodb"]!["Keys"]!.DeepClone() },
            ["EventName"] = Text($"{json["eventName"]}"),
            ["StreamArn"] = Text($"{json["eventSourceARN"]}"),
            ["SequenceNumber"] = Text(record.SequenceNumber),
            ["Error"] = Text(error),
            [table.PartitionKey.Name] = Text($"{source}/{trigger.Name}/{json["eventID"]}"),
        };
        await service.Call(Put, new() { ["TableName"] = table.Name, ["Item"] = item });
    }

    private static JsonObject Text(string value) => new() { ["S"] = value };
}
