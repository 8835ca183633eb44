using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Bench.Scenarios.Availability;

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
        new($"cold {target} mixed", EventRecord.P999, 300),
        new($"cold {target} cached item beside scan", "p99_ms", 50),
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
        var (table, items) = (new TableWorkload(hasStream: false), env.Peers.Keys ?? DefaultItems);
        HttpWorkload workload = isTable ? table : new BucketWorkload();
        await using (var fill = new BalancedLoad(workload, nodes, items))
        {
            if (isTable) await fill.Prepare(() => table.CreateTable(nodes[0]), cancel);
            else await fleet.SetBucketProperties(BucketWorkload.Bucket, BucketWorkload.Properties, cancel);
            await fill.Start(env.Nodes, cancel);
            await Task.Delay(TimeSpan.FromSeconds(Math.Max(1, env.WarmUp - FlushSeconds)), cancel);
        }

        using var load = new ColdLoad(workload, nodes, items, cancel);
        await load.BesideScan("", seconds: 1);
        await load.Closed("", FlushSeconds - 1, InFlight, load.Get);
        yield return await load.Closed("gets without delay", env.Seconds, InFlight, load.Get);

        disk.SetReadDelay(TimeSpan.FromMilliseconds(1));

        // Slow reads take other code paths, which the runtime has yet to compile.
        await load.Closed("", env.Seconds, InFlight, load.Get);
        yield return await load.Closed("gets", env.Seconds, InFlight, load.Get);
        yield return await load.BesideScan("cached item beside scan", env.Seconds);
        yield return await load.Open("mixed", env.Seconds, perSecond: 500, i => i % 2 == 0 ? load.Get() : load.Put());
        yield return await load.Closed("puts", env.Seconds, InFlight, load.Put);
        fleet.CheckAlive();
    }
}
