using System.Globalization;
using System.Text.Json;
using System.Text.Unicode;

namespace Dynamo.DynamoDb;

/// <summary>Reads JSON objects as items, changes of an incremental export, or write requests.</summary>
/// <param name="file">The file.</param>
/// <param name="partitionKey">The name of the table's partition key; null if it is unknown.</param>
/// <param name="isPlain">Whether the file is plain JSON instead of DynamoDB JSON.</param>
internal sealed class JsonItemReader(ItemFile file, string? partitionKey, bool isPlain)
{
    public const string IonError = "Amazon Ion is not supported. Export the table in the format DYNAMODB_JSON.";
    public const string EncodingError = "The text is not valid UTF-8. Convert the file to that encoding.";
    public const string SurrogateError = "A string contains an unpaired surrogate.";
    public const string ConditionError = "An import does not evaluate conditions or updates.";

    private static readonly string[] Actions = ["PutRequest", "DeleteRequest", "Put", "Delete", "Update"];

    /// <summary>Returns the message for a syntax error, without its position.</summary>
    public static string Explain(JsonException error)
    {
        var reason = error.Message.Split(" LineNumber:")[0];
        return $"This is not valid JSON: {reason[..Math.Min(reason.Length, 200)]}";
    }

    /// <summary>Returns the items or errors in a part of the file.</summary>
    public IEnumerable<ItemLine> Read(JsonPart part)
    {
        var bytes = part.Json.Span;
        if (bytes.StartsWith("$ion"u8) || bytes.StartsWith("{Item:"u8)) return Failed(IonError);
        if (bytes[0] != '{')
        {
            return Failed(bytes.Contains((byte)3)
                ? "Data Pipeline's early format with control characters is not supported. Export the table again."
                : "The line is not a JSON object.");
        }

        if (!Utf8.IsValid(bytes)) return Failed(EncodingError);
        try
        {
            var root = new JsonSlice(part.Json);
            var items = ItemsOfPlainScan(root);
            if (part.Kind != JsonPartKind.ScanResponse && items is null) return [Read(part.Line, root)];
            var continuations = root.Members().Count(static member => member.Name is "LastEvaluatedKey" or "NextToken");
            file.EndsScan = file.EndsScan == true || continuations == 0;
            return items?.Elements().Select(item => Read(part.Line, item)) ?? [];
        }
        catch (JsonException error)
        {
            // The error in a line that is cut short is found after its end.
            var lines = bytes.TrimEnd("\r\n \t"u8).Count((byte)'\n');
            return [file.Failed(part.Line + Math.Min(error.LineNumber ?? 0, lines), Explain(error))];
        }
        catch (InvalidOperationException)
        {
            return Failed(SurrogateError);
        }

        ItemLine[] Failed(string error) => [file.Failed(part.Line, error)];
    }

    /// <summary>Returns false for an item or a request, whose <c>TableName</c> does not apply to others.</summary>
    public bool MayDescribeTable(JsonSlice json) =>
        isPlain ? ItemsOfPlainScan(json) is not null : (json.Member("Item") ?? json.Member("Key")) is null;

    /// <summary>Returns the item, change or write request in a JSON value, or the error.</summary>
    /// <exception cref="JsonException">The value is not valid JSON.</exception>
    public ItemLine Read(long line, JsonSlice value, bool repairsModel = false)
    {
        try
        {
            using var document = JsonSlice.ParseItem(value.Utf8, isPlain || repairsModel);
            var json = document.RootElement;
            if (json.ValueKind != JsonValueKind.Object) return file.Failed(line, "The item is not a JSON object.");
            if (repairsModel) return Put(JsonDialects.FromModelItem(json));

            // Without types, only its key tells an item from a wrapper.
            if (isPlain && KeyIn(json) is not null) return Put(json);
            if (KeyIn(json) is null && NeedsEvaluation(json))
                return file.Failed(line, $"{ConditionError} Send this request with the AWS CLI.");
            if (Member(Member(json, "PutRequest"), "Item") is { } item) return Put(item);
            if (Member(Member(json, "DeleteRequest"), "Key") is { } key) return Put(key) with { IsDelete = true };
            var time = Member(Member(json, "Metadata"), "WriteTimestampMicros");
            return time is null && file.ChangesUntil is null ? Put(Unwrap(json)) : ReadChange(line, json, time);
        }
        catch (ApiException invalid)
        {
            return file.Failed(line, invalid.Message);
        }
        catch (InvalidOperationException)
        {
            return file.Failed(line, SurrogateError);
        }

        ItemLine Put(JsonElement attributes) => new(file, line, ReadItem(attributes));
    }

