using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using Dynamo.Cli.Copy.Tables;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.TableFiles;

/// <summary>A file that names its tables: a NoSQL Workbench model, or requests for <c>batch-write-item</c>.</summary>
/// <remarks>It is read whole, because a table's name and schema may follow its items.</remarks>
internal sealed partial class TableDocument
{
    // Four times the limit of a BatchWriteItem request.
    private const int MaxBytes = 64 << 20;

    private readonly List<(string Table, JsonElement? Model, List<JsonElement> Items)> _parts = [];

    private TableDocument(byte[] bytes) => Bytes = bytes;

    /// <summary>The text, in UTF-8.</summary>
    public byte[] Bytes { get; }

    /// <summary>Each table's name, with its entry in a model or null.</summary>
    public IEnumerable<(string Table, JsonElement? Model)> Tables =>
        _parts.DistinctBy(static part => part.Table).Select(static part => (part.Table, part.Model));

    /// <summary>Returns whether a file that starts with these bytes is such a document.</summary>
    /// <remarks>A model is never plain JSON, in which an item could look like one.</remarks>
    public static bool Matches(byte[] head, bool isPlain) => Encoding.UTF8.GetString(head) is var text
        && (Requests().IsMatch(text) || (!isPlain && Model().IsMatch(text)));

    /// <summary>Reads one or more concatenated documents.</summary>
    /// <exception cref="InvalidDataException">The file is too large or malformed.</exception>
    public static TableDocument Read(Stream utf8)
    {
        var document = new TableDocument(ReadAll(utf8));
        var text = document.Bytes.AsMemory().TrimStart("\uFEFF"u8).TrimEnd((byte)0x1A);
        if (!Utf8.IsValid(text.Span)) throw new InvalidDataException(JsonItemReader.EncodingError);
        try
        {
            var reader = new Utf8JsonReader(
                text.Span, new() { AllowMultipleValues = true, MaxDepth = SdkItems.ParseOptions.MaxDepth });
            while (reader.Read())
            {
                var start = (int)reader.TokenStartIndex;
                reader.Skip();
                var value = text[start..(int)reader.BytesConsumed];
                document.Add(JsonDocument.Parse(value, SdkItems.ParseOptions).RootElement);
            }

            return document;
        }
        catch (JsonException error)
        {
            throw new InvalidDataException($"Line {error.LineNumber + 1}: {JsonItemReader.Explain(error)}");
        }
        catch (Exception error) when (error is ApiException or InvalidOperationException)
        {
            throw new InvalidDataException(
                $"This is neither a NoSQL Workbench model nor a batch-write-item request: {error.Message}");
        }
    }

    /// <summary>Returns a table's items in the order of the file.</summary>
    public IEnumerable<ItemLine> Items(string table, JsonItemReader reader, ReadContext? context)
    {
        var (line, counted, repaired) = (1L, 0, 0);
        var isModel = _parts.Exists(part => part.Table == table && part.Model is not null);
        var items = _parts.Where(part => part.Table == table).SelectMany(static part => part.Items);
        foreach (var item in items.OrderBy(OffsetOf))
        {
            line += Bytes.AsSpan(counted..OffsetOf(item)).Count((byte)'\n');
            counted = OffsetOf(item);
            var read = reader.Read(line, item);
            if (isModel && read.Item is null && reader.Read(line, item, repairsModel: true) is { Item: { } } valid)
            {
                read = valid;
                if (repaired++ == 0)
                    context?.Note(read.Place, "Maps and lists in plain JSON, or with a repeated type, are converted.");
            }

            yield return read;
        }
    }

    private static byte[] ReadAll(Stream utf8)
    {
        using var all = new MemoryStream();
        var buffer = new byte[64 << 10];
        while (all.Length <= MaxBytes && utf8.Read(buffer) is > 0 and var count) all.Write(buffer, 0, count);
        return all.Length <= MaxBytes ? all.ToArray() : throw new InvalidDataException(
            $"A model or a batch-write-item file can have at most {MaxBytes >> 20} MiB. Split it, or use JSON lines.");
    }

    private static List<JsonElement> Elements(JsonElement json, string name) =>
        JsonInput.Member(json, name) is { } list ? [.. JsonInput.Elements(list)] : [];

    [GeneratedRegex(
        """\A[\s\uFEFF]*\{([^{}]*"RequestItems"\s*:\s*\{)?(\s*"[^"]*"\s*:\s*\[\s*\]\s*,)*"""
        + """\s*"[^"]*"\s*:\s*\[\s*\{\s*"(Put|Delete)Request"\s*:""")]
    private static partial Regex Requests();

    [GeneratedRegex("""\A[\s\uFEFF]*\{.*"DataModel"\s*:\s*\[""", RegexOptions.Singleline)]
    private static partial Regex Model();

    private void Add(JsonElement root)
    {
        if (JsonInput.Member(root, "DataModel") is not { } models)
        {
            foreach (var table in JsonInput.Members(JsonInput.Member(root, "RequestItems") ?? root))
            {
                List<JsonElement> requests = [.. JsonInput.Elements(table.Value)];
                if (requests.Count == 0) continue;
                _parts.Add((RequestReader.TableOfArn(table.Name) ?? table.Name, null, requests));
            }

            return;
        }

        foreach (var model in JsonInput.Elements(models))
        {
            var name = JsonInput.Member(model, "TableName") ?? throw ApiException.Validation("TableName is missing.");
            var holders = Elements(model, "TableFacets").Prepend(model);
            _parts.Add((JsonInput.Text(name), model, [.. holders.SelectMany(static it => Elements(it, "TableData"))]));
        }
    }

    // A document that is parsed from memory refers to that memory instead of copying it.
    private int OffsetOf(JsonElement json) =>
        Bytes.AsSpan().Overlaps(JsonMarshal.GetRawUtf8Value(json), out var offset) ? offset : 0;
}
