using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Tables;
using static Dynamo.Bench.Scenarios.Vectors.VectorSet;

namespace Dynamo.Bench.Scenarios.Vectors;

/// <summary>Measures vector indexes, and the lists of numbers that they are built from.</summary>
internal static class VectorScenarios
{
    private const string Load = "vector load", Search = "vector search", Neighbour = "next to searches";
    private const int Searchers = 32;

    private static readonly string[] Functions = [Cosine, Euclidean, DotProduct];

    public static IEnumerable<Scenario> All => new Scenario[]
    {
        new("vectors-recall", false, "recall@10 of 50,000 --vectors, with and without a filter", Recall),
        new("vectors-pgvector", false, "one node beside pgvector, on 200,000 --vectors", BesidePgvector)
        {
            SkipReason = PostgresCluster.SkipReason,
        },
        new("vectors-neighbour", false, "a table's latency next to searches of 50,000 --vectors", NextToSearches),
        new("vectors-lists", false, "the CPU time of items with 768 numbers", Lists),
    }.Select(static scenario => scenario with { Schedule = new(Rounds: 1, Turns: 1, Seconds: 20, WarmUp: 20) })
        .Append(new("vectors-compare", false, "searches of 20,000 --vectors, beside another build", Compare)
        {
            ComparesBuilds = true,
            Schedule = Schedule.SingleRound,
        });

    public static IEnumerable<Comparison> Comparisons =>
    [
        new(Pgvector.Exact, Search, SearchResult.Median, Goal.AtLeast(8)),
        new(Search, Pgvector.Hnsw, SearchResult.Median),
        new(Load, Pgvector.Load, "seconds", Goal.AtMost(1)),
    ];

    public static IEnumerable<Limit> Limits => Cases
        .Select(static each => new Limit(each.Name, SearchResult.Misses, 0.05))
        .Append(new(Neighbour, EventRecord.P999, 300));

    private static IEnumerable<(string Name, string Function, bool IsFiltered)> Cases =>
        Functions.SelectMany(static name => new[] { (name, name, false), ($"{name} filtered", name, true) });

    private static async IAsyncEnumerable<Sample> Recall(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var set = Read(env, 50_000);
        await using var fleet = await Start(env, 1, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        var table = new VectorTable(fleet, calls, set);
        yield return await table.Load("load with three indexes", Functions);
        foreach (var (name, function, isFiltered) in Cases)
        {
            var results = await table.SearchAll(function, isFiltered);
            yield return SearchResult.Summarize(name, results, set.Nearest(function, isFiltered));
        }
    }

    private static async IAsyncEnumerable<Sample> BesidePgvector(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var set = Read(env, 200_000);
        var expected = set.Nearest(Cosine);
        await using (var fleet = await Start(env, 1, cancel))
        {
            using var calls = new HttpCalls(fleet.TableNodes, cancel);
            var table = new VectorTable(fleet, calls, set);
            yield return await table.Load(Load, Cosine);
            yield return new Sample("first vector search", ("ms", (await table.SearchAll(Cosine))[0].Milliseconds));
            for (var clock = Stopwatch.StartNew(); clock.Elapsed.TotalSeconds < env.WarmUp;)
                await table.SearchAll(Cosine);
            var cpu = fleet.Processor;
            yield return SearchResult.Summarize(Search, await table.SearchAll(Cosine), expected)
                .With((Sample.NodesMicroseconds, (fleet.Processor - cpu).TotalMicroseconds / expected.Length));
        }

        await foreach (var sample in Pgvector.Measure(env, set, expected, cancel)) yield return sample;
    }

    private static async IAsyncEnumerable<Sample> Compare(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var (set, sent) = (Read(env, 20_000), 0);
        var expected = set.Nearest(Cosine);
        List<(string Name, NodeFleet Fleet, HttpCalls Calls, VectorTable Table)> subjects = [];
        try
        {
            foreach (var (build, program) in env.OtherBuilds.Prepend(env.Programs.Node).Index())
            {
                var own = env.Within($"build{build}") with { Programs = env.Programs with { Node = program } };
                var fleet = await Start(own, env.Nodes, cancel);
                var calls = new HttpCalls(fleet.TableNodes, cancel);
                var prefix = build switch { 0 => "", 1 => Comparison.Beside, _ => $"{Comparison.Beside}{build} " };
                subjects.Add((prefix + Search, fleet, calls, new VectorTable(fleet, calls, set)));
                var table = subjects[^1].Table;
                await table.Load("", Cosine);
                await Flood("", calls, table, env.WarmUp);
                yield return SearchResult.Summarize($"{prefix}recall", await table.SearchAll(Cosine), expected);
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
            _ => calls.Send(table.Search(calls.AnyNode, Cosine, Interlocked.Increment(ref sent) % set.Queries.Length)));
    }

    private static async IAsyncEnumerable<Sample> NextToSearches(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var set = Read(env, 50_000, HardestNoise);
        await using var fleet = await Start(env, env.Nodes, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        var (table, other) = (new VectorTable(fleet, calls, set), new TableWorkload(hasStream: false));
        yield return await table.Load("replicated vector load", Cosine);
        await other.Create(calls, 1_000);
        await using (var load = new BalancedLoad(other, fleet.TableNodes, 1_000) { PerSecond = 200 }.Begin(env.Nodes))
        {
            await Flood("", Searchers, env.Nodes, env.WarmUp);
            var busy = Flood("searches", Searchers, env.Nodes, env.Seconds);
            yield return (await load.Record(() => busy, cancel)).ToSample(Neighbour);
            yield return await busy;
        }

        await fleet.Kill(env.Nodes - 1);
        yield return await Flood("searches with a node down", 2, env.Nodes - 1, env.Seconds / 4.0);

        Task<Sample> Flood(string name, int clients, int nodes, double seconds) => Loop.Closed(
            name, clients, seconds,
            client => calls.Send(
                table.Search(fleet.TableNodes[client % nodes], Cosine, Random.Shared.Next(set.Queries.Length))),
            isOverload: true);
    }

    private static async IAsyncEnumerable<Sample> Lists(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        const int Items = 400, Numbers = 768, Clients = 8;
        var random = new Random(1);
        float[][] items =
            [.. Enumerable.Range(0, Items * Numbers).Select(_ => (random.NextSingle() - 0.5f) / 8).Chunk(Numbers)];
        await using var fleet = await Start(env, env.Nodes, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        var table = new VectorTable(fleet, calls, new VectorSet(items, items[..1]));
        await table.Load("");
        yield return await Measure("PutItem", [.. Enumerable.Range(0, Items).Select(table.PutOf)]);
        yield return await Measure("BatchGetItem", [VectorTable.BatchGetOf(40)]);

        async Task<Sample> Measure(string operation, byte[][] bodies)
        {
            var (nodes, sent) = (fleet.TableNodes, 0);
            await Loop.Closed("", Clients, env.WarmUp, Send);
            var (cpu, before) = (fleet.Processor, sent);
            return (await Loop.Closed($"{operation} of lists", Clients, env.Seconds, Send))
                .With((Sample.NodesMicroseconds, (fleet.Processor - cpu).TotalMicroseconds / (sent - before)));

            Task<string?> Send(int client)
            {
                var next = Interlocked.Increment(ref sent) % bodies.Length;
                return calls.Send(RawRequest.Call(nodes[next % nodes.Length], operation, bodies[next]));
            }
        }
    }

    private static Task<NodeFleet> Start(BenchEnvironment env, int nodes, CancellationToken cancel) =>
        NodeFleet.Start(env with { ServesDynamoDb = true }, nodes, env.Engine, cancel);
}
