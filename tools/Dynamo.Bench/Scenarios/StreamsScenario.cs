using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Bench.Scenarios.Availability;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures what a stream with both images costs, and how soon its records are readable.</summary>
internal static class StreamsScenario
{
    private const string Plain = "plain", Streamed = "streamed", Calm = "stream none", Frozen = "stream freeze";
    private const string Idle = "100 idle streams", AddedProcessors = "added_processors";
    private const int DefaultItems = 2_000, IdleStreams = 100, Victim = 1;

    // The flush of the redo log starts 10 seconds after the last write.
    private static readonly TimeSpan Flush = TimeSpan.FromSeconds(13);

    public static Comparison Comparison =>
        new($"put {Streamed}", $"put {Plain}", Sample.OpsPerSecond, Goal.AtLeast(0.4));

    public static IEnumerable<Limit> Limits => [new(Calm, StreamDelays.P99, 250), new(Idle, AddedProcessors, 0.05)];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var items = env.Peers.Keys ?? DefaultItems;
        await using var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true }, env.Nodes, env.Engine, cancel);
        await using var session = new LoadSession(
            env, "streams", fleet, ["dynamodb", "--endpoints", fleet.DynamoDbUrls]);
        string[] tables = [Plain, Streamed];
        foreach (var table in tables) await session.Preload($"{Options(table)} --in-flight 1", cancel);

        // Cold nodes may shed load, so only the failures of the measurements count.
        foreach (var table in tables) await session.Run("", Puts(table), Math.Max(1, env.WarmUp / 6), cancel);
        foreach (var table in Rotation.Of(tables, env.Turns))
            yield return await session.Measure($"put {table}", Puts(table), cancel);

        var workload = new TableWorkload(hasStream: true);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        await workload.Create(calls, items);
        await using var load = new BalancedLoad(workload, fleet.TableNodes, items).Begin(env.Nodes);
        foreach (var sample in await Delays(env with { Seconds = 3 * env.Seconds }, fleet, load, cancel))
            yield return sample;

        await load.Stop();
        await Task.Delay(Flush, cancel);
        var before = await Processors(fleet, env.LongSeconds / 6, cancel);
        for (var i = 0; i < IdleStreams; i++)
            await new TableWorkload(hasStream: true) { Name = $"idle{i}" }.Create(calls);
        var after = await Processors(fleet, env.LongSeconds, cancel);
        yield return new Sample(Idle, (Sample.Processors, after), (AddedProcessors, after - before));

        string Options(string table) => $"--table {table} --workload put --keys {items} --value-bytes 1000";

        string Puts(string table) => $"{Options(table)} --mix put --in-flight 32";
    }

    private static async Task<Sample[]> Delays(
        BenchEnvironment env, NodeFleet fleet, BalancedLoad load, CancellationToken cancel)
    {
        await using var delays = new StreamDelays(fleet.DynamoDbUrls.Split(',').Where(static (_, i) => i != Victim));
        await delays.Start(cancel);
        await Task.Delay(TimeSpan.FromSeconds(env.WarmUp / 8.0), cancel);
        var began = Stopwatch.GetTimestamp();
        var calm = await AvailabilityScenario.Measure(env, load, Calm, action: null, cancel);
        var between = Stopwatch.GetTimestamp();
        var frozen = await AvailabilityScenario.Measure(
            env, load, Frozen,
            () => AvailabilityScenario.FreezeNode(env, load, Victim, fleet.ProcessOf(Victim), cancel), cancel);
        var ended = Stopwatch.GetTimestamp();
        await fleet.Until(() => Task.FromResult(delays.HasReached(ended)), "the stream is still behind", cancel);
        return [calm.With(delays.Figures(began, between)), frozen.With(delays.Figures(between, ended))];
    }

    private static async Task<double> Processors(NodeFleet fleet, int seconds, CancellationToken cancel)
    {
        var (before, began) = (fleet.Processor, Stopwatch.GetTimestamp());
        await Task.Delay(TimeSpan.FromSeconds(seconds), cancel);
        fleet.CheckAlive();
        return (fleet.Processor - before) / Stopwatch.GetElapsedTime(began);
    }
}
