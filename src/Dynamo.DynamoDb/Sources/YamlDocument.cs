using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.RepresentationModel;

namespace Dynamo.DynamoDb;

/// <summary>A file of YAML or JSON, with the line of each value and CloudFormation's intrinsic functions.</summary>
internal sealed class YamlDocument
{
    private const int MaxChars = 8 << 20, MaxDepth = 100, MaxValues = 1_000_000;

    private readonly string _path;
    private int _values;

    /// <exception cref="SourceException">The text is malformed or too large.</exception>
    public YamlDocument(string path, Stream utf8)
    {
        _path = path;
        try
        {
            var text = ReadAll(utf8);
            CheckDepth(text);
            var stream = new YamlStream();
            stream.Load(new StringReader(text));
            Roots = [.. stream.Documents.Select(static document => document.RootNode).Where(IsPresent)];
        }
        catch (YamlException error)
        {
            throw SourceException.Invalid($"{path}:{error.Start.Line}", $"Invalid YAML or JSON: {error.Message}");
        }
    }

    /// <summary>The top-level value of each document in the file.</summary>
    public IReadOnlyList<YamlNode> Roots { get; }

    /// <summary>Returns the name and the argument of an intrinsic function in either form, or null.</summary>
    public static (string Name, YamlNode Argument)? FunctionOf(YamlNode node)
    {
        if (node.Tag is { IsEmpty: false, Value: ['!', not '!', ..] tag })
        {
            YamlNode untagged = node switch
            {
                YamlScalarNode scalar => new YamlScalarNode(scalar.Value) { Style = ScalarStyle.DoubleQuoted },
                YamlSequenceNode list => new YamlSequenceNode(list.Children),
                _ => new YamlMappingNode(((YamlMappingNode)node).Children),
            };
            return (tag == "!Ref" ? "Ref" : $"Fn::{tag[1..]}", untagged);
        }

        foreach (var (key, value) in (node as YamlMappingNode)?.Children.AsEnumerable() ?? [])
            if (key is YamlScalarNode { Value: { } name } && (name == "Ref" || name is ['F', 'n', ':', ':', ..]))
                return (name, value);
        return null;
    }

    public static string? TextOf(YamlNode? node) => (node as YamlScalarNode)?.Value;

    /// <summary>Returns the file and the line of a value.</summary>
    public string PlaceOf(YamlNode node) => $"{_path}:{node.Start.Line}";

    public SourceException Error(YamlNode at, string reason) => SourceException.Invalid(PlaceOf(at), reason);

    /// <summary>Returns the members of a mapping that are not null, including those that it merges.</summary>
    public IEnumerable<(string Name, YamlNode Value)> Members(YamlNode? node) =>
        AllMembers(node, 0).DistinctBy(static member => member.Name).Where(static member => IsPresent(member.Value));

    public YamlNode? Member(YamlNode? node, string name) =>
        Members(node).FirstOrDefault(member => member.Name == name).Value;

    /// <summary>Converts a value to JSON. Like CloudFormation, it takes a scalar's type from its name.</summary>
    /// <param name="name">The name of the member that has the value.</param>
    /// <param name="node">The value.</param>
    /// <param name="resolve">Evaluates a function, and returns other values unchanged. Null omits the value.</param>
    /// <param name="depth">The number of enclosing values.</param>
    public JsonNode? ToJson(string name, YamlNode node, Func<string, YamlNode, YamlNode?> resolve, int depth = 0)
    {
        Visit(node, depth);
        switch (resolve(name, node))
        {
            case YamlSequenceNode list:
                return new JsonArray(
                    [.. list.Children.Select(item => ToJson(name, item, resolve, depth + 1)).OfType<JsonNode>()]);
            case YamlMappingNode map:
                var json = new JsonObject();
                foreach (var member in Members(map))
                    if (ToJson(member.Name, member.Value, resolve, depth + 1) is { } value) json[member.Name] = value;
                return json;
            case YamlScalarNode { Value: { } text }:
                return ScalarOf(name, text);
            default:
                return null;
        }
    }

    /// <summary>Counts a step. An alias can refer to its own ancestor, or multiply the size of a document.</summary>
    public void Visit(YamlNode node, int depth)
    {
        if (depth > MaxDepth || ++_values > MaxValues)
            throw Error(node, "The value is nested too deeply, or its aliases expand to too many values.");
    }

    private static bool IsPresent(YamlNode node) =>
        node is not YamlScalarNode { Style: ScalarStyle.Plain, Tag.IsEmpty: true, Value: "" or "~" or "null" };

    private static JsonValue ScalarOf(string name, string text)
    {
        if (name.EndsWith("Enabled", StringComparison.Ordinal))
        {
            if (text.ToUpperInvariant() is "TRUE" or "YES" or "ON") return JsonValue.Create(true);
            if (text.ToUpperInvariant() is "FALSE" or "NO" or "OFF") return JsonValue.Create(false);
        }

        return (name.Contains("Units", StringComparison.Ordinal) || name == "Dimensions")
            && long.TryParse(text, CultureInfo.InvariantCulture, out var number)
                ? JsonValue.Create(number)
                : JsonValue.Create(text);
    }

    private IEnumerable<(string Name, YamlNode Value)> AllMembers(YamlNode? node, int depth)
    {
        if (node is not YamlMappingNode map) return [];
        Visit(map, depth);
        var own = map.Children.Select(static pair => (Name: TextOf(pair.Key) ?? "", pair.Value)).ToList();
        var merged = own.Where(static member => member.Name == "<<")
            .SelectMany(static member => (member.Value as YamlSequenceNode)?.Children ?? [member.Value]);
        return [.. own.Where(static it => it.Name != "<<"), .. merged.SelectMany(it => AllMembers(it, depth + 1))];
    }

    private string ReadAll(Stream utf8)
    {
        using var reader = new StreamReader(utf8, new UTF8Encoding(false, throwOnInvalidBytes: true), false);
        var (text, buffer) = (new StringBuilder(), new char[16 << 10]);
        while (reader.Read(buffer) is > 0 and var count)
        {
            if (text.Append(buffer, 0, count).Length > MaxChars)
                throw SourceException.Invalid(_path, $"A file that defines tables can have {MaxChars >> 20} MiB.");
        }

        return text.ToString().TrimStart('\uFEFF').TrimEnd('\u001A');
    }

    // The representation model is built by recursion, whereas the parser needs no stack.
    private static void CheckDepth(string text)
    {
        var parser = new Parser(new StringReader(text));
        ParsingEvent? last = null;
        try
        {
            for (var depth = 0; parser.MoveNext();)
            {
                last = parser.Current!;
                if ((depth += last.NestingIncrease) > MaxDepth)
                    throw new YamlException(last.Start, last.End, "It is nested too deeply.");
            }
        }
        catch (Exception error) when (error is InvalidOperationException or ArgumentException)
        {
            // The scanner reports some unclosed brackets in this way.
            throw new YamlException(last?.End ?? Mark.Empty, last?.End ?? Mark.Empty, "The next value is malformed.");
        }
    }
}