    private static JsonElement? Member(JsonElement? json, string name) =>
        json is { ValueKind: JsonValueKind.Object } parent ? JsonInput.Member(parent, name) : null;

    // In DynamoDB JSON, an attribute with one of these names has a type.
    private static bool NeedsEvaluation(JsonElement json) => (Member(json, "Item") ?? Member(json, "Key")) is null
        ? Actions.Any(name => Member(json, name) is { } request && NeedsEvaluation(request))
        : json.EnumerateObject().Any(static member => member.Value.ValueKind switch
        {
            JsonValueKind.String => member.Name is "ConditionExpression" or "UpdateExpression",
            JsonValueKind.Object => member.Name == "Expected" && !JsonDialects.HasType(member.Value),
            _ => false,
        });

    private string Explain(JsonElement json, ApiException error)
    {
        var reader = new ValueReader(Item.MaxSize, Item.TooLargeMessage);
        foreach (var attribute in JsonInput.Members(json))
        {
            try
            {
                reader.Read(attribute.Value);
            }
            catch (ApiException invalid)
            {
                var name = FileMessages.Quote(attribute.Name);
                if (reader.IsExhausted) return invalid.Message;
                if (JsonDialects.HasType(attribute.Value)) return $"The attribute {name} is invalid: {invalid.Message}";
                return $$"""The attribute {{name}} has no type, as in DynamoDB JSON's {"S":"a"}.""" + Advice(json);
            }
        }

        return error.Message;
    }

    private string Advice(JsonElement untyped) => KeyIn(untyped)?.ValueKind switch
    {
        JsonValueKind.String or JsonValueKind.Number => $" For plain JSON, use --format {ReadContext.PlainJson}.",
        null when partitionKey is not null =>
            $" The object also lacks the key {FileMessages.Quote(partitionKey)}, so it is not an item of this table.",
        _ => "",
    };

    // An item's only attribute could be named Item too, but its value would then be a string.
    private JsonElement Unwrap(JsonElement json) =>
        json.GetPropertyCount() == 1 && Member(json, "Item") is { ValueKind: JsonValueKind.Object } item
        && ((KeyIn(item) is not null && KeyIn(json) is null)
            || item.EnumerateObject().Any(static attribute => attribute.Value.ValueKind == JsonValueKind.Object))
            ? item
            : json;

    private JsonElement? KeyIn(JsonElement json) =>
        partitionKey is not null && json.TryGetProperty(partitionKey, out var key) ? key : null;

    private JsonSlice? ItemsOfPlainScan(JsonSlice json) =>
        isPlain && json.Member(partitionKey!) is null && json.Member("Items") is { IsArray: true } items ? items : null;

    private ItemLine ReadChange(long line, JsonElement json, JsonElement? time)
    {
        var changedAt = file.ChangesUntil is { } until ? until.ToUnixTimeMilliseconds() * 1000
            : long.TryParse((Member(time, "N") ?? time).ToString(), CultureInfo.InvariantCulture, out var at) ? at
            : throw ApiException.Validation("WriteTimestampMicros is not an integer.");
        var keys = Member(json, "Keys") ?? Member(json, "Key")
            ?? throw ApiException.Validation("A change of an incremental export must have Keys.");
        var image = Member(json, "NewImage");
        return new ItemLine(file, line, ReadItem(image ?? keys))
        {
            IsDelete = image is null,
            ChangedAt = changedAt,
            OldItem = Member(json, "OldImage") is { } old ? ReadItem(old) : null,
        };
    }

    private Item ReadItem(JsonElement json) =>
        ReadTyped(isPlain ? JsonDialects.FromPlainItem(json) : JsonDialects.FromPipelineItem(json));

    private Item ReadTyped(JsonElement json, bool mayHaveBuffers = true)
    {
        try
        {
            return Item.Read(json);
        }
        catch (ApiException invalid)
        {
            return mayHaveBuffers && invalid.Code == "SerializationException"
                ? ReadTyped(JsonDialects.FromNodeItem(json), mayHaveBuffers: false)
                : throw ApiException.Validation(Explain(json, invalid));
        }
    }
}
