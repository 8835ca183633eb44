using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Availability;

/// <summary>Measures replication between two regions at the source's peak rate, and with few or no writes.</summary>
internal static class RegionLoadScenarios
{
    private const string Busy = "busy global table", CatchUp = "catch_up_seconds";
    private const string OneIdle = "1 idle global table", ManyIdle = "100 idle global tables";
    private const string OneWritten = "5 puts/s in 1 global table", AllWritten = "5 puts/s in 100 global tables";
    private const int Probes = 200, InFlight = 32, IdleTables = 100, PutsPerSecond = 5;

    public static readonly Schedule PeakSchedule = new(Rounds: 1, Turns: 1, Seconds: 20, WarmUp: 15);

    /// <summary>The warm-up exceeds the 30 seconds after which a table is idle.</summary>
    public static readonly Schedule IdleSchedule = new(Rounds: 1, Turns: 1, Seconds: 20, WarmUp: 50);

    public static Limit Limit => new(Busy, CatchUp, 4);

    public static IEnumerable<Comparison> Comparisons =>
    [
        new(ManyIdle, OneIdle, Sample.Processors, Goal.AtMost(2)),
        new(AllWritten, OneWritten, Sample.Processors, Goal.AtMost(2)),
    ];

    public static IAsyncEnumerable<Sample> Peak(BenchEnvironment env, CancellationToken cancel) =>
        RegionsScenario.InTwoRegions(env, (_, west, source, _) => MeasurePeak(env, west, source, cancel), cancel);

    public static IAsyncEnumerable<Sample> Idle(BenchEnvironment env, CancellationToken cancel) =>
        RegionsScenario.InTwoRegions(
            env, (east, west, source, _) => MeasureIdle(env, east, west, source, cancel), cancel);

    private static async IAsyncEnumerable<Sample> MeasurePeak(
        BenchEnvironment env, NodeFleet west, HttpCalls source, [EnumeratorCancellation] CancellationToken cancel)
    {
        using var target = new HttpCalls(west.TableNodes, cancel);
        var table = await Create(source, target, 0);
        var ((size, clients), written) = (table.Batches, 0);
        await Measure(env.WarmUp);
        for (var turn = 0; turn < env.Turns; turn++) yield return await Measure(env.Seconds);
        await target.CheckCount($"'TableName':'{table.Name}'", written);

        async Task<Sample> Measure(double seconds)
        {
            ConcurrentQueue<int> acknowledged = [];
            var clock = Stopwatch.StartNew();
            await Loop.Closed(Busy, clients, seconds, async _ =>
            {
                int[] batch = [.. Enumerable.Range(Interlocked.Add(ref written, size) - size, size)];
                await source.Insist(node => table.PutBatch(node, batch));
                foreach (var item in batch) acknowledged.Enqueue(item);
                return null;
            });
            var (loaded, items, found) = (clock.Elapsed.TotalSeconds, acknowledged.ToArray(), 0);

            // A scan would take too long to show how many items had arrived when the load ended.
            await target.ForEach(Probes, InFlight, async i =>
            {
                if (await HasArrived(items[^(1 + (int)((long)i * items.Length / Probes))]))
                    Interlocked.Increment(ref found);
            });

            // Each shard is applied in order, and the last items cover all shards.
            await target.ForEach(Math.Min(Probes, items.Length), InFlight, async i =>
            {
                while (!await HasArrived(items[^(1 + i)]))
                {
                    if (clock.Elapsed.TotalSeconds > loaded + 300)
                        throw new BenchException("An item has not reached the other region.");
                    await Task.Delay(200, cancel);
                }
            });
            return new Sample(
                Busy,
                ("accepted_per_second", items.Length / loaded),
                ("applied_per_second", items.Length / loaded * found / Probes),
                (CatchUp, clock.Elapsed.TotalSeconds - loaded));
        }

        async Task<bool> HasArrived(int item) =>
            HttpWorkload.HasItem(await target.Insist(node => table.Get(node, item)));
    }

    private static async IAsyncEnumerable<Sample> MeasureIdle(
        BenchEnvironment env, NodeFleet east, NodeFleet west, HttpCalls source,
        [EnumeratorCancellation] CancellationToken cancel)
    {
        using var target = new HttpCalls(west.TableNodes, cancel);
        var tables = new TableWorkload[IdleTables];
        tables[0] = await Create(source, target, 0);
        yield return await Measure(OneIdle, written: 0);
        await source.ForEach(IdleTables - 1, inFlight: 8, async i => tables[i + 1] = await Create(source, target, i + 1));
        yield return await Measure(ManyIdle, written: 0);
        yield return await Measure(OneWritten, written: 1);
        yield return await Measure(AllWritten, written: IdleTables);

        async Task<Sample> Measure(string name, int written)
        {
            await Run(env.WarmUp, written);
            var (before, clock) = (east.Processor + west.Processor, Stopwatch.StartNew());
            await Run(env.Seconds, written);
            return new Sample(name, (Sample.Processors, (east.Processor + west.Processor - before) / clock.Elapsed));
        }

        async Task Run(double seconds, int written)
        {
            using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1) / PutsPerSecond);
            for (var i = 0; i < seconds * PutsPerSecond && await pace.WaitForNextTickAsync(cancel); i++)
                if (written > 0) await source.Insist(node => tables[i % written].PutBatch(node, [i]));
        }
    }

    private static async Task<TableWorkload> Create(HttpCalls source, HttpCalls target, int number)
    {
        var table = new TableWorkload(hasStream: false) { Name = $"global-{number}" };
        await table.Create(source);
        await source.Insist(node => table.AddReplica(node, "west"), done: "already exists");
        await target.UntilActive(table.Name);
        return table;
    }
}
