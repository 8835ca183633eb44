using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>The capacity units that DynamoDB would charge for a call. They are reported, but never enforced.</summary>
/// <remarks>It is not thread-safe, and does nothing unless the request has <c>ReturnConsumedCapacity</c>.</remarks>
internal sealed class ConsumedCapacity
{
    private const string Member = "ConsumedCapacity";
    private const int ReadUnitBytes = 4096, WriteUnitBytes = 1024, MinVectorBytes = 1024;

    private static readonly ConsumedCapacity None = new(level: null, isTransaction: false);

    private readonly List<Charge>? _charges;
    private readonly bool _listsIndexes;
    private readonly bool _isTransaction;

    private ConsumedCapacity(string? level, bool isTransaction)
    {
        _charges = level is "TOTAL" or "INDEXES" ? [] : null;
        _listsIndexes = level == "INDEXES";
        _isTransaction = isTransaction;
    }

    public bool IsRequested => _charges is not null;

    /// <summary>Reads a request's <c>ReturnConsumedCapacity</c>. A transaction costs twice as much.</summary>
    public static ConsumedCapacity Read(ApiCall call, bool isTransaction = false) =>
        call.Request.Enum("ReturnConsumedCapacity", "INDEXES", "TOTAL", "NONE") is { } level
            ? new(level, isTransaction)
            : None;

    /// <summary>Charges for reading an item, or a page of items, from a table or one of its indexes.</summary>
    public void AddRead(TableDefinition table, long bytes, bool isConsistent, IndexDefinition? index = null)
    {
        var factor = _isTransaction ? 2 : isConsistent ? 1 : 0.5;
        _charges?.Add(new Charge(table.Name, index, UnitsOf(bytes, ReadUnitBytes) * factor, IsWrite: false));
    }

    /// <summary>Charges for a write to a table, and for the index entries that it changes.</summary>
    public void AddWrite(ItemChange change)
    {
        if (_charges is null) return;
        var table = change.Table;
        var units = WriteUnits(change.Old, change.New) * (_isTransaction ? 2 : 1);
        _charges.Add(new Charge(table.Name, null, units, IsWrite: true));
        foreach (var index in table.Indexes)
            if (IndexUnits(change, index) is > 0 and var indexUnits)
                _charges.Add(new Charge(table.Name, index, indexUnits, IsWrite: true));
    }

    /// <summary>Writes the member of a response that concerns one table.</summary>
    public void WriteTo(Utf8JsonWriter writer)
    {
        if (_charges is not [var first, ..]) return;
        writer.WritePropertyName(Member);
        WriteTable(writer, first.Table, _charges);
    }

    /// <summary>Writes the member of a batch's or transaction's response, with an element for each table.</summary>
    public void WriteListTo(Utf8JsonWriter writer)
    {
        if (_charges is null) return;
        writer.WriteStartArray(Member);
        foreach (var table in _charges.GroupBy(static charge => charge.Table))
            WriteTable(writer, table.Key, [.. table]);
        writer.WriteEndArray();
    }

    /// <summary>Writes the member of a vector search's response.</summary>
    public void WriteSearchTo(Utf8JsonWriter writer, long bytes)
    {
        if (!IsRequested) return;
        writer.WriteStartObject(Member);
        writer.WriteNumber("VectorSearchRequestBytes", Math.Max(MinVectorBytes, bytes));
        writer.WriteEndObject();
    }

    private static long UnitsOf(long bytes, int unitBytes) => Math.Max(1, (bytes + unitBytes - 1) / unitBytes);

    private static long WriteUnits(Item? old, Item? next) =>
        UnitsOf(Math.Max(old?.Size ?? 0, next?.Size ?? 0), WriteUnitBytes);

    // An entry whose key changes is deleted and inserted. One that does not change at all is free.
    private static long IndexUnits(ItemChange change, IndexDefinition index)
    {
        var old = EntryOf(change.Table, index, change.Old);
        var next = EntryOf(change.Table, index, change.New);
        if (Equals(old, next)) return 0;
        if (index.Vector is { } vector) return Math.Max(MinVectorBytes, VectorTerms.EntrySize(vector, (next ?? old)!));
        return old is not null && next is not null && index.Keys.Any(key => !Equals(old[key.Name], next[key.Name]))
            ? WriteUnits(old, null) + WriteUnits(null, next)
            : WriteUnits(old, next);
    }

    private static Item? EntryOf(TableDefinition table, IndexDefinition index, Item? item) =>
        item is not null && IndexTerms.Includes(index, item) ? new ReadTarget(table, index).Project(item) : null;

    private void WriteTable(Utf8JsonWriter writer, string table, List<Charge> charges)
    {
        writer.WriteStartObject();
        writer.WriteString("TableName", table);
        WriteSum(writer, charges.FindAll(static charge => !charge.IsInBytes));
        if (_listsIndexes)
        {
            writer.WriteStartObject("Table");
            WriteSum(writer, charges.FindAll(static charge => charge.Index is null));
            writer.WriteEndObject();
            WriteIndexes(writer, "LocalSecondaryIndexes", charges.FindAll(static c => c.Index is { IsLocal: true }));
            WriteIndexes(writer, "GlobalSecondaryIndexes", charges.FindAll(static c => c.Index is { IsGlobal: true }));
            WriteIndexes(writer, "VectorIndexes", charges.FindAll(static charge => charge.IsInBytes));
        }

        writer.WriteEndObject();
    }

    private void WriteIndexes(Utf8JsonWriter writer, string member, List<Charge> charges)
    {
        if (charges.Count == 0) return;
        writer.WriteStartObject(member);
        foreach (var index in charges.GroupBy(static charge => charge.Index!.Name))
        {
            writer.WriteStartObject(index.Key);
            if (charges[0].IsInBytes) writer.WriteNumber("VectorWriteRequestBytes", index.Sum(static c => c.Units));
            else WriteSum(writer, [.. index]);
            writer.WriteEndObject();
        }

        writer.WriteEndObject();
    }

    // A call either reads or writes, and only transactions report which.
    private void WriteSum(Utf8JsonWriter writer, List<Charge> charges)
    {
        var units = charges.Sum(static charge => charge.Units);
        writer.WriteNumber("CapacityUnits", units);
        if (_isTransaction && charges is [var first, ..])
            writer.WriteNumber(first.IsWrite ? "WriteCapacityUnits" : "ReadCapacityUnits", units);
    }

    private readonly record struct Charge(string Table, IndexDefinition? Index, double Units, bool IsWrite)
    {
        public bool IsInBytes => Index?.Vector is not null;
    }
}
