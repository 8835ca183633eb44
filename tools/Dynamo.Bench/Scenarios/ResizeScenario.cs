using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Bench.Scenarios.Availability;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures a table's calls, without retries, while the cluster doubles and halves again.</summary>
internal static class ResizeScenario
{
    private const string Grow = "grow", Shrink = "shrink";
    private const int DefaultItems = 60_000, PerSecond = 100;

    private static readonly TableWorkload Table = new(hasStream: false) { HasFeatures = true };

    private static readonly (string Name, Func<Uri, int, HttpRequestMessage> Request, bool IsRead)[] Kinds =
    [
        ("gets", Table.Get, true),
        ("puts", Table.Put, false),
        ("queries", static (node, item) => Table.Query(node, item, usesIndex: false), true),
        ("index queries", static (node, item) => Table.Query(node, item, usesIndex: true), true),
    ];

    public static Scenario Scenario { get; } =
        new("resize", "gets, puts and queries while three nodes become six, and then three again", Round)
        {
            Schedule = new(Rounds: 1, Turns: 1, Seconds: 3, WarmUp: 10),
        };

    public static IEnumerable<Limit> Limits =>
        from change in (string[])[Grow, Shrink]
        from kind in Kinds
        select new Limit($"{change} {kind.Name}", Sample.P999, 1_000);

    private static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var (members, items) = (env.Nodes, env.Keys ?? DefaultItems);
        await using var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true }, members, env.Engine, cancel, more: members);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        await Table.Create(calls, items);
        await using var idle = new BalancedLoad(Table, fleet.TableNodes, items);
        var events = new ClusterEvents(env, fleet, idle, cancel);
        for (var i = 0; i < members; i++) await events.StageJoin();
        await Measure(calls, items, Task.Delay(TimeSpan.FromSeconds(env.WarmUp), cancel));
        foreach (var change in (string[])[Grow, Shrink])
        {
            for (var i = 0; i < members && change == Shrink; i++) await events.StageLeave();
            var began = Stopwatch.GetTimestamp();
            foreach (var (record, kind) in (await Measure(calls, items, Commit())).Zip(Kinds))
            {
                await record.Save(env.Logs, $"{change} {kind.Name}", cancel);
                yield return record.ToSample($"{change} {kind.Name}");
            }

            yield return new Sample(change, ("seconds", Stopwatch.GetElapsedTime(began).TotalSeconds - env.Seconds));
            fleet.CheckAlive();
        }

        async Task Commit()
        {
            if (await events.Commit() is { ExitCode: not 0 and var exitCode })
                throw new BenchException($"dynamo cluster commit exited with {exitCode}; the logs are in {env.Logs}.");
            await Task.Delay(TimeSpan.FromSeconds(env.Seconds), cancel);
        }
    }

    // Sends the kinds of requests in turn, and measures each from the time at which it was due.
    private static async Task<EventRecord[]> Measure(HttpCalls calls, int items, Task until)
    {
        var records = Array.ConvertAll(Kinds, static _ => new EventRecord());
        await Loop.Open(PerSecond, until, (i, due) =>
            records[i % Kinds.Length].Add(RequestOutcome.Of(() => Send(i % Kinds.Length), due)));
        return records;

        Task<string?> Send(int kind) => calls.Send(
            Kinds[kind].Request(calls.AnyNode, Random.Shared.Next(items)),
            Kinds[kind].IsRead ? HttpWorkload.HasItem : null);
    }
}
