using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using static Dynamo.Bench.Scenarios.Vectors.VectorSet;

namespace Dynamo.Bench.Scenarios.Vectors;

/// <summary>Measures the searches of a vector index by cosine.</summary>
internal static class VectorScenarios
{
    private const string Search = "vector search", Neighbour = "next to searches";
    private const int Searchers = 32;

    public static IEnumerable<Scenario> All =>
    [
        new("vectors-neighbour", "a table's latency next to searches of 50,000 --vectors", NextToSearches)
        {
            Schedule = new(Rounds: 1, Turns: 1, Seconds: 20, WarmUp: 20),
        },
        new("vectors-compare", "searches of 20,000 --vectors, beside another build", Compare)
        {
            ComparesBuilds = true,
            Schedule = Schedule.SingleRound,
        },
    ];

    public static Limit Limit => new(Neighbour, Sample.P999, 300);

    private static async IAsyncEnumerable<Sample> Compare(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var (set, sent) = (Read(env, 20_000), 0);
        var expected = set.Nearest();
        List<(string Name, NodeFleet Fleet, HttpCalls Calls, VectorTable Table)> subjects = [];
        try
        {
            foreach (var (build, program) in env.OtherBuilds.Prepend(env.Programs.Node).Index())
            {
                var own = env.Within($"build{build}") with { Programs = env.Programs with { Node = program } };
                var fleet = await Start(own, cancel);
                var calls = new HttpCalls(fleet.TableNodes, cancel);
                var prefix = build switch { 0 => "", 1 => Comparison.Beside, _ => $"{Comparison.Beside}{build} " };
                subjects.Add((prefix + Search, fleet, calls, new VectorTable(fleet, calls, set)));
                var table = subjects[^1].Table;
                await table.Load("");
                await Flood("", calls, table, env.WarmUp);
                yield return SearchResult.Summarize($"{prefix}recall", await table.SearchAll(), expected);
            }

            foreach (var (name, fleet, calls, table) in Rotation.Of(subjects, env.Turns))
            {
                await Task.WhenAll(subjects.Select(subject => subject.Fleet.WhenIdle(cancel)));
                var (cpu, before) = (fleet.Processor, sent);
                yield return (await Flood(name, calls, table, env.Seconds))
                    .With((Sample.NodesMicroseconds, (fleet.Processor - cpu).TotalMicroseconds / (sent - before)));
            }
        }
        finally
        {
            subjects.ForEach(static subject => subject.Calls.Dispose());
            await Task.WhenAll(subjects.Select(static subject => subject.Fleet.DisposeAsync().AsTask()));
        }

        Task<Sample> Flood(string name, HttpCalls calls, VectorTable table, double seconds) => Loop.Closed(
            name, 4, seconds,
            _ => calls.Send(table.Search(calls.AnyNode, Interlocked.Increment(ref sent) % set.Queries.Length)));
    }

    private static async IAsyncEnumerable<Sample> NextToSearches(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var set = Read(env, 50_000, HardestNoise);
        await using var fleet = await Start(env, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        var (table, other) = (new VectorTable(fleet, calls, set), new TableWorkload(hasStream: false));
        yield return await table.Load("replicated vector load");
        await other.Create(calls, 1_000);
        await using (var load = new BalancedLoad(other, fleet.TableNodes, 1_000) { PerSecond = 200 }.Begin(env.Nodes))
        {
            await Flood("", Searchers, env.Nodes, env.WarmUp);
            var busy = Flood("searches", Searchers, env.Nodes, env.Seconds);
            yield return (await load.Record(() => busy, cancel)).ToSample(Neighbour);
            yield return WithOutcomes(await busy);
        }

        await fleet.Kill(env.Nodes - 1);
        yield return await Flood("searches with a node down", 2, env.Nodes - 1, env.Seconds / 4.0);

        Task<Sample> Flood(string name, int clients, int nodes, double seconds) => Loop.Closed(
            name, clients, seconds,
            client => calls.Send(
                table.Search(fleet.TableNodes[client % nodes], Random.Shared.Next(set.Queries.Length))),
            isOverload: true);
    }

    // A node reports a timeout as a 503, and none is down.
    private static Sample WithOutcomes(Sample searches) => searches.With(
        ("succeeded", searches.Figures["requests"] - searches.Figures["failed"]),
        ("throttled", searches.Figures.GetValueOrDefault("throttled")),
        ("timed_out", searches.Errors.Where(static error => error.Key is ['5', '0', '3', ..] or "client timeout")
            .Sum(static error => error.Value)));

    private static Task<NodeFleet> Start(BenchEnvironment env, CancellationToken cancel) =>
        NodeFleet.Start(env with { ServesDynamoDb = true }, env.Nodes, env.Engine, cancel);
}
