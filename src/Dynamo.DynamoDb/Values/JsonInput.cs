using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>Reads JSON elements without a <see cref="RequestReader"/> for each attribute value.</summary>
/// <remarks>
/// A wrong JSON type is a SerializationException. Strings must be valid Unicode, as <see cref="RequestJson"/> ensures.
/// </remarks>
internal static class JsonInput
{
    /// <summary>Returns a member of an object, or null if it is absent or JSON null.</summary>
    public static JsonElement? Member(JsonElement json, string name) =>
        Expect(json, JsonValueKind.Object).TryGetProperty(name, out var member)
        && member.ValueKind != JsonValueKind.Null
            ? member
            : null;

    public static JsonElement.ObjectEnumerator Members(JsonElement json) =>
        Expect(json, JsonValueKind.Object).EnumerateObject();

    public static JsonElement.ArrayEnumerator Elements(JsonElement json) =>
        Expect(json, JsonValueKind.Array).EnumerateArray();

    public static bool Boolean(JsonElement json) =>
        json.ValueKind != JsonValueKind.False && Expect(json, JsonValueKind.True).GetBoolean();

    public static string Text(JsonElement json) => Expect(json, JsonValueKind.String).GetString()!;

    /// <summary>Returns a string's UTF-8, which is a part of the document unless the string has escapes.</summary>
    public static ReadOnlySpan<byte> Utf8Text(JsonElement json)
    {
        var raw = JsonMarshal.GetRawUtf8Value(Expect(json, JsonValueKind.String))[1..^1];
        return raw.Contains((byte)'\\') ? Encoding.UTF8.GetBytes(Text(json)) : raw;
    }

    /// <summary>Returns a name's UTF-8, which is a part of the document unless the name has escapes.</summary>
    public static ReadOnlySpan<byte> Utf8Name(JsonProperty member)
    {
        var raw = JsonMarshal.GetRawUtf8PropertyName(member);
        return raw.Contains((byte)'\\') ? Encoding.UTF8.GetBytes(member.Name) : raw;
    }

    public static byte[] Base64(JsonElement json) =>
        Expect(json, JsonValueKind.String).TryGetBytesFromBase64(out var bytes)
            ? bytes
            : throw ApiException.Serialization("A binary value is not valid Base64.");

    /// <summary>Returns an element if it has the given JSON type, and otherwise throws.</summary>
    public static JsonElement Expect(JsonElement value, JsonValueKind kind) =>
        value.ValueKind == kind ? value : throw WrongType(value, kind);

    /// <summary>Returns the <c>SerializationException</c> for an element of the wrong JSON type.</summary>
    public static ApiException WrongType(JsonElement found, JsonValueKind expected)
    {
        var target = expected switch
        {
            JsonValueKind.String => "String",
            JsonValueKind.Number => "Long",
            JsonValueKind.True or JsonValueKind.False => "Boolean",
            _ => null,
        };
        return ApiException.Serialization(found.ValueKind switch
        {
            JsonValueKind.Array => "Start of list found where not expected",
            JsonValueKind.Object => "Start of structure or map found where not expected",
            _ when target is null => "Unexpected field type",
            JsonValueKind.String => $"STRING_VALUE cannot be converted to {target}",
            JsonValueKind.Number => $"NUMBER_VALUE cannot be converted to {target}",
            JsonValueKind.True => $"TRUE_VALUE cannot be converted to {target}",
            JsonValueKind.False => $"FALSE_VALUE cannot be converted to {target}",
            _ => $"NULL_VALUE cannot be converted to {target}",
        });
    }
}
