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
        RequestReader.Expect(json, JsonValueKind.Object).TryGetProperty(name, out var member)
        && member.ValueKind != JsonValueKind.Null
            ? member
            : null;

    public static JsonElement.ObjectEnumerator Members(JsonElement json) =>
        RequestReader.Expect(json, JsonValueKind.Object).EnumerateObject();

    public static JsonElement.ArrayEnumerator Elements(JsonElement json) =>
        RequestReader.Expect(json, JsonValueKind.Array).EnumerateArray();

    public static bool Boolean(JsonElement json) =>
        json.ValueKind != JsonValueKind.False && RequestReader.Expect(json, JsonValueKind.True).GetBoolean();

    public static string Text(JsonElement json) => RequestReader.Expect(json, JsonValueKind.String).GetString()!;

    /// <summary>Returns a string's UTF-8, which is a part of the document unless the string has escapes.</summary>
    public static ReadOnlySpan<byte> Utf8Text(JsonElement json)
    {
        var raw = JsonMarshal.GetRawUtf8Value(RequestReader.Expect(json, JsonValueKind.String))[1..^1];
        return raw.Contains((byte)'\\') ? Encoding.UTF8.GetBytes(Text(json)) : raw;
    }

    /// <summary>Returns a name's UTF-8, which is a part of the document unless the name has escapes.</summary>
    public static ReadOnlySpan<byte> Utf8Name(JsonProperty member)
    {
        var raw = JsonMarshal.GetRawUtf8PropertyName(member);
        return raw.Contains((byte)'\\') ? Encoding.UTF8.GetBytes(member.Name) : raw;
    }

    public static byte[] Base64(JsonElement json) =>
        RequestReader.Expect(json, JsonValueKind.String).TryGetBytesFromBase64(out var bytes)
            ? bytes
            : throw ApiException.Serialization("A binary value is not valid Base64.");
}
