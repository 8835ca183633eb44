using System.Text;
using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Actors.Benchmarks.Peers;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Tables;

/// <summary>A session of item operations, queries and scans through the DynamoDB API.</summary>
internal sealed class TablesBench(Uri[] nodes) : IDisposable
{
    public const string Usage = "dynamodb --endpoints URL,...; its loads take --workload put|get|query|scan, "
        + "and [--per-partition 1: the items of each partition key]";

    // With more batches in flight the nodes shed load, and a batch with one rejected item is written again in full.
    private const int BatchItems = 25, ConcurrentBatches = 9;
    private const string Table = "\"TableName\":\"bench\"";

    private const string Definition = $$"""
        { {{Table}}, "BillingMode":"PAY_PER_REQUEST",
          "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"},{"AttributeName":"sk","KeyType":"RANGE"}],
          "AttributeDefinitions":
            [{"AttributeName":"pk","AttributeType":"S"},{"AttributeName":"sk","AttributeType":"N"}] }
        """;

    private readonly List<JsonConnection> _connections = [];

    // Values are slices of this string, so that they differ without being generated for each request.
    private readonly string _letters = new(Random.Shared.GetItems<char>("abcdefghijklmnopqrstuvwxyz", 1 << 20));

    public static async Task<int> Run(Arguments arguments)
    {
        using var bench = new TablesBench([.. arguments.List("--endpoints").Select(static url => new Uri(url))]);
        return await Session.Serve(bench.Measure);
    }

    public void Dispose() => _connections.ForEach(static connection => connection.Dispose());

    private static int CountOf(ReadOnlyMemory<byte> page) => page.Span.Count("\"payload\""u8);

    private static async Task Create(JsonConnection connection)
    {
        try
        {
            await connection.Send("DescribeTable", $"{{{Table}}}");
        }
        catch (HttpRequestException)
        {
            await connection.Send("CreateTable", Definition);
        }
    }

    private async Task<LoadReport> Measure(Arguments options)
    {
        var plan = LoadPlan.Read(options);
        var layout = new Layout(plan.Keys, (int)options.Number("--per-partition", 1), plan.ValueBytes);
        while (_connections.Count < Math.Max(plan.InFlight, ConcurrentBatches))
            _connections.Add(new JsonConnection(nodes[_connections.Count % nodes.Length]));
        if (plan.Loads) await Preload(layout);
        Func<JsonConnection, Layout, Task<int>> operation = options.Text("--workload") switch
        {
            "put" => Put,
            "get" => Get,
            "query" => Query,
            "scan" => Scan,
            var other => throw new UsageException($"--workload is '{other}'; it must be put, get, query or scan."),
        };
        var (load, items) = (new TaskLoad(plan, "dynamodb"), 0L);
        await load.RunWorkers(long.MaxValue, async (_, worker) =>
        {
            var count = await operation(_connections[worker], layout);
            Interlocked.Add(ref items, count);
        });
        var report = load.Report();
        if (report.Measured.All is { } all)
            Session.PrintFigures(new() { ["items_per_op"] = (double)items / all.Count });
        return report;
    }

    private async Task Preload(Layout layout)
    {
        await Retry.Run(() => Create(_connections[0]));
        var taken = 0L;
        await Task.WhenAll(_connections.Take(ConcurrentBatches).Select(async connection =>
        {
            while (Interlocked.Add(ref taken, BatchItems) - BatchItems is var first && first < layout.Items)
                await Retry.Run(() => PutBatch(connection, layout, first));
        }));
    }

    private async Task PutBatch(JsonConnection connection, Layout layout, long first)
    {
        var puts = Enumerable.Range(0, (int)Math.Min(BatchItems, layout.Items - first))
            .Select(i => $"{{\"PutRequest\":{{\"Item\":{ItemOf(layout, first + i)}}}}}");
        var response = await connection.Send(
            "BatchWriteItem", $"{{\"RequestItems\":{{\"bench\":[{string.Join(',', puts)}]}}}}");
        if (CountOf(response) > 0) throw new HttpRequestException("BatchWriteItem left items unprocessed.");
    }

    private async Task<int> Put(JsonConnection connection, Layout layout)
    {
        await connection.Send("PutItem", $"{{{Table},\"Item\":{ItemOf(layout, layout.Choose())}}}");
        return 1;
    }

    private static async Task<int> Get(JsonConnection connection, Layout layout)
    {
        var json = $"{{{Table},\"ConsistentRead\":true,\"Key\":{{{layout.KeyOf(layout.Choose())}}}}}";
        return Expect(1, await connection.Send("GetItem", json));
    }

    private static async Task<int> Query(JsonConnection connection, Layout layout)
    {
        var partition = Random.Shared.NextInt64(layout.Items / layout.PerPartition);
        var json = $"{{{Table},\"ConsistentRead\":true,\"KeyConditionExpression\":\"pk = :pk\","
            + $"\"ExpressionAttributeValues\":{{\":pk\":{{\"S\":\"p{partition}\"}}}}}}";
        return Expect(layout.PerPartition, await connection.Send("Query", json));
    }

    // A page of 1 MB from a random position. It is shorter only at the end of the table.
    private static async Task<int> Scan(JsonConnection connection, Layout layout)
    {
        var json = $"{{{Table},\"ConsistentRead\":true,\"ExclusiveStartKey\":{{{layout.KeyOf(layout.Choose())}}}}}";
        return CountOf(await connection.Send("Scan", json));
    }

    private static int Expect(int count, ReadOnlyMemory<byte> response) => CountOf(response) == count
        ? count
        : throw new InvalidDataException(
            $"The response has {CountOf(response)} items instead of {count}: "
            + Encoding.UTF8.GetString(response.Span[..Math.Min(200, response.Length)]));

    private string ItemOf(Layout layout, long number)
    {
        var start = Random.Shared.Next(_letters.Length - layout.ValueBytes);
        return $"{{{layout.KeyOf(number)},\"payload\":{{\"S\":\"{_letters.AsSpan(start, layout.ValueBytes)}\"}}}}";
    }

    private sealed record Layout(long Items, int PerPartition, int ValueBytes)
    {
        public long Choose() => Random.Shared.NextInt64(Items);

        public string KeyOf(long number) =>
            $"\"pk\":{{\"S\":\"p{number / PerPartition}\"}},\"sk\":{{\"N\":\"{number % PerPartition}\"}}";
    }
}
