using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Availability;

/// <summary>Measures a table with a stream, recovery, TTL and an index at its peak rate and beyond it.</summary>
internal sealed class OverloadScenario(BenchEnvironment env, NodeFleet fleet, CancellationToken cancel)
{
    private const string PlainPeak = "peak without a log", FullPeak = "peak full", Sla = "full at 500/s";
    private const string Overload = "overload", AfterOverload = "after overload", AfterRestart = "after restart";
    private const string Writers = "batch writers", Scanners = "scanners";
    private const int PeakClients = 64, OverloadClients = 2000, Victim = 1;

    /// <summary>The overload lasts twice the seconds, and the recovery from a restart three times.</summary>
    public static readonly Schedule Schedule = new(Rounds: 1, Turns: 2, Seconds: 10, WarmUp: 40);

    private readonly Uri[] _nodes = fleet.TableNodes;
    private readonly int _items = env.Keys ?? 20_000;
    private readonly TableWorkload _plain = new(hasStream: false) { Name = "plain", HasFeatures = true };
    private readonly TableWorkload _full = TableWorkload.Full;

    public static IEnumerable<Comparison> Comparisons =>
    [
        new(FullPeak, PlainPeak, Sample.OpsPerSecond, Goal.AtLeast(0.6)),
        new(Overload, FullPeak, Sample.OpsPerSecond, Goal.AtLeast(0.7)),
    ];

    public static IEnumerable<Limit> Limits =>
    [
        new(Sla, Sample.Processors, 1), new(AfterOverload, Sample.P99, 300), new(AfterRestart, Sample.P99, 300),
        new($"next to {Writers}", Sample.P999, 300), new($"next to {Scanners}", Sample.P999, 300),
    ];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true }, env.Nodes, env.Engine, cancel);
        await foreach (var sample in new OverloadScenario(env, fleet, cancel).Run()) yield return sample;
        fleet.CheckAlive();
    }

    private async IAsyncEnumerable<Sample> Run()
    {
        using var calls = new HttpCalls(_nodes, cancel);
        await _plain.Create(calls, _items);
        await _full.Create(calls, _items);
        await Puts("", _full, PeakClients, env.WarmUp * 0.7);
        await Flood("", PeakClients, env.WarmUp * 0.2, node => _full.Get(node, Random.Shared.Next(_items)));
        await Flood("", env.Nodes, env.WarmUp * 0.1, _plain.Scan);
        var peak = 0.0;
        for (var turn = 0; turn < env.Turns; turn++)
        {
            yield return await Puts(PlainPeak, _plain, PeakClients, env.Seconds);
            var sample = await Puts(FullPeak, _full, PeakClients, env.Seconds);
            peak += sample.Figures[Sample.OpsPerSecond] / env.Turns;
            yield return sample;
        }

        await using (var load = Start(perSecond: 500, getShare: 0.5)) yield return await Record(Sla, load, Pause);
        await foreach (var sample in Neighbours()) yield return sample;
        yield return await Puts(Overload, _full, OverloadClients, 2 * env.Seconds);
        await foreach (var sample in Recoveries(Math.Max(1, (int)(peak / 2)))) yield return sample;
    }

    private async IAsyncEnumerable<Sample> Neighbours()
    {
        await using var load = Start(perSecond: 200, getShare: 0.5);
        await Task.Delay(TimeSpan.FromSeconds(1), cancel);
        foreach (var name in (string[])[Writers, Scanners])
        {
            var busy = Flood(name, PeakClients, env.Seconds, name == Writers ? Batch : _plain.Scan);
            yield return await Record($"next to {name}", load, () => busy);
            yield return await busy;
        }

        HttpRequestMessage Batch(Uri node) =>
            _plain.PutBatch(node, [.. Enumerable.Range(Random.Shared.Next(_items - 25), 25)]);
    }

    private async IAsyncEnumerable<Sample> Recoveries(int perSecond)
    {
        await using var load = Start(perSecond, getShare: 0);
        load.Avoid(Victim);
        yield return await Record("recovery from overload", load, Pause);
        yield return await Record(AfterOverload, load, Pause);
        var restart = await load.Record(
            async () =>
            {
                await fleet.Kill(Victim);
                await Pause();
                fleet.Start(Victim);
                await Task.Delay(TimeSpan.FromSeconds(3 * env.Seconds), cancel);
            },
            cancel);
        yield return await Report("kill and restart", restart);
        yield return await Record(AfterRestart, load, Pause);
    }

    private Task<Sample> Puts(string name, TableWorkload table, int clients, double seconds) =>
        Flood(name, clients, seconds, node => table.Put(node, Random.Shared.Next(_items)));

    private async Task<Sample> Flood(string name, int clients, double seconds, Func<Uri, HttpRequestMessage> request)
    {
        using var calls = new HttpCalls(_nodes, cancel);
        return await Loop.Closed(
            name, clients, seconds, client => calls.Send(request(_nodes[client % _nodes.Length])), isOverload: true);
    }

    private BalancedLoad Start(int perSecond, double getShare) =>
        new BalancedLoad(_full, _nodes, _items) { PerSecond = perSecond, GetShare = getShare }.Begin(env.Nodes);

    private async Task<Sample> Record(string name, BalancedLoad load, Func<Task> during)
    {
        var (cpu, began) = (fleet.Processor, Stopwatch.GetTimestamp());
        var record = await load.Record(during, cancel);
        var cores = (fleet.Processor - cpu) / Stopwatch.GetElapsedTime(began);
        return (await Report(name, record)).With((Sample.Processors, cores));
    }

    private async Task<Sample> Report(string name, EventRecord record)
    {
        await record.Save(env.Logs, name, cancel);
        return record.ToSample(name);
    }

    private Task Pause() => Task.Delay(TimeSpan.FromSeconds(env.Seconds), cancel);
}
