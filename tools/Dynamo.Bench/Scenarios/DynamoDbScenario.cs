using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the DynamoDB API with items of 1 KB, three durable replicas and 64 requests in flight.</summary>
internal static class DynamoDbScenario
{
    /// <summary>The schedule of all dynamodb scenarios.</summary>
    public static readonly Schedule Schedule = new(Rounds: 1, Turns: 3, Seconds: 4, WarmUp: 60);

    private const int Nodes = 3, DefaultItems = 10_000, LargeTable = 1_000_000, ItemsPerQuery = 100;
    private const int SparseScansInFlight = 8;
    private const string Values = "--value-bytes 1000", Best = "best", Small = "small", Large = "large";
    private const string ClientShare = "client_cpu_share";
    private static readonly string[] ItemWorkloads = ["put", "get"], PageWorkloads = ["query", "scan"];
    private static readonly string[] Routes = ["leader", "all"];

    /// <summary>The ratios to etcd with its faster routing, and of the large table to the small one.</summary>
    public static IEnumerable<Comparison> Comparisons =>
    [
        .. ItemWorkloads.SelectMany(static workload => (Comparison[])
        [
            new(Ours(workload), Etcd(workload, Best), Sample.OpsPerSecond, Goal.AtLeast(1)),
            new(Ours(workload), Etcd(workload, Best), Sample.NodesMicroseconds),
        ]),
        .. PageWorkloads.SelectMany(static workload => (Comparison[])
        [
            new(In(Large, workload), In(Small, workload), Sample.GetMean, Goal.AtMost(1.5)),
            new(In(Large, workload), In(Small, workload), Sample.NodesMicroseconds, Goal.AtMost(1.5)),
        ]),
    ];

    /// <summary>Compares PutItem and GetItem with etcd's puts and linearizable reads.</summary>
    public static async IAsyncEnumerable<Sample> Items(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var items = env.Peers.Keys ?? DefaultItems;
        await using var fleet = await Start(env.Within("dynamo"), cancel);
        await using var etcd = await EtcdCluster.Start(env.Within("etcd"), Nodes, cancel);
        await using var ours = new LoadSession(env, "dynamo", fleet, ["dynamodb", "--endpoints", fleet.DynamoDbUrls]);

        // etcd is compiled ahead of time, so only its load generator needs a warm-up.
        await using var theirs = new LoadSession(
            env with { WarmUp = env.WarmUp / 4 }, "etcd", etcd, ["peers", "--etcd", etcd.Urls]);
        string[] loads = [.. ItemWorkloads.Select(Options)];
        await ours.WarmUp(loads, cancel);
        await theirs.Run("etcd", $"{Options("put")} --insert true --retry true --count {items}", 3_600, cancel);
        await theirs.WarmUp(loads, cancel);

        foreach (var workload in ItemWorkloads)
        {
            List<(LoadSession Session, string Name, string Options)> subjects =
            [
                (ours, Ours(workload), Options(workload)),
                .. Routes.Select(route => (theirs, Etcd(workload, route), $"{Options(workload)} --to {route}")),
            ];
            List<Sample> samples = [];
            foreach (var (session, name, options) in Rotation.Of(subjects, env.Turns))
            {
                samples.Add(WithClientShare(await session.Measure(name, options, cancel)));
                yield return samples[^1];
            }

            // Choosing by the median, not turn by turn, keeps noise from counting in etcd's favor.
            var fastest = Routes.Select(route => samples.FindAll(s => s.Name == Etcd(workload, route)))
                .MaxBy(static turns => Spread.Of(turns.Select(static s => s.Figures[Sample.OpsPerSecond]))?.Median)!;
            foreach (var sample in fastest) yield return sample with { Name = Etcd(workload, Best) };
        }

        string Options(string workload) => $"--workload {workload} --mix {workload} --keys {items} {Values}";
    }

    /// <summary>Compares Query and Scan in two clusters, one of which has ten times the items of the other.</summary>
    /// <remarks>With fewer items than the default, scans run with 8 requests in flight.</remarks>
    public static async IAsyncEnumerable<Sample> Pages(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var items = Math.Max(env.Peers.Keys ?? LargeTable, 10 * ItemsPerQuery);
        await using var largeFleet = await Start(env.Within(Large), cancel);
        await using var large = new LoadSession(
            env, Large, largeFleet, ["dynamodb", "--endpoints", largeFleet.DynamoDbUrls]);
        await Prepare(large, items);
        await using var smallFleet = await Start(env.Within(Small), cancel);
        await using var small = new LoadSession(
            env, Small, smallFleet, ["dynamodb", "--endpoints", smallFleet.DynamoDbUrls]);
        await Prepare(small, items / 10);

        (LoadSession Session, string Size, int Items)[] subjects = [(small, Small, items / 10), (large, Large, items)];
        foreach (var workload in PageWorkloads)
        {
            foreach (var (session, size, count) in Rotation.Of(subjects, env.Turns))
            {
                var sample = await session.Measure(In(size, workload), Options(workload, count), cancel);
                yield return WithClientShare(sample).With(("items", count));
            }
        }

        // The table is filled in a step of its own, so that repeating an overloaded warm-up does not fill it again.
        async Task Prepare(LoadSession session, int count)
        {
            await session.Preload($"{Load("query", count)} --in-flight 1", cancel);
            await session.WarmUp([.. PageWorkloads.Select(workload => Options(workload, count))], cancel);
        }

        // A Scan page of a sparse table reads dozens of ring partitions, and 64 such pages in flight can time out.
        string Options(string workload, int count) => $"{Load(workload, count)} --mix get"
            + (workload == "scan" && items < LargeTable ? $" --in-flight {SparseScansInFlight}" : "");

        static string Load(string workload, int items) =>
            $"--workload {workload} --keys {items} --per-partition {ItemsPerQuery} {Values}";
    }

    private static Task<NodeFleet> Start(BenchEnvironment env, CancellationToken cancel) =>
        NodeFleet.Start(env with { ServesDynamoDb = true }, Nodes, "sqlite", cancel);

    // The load generator's fraction of the CPU time that it and the servers used.
    private static Sample WithClientShare(Sample sample) =>
        sample.Figures.TryGetValue(Sample.ClientMicroseconds, out var client)
            ? sample.With((ClientShare, Math.Round(client / (client + sample.Figures[Sample.NodesMicroseconds]), 3)))
            : sample;

    private static string Ours(string workload) => $"dynamodb {workload}";

    private static string In(string size, string workload) => $"dynamodb {workload} ({size})";

    private static string Etcd(string workload, string route) => $"etcd {workload} 1 KB ({route})";
}
