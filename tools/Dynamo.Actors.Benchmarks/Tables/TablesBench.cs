using System.Text;
using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Actors.Benchmarks.Peers;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Tables;

/// <summary>A session of item operations, queries and scans through the DynamoDB API.</summary>
internal sealed class TablesBench(Uri[] nodes) : IDisposable
{
    public const string Usage = $"dynamodb --endpoints URL,...; its loads take --workload {Workloads}, "
        + "[--table bench] and [--per-partition 1: the items of each partition key]";

    private const string Workloads =
        "get|select|query|global-unique|global|local|scan|scan-all|put|insert|batch|transact|update|hot|cycle";

    // With more batches in flight the nodes shed load, and a batch with one rejected item is written again in full.
    private const int BatchItems = 25, ConcurrentBatches = 9;
    private const int TransactionItems = 5;

    private readonly List<JsonConnection> _connections = [];

    public static async Task<int> Run(Arguments arguments)
    {
        using var bench = new TablesBench([.. arguments.List("--endpoints").Select(static url => new Uri(url))]);
        return await Session.Serve(bench.Measure);
    }

    public void Dispose() => _connections.ForEach(static connection => connection.Dispose());

    private static int CountOf(ReadOnlyMemory<byte> page) => page.Span.Count("\"payload\""u8);

    private static async Task Create(JsonConnection connection, TableLayout layout)
    {
        try
        {
            await connection.Send("DescribeTable", $"{{{layout.Table}}}");
        }
        catch (HttpRequestException)
        {
            await connection.Send("CreateTable", layout.Definition);
        }
    }

    // Each operation returns the number of items that it read or wrote.
    private static Func<JsonConnection, Task<int>> Workload(string name, TableLayout layout) => name switch
    {
        "get" => connection => Get(connection, layout),
        "select" => connection => Select(connection, layout),
        "query" => connection => Query(connection, layout, "pk"),
        "global-unique" => connection => Query(connection, layout, "email", index: "email", isUnique: true),
        "global" => connection => Query(connection, layout, "team", index: "team"),
        "local" => connection => Query(connection, layout, "pk", index: "score"),
        "scan" => connection => Scan(connection, layout),
        "scan-all" => connection => ScanAll(connection, layout),
        "put" => connection => Put(connection, layout, layout.Choose()),
        "insert" => connection => Put(connection, layout, NewItem()),
        "batch" => connection => PutBatch(connection, layout, NewItems(BatchItems)),
        "transact" => connection => Transact(connection, layout, NewItems(TransactionItems)),
        "update" => connection => Add(connection, layout, layout.Choose()),
        "hot" => connection => Add(connection, layout, 0),
        "cycle" => connection => Cycle(connection, layout with { Name = $"cycle{NewItem()}" }),
        _ => throw new UsageException($"--workload is '{name}'; it must be one of {Workloads}."),
    };

    private async Task<LoadReport> Measure(Arguments options)
    {
        var plan = LoadPlan.Read(options);
        var layout = new TableLayout(
            options.Text("--table", "bench"), plan.Keys, (int)options.Number("--per-partition", 1), plan.ValueBytes);
        while (_connections.Count < Math.Max(plan.InFlight, ConcurrentBatches))
            _connections.Add(new JsonConnection(nodes[_connections.Count % nodes.Length]));
        if (plan.Loads) await Preload(layout);
        var operation = Workload(options.Text("--workload"), layout);
        var (load, items) = (new TaskLoad(plan, "dynamodb"), 0L);
        await load.RunWorkers(long.MaxValue, async (_, worker) =>
        {
            var count = await operation(_connections[worker]);
            Interlocked.Add(ref items, count);
        });
        var report = load.Report();
        if (report.Measured.All is { } all)
            Session.PrintFigures(new() { ["items_per_op"] = (double)items / all.Count });
        return report;
    }

    private async Task Preload(TableLayout layout)
    {
        await Retry.Run(() => Create(_connections[0], layout));
        var taken = 0L;
        await Task.WhenAll(_connections.Take(ConcurrentBatches).Select(async connection =>
        {
            while (Interlocked.Add(ref taken, BatchItems) - BatchItems is var first && first < layout.Items)
            {
                long[] items = [.. Enumerable.Sequence(first, Math.Min(first + BatchItems, layout.Items) - 1, 1)];
                await Retry.Run(() => PutBatch(connection, layout, items));
            }
        }));
    }

    // Among 2^63 numbers, a random one is practically always new.
    private static long NewItem() => Random.Shared.NextInt64();

