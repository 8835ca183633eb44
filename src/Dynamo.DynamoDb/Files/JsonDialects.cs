using System.Buffers;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>Rewrites plain JSON and other tools' JSON as DynamoDB JSON, so that one reader validates all.</summary>
internal static class JsonDialects
{
    // Types double the depth of the input.
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 1000 };

    /// <summary>Returns whether a value is an object that names an attribute type.</summary>
    public static bool HasType(JsonElement value) => value.ValueKind == JsonValueKind.Object
        && value.EnumerateObject().Any(static member => AttributeTypes.Named(JsonInput.Utf8Name(member)) is not null);

    /// <summary>Converts an item in plain JSON.</summary>
    public static JsonElement FromPlainItem(JsonElement item) => Build(writer => WriteMap(writer, item, WritePlain));

    /// <summary>Converts an item whose types are named like <c>s</c> and <c>bOOL</c>. Others stay unchanged.</summary>
    public static JsonElement FromPipelineItem(JsonElement item) =>
        JsonInput.Members(item).Take(1).All(static attribute => HasType(attribute.Value))
            ? item
            : Build(writer => WriteMap(writer, item, WritePipeline));

    /// <summary>Converts the maps and lists of a model's item that are plain JSON, or repeat their own type.</summary>
    /// <remarks>Published NoSQL Workbench models contain both forms.</remarks>
    public static JsonElement FromModelItem(JsonElement item) => Build(writer => WriteMap(writer, item, WriteModel));

    /// <summary>Converts the binary values that Node.js has serialized from a Buffer or a Uint8Array.</summary>
    public static JsonElement FromNodeItem(JsonElement item) => Build(writer => WriteMap(writer, item, WriteNode));

    /// <summary>Returns the JSON value that a function writes.</summary>
    public static JsonElement Build(Action<Utf8JsonWriter> write)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json)) write(writer);
        return JsonElement.Parse(json.WrittenSpan, Deep);
    }

    /// <summary>Writes a plain value with its type. A number keeps all its digits.</summary>
    public static void WritePlain(Utf8JsonWriter writer, JsonElement value)
    {
        writer.WriteStartObject();
        writer.WritePropertyName(value.ValueKind switch
        {
            JsonValueKind.Object => "M",
            JsonValueKind.Array => "L",
            JsonValueKind.String => "S",
            JsonValueKind.Number => "N",
            JsonValueKind.Null => "NULL",
            _ => "BOOL",
        });
        if (value.ValueKind == JsonValueKind.Number) writer.WriteStringValue(value.GetRawText());
        else if (value.ValueKind == JsonValueKind.Null) writer.WriteBooleanValue(true);
        else WriteContents(writer, value, WritePlain);
        writer.WriteEndObject();
    }

    private static void WriteModel(Utf8JsonWriter writer, JsonElement value)
    {
        if (ContentsOf(value) is not { } contents || IsValid(value)) value.WriteTo(writer);
        else if (ContentsOf(contents)?.ValueKind == contents.ValueKind) contents.WriteTo(writer);
        else if (IsUntyped(contents)) WritePlain(writer, contents);
        else value.WriteTo(writer);

        static JsonElement? ContentsOf(JsonElement json) =>
            json.ValueKind == JsonValueKind.Object && json.EnumerateObject().ToList() is [var only]
            && (only.Name, only.Value.ValueKind) is ("M", JsonValueKind.Object) or ("L", JsonValueKind.Array)
                ? only.Value
                : null;

        static bool IsUntyped(JsonElement json) => json.ValueKind switch
        {
            JsonValueKind.Object => !HasType(json) && json.EnumerateObject().All(static it => IsUntyped(it.Value)),
            JsonValueKind.Array => json.EnumerateArray().All(IsUntyped),
            _ => true,
        };
    }

    private static bool IsValid(JsonElement value)
    {
        try
        {
            new ValueReader(Item.MaxSize, "").Read(value);
            return true;
        }
        catch (ApiException)
        {
            return false;
        }
    }

    private static void WritePipeline(Utf8JsonWriter writer, JsonElement value) => WriteTyped(writer, value, member =>
    {
        var type = member.Name.ToUpperInvariant();
        writer.WritePropertyName(type == "NULLVALUE" ? "NULL" : type);
        WriteContents(writer, member.Value, WritePipeline);
    });

    private static void WriteNode(Utf8JsonWriter writer, JsonElement value) => WriteTyped(writer, value, member =>
    {
        writer.WritePropertyName(member.Name);
        if (member.Name == "B") WriteBuffer(writer, member.Value);
        else WriteContents(writer, member.Value, member.Name == "BS" ? WriteBuffer : WriteNode);
    });

    private static void WriteTyped(Utf8JsonWriter writer, JsonElement value, Action<JsonProperty> writeMember)
    {
        if (value.ValueKind != JsonValueKind.Object)
        {
            value.WriteTo(writer);
            return;
        }

        writer.WriteStartObject();
        foreach (var member in value.EnumerateObject()) writeMember(member);
        writer.WriteEndObject();
    }

    // A Buffer is {"type":"Buffer","data":[7,8]}, and a Uint8Array is {"0":7,"1":8}.
    // An ArrayBuffer becomes {} and loses its bytes, so that stays an error.
    private static void WriteBuffer(Utf8JsonWriter writer, JsonElement value)
    {
        var bytes = value.ValueKind != JsonValueKind.Object || value.GetPropertyCount() == 0 ? null
            : JsonInput.Member(value, "type")?.ToString() == "Buffer"
                && JsonInput.Member(value, "data") is { ValueKind: JsonValueKind.Array } data
                ? data.EnumerateArray().Select(ByteOf).ToList()
                : [.. value.EnumerateObject().Select(static (it, i) => it.Name == $"{i}" ? ByteOf(it.Value) : null)];
        if (bytes is null || bytes.Contains(null)) value.WriteTo(writer);
        else writer.WriteBase64StringValue([.. bytes.Select(static number => number!.Value)]);

        static byte? ByteOf(JsonElement json) =>
            json.ValueKind == JsonValueKind.Number && json.TryGetByte(out var number) ? number : null;
    }

    private static void WriteContents(
        Utf8JsonWriter writer, JsonElement contents, Action<Utf8JsonWriter, JsonElement> writeValue)
    {
        if (contents.ValueKind == JsonValueKind.Array)
        {
            writer.WriteStartArray();
            foreach (var element in contents.EnumerateArray()) writeValue(writer, element);
            writer.WriteEndArray();
        }
        else if (contents.ValueKind == JsonValueKind.Object) WriteMap(writer, contents, writeValue);
        else contents.WriteTo(writer);
    }

    private static void WriteMap(Utf8JsonWriter writer, JsonElement map, Action<Utf8JsonWriter, JsonElement> writeValue)
    {
        writer.WriteStartObject();
        foreach (var member in JsonInput.Members(map))
        {
            writer.WritePropertyName(member.Name);
            writeValue(writer, member.Value);
        }

        writer.WriteEndObject();
    }
}
