using System.Buffers;
using System.Text;
using System.Text.Json;
using Amazon.DynamoDBv2.Model;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>Converts between the AWS SDK's items and DynamoDB's JSON.</summary>
internal static class SdkItems
{
    /// <summary>The options for parsing an item. Each of its 32 levels of nesting takes two levels of JSON.</summary>
    public static readonly JsonDocumentOptions ParseOptions = DynamoDb.JsonSlice.ParseOptions;

    /// <summary>Returns an item or a key as JSON.</summary>
    public static string ToJson(IEnumerable<KeyValuePair<string, AttributeValue>> attributes)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json)) WriteMap(writer, attributes);
        return Encoding.UTF8.GetString(json.WrittenSpan);
    }

    /// <summary>Parses the JSON of a key.</summary>
    public static Dictionary<string, AttributeValue> ParseKey(string json) =>
        JsonElement.Parse(json).EnumerateObject().ToDictionary(
            static attribute => attribute.Name,
            static attribute => attribute.Value.EnumerateObject().Single() switch
            {
                { Name: "S" } text => new AttributeValue { S = text.Value.GetString() },
                { Name: "N" } number => new AttributeValue { N = number.Value.GetString() },
                var binary => new AttributeValue { B = new MemoryStream(binary.Value.GetBytesFromBase64()) },
            });

    private static void WriteMap(Utf8JsonWriter writer, IEnumerable<KeyValuePair<string, AttributeValue>> attributes)
    {
        writer.WriteStartObject();
        foreach (var (name, value) in attributes)
        {
            writer.WritePropertyName(name);
            WriteValue(writer, value);
        }

        writer.WriteEndObject();
    }

    private static void WriteValue(Utf8JsonWriter writer, AttributeValue value)
    {
        writer.WriteStartObject();
        if (value.S is { } text) writer.WriteString("S", text);
        if (value.N is { } number) writer.WriteString("N", number);
        if (value.B is { } bytes) writer.WriteBase64String("B", bytes.ToArray());
        if (value.BOOL is { } flag) writer.WriteBoolean("BOOL", flag);
        if (value.NULL is { } isNull) writer.WriteBoolean("NULL", isNull);
        WriteArray("SS", value.SS, writer.WriteStringValue);
        WriteArray("NS", value.NS, writer.WriteStringValue);
        WriteArray("BS", value.BS, element => writer.WriteBase64StringValue(element.ToArray()));
        WriteArray("L", value.L, element => WriteValue(writer, element));
        if (value.M is { } map)
        {
            writer.WritePropertyName("M");
            WriteMap(writer, map);
        }

        writer.WriteEndObject();

        void WriteArray<T>(string type, List<T>? elements, Action<T> write)
        {
            if (elements is null) return;
            writer.WriteStartArray(type);
            elements.ForEach(write);
            writer.WriteEndArray();
        }
    }
}