    private static long[] NewItems(int count) => [.. Enumerable.Range(0, count).Select(static _ => NewItem())];

    private static async Task<int> PutBatch(JsonConnection connection, TableLayout layout, long[] items)
    {
        var puts = items.Select(item => $"{{\"PutRequest\":{{\"Item\":{layout.ItemOf(item)}}}}}");
        var response = await connection.Send(
            "BatchWriteItem", $"{{\"RequestItems\":{{\"{layout.Name}\":[{string.Join(',', puts)}]}}}}");
        return CountOf(response) == 0 ? items.Length : throw new OverloadedException("Items were left unprocessed.");
    }

    private static async Task<int> Transact(JsonConnection connection, TableLayout layout, long[] items)
    {
        var puts = items.Select(item => $"{{\"Put\":{{{layout.Table},\"Item\":{layout.ItemOf(item)}}}}}");
        await connection.Send("TransactWriteItems", $"{{\"TransactItems\":[{string.Join(',', puts)}]}}");
        return items.Length;
    }

    private static async Task<int> Put(JsonConnection connection, TableLayout layout, long item)
    {
        await connection.Send("PutItem", $"{{{layout.Table},\"Item\":{layout.ItemOf(item)}}}");
        return 1;
    }

    private static async Task<int> Add(JsonConnection connection, TableLayout layout, long item)
    {
        var json = $"{{{layout.Table},\"Key\":{{{layout.KeyOf(item)}}},\"UpdateExpression\":\"ADD hits :one\","
            + "\"ExpressionAttributeValues\":{\":one\":{\"N\":\"1\"}}}";
        await connection.Send("UpdateItem", json);
        return 1;
    }

    private static async Task<int> Cycle(JsonConnection connection, TableLayout layout)
    {
        await connection.Send("CreateTable", layout.Definition);
        await Put(connection, layout, 0);
        await connection.Send("DeleteTable", $"{{{layout.Table}}}");
        return 1;
    }

    private static async Task<int> Get(JsonConnection connection, TableLayout layout)
    {
        var json = $"{{{layout.Table},\"ConsistentRead\":true,\"Key\":{{{layout.KeyOf(layout.Choose())}}}}}";
        return Expect(1, await connection.Send("GetItem", json));
    }

    private static async Task<int> Select(JsonConnection connection, TableLayout layout)
    {
        var (partition, sortKey) = Math.DivRem(layout.Choose(), layout.PerPartition);
        var json = $$"""
            {"Statement":"SELECT * FROM \"{{layout.Name}}\" WHERE pk = ? AND sk = ?","ConsistentRead":true,
             "Parameters":[{"S":"p{{partition}}"},{"N":"{{sortKey}}"}]}
            """;
        return Expect(1, await connection.Send("ExecuteStatement", json));
    }

    private static async Task<int> Query(
        JsonConnection connection, TableLayout layout, string key, string? index = null, bool isUnique = false)
    {
        var (value, count) = isUnique ? (layout.Choose(), 1) : (layout.ChoosePartition(), layout.PerPartition);

        // DynamoDB rejects ConsistentRead on a global index.
        var json = $"{{{layout.Table},\"KeyConditionExpression\":\"{key} = :pk\","
            + (index is null ? "" : $"\"IndexName\":\"{index}\",") + (key == "pk" ? "\"ConsistentRead\":true," : "")
            + $"\"ExpressionAttributeValues\":{{\":pk\":{{\"S\":\"p{value}\"}}}}}}";
        return Expect(count, await connection.Send("Query", json));
    }

    private static async Task<int> ScanAll(JsonConnection connection, TableLayout layout) =>
        Expect((int)layout.Items, await connection.Send("Scan", $"{{{layout.Table},\"ConsistentRead\":true}}"));

    // A page of 1 MB from a random position. It is shorter only at the end of the table.
    private static async Task<int> Scan(JsonConnection connection, TableLayout layout)
    {
        var json = $"{{{layout.Table},\"ConsistentRead\":true,"
            + $"\"ExclusiveStartKey\":{{{layout.KeyOf(layout.Choose())}}}}}";
        return CountOf(await connection.Send("Scan", json));
    }

    private static int Expect(int count, ReadOnlyMemory<byte> response) => CountOf(response) == count
        ? count
        : throw new InvalidDataException(
            $"The response has {CountOf(response)} items instead of {count}: "
            + Encoding.UTF8.GetString(response.Span[..Math.Min(200, response.Length)]));
}
