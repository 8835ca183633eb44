using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Dynamo.DynamoDb;

/// <summary>Reads JSON from a client, and reports a wrong type or invalid Unicode as a SerializationException.</summary>
/// <remarks>
/// <see cref="JsonDocument"/> accepts invalid UTF-8 and unpaired surrogates, and throws
/// <see cref="InvalidOperationException"/> only when such a string is decoded.
/// </remarks>
internal static class JsonInput
{
    /// <summary>Returns a member of an object, or null if it is absent or JSON null.</summary>
    public static JsonElement? Member(JsonElement json, string name)
    {
        Expect(json, JsonValueKind.Object);
        try
        {
            return json.TryGetProperty(name, out var member) && member.ValueKind != JsonValueKind.Null ? member : null;
        }
        catch (InvalidOperationException)
        {
            throw InvalidUnicode();
        }
    }

    public static JsonElement.ObjectEnumerator Members(JsonElement json) =>
        Expect(json, JsonValueKind.Object).EnumerateObject();

    public static JsonElement.ArrayEnumerator Elements(JsonElement json) =>
        Expect(json, JsonValueKind.Array).EnumerateArray();

    public static bool Boolean(JsonElement json) =>
        json.ValueKind != JsonValueKind.False && Expect(json, JsonValueKind.True).GetBoolean();

    public static string Text(JsonElement json) => Encoding.UTF8.GetString(Utf8Text(json));

    public static string Name(JsonProperty member) => Encoding.UTF8.GetString(Utf8Name(member));

    /// <summary>Returns a string's UTF-8, which is a part of the document unless the string has escapes.</summary>
    public static ReadOnlySpan<byte> Utf8Text(JsonElement json) =>
        Unescape(JsonMarshal.GetRawUtf8Value(Expect(json, JsonValueKind.String))[1..^1]);

    public static ReadOnlySpan<byte> Utf8Name(JsonProperty member) =>
        Unescape(JsonMarshal.GetRawUtf8PropertyName(member));

    public static byte[] Base64(JsonElement json)
    {
        // Decoding the text first rejects the escapes on which TryGetBytesFromBase64 would throw.
        _ = Utf8Text(json);
        return json.TryGetBytesFromBase64(out var bytes)
            ? bytes
            : throw ApiException.Serialization("A binary value is not valid Base64");
    }

    private static JsonElement Expect(JsonElement json, JsonValueKind kind) => json.ValueKind == kind
        ? json
        : throw ApiException.Serialization($"Expected {Describe(kind)}, but found {Describe(json.ValueKind)}");

    private static string Describe(JsonValueKind kind) => kind switch
    {
        JsonValueKind.Object => "an object",
        JsonValueKind.Array => "an array",
        JsonValueKind.String => "a string",
        JsonValueKind.Number => "a number",
        JsonValueKind.True or JsonValueKind.False => "a Boolean",
        _ => "null",
    };

    private static ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> raw)
    {
        if (!Utf8.IsValid(raw)) throw InvalidUnicode();
        if (!raw.Contains((byte)'\\')) return raw;
        byte[] quoted = [(byte)'"', .. raw, (byte)'"'];
        var reader = new Utf8JsonReader(quoted);
        reader.Read();
        var text = new byte[raw.Length];
        try
        {
            return text.AsSpan(0, reader.CopyString(text));
        }
        catch (InvalidOperationException)
        {
            throw InvalidUnicode();
        }
    }

    private static ApiException InvalidUnicode() => ApiException.Serialization("A string is not valid Unicode");
}
