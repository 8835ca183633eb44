using System.Text.Json;
using System.Text.Unicode;

namespace Dynamo.DynamoDb;

/// <summary>A file that names its tables: a NoSQL Workbench model, write requests or BatchGetItem's output.</summary>
/// <remarks>
/// Its text is read whole, because a table's name and schema may follow its items. Only one item is parsed at a time.
/// </remarks>
internal sealed class TableDocument(ArraySegment<byte> bytes)
{
    /// <summary>The largest file: four times the limit of a BatchWriteItem request.</summary>
    public const int MaxBytes = 64 << 20;

    private const string Repaired = "Maps and lists in plain JSON, or with a repeated type, are converted.";

    private readonly OrderedDictionary<string, JsonElement?> _tables = [];
    private readonly Dictionary<string, List<Extent>> _extents = [];

    /// <summary>The text, in UTF-8.</summary>
    public ArraySegment<byte> Bytes => bytes;

    /// <summary>Each table's name, with its schema in a model or null.</summary>
    public IReadOnlyDictionary<string, JsonElement?> Tables => _tables;

    /// <summary>Whether the file has a request for <c>transact-write-items</c>.</summary>
    public bool HasTransaction { get; private set; }

    /// <summary>The tables for which a response of BatchGetItem has unprocessed keys.</summary>
    public HashSet<string> IncompleteTables { get; } = [];

    /// <summary>Reads one or more concatenated documents.</summary>
    /// <exception cref="InvalidDataException">The file is too large, malformed or has a condition.</exception>
    public static TableDocument Read(Stream utf8)
    {
        var document = new TableDocument(ReadAll(utf8));
        if (!Utf8.IsValid(document.Bytes)) throw new InvalidDataException(JsonItemReader.EncodingError);
        try
        {
            document.FindTables();
            return document;
        }
        catch (JsonException error)
        {
            throw new InvalidDataException($"Line {error.LineNumber + 1}: {JsonItemReader.Explain(error)}");
        }
        catch (Exception error) when (error is ApiException or InvalidOperationException)
        {
            throw new InvalidDataException(
                $"This is neither a NoSQL Workbench model nor a write request: {error.Message}");
        }
    }

    /// <summary>Returns a table's items in the order of the file.</summary>
    public IEnumerable<ItemLine> Items(string table, JsonItemReader reader, ReadContext? context)
    {
        var repaired = 0;
        foreach (var part in _extents.GetValueOrDefault(table) ?? [])
        {
            var position = part.Start;
            var json = new JsonSlice(Bytes.AsMemory(position.Offset, part.Length));
            foreach (var item in part.Kind is PartKind.Item or PartKind.KeyToDelete ? [json] : json.Elements())
            {
                position = Advance(position, item);
                var line = position.Line;
                var read = reader.Read(line, item);
                if (part.Kind == PartKind.ModelList && read.Item is null
                    && reader.Read(line, item, repairsModel: true) is { Item: { } } valid)
                {
                    read = valid;
                    if (repaired++ == 0) context?.Note(read.Place, Repaired);
                }

                yield return part.Kind == PartKind.KeyToDelete ? read with { IsDelete = true } : read;
            }
        }
    }

    private static ArraySegment<byte> ReadAll(Stream utf8)
    {
        var buffer = new byte[64 << 10];
        using var all = new MemoryStream(buffer.Length);
        while (utf8.Read(buffer) is > 0 and var count)
        {
            if (all.Length + count > MaxBytes)
            {
                throw new InvalidDataException(
                    $"A file with a model or requests can have at most {MaxBytes >> 20} MiB. Split it.");
            }

            all.Write(buffer, 0, count);
        }

        return new ArraySegment<byte>(all.GetBuffer(), 0, (int)all.Length);
    }

    private static JsonSlice Required(JsonSlice json, string name) =>
        json.Member(name) ?? throw ApiException.Validation($"{name} is missing.");

    private static string NameOf(string table) => table.Split(":table/") is [_, var inArn] ? inArn : table;

