using System.Diagnostics;
using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Cli.Bench;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Watching;

/// <summary>A session of loads on a watched bucket. A missing event or a reset is an error.</summary>
/// <param name="writer">The client that sends the load.</param>
/// <param name="reader">The client that the watchers share.</param>
/// <param name="bucket">A bucket with <c>watch=true</c> and without siblings.</param>
internal sealed class WatchBench(DynamoClient writer, IDynamoClient reader, string bucket)
{
    public const string Usage = "watch --contacts HOST:PORT,... --bucket BUCKET; "
        + "loads take [--watchers 0] [--scope bucket|prefix], or --rate to measure the latency of events";

    private const int Prefixes = 100;
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan DuplicateWait = TimeSpan.FromMilliseconds(500);
    private int _latencyLoads;

    public static async Task<int> Run(Arguments arguments)
    {
        await using var writer = new ConnectedClient(arguments.List("--contacts"));
        await using var reader = new ConnectedClient(arguments.List("--contacts"));
        var bench = new WatchBench(writer.Client, reader.Client, arguments.Text("--bucket"));
        return await Session.Serve(options => options.Has("--rate")
            ? bench.MeasureLatency(LoadPlan.Read(options))
            : bench.MeasureThroughput(
                LoadPlan.Read(options), (int)options.Number("--watchers", 0),
                byPrefix: options.Text("--scope", "bucket") == "prefix"));
    }

    // Every put has a new key, so that each event belongs to exactly one put.
    private async Task<LoadReport> MeasureLatency(LoadPlan plan)
    {
        var (count, prefix) = ((int)(plan.Rate * plan.Length.TotalSeconds), $"new{++_latencyLoads}-");
        var (acknowledgedAt, value) = (new long[count], new byte[plan.ValueBytes]);
        await using var watcher = new Watcher(reader, bucket, prefix, count);
        await watcher.WhenStarted();
        var load = new TaskLoad(plan, "watch");
        await load.RunOpenLoop(count, async key =>
        {
            await Put($"{prefix}{key}", value);
            acknowledgedAt[key] = Stopwatch.GetTimestamp();
        });
        var written = Enumerable.Range(0, count).Where(key => acknowledgedAt[key] != 0).ToList();
        await AwaitDelivery(load, [watcher], () => written.Count(key => watcher.FirstEventAt(key) == 0));
        // Each owner reports the put, so more events can follow the first.
        await Task.Delay(DuplicateWait);

        var (first, last) = (new LatencyHistogram(), new LatencyHistogram());
        foreach (var key in written)
        {
            first.Record(Stopwatch.GetElapsedTime(acknowledgedAt[key], watcher.FirstEventAt(key)));
            last.Record(Stopwatch.GetElapsedTime(acknowledgedAt[key], watcher.LastEventAt(key)));
        }

        Session.PrintFigures(new()
        {
            ["first_event_p50_ms"] = first.Percentile(0.5).TotalMilliseconds,
            ["first_event_p99_ms"] = first.Percentile(0.99).TotalMilliseconds,
            ["last_event_p99_ms"] = last.Percentile(0.99).TotalMilliseconds,
        });
        return load.Report();
    }

    private async Task<LoadReport> MeasureThroughput(LoadPlan plan, int count, bool byPrefix)
    {
        var names = Enumerable.Range(0, (int)plan.Keys).Select(static key => $"{PrefixOf(key)}{key}").ToArray();
        var (lastPutAt, value) = (new long[names.Length], new byte[plan.ValueBytes]);
        if (plan.Loads)
        {
            var parallel = new ParallelOptions { MaxDegreeOfParallelism = plan.InFlight };
            await Parallel.ForEachAsync(names, parallel, async (name, _) => await Put(name, value));
        }

        var watchers = Enumerable.Range(0, count)
            .Select(i => new Watcher(reader, bucket, byPrefix ? PrefixOf(i) : "", names.Length)).ToList();
        await Task.WhenAll(watchers.Select(static watcher => watcher.WhenStarted()));
        var load = new TaskLoad(plan, "watch");
        await load.RunClosedLoop((step, key) =>
        {
            if (step == BenchOperation.Get) return Get(names[key]);
            lastPutAt[key] = Stopwatch.GetTimestamp();
            return Put(names[key], value);
        });
        var lag = await AwaitDelivery(load, watchers, () => Enumerable.Range(0, count).Sum(Undelivered));
        foreach (var watcher in watchers) await watcher.DisposeAsync();
        if (count > 0)
        {
            Session.PrintFigures(new()
            {
                ["events_per_second"] = watchers.Sum(static watcher => watcher.Events) / plan.Length.TotalSeconds,
                ["catch_up_ms"] = lag.TotalMilliseconds,
            });
        }

        return load.Report();

        int Undelivered(int watcher)
        {
            var (undelivered, stride) = (0, byPrefix ? Prefixes : 1);
            for (var key = watcher % stride; key < names.Length; key += stride)
                if (watchers[watcher].LastEventAt(key) < lastPutAt[key]) undelivered++;
            return undelivered;
        }
    }

    // Returns how long the watchers took to catch up.
    private static async Task<TimeSpan> AwaitDelivery(TaskLoad load, List<Watcher> watchers, Func<int> undelivered)
    {
        var waited = Stopwatch.StartNew();
        int missing;
        while ((missing = undelivered()) > 0 && waited.Elapsed < DeliveryTimeout) await Task.Delay(PollInterval);
        load.Fail("missing events", missing);
        load.Fail("resets", watchers.Sum(static watcher => watcher.Resets));
        return waited.Elapsed;
    }

    private static string PrefixOf(int index) => $"{index % Prefixes:d2}-";

    private async Task Put(string key, byte[] value) => EnsureSuccess((await writer.Put(bucket, key, value)).Outcome);

    private async Task Get(string key) => EnsureSuccess((await writer.Get(bucket, key)).Outcome);

    private static void EnsureSuccess(Outcome outcome)
    {
        if (outcome is not (Found or Stored)) throw new InvalidOperationException(outcome.Sentence);
    }
}
