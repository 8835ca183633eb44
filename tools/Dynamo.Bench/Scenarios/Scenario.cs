using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Bench.Scenarios.Availability;
using Dynamo.Bench.Scenarios.Large;
using Dynamo.Bench.Scenarios.Peers;
using Dynamo.Bench.Scenarios.Vectors;

namespace Dynamo.Bench.Scenarios;

/// <summary>A benchmark that runs once per round.</summary>
/// <param name="Name">Its name on the command line.</param>
/// <param name="IsDefault">Whether it runs when --only is not given.</param>
/// <param name="Description">The help text.</param>
/// <param name="Round">Runs one round, starting and stopping all the processes that it needs.</param>
internal sealed record Scenario(
    string Name, bool IsDefault, string Description, Func<BenchEnvironment, CancellationToken, IAsyncEnumerable<Sample>> Round)
{
    /// <summary>An optional check that returns the reason to skip the scenario, or null if it can run.</summary>
    public Func<string?>? SkipReason { get; init; }

    /// <summary>Whether the scenario starts the --beside builds itself, instead of being repeated for them.</summary>
    public bool ComparesBuilds { get; init; }

    /// <summary>Whether the scenario has nothing to measure without a --beside build.</summary>
    public bool RequiresOtherBuild { get; init; }

    /// <summary>An optional check that returns one message for each part of the scenario that cannot run.</summary>
    public Func<BenchEnvironment, IEnumerable<string>>? SkippedParts { get; init; }

    /// <summary>The default schedule, which applies if all selected scenarios have the same one.</summary>
    public Schedule Schedule { get; init; } = Schedule.Standard;

    /// <summary>
    /// Returns whether a name selects this scenario: exactly, or as the prefix before a dash if no scenario has that
    /// name.
    /// </summary>
    public bool Matches(string name) =>
        Name == name || (Name.StartsWith(name + "-", StringComparison.Ordinal) && All.All(s => s.Name != name));

    /// <summary>All scenarios, in execution order.</summary>
    public static readonly IReadOnlyList<Scenario> All =
    [
        new("skeleton", true, "a bare quorum over Akka.Remote, batched: dictionaries, no versions, no storage", PeerScenarios.Skeleton),
        new("memory", true, "three nodes in memory, over Dynamo.Client", OurScenarios.Memory),
        new("durable", true, "three nodes on SQLite, every write durable, over Dynamo.Client", OurScenarios.Durable),
        new("disk", false, "the disk alone: pages written and flushed at the rate that 500 requests a second need", DiskScenario.Round),
        new("engines-throughput", false, "three nodes on sqlite, then on akka-persistence, over Dynamo.Client", EnginesScenario.Throughput),
        new("engines-recovery", false, "restart of a killed node with 1,000,000 keys, and conversion between engines", EnginesScenario.Recovery),
        new("latency", false, "five nodes on SQLite, 500 requests a second", RateScenarios.Calm),
        new("kill", false, "the same, with a node killed half way", RateScenarios.Kill),
        new("idle", false, "CPU usage of three idle nodes", RateScenarios.Idle),
        new("background", false, "500 requests a second with and without a join, a repair and a replay of 100,000 hints", BackgroundScenario.Round),
        new("growth", false, "latency at 10,000 and 1,000,000 keys, memory of an idle key, messages for each operation at 3 and 9 nodes", GrowthScenario.Round),
        new("indexes-puts", false, "durable puts with two index fields, with the same strings as metadata, and with neither", IndexesScenario.Puts),
        new("indexes-queries", false, "10 hits among 10,000, 100,000 and 1,000,000 keys, and a range of 100,000 with slow readers", IndexesScenario.Queries),
        new(
            "consistent", false, "compare-and-set and linearizable reads on three nodes and on three etcd members",
            ConsistentScenario.Round)
        {
            SkipReason = static () => EtcdCluster.IsInstalled ? null : "etcd is not on the PATH.",
        },
        new(
            "transactions", false, "two-key transfers, ten hot accounts and range reads, beside three etcd members",
            TransactionsScenario.Round)
        {
            SkipReason = static () => EtcdCluster.IsInstalled ? null : "etcd is not on the PATH.",
            Schedule = Schedule.SingleRound,
        },
        new("ranges", false, "only the range reads of transactions", TransactionsScenario.RangesRound)
        {
            SkipReason = static () => EtcdCluster.IsInstalled ? null : "etcd is not on the PATH.",
            Schedule = Schedule.SingleRound,
        },
        new(
            "dynamodb-items", false, "PutItem and GetItem of 1 KB, beside three etcd members", DynamoDbScenario.Items)
        {
            SkipReason = static () => EtcdCluster.IsInstalled ? null : "etcd is not on the PATH.",
            Schedule = DynamoDbScenario.Schedule,
        },
        new("dynamodb-pages", false, "Query and Scan in tables of 100,000 and 1,000,000 items", DynamoDbScenario.Pages)
        {
            Schedule = DynamoDbScenario.Schedule,
        },
        new(
            "dynamodb-patterns", false, "index queries, small scans, a hot item, inserts, batches and table changes",
            PatternsScenario.Round)
        {
            ComparesBuilds = true,
            Schedule = DynamoDbScenario.Schedule,
        },
        new(
            "dynamodb-streams", false, "PutItem with and without a stream, the delay of records, and idle streams",
            StreamsScenario.Round)
        {
            SkipReason = static () => OperatingSystem.IsWindows() ? "dynamodb-streams requires POSIX signals." : null,
            Schedule = DynamoDbScenario.Schedule,
        },
        new("regions", false, "a global table: its cost, its lag, and the catch-up after a cut", RegionsScenario.Round)
        {
            Schedule = RegionsScenario.Schedule,
        },
        new("regions-peak", false, "a global table at its peak rate of writes", RegionLoadScenarios.Peak)
        {
            Schedule = RegionLoadScenarios.PeakSchedule,
        },
        new("regions-idle", false, "the CPU time of 100 global tables with few or no writes", RegionLoadScenarios.Idle)
        {
            Schedule = RegionLoadScenarios.IdleSchedule,
        },
        new(
            "overload", false, "a table with all features: peak rate, busy neighbours, overload and recovery",
            OverloadScenario.Round)
        {
            Schedule = OverloadScenario.Schedule,
        },
        new(
            "dynamodb-restore", false, "time and peak memory to restore, export and import 100,000 items",
            RestoreScenario.Round)
        {
            Schedule = DynamoDbScenario.Schedule,
        },
        new("dynamodb-triggers", false, "a trigger's throughput and delay, and idle triggers", TriggersScenario.Round)
        {
            Schedule = TriggersScenario.Schedule,
        },
        new("offsite-cost", false, "the CPU time of off-site backups at 200 writes/s", OffsiteScenario.Cost)
        {
            Schedule = DynamoDbScenario.Schedule,
        },
        new("offsite-restore", false, "an off-site restore, against loading the table", OffsiteScenario.Restore)
        {
            Schedule = DynamoDbScenario.Schedule,
        },
        new("dynamodb-tasks", false, "restores and a backfill, against the time to load the table", TasksScenario.Round)
        {
            Schedule = DynamoDbScenario.Schedule,
        },
        new("dynamodb-indexes", false, "writes and queries with each kind of global index", IndexKindsScenario.Round)
        {
            Schedule = DynamoDbScenario.Schedule,
        },
        new("dynamodb-queue", false, "Query for the head of a queue, behind its tombstones", QueueScenario.Round)
        {
            Schedule = DynamoDbScenario.Schedule,
        },
        new(
            "availability", false, "500 requests a second while nodes freeze, restart, crash and join, beside etcd",
            AvailabilityScenario.Round)
        {
            SkipReason = static () => OperatingSystem.IsWindows() ? "availability requires POSIX signals." : null,
            SkippedParts = AvailabilityScenario.SkippedParts,
            Schedule = AvailabilityScenario.Schedule,
        },
        new("cold", false, "a table and a bucket with tiny caches, and 1 ms for each disk read", ColdScenario.Round)
        {
            SkipReason = SlowDisk.SkipReason,
            Schedule = ColdScenario.Schedule,
        },
        ResizeScenario.Scenario,
        .. LargeScenario.All,
        CapacityScenario.Scenario,
        .. PressureScenarios.All,
        .. VectorScenarios.All,
        new(
            "journal", false, "persistent actors: writes and recovery, beside Akka.Persistence.Sql on PostgreSQL",
            JournalScenario.Round)
        {
            SkipReason = PostgresCluster.SkipReason,
            Schedule = Schedule.SingleRound,
        },
        new(
            "journal-queries", false, "persistent actors: writes with and without global queries, and catch-up",
            JournalQueriesScenario.Round)
        {
            Schedule = Schedule.SingleRound,
        },
        new(
            "compare", false, "the --workloads on one --engine, alternating between this build and each --beside build",
            CompareScenario.Round)
        {
            ComparesBuilds = true,
            RequiresOtherBuild = true,
        },
        new("encryption", false, "the --workloads on SQLite, alternating between clusters with and without encryption", EncryptionScenario.Round)
        {
            Schedule = EncryptionScenario.Schedule,
        },
        new(
            "compare-cas", false, "compare-and-set, alternating between this build and each --beside build",
            CompareCasScenario.Round)
        {
            ComparesBuilds = true,
            RequiresOtherBuild = true,
            Schedule = Schedule.SingleRound,
        },
        new(
            "peers", false, "throughput, p99 and bytes written, with and without TLS, beside etcd, MongoDB and Valkey",
            PeersScenario.Round)
        {
            ComparesBuilds = true,
            SkippedParts = PeersScenario.SkippedParts,
            Schedule = Schedule.SingleRound,
        },
        new(
            PeersGrowthScenario.Name, false, "bytes written and p99 for inserts around 1,000,000 keys, 128 in flight",
            PeersGrowthScenario.Round)
        {
            SkippedParts = WriteMeter.SkippedParts,
            Schedule = Schedule.SingleRound,
        },
        new(
            PeersTablesScenario.Name, false, "CPU time and bytes written per put, for plain and full tables",
            PeersTablesScenario.Round)
        {
            ComparesBuilds = true,
            SkippedParts = WriteMeter.SkippedParts,
            Schedule = new(Rounds: 1, Turns: 2, Seconds: 20, WarmUp: 60),
        },
        new("links", false, "five nodes on SQLite, 1 ms per hop: client-driven versus server-driven coordination", LinksScenario.Round)
        {
            SkipReason = LinksScenario.SkipReason,
        },
        new("places-latency", false, "six nodes in three zones, 80 ms from each other: clients in each of them", PlacesScenario.Latency)
        {
            SkipReason = LinksScenario.SkipReason,
        },
        new("places-patience", false, "the same with 20 ms of jitter and 1 % of packets lost: false unreachability reports", PlacesScenario.FalseSuspicions)
        {
            SkipReason = LinksScenario.SkipReason,
        },
        new("places-cut", false, "the same during a temporary zone partition: latency and lost writes", PlacesScenario.Cut)
        {
            SkipReason = LinksScenario.SkipReason,
        },
    ];

    /// <summary>The comparisons in the report.</summary>
    public static readonly IReadOnlyList<Comparison> Comparisons =
    [
        new("memory 64", "skeleton 64", Sample.OpsPerSecond, Goal.AtLeast(0.6)),
        new("memory 256", "skeleton 256", Sample.OpsPerSecond, Goal.AtLeast(0.6)),
        new("durable 64", "skeleton 64", Sample.OpsPerSecond, Goal.AtLeast(0.4)),
        new("durable 256", "skeleton 256", Sample.OpsPerSecond, Goal.AtLeast(0.2)),
        new(EnginesScenario.ThroughputOf(EnginesScenario.Persistence), EnginesScenario.ThroughputOf("sqlite"), Sample.OpsPerSecond),
        new(LinksScenario.Client, LinksScenario.Server, Sample.GetMean, Goal.AtMost(0.6)),
        new(LinksScenario.Client, LinksScenario.Server, Sample.GetP999, Goal.AtMost(0.6)),
        new(LinksScenario.Client, LinksScenario.Server, Sample.PutMean, Goal.Lower),
        new(LinksScenario.Client, LinksScenario.Server, Sample.PutP999),
        new("join", "calm before join", Sample.AllP999, Goal.SmallIncrease),
        new("repair", "calm before repair", Sample.AllP999, Goal.SmallIncrease),
        new("hints", "calm before hints", Sample.AllP999, Goal.SmallIncrease),
        new(GrowthScenario.OfKeys(1_000_000), GrowthScenario.OfKeys(10_000), Sample.AllP50, Goal.AtMost(1.3)),
        new(GrowthScenario.OfKeys(1_000_000), GrowthScenario.OfKeys(10_000), Sample.AllP99, Goal.AtMost(1.3)),
        // Quick runs use only ten times the keys, so this comparison has no goal.
        new(GrowthScenario.OfKeys(100_000), GrowthScenario.OfKeys(10_000), Sample.AllP50),
        new(GrowthScenario.OfKeys(100_000), GrowthScenario.OfKeys(10_000), Sample.AllP99),
        new(IndexesScenario.PutsWith(IndexesScenario.Index), IndexesScenario.PutsWith(IndexesScenario.Nothing), Sample.OpsPerSecond),
        new(IndexesScenario.PutsWith(IndexesScenario.Index), IndexesScenario.PutsWith(IndexesScenario.Nothing), Sample.NodesMicroseconds),
        new(IndexesScenario.PutsWith(IndexesScenario.Metadata), IndexesScenario.PutsWith(IndexesScenario.Nothing), Sample.OpsPerSecond),
        new(IndexesScenario.Among(1_000_000), IndexesScenario.Among(10_000), IndexesScenario.FindP50, Goal.AtMost(1.3)),
        new(IndexesScenario.Among(1_000_000), IndexesScenario.Among(10_000), IndexesScenario.FindP99),
        new(IndexesScenario.Among(100_000), IndexesScenario.Among(10_000), IndexesScenario.FindP50),
        // The 2% allows for occasional retries and read repairs when nine processes share the CPUs.
        new(GrowthScenario.OfNodes(9, true), GrowthScenario.OfNodes(3, true), GrowthScenario.MessagesPerOperation, Goal.AtMost(1.02)),
        // A non-owner queries three remote replicas instead of two, or forwards the put to an owner.
        new(GrowthScenario.OfNodes(9, false), GrowthScenario.OfNodes(3, false), GrowthScenario.MessagesPerOperation, Goal.AtMostMore(2)),
        .. ConsistentScenario.Comparisons,
        .. TransactionsScenario.Comparisons,
        RegionsScenario.Comparison,
        .. RegionLoadScenarios.Comparisons,
        .. OverloadScenario.Comparisons,
        .. DynamoDbScenario.Comparisons,
        .. PatternsScenario.Comparisons,
        StreamsScenario.Comparison,
        TriggersScenario.Comparison,
        .. TasksScenario.Comparisons,
        .. OffsiteScenario.Comparisons,
        QueueScenario.Comparison,
        .. IndexKindsScenario.Comparisons,
        .. ColdScenario.Comparisons,
        .. LargeScenario.Comparisons,
        CapacityScenario.Comparison,
        .. EncryptionScenario.Comparisons,
        .. JournalScenario.Comparisons,
        .. JournalQueriesScenario.Comparisons,
        .. VectorScenarios.Comparisons,
    ];

    /// <summary>The upper bounds in the report.</summary>
    public static readonly IReadOnlyList<Limit> Limits =
    [
        new("latency", Sample.AllP999, 10),
        new("kill", Sample.AllP999, 30),
        new("idle", Sample.Processors, 0.05),
        .. AvailabilityScenario.Limits,
        .. ColdScenario.Limits,
        .. ResizeScenario.Limits,
        .. LargeScenario.Limits,
        PatternsScenario.Limit,
        .. StreamsScenario.Limits,
        .. TriggersScenario.Limits,
        .. RegionsScenario.Limits,
        RegionLoadScenarios.Limit,
        .. TasksScenario.Limits,
        QueueScenario.Limit,
        PressureScenarios.Limit,
        .. OverloadScenario.Limits,
        .. PeersTable.Limits,
        PeersGrowthScenario.Limit,
        .. VectorScenarios.Limits,
        PeersTablesScenario.Limit,
    ];
}
