using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Large;

/// <summary>Measures how long nodes with many items take to restart, catch up, rebuild, join and restore.</summary>
internal static class LargeScenario
{
    /// <summary>The names of figures.</summary>
    public const string Rate = "items_per_second", OfLoading = "share_of_loading_time", StartP999 = "start_p999_ms";

    private const string Table = "large-table", Bucket = "large-bucket";
    private const int DefaultItems = 600_000;

    public static IEnumerable<Scenario> All =>
    [
        Of(Table, isTable: true, "restart, rebuild, join, backup and restore of nodes with a large table"),
        Of(Bucket, isTable: false, "the same with an ordinary bucket"),
    ];

    public static IEnumerable<Comparison> Comparisons =>
        ((string[])[$"{Table} join", $"{Table} join-far", $"{Bucket} rebuild", $"{Bucket} join", $"{Bucket} join-far"])
        .Select(static step => new Comparison(step, $"{Table} rebuild", Rate, Goal.AtLeast(0.5)));

    public static IEnumerable<Limit> Limits =>
    [
        .. from data in (string[])[Table, Bucket]
           from cost in ((string Step, string Of)[])[("restart", "node"), ("restart", "peers"), ("kill", "peers")]
           select new Limit($"{data} {cost.Step}", $"{cost.Of}_read_mb", 100),
        new($"{Table} missed", OfLoading, 0.5),
        new($"{Table} rebuild", OfLoading, 0.25),
        new($"{Table} rebuild", Sample.P999, 300),
        new($"{Table} rebuild", StartP999, 1_000),
    ];

    private static Scenario Of(string name, bool isTable, string description) =>
        new(name, description, (env, cancel) => Round(env, isTable, cancel)
            .Select(sample => sample with { Name = $"{name} {sample.Name}" }))
        {
            SkipReason = () => OperatingSystem.IsLinux() ? null : $"{name} requires Linux.",
            Schedule = new(Rounds: 1, Turns: 1, Seconds: 60, WarmUp: 30),
        };

    private static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, bool isTable, [EnumeratorCancellation] CancellationToken cancel)
    {
        env = env with
        {
            ServesDynamoDb = isTable,
            NodeSettings = [.. env.NodeSettings, $"dynamo.cluster.partitions={env.Large.Partitions}"],
        };
        await using var fleet = await NodeFleet.Start(env, LargeCluster.Copies, "sqlite", cancel, more: 2);
        using var cluster = new LargeCluster(env, fleet, isTable, cancel);
        using var steps = new LargeSteps(env, fleet, cluster, cancel);
        var total = env.Keys ?? DefaultItems;
        yield return await cluster.LoadSample(total);
        if (cluster.Items.Count < total) yield return await cluster.Fill(total);
        foreach (var step in LargeOptions.AllSteps.Intersect(env.Large.Steps))
        {
            yield return await steps.Run(step) with { Name = step };
            if (step != "verify") await cluster.CheckReads(cluster.Members[^1]);
        }
    }
}
