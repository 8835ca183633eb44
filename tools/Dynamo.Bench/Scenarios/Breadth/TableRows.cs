using System.Text.Json;
using static Dynamo.Bench.Scenarios.Breadth.BreadthTable;

namespace Dynamo.Bench.Scenarios.Breadth;

/// <summary>The rows of the DynamoDB API, including PartiQL.</summary>
internal static class TableRows
{
    private const string Consistent = ",'ConsistentRead':true", OnIndex = ",'IndexName':'secondary'";
    private const int SmallPayload = 70;

    private static readonly BreadthTable Plain = new("plain", Caller.Keys), Large = new("large", 20_000);
    private static readonly BreadthTable Tens = new("tens", 200, 10), Hundreds = new("hundreds", 20, 100);
    private static readonly BreadthTable Thousands = new("thousands", 4, 1000);
    private static readonly BreadthTable Small = new("small", 2, 10_000, SmallPayload);
    private static readonly BreadthTable Indexed = Thousands with { Name = "indexed", Feature = GlobalIndex };

    public static IEnumerable<BreadthRow> Reads =>
    [
        OfPlain("get-item", 1, static c => GetItem(c, Consistent)),
        OfPlain("get-item-eventual", 1, static c => GetItem(c, "")),
        .. Sizes("batch-get", [10, 100], static (c, n) => Read(
            c, "BatchGetItem", $"'RequestItems':{{'plain':{{'Keys':[{c.NextKeys(n, Plain.Key)}]{Consistent}}}}}")),
        .. Sizes("transact-get", [2, 20], static (c, n) => Read(c, "TransactGetItems", Gets(c, n, 0))),
        .. Sizes("transact-get-missing", [2, 20], GetMissing),
        .. Queries(Tens), .. Queries(Hundreds), .. Queries(Thousands),
        Query("query-1000-eventual", Thousands, "", Thousands.ItemsOf),
        Query("query-10000-small", Small, Consistent, Small.ItemsOf),
        Scan(Plain), Scan(Large),
        new("gsi-1000", Indexed.PerKey, [Indexed.Load], static c =>
            Indexed.Pages(c, "Query", Indexed.AnyCollection("gk") + OnIndex, Indexed.ItemsOf)),
        .. LocalQueries(10_000), .. LocalQueries(100_000),
        OfPlain("partiql-select-1", 1, static c => Read(c, "ExecuteStatement", Select(Plain, c.NextKey()))),
        Selects(Hundreds), Selects(Thousands),
        .. Sizes("partiql-batch-select", [2, 20], static (c, n) => Read(
            c, "BatchExecuteStatement", $"'Statements':[{c.NextKeys(n, static k => $"{{{Select(Plain, k)}}}")}]")),
    ];

    public static IEnumerable<BreadthRow> Writes =>
    [
        OfPlain("put-item", 1, static c => PutItem(c, c.NextKey()).Wrote()),
        OfPlain("update-item", 1, static c => c.Call("UpdateItem", Update(c.NextKey())).Wrote()),
        OfPlain("delete-item-after-put", 1, PutAndDelete),
        .. Sizes("batch-write", [2, 20], static (c, n) => Succeeded(
            c.Call("BatchWriteItem", Plain.Batch(c.NextKeys(n, Plain.PutRequest))), n, "\"PutRequest\"")),
        .. Sizes(
            "transact-write", [2, 20, 100], static (c, n) => Transact(c, n, $",'ClientRequestToken':'{NewId()}'")),
        OfPlain("transact-write-2-no-token", 2, static c => Transact(c, 2, "")),
        OfPlain("partiql-insert", 1, static c => c.Call("ExecuteStatement", Insert()).Wrote()),
        OfPlain("partiql-update", 1, static c => c.Call("ExecuteStatement", UpdateStatement(c.NextKey())).Wrote()),
        .. Sizes("partiql-batch-update", [2, 20], UpdateBatch),
    ];

    private static BreadthRow OfPlain(string name, int items, Func<Caller, Task<int>> request) =>
        new(name, items, [Plain.Load], request);

    private static IEnumerable<BreadthRow> Sizes(string name, int[] sizes, Func<Caller, int, Task<int>> request) =>
        sizes.Select(size => OfPlain($"{name}-{size}", size, caller => request(caller, size)));

    private static IEnumerable<BreadthRow> Queries(BreadthTable table)
    {
        var name = $"query-{table.PerKey}";
        yield return Query(name, table, Consistent, table.ItemsOf);
        yield return Query($"{name}-count", table, Consistent + ",'Select':'COUNT'", CountOf);

        // The filter passes one item in ten, and the cost is divided by the items that it evaluates.
        yield return Query(
            $"{name}-filter", table, Consistent + ",'FilterExpression':'digit = :d'",
            page => 10 * table.ItemsOf(page), ",':d':{'N':'3'}");
        yield return Query(
            $"{name}-projection", table, Consistent + ",'ProjectionExpression':'sk, digit'",
            static page => Responses.Count(page, "\"digit\"") - Responses.Count(page, Payload));
        yield return Query($"{name}-descending", table, Consistent + ",'ScanIndexForward':false", table.ItemsOf);
    }

