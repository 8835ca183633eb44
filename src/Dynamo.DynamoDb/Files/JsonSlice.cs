using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>The text of a JSON value, which is navigated without a parsed document of many times its size.</summary>
/// <remarks>Syntax errors throw <see cref="JsonException"/>, and wrong types <see cref="ApiException"/>.</remarks>
/// <param name="Utf8">The text, which starts with the value's first character.</param>
internal readonly record struct JsonSlice(ReadOnlyMemory<byte> Utf8)
{
    // The densest item is a list of {"S":""}, with four tokens for each byte of its size. A change has two items.
    private const int TypedValueTokens = 4, MaxWeight = 10 * Item.MaxSize;
    private const int MaxNumberLength = 200;

    public static readonly JsonDocumentOptions ParseOptions = new() { MaxDepth = 256 };

    private static readonly JsonReaderOptions Options = new()
    {
        AllowMultipleValues = true,
        MaxDepth = ParseOptions.MaxDepth,
    };

    public bool IsArray => Utf8.Span[0] == '[';

    public bool IsObject => Utf8.Span[0] == '{';

    public bool IsString => Utf8.Span[0] == '"';

    /// <summary>Returns the concatenated values of a text.</summary>
    public static IEnumerable<JsonSlice> Values(ReadOnlyMemory<byte> utf8) =>
        Read(utf8, depth: 0).Select(static child => child.Value);

    /// <summary>Parses an item or a change, unless it is far too large to be one.</summary>
    /// <param name="utf8">The text.</param>
    /// <param name="isPlain">Whether its values have yet to get their types.</param>
    public static JsonDocument ParseItem(ReadOnlyMemory<byte> utf8, bool isPlain)
    {
        var reader = new Utf8JsonReader(utf8.Span, Options);
        var weight = 0;
        while (utf8.Length > Item.MaxSize && reader.Read())
        {
            // A number's size omits its outer zeros. Any other byte takes at most six characters.
            var text = reader.ValueSpan.Length < MaxNumberLength ? reader.ValueSpan.Trim("-0."u8) : reader.ValueSpan;
            weight += (isPlain ? TypedValueTokens : 1) + (text.Length / 2);
            if (weight > MaxWeight) throw ApiException.Validation(Item.TooLargeMessage);
        }

        return JsonDocument.Parse(utf8, ParseOptions);
    }

    /// <summary>Returns an object's members that are not null.</summary>
    public IEnumerable<(string Name, JsonSlice Value)> Members() => IsObject
        ? Read(Utf8, depth: 1).Where(static member => member.Value.Utf8.Span[0] != 'n')
        : throw ApiException.Serialization("An object is expected.");

    /// <summary>Returns an object's member; null if it is absent or null.</summary>
    public JsonSlice? Member(string name) =>
        Members().FirstOrDefault(member => member.Name == name) is (not null, var value) ? value : null;

    public IEnumerable<JsonSlice> Elements() => IsArray
        ? Read(Utf8, depth: 1).Select(static child => child.Value)
        : throw ApiException.Serialization("An array is expected.");

    public string Text() => IsString
        ? JsonElement.Parse(Utf8.Span).GetString()!
        : throw ApiException.Serialization("A string is expected.");

    // A reader cannot live across a yield, so each child continues from the state of the one before.
    private static IEnumerable<(string Name, JsonSlice Value)> Read(ReadOnlyMemory<byte> rest, int depth)
    {
        var state = new JsonReaderState(Options);
        while (Next() is { } child) yield return child;

        (string, JsonSlice)? Next()
        {
            var reader = new Utf8JsonReader(rest.Span, isFinalBlock: true, state);
            var name = "";
            while (reader.Read())
            {
                if (reader.TokenType == JsonTokenType.PropertyName) name = reader.GetString()!;
                else if (reader.CurrentDepth == depth)
                {
                    var start = (int)reader.TokenStartIndex;
                    reader.Skip();
                    var value = new JsonSlice(rest[start..(int)reader.BytesConsumed]);
                    rest = rest[(int)reader.BytesConsumed..];
                    state = reader.CurrentState;
                    return (name, value);
                }
            }

            return null;
        }
    }
}
