using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Availability;

/// <summary>Measures the cost, the lag and the catch-up of a global table in two regions 80 ms apart.</summary>
internal sealed class RegionsScenario(
    BenchEnvironment env, NodeFleet east, NodeFleet west, HttpCalls http, CancellationToken cancel)
{
    private const string Regional = "puts with a stream", Global = "puts with a replica";
    private const string Lag = "replica lag", CatchUp = "replica catch-up", Seconds = "seconds";
    private const int Items = 5000, PerSecond = 200, ProbesPerSecond = 10;

    /// <summary>The lag is measured for twice the seconds, and the cut lasts twelve times as long.</summary>
    public static readonly Schedule Schedule = new(Rounds: 1, Turns: 2, Seconds: 10, WarmUp: 30);

    private static readonly TimeSpan OneWay = TimeSpan.FromMilliseconds(40), Poll = TimeSpan.FromMilliseconds(50);

    private readonly Uri[] _nodes = east.TableNodes;
    private readonly Uri _remote = new(west.DynamoDbUrlOf(0));
    private readonly TableWorkload _regional = new(hasStream: true), _global = new(hasStream: true) { Name = "global" };
    private int _lastProbe = Items;

    public static Comparison Comparison => new(Global, Regional, Sample.Processors, Goal.AtMost(1.5));

    public static IEnumerable<Limit> Limits => [new(Lag, Sample.P99, 1000), new(CatchUp, Seconds, 60)];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        using DelayProxy toEast = new(OneWay), toWest = new(OneWay);
        await using var east = await Start("east", "west", toWest);
        await using var west = await Start("west", "east", toEast);
        _ = toEast.Forward(new Uri(east.DynamoDbUrlOf(0)).Port);
        _ = toWest.Forward(new Uri(west.DynamoDbUrlOf(0)).Port);
        using var http = new HttpCalls(east.TableNodes, cancel, timeoutSeconds: 15);
        var scenario = new RegionsScenario(env, east, west, http, cancel);
        await foreach (var sample in scenario.Run(isCut => toEast.IsCut = toWest.IsCut = isCut)) yield return sample;

        Task<NodeFleet> Start(string name, string peer, DelayProxy toPeer)
        {
            string[] region =
                [$"dynamo.dynamodb.region={name}", $"dynamo.dynamodb.peers.{peer}.endpoints={toPeer.Url}"];
            var own = env.Within(name) with { ServesDynamoDb = true, NodeSettings = [.. env.NodeSettings, .. region] };
            return NodeFleet.Start(own, env.Nodes, env.Engine, cancel, name: name);
        }
    }

    private async IAsyncEnumerable<Sample> Run(Action<bool> cut)
    {
        await _global.Create(http);
        await http.Insist(node => _global.AddReplica(node, "west"), done: "already exists");
        await _global.Fill(http, Items);
        await _regional.Create(http, Items);
        await Probe();
        await Puts("", _global, env.WarmUp);
        await using (var load = Start(_global))
        {
            var clock = new Stopwatch();
            var record = await load.Record(
                async () =>
                {
                    cut(true);
                    await Task.Delay(TimeSpan.FromSeconds(12 * env.Seconds), cancel);
                    cut(false);

                    // The shards advance separately, so one probe is not enough.
                    clock.Start();
                    do await Probe();
                    while ((await Probes(seconds: 1))[^1] > 1000);
                    clock.Stop();
                },
                cancel);
            yield return record.ToSample(CatchUp).With((Seconds, clock.Elapsed.TotalSeconds));
            var lags = await Probes(2 * env.Seconds);
            yield return new Sample(
                Lag, (Sample.P50, lags[lags.Length / 2]), (Sample.P99, lags[lags.Length * 99 / 100]));
        }

        for (var turn = 0; turn < env.Turns; turn++)
        {
            yield return await Puts(Global, _global, env.Seconds);
            yield return await Puts(Regional, _regional, env.Seconds);
        }
    }

    private BalancedLoad Start(TableWorkload table) =>
        new BalancedLoad(table, _nodes, Items) { PerSecond = PerSecond, GetShare = 0 }.Begin(env.Nodes);

    // The CPU time is that of the region that is written to.
    private async Task<Sample> Puts(string name, TableWorkload table, double seconds)
    {
        await using var load = Start(table);
        var (cpu, began) = (east.Processor, Stopwatch.GetTimestamp());
        var record = await load.Record(() => Task.Delay(TimeSpan.FromSeconds(seconds), cancel), cancel);
        var cores = (east.Processor - cpu) / Stopwatch.GetElapsedTime(began);
        return record.ToSample(name).With((Sample.Processors, cores));
    }

    private async Task<double[]> Probes(double seconds)
    {
        List<Task<double>> probes = [];
        while (probes.Count < seconds * ProbesPerSecond)
        {
            probes.Add(Probe());
            await Task.Delay(1000 / ProbesPerSecond, cancel);
        }

        return [.. (await Task.WhenAll(probes)).Order()];
    }

    // Returns the milliseconds from the acknowledgment of a new item until the other region returns it.
    private async Task<double> Probe()
    {
        var item = ++_lastProbe;
        if (await http.Send(_global.Put(_nodes[0], item)) is { } error)
            throw new BenchException($"A put has failed: {error}");
        var clock = Stopwatch.StartNew();
        while (await http.Send(_global.Get(_remote, item), HttpWorkload.HasItem) is not null)
        {
            if (clock.Elapsed.TotalMinutes > 5) throw new BenchException("An item has not reached the other region.");
            await Task.Delay(Poll, cancel);
        }

        return clock.Elapsed.TotalMilliseconds;
    }
}