    private static BreadthRow Query(
        string name, BreadthTable table, string members, Func<byte[], int> count, string values = "") =>
        new(name, table.PerKey, [table.Load], c =>
            table.Pages(c, "Query", table.AnyCollection(values: values) + members, count));

    private static BreadthRow Scan(BreadthTable table) =>
        new($"scan-{table.Items}", table.Items, [table.Load], c => table.Pages(c, "Scan", Consistent, table.ItemsOf));

    private static IEnumerable<BreadthRow> LocalQueries(int items)
    {
        var table = new BreadthTable($"local{items}", 1, items, SmallPayload) { Feature = LocalIndex };
        return [Row("eventual", ""), Row("consistent", Consistent)];

        BreadthRow Row(string name, string members) => new($"lsi-{items}-{name}", 10, [table.Load], c =>
            c.Call("Query", $"{table.Member}{OnIndex},'Limit':10{table.AnyCollection()}{members}")
                .Count(Payload, SmallPayload));
    }

    private static BreadthRow Selects(BreadthTable table) =>
        new($"partiql-select-{table.PerKey}", table.PerKey, [table.Load], async c =>
            table.ItemsOf(await c.Call("ExecuteStatement", Select(table, Random.Shared.Next(table.Collections)))));

    private static Task<int> Read(Caller caller, string operation, string members) =>
        caller.Call(operation, members).Count(Payload, Plain.PayloadBytes);

    private static Task<int> GetItem(Caller caller, string members) =>
        Read(caller, "GetItem", $"{Plain.Member},'Key':{Plain.Key(caller.NextKey())}{members}");

    private static Task<byte[]> PutItem(Caller caller, int item) =>
        caller.Call("PutItem", $"{Plain.Member},'Item':{Plain.Item(item)}");

    private static async Task<int> PutAndDelete(Caller caller)
    {
        var item = Plain.Items + caller.NextKey();
        await PutItem(caller, item);
        return await Read(caller, "DeleteItem", $"{Plain.Member},'Key':{Plain.Key(item)},'ReturnValues':'ALL_OLD'");
    }

    private static string Gets(Caller caller, int count, int offset)
    {
        var gets = caller.NextKeys(count, item => $"{{'Get':{{{Plain.Member},'Key':{Plain.Key(offset + item)}}}}}");
        return $"'TransactItems':[{gets}]";
    }

    private static async Task<int> GetMissing(Caller caller, int count)
    {
        var body = await caller.Call("TransactGetItems", Gets(caller, count, Plain.Items));
        return JsonElement.Parse(body).GetProperty("Responses").GetArrayLength() - Plain.ItemsOf(body);
    }

    private static string Update(int item) => $$"""
        {{Plain.Member}},'Key':{{Plain.Key(item)}},'UpdateExpression':'ADD visits :n',
        'ExpressionAttributeValues':{':n':{'N':'1'} }
        """;

    private static Task<int> Transact(Caller caller, int count, string members)
    {
        var updates = caller.NextKeys(count, static item => $"{{'Update':{{{Update(item)}}}}}");
        return caller.Call("TransactWriteItems", $"'TransactItems':[{updates}]{members}").Wrote(count);
    }

    private static string Select(BreadthTable table, int key) =>
        $"'Statement':'SELECT * FROM {table.Name} WHERE pk = ?','Parameters':[{{'S':'k{key}'}}]{Consistent}";

    // PartiQL's own single quotes are escaped, because the others become double quotes.
    private static string Insert() => $$"""
        'Statement':'INSERT INTO plain VALUE {\u0027pk\u0027: ?, \u0027payload\u0027: ?}',
        'Parameters':[{'S':'{{NewId()}}'},{'S':'{{Caller.Text(Plain.PayloadBytes)}}'}]
        """;

    private static string UpdateStatement(int item) => $$"""
        'Statement':'UPDATE plain SET digit = digit + 1 WHERE pk = ?','Parameters':[{'S':'k{{item}}'}]
        """;

    private static Task<int> UpdateBatch(Caller caller, int count)
    {
        var statements = caller.NextKeys(count, static item => $"{{{UpdateStatement(item)}}}");
        return Succeeded(caller.Call("BatchExecuteStatement", $"'Statements':[{statements}]"), count, "\"Error\"");
    }

    // A batch reports the items that failed in a response with status 200.
    private static async Task<int> Succeeded(Task<byte[]> batch, int count, string failure) =>
        count - await batch.Count(failure);

    private static string NewId() => Guid.NewGuid().ToString("N");
}
