using System.Text.Json;
using System.Text.Unicode;

namespace Dynamo.DynamoDb;

/// <summary>A file that names its tables: a NoSQL Workbench model, or write requests for the AWS CLI.</summary>
/// <remarks>
/// Its text is read whole, because a table's name and schema may follow its items. Only one item is parsed at a time.
/// </remarks>
internal sealed class TableDocument
{
    // Four times the limit of a BatchWriteItem request.
    private const int MaxBytes = 64 << 20;

    private const string Repaired = "Maps and lists in plain JSON, or with a repeated type, are converted.";

    private readonly OrderedDictionary<string, JsonElement?> _tables = [];

    private TableDocument(ArraySegment<byte> bytes) => Bytes = bytes;

    /// <summary>The text, in UTF-8.</summary>
    public ArraySegment<byte> Bytes { get; }

    /// <summary>Each table's name, with its schema in a model or null.</summary>
    public IReadOnlyDictionary<string, JsonElement?> Tables => _tables;

    /// <summary>Whether the file has a request for <c>transact-write-items</c>.</summary>
    public bool HasTransaction { get; private set; }

    /// <summary>Reads one or more concatenated documents.</summary>
    /// <exception cref="InvalidDataException">The file is too large, malformed or has a condition.</exception>
    public static TableDocument Read(Stream utf8)
    {
        var document = new TableDocument(ReadAll(utf8));
        if (!Utf8.IsValid(document.Bytes)) throw new InvalidDataException(JsonItemReader.EncodingError);
        try
        {
            foreach (var part in document.Parts()) document._tables.TryAdd(part.Table, part.Schema);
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
        var (line, counted, repaired) = (1L, 0, 0);
        foreach (var part in Parts().Where(part => part.Table == table))
        {
            foreach (var item in part.Items)
            {
                Bytes.AsSpan().Overlaps(item.Utf8.Span, out var offset);
                line += Bytes.AsSpan(counted..offset).Count((byte)'\n');
                counted = offset;
                var read = reader.Read(line, item);
                if (part.Schema is not null && read.Item is null
                    && reader.Read(line, item, repairsModel: true) is { Item: { } } valid)
                {
                    read = valid;
                    if (repaired++ == 0) context?.Note(read.Place, Repaired);
                }

                yield return part.AreKeysToDelete ? read with { IsDelete = true } : read;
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
        var lists = new List<IEnumerable<JsonSlice>>();
        var schema = JsonDialects.Build(writer =>
        {
            writer.WriteStartObject();
            foreach (var (name, value) in table.Members())
            {
                if (name == "TableData") lists.Add(value.Elements());
                else if (name == "TableFacets")
                    lists.AddRange(value.Elements().Select(static it => it.Member("TableData")?.Elements() ?? []));
                else
                {
                    writer.WritePropertyName(name);
                    writer.WriteRawValue(value.Utf8.Span, skipInputValidation: true);
                }
            }

            writer.WriteEndObject();
        });
        return new Part(Required(table, "TableName").Text(), lists.SelectMany(static list => list), schema);
    }

    private static Part OfAction(string action, JsonSlice request, string command)
    {
        if (action is not ("Put" or "Delete")
            || request.Members().Any(static member => member.Name is "ConditionExpression" or "Expected"))
        {
            throw new InvalidDataException(
                $"An import does not evaluate conditions or updates. Send this request with aws dynamodb {command}.");
        }

        var item = Required(request, action == "Put" ? "Item" : "Key");
        return new Part(NameOf(Required(request, "TableName").Text()), [item], AreKeysToDelete: action == "Delete");
    }

    private static IEnumerable<Part> OfBatch(JsonSlice tables) => tables.Members()
        .Select(static table => new Part(NameOf(table.Name), table.Value.Elements()))
        .Where(static part => part.Items.Any());

    private IEnumerable<Part> Parts() =>
        JsonSlice.Values(Bytes.AsMemory().TrimStart("\uFEFF"u8).TrimEnd((byte)0x1A)).SelectMany(PartsOf);

    private IEnumerable<Part> PartsOf(JsonSlice root)
    {
        if (root.IsArray) return OfTransaction(root);
        foreach (var (name, value) in root.Members())
        {
            if (name == "DataModel") return value.Elements().Select(OfModel);
            if (name == "RequestItems") return OfBatch(value);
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

    private sealed record Part(
        string Table, IEnumerable<JsonSlice> Items, JsonElement? Schema = null, bool AreKeysToDelete = false);
}
