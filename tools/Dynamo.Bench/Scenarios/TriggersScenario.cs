using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Tables;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures a trigger's throughput, its delay with and without a kill, and idle triggers.</summary>
internal static class TriggersScenario
{
    public static readonly Schedule Schedule = new(Rounds: 1, Turns: 1, Seconds: 15, WarmUp: 20);

    private const string Loading = "trigger load", Draining = "trigger backlog", Idle = "idle triggers";
    private const string Calm = "trigger none", Killed = "trigger kill";
    private const string P99 = "delay_p99_ms", Max = "delay_max_ms", Added = "added_processors";
    private const int DefaultItems = 40_000, IdleTriggers = 100;

    public static Comparison Comparison => new(Draining, Loading, "seconds", Goal.AtMost(0.5));

    public static IEnumerable<Limit> Limits => [new(Calm, P99, 1_000), new(Killed, Max, 45_000), new(Idle, Added, 0.1)];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var (items, period) = (env.Keys ?? DefaultItems, TimeSpan.FromSeconds(env.Seconds));
        string[] settings = [.. env.NodeSettings, "dynamo.dynamodb.trigger-targets=loopback"];
        await using var handler = await TriggerHandler.Start();
        await using var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true, NodeSettings = settings }, env.Nodes, env.Engine, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        var (live, backlog) = (Table("live"), Table("backlog"));
        await live.Create(calls);
        await AddTrigger(live);
        await Delays("", Task.Delay(TimeSpan.FromSeconds(env.WarmUp), cancel));
        yield return await Delays(Calm, Task.Delay(period, cancel));

        await backlog.Create(calls);
        var clock = Stopwatch.StartNew();
        await backlog.Fill(calls, items);
        yield return new Sample(Loading, ("seconds", clock.Elapsed.TotalSeconds));
        handler.Delays.Clear();
        clock.Restart();
        await AddTrigger(backlog);
        await UntilDelivered(items);
        yield return new Sample(Draining, ("seconds", clock.Elapsed.TotalSeconds));

        // A table's triggers share their polls, so one on each table is the worst case.
        var idle = Enumerable.Range(0, Math.Min(IdleTriggers, items)).Select(static i => Table($"idle{i}")).ToList();
        foreach (var table in idle) await table.Create(calls);
        foreach (var table in idle) await AddTrigger(table);

        // The baseline comes last, so that leftover work from the load cannot hide the triggers' cost.
        await Task.Delay(2 * period, cancel);
        var with = await Processors();
        foreach (var table in idle) await Call("DeleteTrigger", table, "");
        var added = with - await Processors();
        yield return new Sample(Idle, ("triggers", idle.Count), (Sample.Processors, with), (Added, added));
        yield return await Delays(Killed, KillSender());

        Task AddTrigger(TableWorkload table) =>
            Call("CreateTrigger", table, $",\"Url\":\"{handler.Url}\",\"From\":\"start\"");

        Task Call(string operation, TableWorkload table, string fields) => calls.Insist(node =>
        {
            var request = RawRequest.Call(node, "", $$"""{"TableName":"{{table.Name}}","TriggerName":"bench"{{fields}}}""");
            request.Headers.Remove("X-Amz-Target");
            request.Headers.Add("X-Amz-Target", $"DynamoAkkaReplication_1.{operation}");
            return request;
        });

        Task UntilDelivered(int count) => fleet.Until(
            () => Task.FromResult(handler.Delays.Count >= count), "the trigger is still behind", cancel);

        async Task<Sample> Delays(string name, Task until)
        {
            var sent = 0;
            handler.Delays.Clear();
            await Loop.Open(Math.Min(200, items), until, (item, _) =>
            {
                sent++;
                return calls.Insist(node => live.Put(node, item));
            });
            await UntilDelivered(sent);
            var delays = handler.Delays.Values.Order().ToList();
            return new Sample(name, (P99, delays[delays.Count * 99 / 100]), (Max, delays[^1]));
        }

        async Task<double> Processors()
        {
            await Task.Delay(period, cancel);
            var (used, began) = (fleet.Processor, Stopwatch.GetTimestamp());
            await Task.Delay(period, cancel);
            return (fleet.Processor - used) / Stopwatch.GetElapsedTime(began);
        }

        // A trigger's error begins with the name of the node that runs it.
        async Task KillSender()
        {
            var sender = -1;
            handler.IsDown = true;
            await fleet.Until(async () =>
            {
                var triggers = $"{(await fleet.Get(0, "/admin/tables", cancel))?.GetProperty("triggers")}";
                sender = Enumerable.Range(0, env.Nodes)
                    .FirstOrDefault(node => triggers.Contains($"\"{Testbed.NameOf(node)}: "), -1);
                return sender >= 0;
            }, "the trigger reports no error", cancel);
            handler.IsDown = false;
            await UntilDelivered(1);
            await fleet.Kill(sender);
            await Task.Delay(period, cancel);
        }
    }

    private static TableWorkload Table(string name) => new(hasStream: true) { Name = name };
}
