using System.Runtime.CompilerServices;
using System.Text.Json;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Tables;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures data beyond memory: the caches are tiny, and each disk read takes a millisecond.</summary>
internal static class ColdScenario
{
    private const string Table = "table", Bucket = "bucket";
    private const int DefaultItems = 30_000, InFlight = 64;

    // A store flushes its redo log after ten seconds without writes.
    private const int FlushSeconds = 16;

    private static readonly string[] Targets = [Table, Bucket];
    private static readonly string[] TinyCaches = ["dynamo.storage.row-cache=1MiB", "dynamo.storage.cache=2MiB"];

    public static IEnumerable<Comparison> Comparisons => Targets.Select(static target => new Comparison(
        $"cold {target} gets", $"cold {target} gets without delay", Sample.OpsPerSecond, Goal.AtLeast(0.5)));

    public static IEnumerable<Limit> Limits => Targets.SelectMany(static target => (Limit[])
    [
        new($"cold {target} mixed", Sample.P999, 300),
        new($"cold {target} cached item beside scan", Sample.P99, 50),
    ]);

    public static Schedule Schedule { get; } = new(Rounds: 1, Turns: 1, Seconds: 8, WarmUp: 30);

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        foreach (var target in Targets.Intersect(env.Targets))
        {
            var own = env.Within($"cold-{target}") with
            {
                ServesDynamoDb = target == Table,
                NodeSettings = [.. env.NodeSettings, .. TinyCaches],
            };
            await foreach (var sample in Measure(own, target == Table, cancel))
                yield return sample with { Name = $"cold {target} {sample.Name}" };
        }
    }

    private static async IAsyncEnumerable<Sample> Measure(
        BenchEnvironment env, bool isTable, [EnumeratorCancellation] CancellationToken cancel)
    {
        var disk = await SlowDisk.Create(env, cancel);
        await using var fleet = await NodeFleet.Start(env, env.Nodes, env.Engine, cancel, launcher: disk.Launcher);
        var nodes = Enumerable.Range(0, env.Nodes)
            .Select(node => new Uri(isTable ? fleet.DynamoDbUrlOf(node) : fleet.UrlOf(node))).ToArray();
        var (table, items) = (new TableWorkload(hasStream: false), env.Keys ?? DefaultItems);
        HttpWorkload workload = isTable ? table : new BucketWorkload();
        using var calls = new HttpCalls(nodes, cancel, timeoutSeconds: 100);
        if (isTable) await table.Create(calls);
        else await fleet.SetBucketProperties(BucketWorkload.Bucket, BucketWorkload.Properties, cancel);
        await workload.Fill(calls, items);
        await Mixed("", Math.Max(1, env.WarmUp - FlushSeconds));
        await BesideScan("", seconds: 1);
        await Closed("", FlushSeconds - 1, isGet: true);
        yield return await Closed("gets without delay", env.Seconds, isGet: true);

        disk.SetReadDelay(TimeSpan.FromMilliseconds(1));

        // Slow reads take other code paths, which the runtime has yet to compile.
        await Closed("", env.Seconds, isGet: true);
        yield return await Closed("gets", env.Seconds, isGet: true);
        yield return await BesideScan("cached item beside scan", env.Seconds);
        yield return await Mixed("mixed", env.Seconds);
        yield return await Closed("puts", env.Seconds, isGet: false);
        fleet.CheckAlive();

        Task<string?> Send(bool isGet) => workload.Send(calls, calls.AnyNode, Random.Shared.Next(items), isGet);

        Task<Sample> Closed(string name, int seconds, bool isGet) =>
            Loop.Closed(name, InFlight, seconds, _ => Send(isGet));

        Task<Sample> Mixed(string name, int seconds) => Open(name, seconds, perSecond: 500, i => Send(i % 2 == 0));

        async Task<Sample> Open(string name, int seconds, int perSecond, Func<int, Task<string?>> request)
        {
            var (record, end) = (new EventRecord(), Task.Delay(TimeSpan.FromSeconds(seconds), cancel));
            await Loop.Open(perSecond, end, (i, due) => record.Add(RequestOutcome.Of(() => request(i), due)));
            return record.ToSample(name);
        }

        // Reads one item, while one client scans the table or lists the bucket.
        async Task<Sample> BesideScan(string name, int seconds)
        {
            var reads = Open(name, seconds, perSecond: 100, _ => workload.Send(calls, calls.AnyNode, 0, isGet: true));
            var (pages, page) = (0, JsonElement.Parse("{}"));
            for (; !reads.IsCompleted; pages++)
            {
                var start = page.TryGetProperty("LastEvaluatedKey", out var key) ? $",\"ExclusiveStartKey\":{key}" : "";
                var request = isTable
                    ? RawRequest.Call(calls.AnyNode, "Scan", $$"""{"TableName":"{{table.Name}}"{{start}} }""")
                    : new(HttpMethod.Get, new Uri(calls.AnyNode, $"/buckets/{BucketWorkload.Bucket}/keys?keys=true"));
                var error = await calls.Send(request, body => (page = JsonElement.Parse(body)).GetPropertyCount() > 0);
                if (error is not null) throw new BenchException($"The scan failed: {error}");
            }

            return (await reads).With(("scan_requests", pages));
        }
    }
}
