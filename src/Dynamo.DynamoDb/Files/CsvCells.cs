using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Dynamo.DynamoDb;

/// <summary>Converts CSV cells, as the AWS console writes them, to attribute values.</summary>
internal static partial class CsvCells
{
    /// <summary>The types of columns: the attribute types, and JSON for any value in plain JSON.</summary>
    public static readonly IReadOnlyList<string> Types = [.. Enum.GetNames<AttributeType>(), "JSON"];

    /// <summary>Returns whether a cell is too long for an item. JSON takes more text than its value's size.</summary>
    public static bool IsOversized(string cell, string type) => cell.Length > Item.MaxSize * (type == "S" ? 1 : 16);

    /// <summary>Returns the value of a cell.</summary>
    /// <exception cref="ApiException">The cell does not have the type.</exception>
    public static AttributeValue Read(string cell, string type)
    {
        if (type == "S") return AttributeValue.Of(cell);
        var text = cell.Trim();
        try
        {
            return type switch
            {
                "B" => Typed(type, writer => writer.WriteStringValue(text)),
                _ when text == "null" => AttributeValue.Null,
                "N" => AttributeValue.Of(Number.Parse(RequireUnpadded(text))),
                "BOOL" or "NULL" => bool.TryParse(text, out var flag)
                    ? Typed(type, writer => writer.WriteBooleanValue(flag))
                    : throw ApiException.Validation("It must be true or false."),
                "L" or "M" => Guess(text) == "JSON"
                    ? throw ApiException.Validation("Its values have no types. For plain JSON, use the type JSON.")
                    : Typed(type, Parse(text).WriteTo),
                "JSON" => ValueOf(writer => JsonDialects.WritePlain(writer, Parse(text, isPlain: true))),
                _ => Typed(type, writer => WriteSet(writer, text, type)),
            };
        }
        catch (JsonException error)
        {
            throw ApiException.Validation(JsonItemReader.Explain(error));
        }
        catch (InvalidOperationException)
        {
            throw ApiException.Validation(JsonItemReader.SurrogateError);
        }
    }

    /// <summary>Returns the type that a cell appears to have.</summary>
    public static string Guess(string cell) => cell.Trim() switch
    {
        ['[', .., ']'] or ['{', .., '}'] => Nested().Match(cell).Groups.Values.Skip(1)
            .FirstOrDefault(static group => group.Success)?.Name ?? "S",
        var text => Numeric().IsMatch(text) ? "N" : bool.TryParse(text, out _) ? "BOOL" : "S",
    };

    private static string RequireUnpadded(string number) => number.TrimStart('-', '+') is ['0', >= '0' and <= '9', ..]
        ? throw ApiException.Validation("A number would lose its leading zeros. Remove them, or use the type S.")
        : number;

    // The console encloses a set in braces.
    private static void WriteSet(Utf8JsonWriter writer, string text, string type)
    {
        writer.WriteStartArray();
        foreach (var element in JsonInput.Elements(Parse(text is ['{', .. var inner, '}'] ? $"[{inner}]" : text)))
            writer.WriteStringValue(type == "NS" ? RequireUnpadded(element.ToString()) : JsonInput.Text(element));
        writer.WriteEndArray();
    }

    private static JsonElement Parse(string text, bool isPlain = false)
    {
        using var document = JsonSlice.ParseItem(Encoding.UTF8.GetBytes(text), isPlain);
        return document.RootElement.Clone();
    }

    private static AttributeValue Typed(string type, Action<Utf8JsonWriter> writeContents) => ValueOf(writer =>
    {
        writer.WriteStartObject();
        writer.WritePropertyName(type);
        writeContents(writer);
        writer.WriteEndObject();
    });

    private static AttributeValue ValueOf(Action<Utf8JsonWriter> write) =>
        new ValueReader(Item.MaxSize, Item.TooLargeMessage).Read(JsonDialects.Build(write));

    [GeneratedRegex(@"\A-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?\z")]
    private static partial Regex Numeric();

    [GeneratedRegex(
        """
        \A\s*( (?<L>  \[ \s* \{ \s* "([SNB]S?|[LM]|BOOL|NULL)" )
             | (?<M>  \{ \s* "(?>[^"\\]|\\.)*" \s* : \s* \{ \s* "([SNB]S?|[LM]|BOOL|NULL)" )
             | (?<SS> \{ \s* "(?>[^"\\]|\\.)*" \s* [,}] )
             | (?<NS> \{ \s* -?[0-9.]+ \s* [,}] )
             | (?<JSON> \{ \s* " | \[ \s* ([-0-9"{\[]|true|false|null) ) )
        """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Nested();
}