    private static Part OfModel(JsonSlice table)
    {
        var lists = new List<JsonSlice>();
        var schema = JsonDialects.Build(writer =>
        {
            writer.WriteStartObject();
            foreach (var (name, value) in table.Members())
            {
                if (name == "TableData") lists.Add(value);
                else if (name == "TableFacets")
                    lists.AddRange(value.Elements().Select(static it => it.Member("TableData")).OfType<JsonSlice>());
                else
                {
                    writer.WritePropertyName(name);
                    writer.WriteRawValue(value.Utf8.Span, skipInputValidation: true);
                }
            }

            writer.WriteEndObject();
        });
        return new Part(Required(table, "TableName").Text(), lists.FindAll(HasItems), PartKind.ModelList, schema);
    }

    private static Part OfAction(string action, JsonSlice request, string command)
    {
        if (action is not ("Put" or "Delete")
            || request.Members().Any(static member => member.Name is "ConditionExpression" or "Expected"))
        {
            throw new InvalidDataException(
                $"{JsonItemReader.ConditionError} Send this request with aws dynamodb {command}.");
        }

        var item = Required(request, action == "Put" ? "Item" : "Key");
        var kind = action == "Put" ? PartKind.Item : PartKind.KeyToDelete;
        return new Part(NameOf(Required(request, "TableName").Text()), [item], kind);
    }

    private static IEnumerable<Part> OfBatch(JsonSlice tables) => tables.Members()
        .Where(static table => HasItems(table.Value))
        .Select(static table => new Part(NameOf(table.Name), [table.Value], PartKind.List));

    private static bool HasItems(JsonSlice list) => list.Elements().Any();

    // One pass records where each table's items are, so that reading a table costs only its own size.
    private void FindTables()
    {
        var position = new Position(Offset: 0, Line: 1);
        foreach (var part in Parts())
        {
            if (_tables.TryAdd(part.Table, part.Schema)) _extents[part.Table] = [];
            foreach (var value in part.Values)
            {
                position = Advance(position, value);
                _extents[part.Table].Add(new Extent(position, value.Utf8.Length, part.Kind));
            }
        }
    }

    private Position Advance(Position from, JsonSlice to)
    {
        Bytes.AsSpan().Overlaps(to.Utf8.Span, out var offset);
        return new Position(offset, from.Line + Bytes.AsSpan(from.Offset..offset).Count((byte)'\n'));
    }

    private IEnumerable<Part> Parts() =>
        JsonSlice.Values(Bytes.AsMemory().TrimStart("\uFEFF"u8).TrimEnd((byte)0x1A)).SelectMany(PartsOf);

    private IEnumerable<Part> PartsOf(JsonSlice root)
    {
        if (root.IsArray) return OfTransaction(root);
        foreach (var (name, value) in root.Members())
        {
            if (name == "DataModel") return value.Elements().Select(OfModel);
            if (name == "RequestItems") return OfBatch(value);
            if (name == "Responses" && value.IsObject) return OfResponse(value, root.Member("UnprocessedKeys"));
            if (name == "TransactItems") return OfTransaction(value);
            if (name == "TableName" && value.IsString) return [OfAction("Put", root, "put-item")];
        }

        return OfBatch(root);
    }

    private IEnumerable<Part> OfTransaction(JsonSlice actions)
    {
        HasTransaction = true;
        return actions.Elements().SelectMany(static action => action.Members())
            .Select(static action => OfAction(action.Name, action.Value, "transact-write-items"));
    }

    private IEnumerable<Part> OfResponse(JsonSlice tables, JsonSlice? unprocessed)
    {
        foreach (var (table, _) in unprocessed?.Members() ?? []) IncompleteTables.Add(NameOf(table));
        return OfBatch(tables);
    }

    private enum PartKind
    {
        Item,
        KeyToDelete,
        List,
        ModelList,
    }

    private sealed record Part(string Table, List<JsonSlice> Values, PartKind Kind, JsonElement? Schema = null);

    private readonly record struct Position(int Offset, int Line);

    private readonly record struct Extent(Position Start, int Length, PartKind Kind);
}
