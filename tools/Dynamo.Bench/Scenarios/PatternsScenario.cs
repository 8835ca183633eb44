using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the common DynamoDB access patterns relative to each other, and to the --beside builds.</summary>
internal static class PatternsScenario
{
    private const int DefaultItems = 20_000, PerPartition = 10;
    private const string Plain = "plain", Indexed = "indexed", Tiny = "tiny", Empty = "empty", PartiQl = "partiql";

    private static readonly Pattern[] All =
    [
        new("get", Plain, "get"),
        new(PartiQl, Plain, "select"),
        new("query", Plain, "query"),
        new("global-1", Indexed, "global-unique"),
        new("global-10", Indexed, "global"),
        new("local-10", Indexed, "local"),
        new("scan-10", Tiny, "scan-all"),
        new("put", Plain, "put", Writes: true),
        new("update", Plain, "update", Writes: true),
        new("hot", Plain, "hot", Writes: true),
        new("insert", Empty, "insert", Writes: true),
        new("batch-25", Empty, "batch", Writes: true, InFlight: 8),
        new("transact-5", Empty, "transact", Writes: true),
        new("put-10kb", Empty, "put", Writes: true, ValueBytes: 10_000),
        new("table-cycle", Empty, "cycle", Writes: true, InFlight: 1),
    ];

    public static IReadOnlyList<string> Names => [.. All.Select(static pattern => pattern.Name)];

    public static Limit Limit => new("table-cycle", Sample.AllP50, 100);

    public static IEnumerable<Comparison> Comparisons =>
    [
        new("global-1", "get", Sample.OpsPerSecond, Goal.AtLeast(0.25)),
        new("global-10", "query", Sample.OpsPerSecond, Goal.AtLeast(0.4)),
        new("local-10", "query", Sample.OpsPerSecond, Goal.AtLeast(0.5)),
        new("scan-10", "query", Sample.OpsPerSecond, Goal.AtLeast(0.25)),
        new("hot", "update", Sample.OpsPerSecond, Goal.AtLeast(1)),
        new(PartiQl, "get", Sample.OpsPerSecond, Goal.AtLeast(0.8)),
        new("insert", "put", Sample.OpsPerSecond),
        new("put-10kb", "put", Sample.OpsPerSecond),
    ];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var items = (env.Peers.Keys ?? DefaultItems) / PerPartition * PerPartition;
        var patterns = Array.FindAll(All, pattern => env.Patterns.Contains(pattern.Name));
        Stack<IAsyncDisposable> started = [];
        List<(Pattern Pattern, LoadSession Session, string Name)> subjects = [];
        try
        {
            foreach (var (build, program) in env.OtherBuilds.Prepend(env.Programs.Node).Index())
            {
                var own = env.Within($"build{build}") with { Programs = env.Programs with { Node = program } };
                var fleet = await NodeFleet.Start(own with { ServesDynamoDb = true }, env.Nodes, env.Engine, cancel);
                started.Push(fleet);
                var session = new LoadSession(own, "patterns", fleet, ["dynamodb", "--endpoints", fleet.DynamoDbUrls]);
                started.Push(session);

                // Releases before 0.6.0 have no PartiQL.
                var supported = Array.FindAll(patterns, pattern => build == 0 || pattern.Name != PartiQl);
                await Prepare(session, supported);
                var prefix = build switch { 0 => "", 1 => Comparison.Beside, _ => $"{Comparison.Beside}{build} " };
                subjects.AddRange(supported.Select(pattern => (pattern, session, prefix + pattern.Name)));
            }

            // All reads come first, so that they are not charged for flushing the writes.
            foreach (var kind in subjects.OrderBy(s => Array.IndexOf(All, s.Pattern)).GroupBy(s => s.Pattern.Writes))
            {
                foreach (var (pattern, session, name) in Rotation.Of([.. kind], env.Turns))
                    yield return await session.Measure(name, pattern.Options(items), cancel);
            }
        }
        finally
        {
            foreach (var process in started) await process.DisposeAsync();
        }

        async Task Prepare(LoadSession session, Pattern[] supported)
        {
            foreach (var table in supported.Select(static pattern => pattern.Table).Distinct())
            {
                var fill = new Pattern(table, table, "get", InFlight: 1);
                await session.Preload(fill.OptionsWithoutMix(table == Empty ? 1 : items), cancel);
            }

            // Cold nodes may shed load, so only the failures of the measurements count.
            foreach (var pattern in supported.OrderByDescending(static pattern => pattern.Writes))
                await session.Run("", pattern.Options(items), Math.Max(1, env.WarmUp / supported.Length), cancel);
        }
    }

    private sealed record Pattern(
        string Name, string Table, string Workload, bool Writes = false, int InFlight = 32, int ValueBytes = 1000)
    {
        public string Options(int items) => $"{OptionsWithoutMix(items)} --mix {(Writes ? "put" : "get")}";

        public string OptionsWithoutMix(int items) =>
            $"--table {Table} --workload {Workload} --in-flight {InFlight} --value-bytes {ValueBytes} "
            + (Table == Tiny ? "--keys 10" : $"--keys {items} --per-partition {PerPartition}");
    }
}
