using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>Writes attribute values as JSON, directly from their stored bytes.</summary>
internal static class ValueWriter
{
    // Indexed by the type's value minus 1.
    private static readonly JsonEncodedText[] TypeNames =
        [.. Enum.GetNames<AttributeType>().Select(static name => JsonEncodedText.Encode(name))];

    public static void WriteValue(Utf8JsonWriter writer, AttributeValue value)
    {
        writer.WriteStartObject();
        writer.WritePropertyName(TypeNames[(int)value.Type - 1]);
        WriteContents(writer, value);
        writer.WriteEndObject();
    }

    public static void WriteMap(Utf8JsonWriter writer, AttributeValue map)
    {
        writer.WriteStartObject();
        foreach (var (name, value) in map.Entries)
        {
            writer.WritePropertyName(name.Span);
            WriteValue(writer, value);
        }

        writer.WriteEndObject();
    }

    private static void WriteContents(Utf8JsonWriter writer, AttributeValue value)
    {
        switch (value.Type)
        {
            case AttributeType.S:
                writer.WriteStringValue(value.Bytes.Span);
                break;
            case AttributeType.N:
                WriteNumber(writer, value.AsNumber());
                break;
            case AttributeType.B:
                writer.WriteBase64StringValue(value.Bytes.Span);
                break;
            case AttributeType.BOOL or AttributeType.NULL:
                writer.WriteBooleanValue(value.Bytes.Span is not [0]);
                break;
            case AttributeType.M:
                WriteMap(writer, value);
                break;
            case AttributeType.L when NumberLists.TryWrite(writer, value.Bytes.Span):
                break;
            default:
                writer.WriteStartArray();
                foreach (var element in value.Elements)
                {
                    if (value.Type == AttributeType.L) WriteValue(writer, element);
                    else WriteContents(writer, element);
                }

                writer.WriteEndArray();
                break;
        }
    }

    private static void WriteNumber(Utf8JsonWriter writer, Number number)
    {
        Span<byte> text = stackalloc byte[Number.MaxTextLength];
        writer.WriteStringValue(text[..number.Format(text)]);
    }
}
