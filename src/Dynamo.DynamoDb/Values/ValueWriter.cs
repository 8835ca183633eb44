using System.Text.Json;
using static Dynamo.DynamoDb.ValueEncoding;

namespace Dynamo.DynamoDb;

/// <summary>Writes attribute values as JSON, directly from their stored bytes.</summary>
internal static class ValueWriter
{
    // Indexed by the type's value minus 1.
    private static readonly JsonEncodedText[] TypeNames =
        [.. Enum.GetNames<AttributeType>().Select(static name => JsonEncodedText.Encode(name))];

    public static void WriteValue(Utf8JsonWriter writer, AttributeValue value) =>
        WriteValue(writer, value.Type, value.Bytes.Span);

    public static void WriteMap(Utf8JsonWriter writer, AttributeValue map) => WriteMap(writer, map.Bytes.Span);

    private static void WriteValue(Utf8JsonWriter writer, AttributeType type, ReadOnlySpan<byte> bytes)
    {
        writer.WriteStartObject();
        writer.WritePropertyName(TypeNames[(int)type - 1]);
        WriteContents(writer, type, bytes);
        writer.WriteEndObject();
    }

    private static void WriteMap(Utf8JsonWriter writer, ReadOnlySpan<byte> map)
    {
        writer.WriteStartObject();
        for (var at = 0; at < map.Length;)
        {
            writer.WritePropertyName(ReadPrefixed(map, ref at));
            WriteValue(writer, ReadType(map, ref at), ReadPrefixed(map, ref at));
        }

        writer.WriteEndObject();
    }

    private static void WriteContents(Utf8JsonWriter writer, AttributeType type, ReadOnlySpan<byte> bytes)
    {
        switch (type)
        {
            case AttributeType.S:
                writer.WriteStringValue(bytes);
                break;
            case AttributeType.N:
                WriteNumber(writer, bytes);
                break;
            case AttributeType.B:
                writer.WriteBase64StringValue(bytes);
                break;
            case AttributeType.BOOL or AttributeType.NULL:
                writer.WriteBooleanValue(bytes is not [0]);
                break;
            case AttributeType.M:
                WriteMap(writer, bytes);
                break;
            case AttributeType.L when NumberLists.TryWrite(writer, bytes):
                break;
            default:
                writer.WriteStartArray();
                for (var at = 0; at < bytes.Length;)
                {
                    var inner = ReadType(bytes, ref at);
                    if (type == AttributeType.L) WriteValue(writer, inner, ReadPrefixed(bytes, ref at));
                    else WriteContents(writer, inner, ReadPrefixed(bytes, ref at));
                }

                writer.WriteEndArray();
                break;
        }
    }

    private static void WriteNumber(Utf8JsonWriter writer, ReadOnlySpan<byte> number)
    {
        Span<byte> text = stackalloc byte[Number.MaxTextLength];
        writer.WriteStringValue(text[..Number.Format(number, text)]);
    }
}
