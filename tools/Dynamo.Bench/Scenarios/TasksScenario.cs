using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures restores and a backfill against BatchWriteItem, and the latency of another table.</summary>
/// <remarks>--keys sets the table's size, and the overwritten table has a fortieth of it.</remarks>
internal static class TasksScenario
{
    private const int DefaultItems = 200_000, Overwrites = 10;
    private const string Loading = "task load", Restore = "task restore", Backfill = "task backfill";
    private const string Busy = "task restore under load", Latest = "task restore latest", Undo = "task restore undo";
    private const string Seconds = "seconds", Cpu = "cpu_seconds";

    public static IEnumerable<Comparison> Comparisons =>
    [
        new(Backfill, Loading, Seconds, Goal.AtMost(2)),
        new(Restore, Loading, Seconds, Goal.AtMost(0.5)),
        new(Undo, Latest, Cpu, Goal.AtMost(3)),
    ];

    public static IEnumerable<Limit> Limits => [new(Backfill, Sample.P999, 300), new(Busy, Sample.P999, 300)];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var items = env.Keys ?? DefaultItems;
        await using var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true }, env.Nodes, env.Engine, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        TableWorkload small = Table("small"), large = Table("large"), neighbour = Table("other");
        await large.Create(calls);
        await neighbour.Create(calls, 1_000);
        await small.Create(calls, items / 40);
        await using var other = new BalancedLoad(neighbour, fleet.TableNodes, 1_000) { PerSecond = 200 };
        var before = await EnableRecovery("small");
        for (var i = 0; i < Overwrites; i++) await small.Fill(calls, items / 40);
        for (var (i, began) = (0, Stopwatch.GetTimestamp()); Elapsed(began) < env.WarmUp / 3.0; i++)
            await RestoreTo("small", $"warm-up-{i}", before);

        // These come first, because the sweep's passes over the large tables would count towards their CPU time.
        while (await fleet.IsBusy(cancel)) fleet.CheckAlive();
        yield return await Measure(Latest, () => RestoreTo("small", "latest", "'UseLatestRestorableTime':true"));
        while (await fleet.IsBusy(cancel)) fleet.CheckAlive();
        yield return await Measure(Undo, () => RestoreTo("small", "earlier", before));
        await calls.CheckCount("'TableName':'earlier'", items / 40);

        yield return await Measure(Loading, () => large.Fill(calls, items));
        var loaded = await EnableRecovery("large");
        while (await fleet.IsBusy(cancel)) fleet.CheckAlive();
        yield return await Measure(Restore, () => RestoreTo("large", "restored", loaded));
        await calls.CheckCount("'TableName':'restored'", items);
        other.Begin(env.Nodes);
        yield return await MeasureUnderLoad(Backfill, AddIndex);
        yield return await MeasureUnderLoad(Busy, () => RestoreTo("large", "busy", loaded));
        await other.Stop();
        await calls.CheckCount("'TableName':'large','IndexName':'by-key'", items);

        static TableWorkload Table(string name) => new(hasStream: false) { Name = name };

        // Returns the member of a restore request for the present state.
        async Task<string> EnableRecovery(string table)
        {
            while (true)
            {
                var response = await calls.Call(
                    "UpdateContinuousBackups",
                    $"'TableName':'{table}','PointInTimeRecoverySpecification':{{'PointInTimeRecoveryEnabled':true}}");
                await Task.Delay(TimeSpan.FromSeconds(1), cancel);
                if (response.GetProperty("ContinuousBackupsDescription").GetProperty("PointInTimeRecoveryDescription")
                    .TryGetProperty("LatestRestorableDateTime", out var time)) return $"'RestoreDateTime':{time}";
            }
        }

        async Task RestoreTo(string source, string target, string when)
        {
            await calls.Call(
                "RestoreTableToPointInTime", $"'SourceTableName':'{source}','TargetTableName':'{target}',{when}");
            await calls.UntilActive(target);
        }

        async Task AddIndex()
        {
            await calls.Call("UpdateTable", """
                'TableName':'large','AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'}],
                'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'by-key','Projection':{'ProjectionType':'ALL'},
                  'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}]}}]
                """);
            await calls.UntilActive("large");
        }

        async Task<Sample> Measure(string name, Func<Task> work) => new(name, await Figures(work));

        async Task<Sample> MeasureUnderLoad(string name, Func<Task> work)
        {
            (string, double)[] figures = [];
            var record = await other.Record(async () => figures = await Figures(work), cancel);
            return record.ToSample(name).With(figures);
        }

        async Task<(string, double)[]> Figures(Func<Task> work)
        {
            var (began, cpu) = (Stopwatch.GetTimestamp(), fleet.Processor);
            await work();
            using var node = Process.GetProcessById(fleet.ProcessOf(0).Id);
            return
            [
                (Seconds, Elapsed(began)), (Cpu, (fleet.Processor - cpu).TotalSeconds),
                ("node_peak_mib", node.PeakWorkingSet64 / (double)(1 << 20)),
            ];
        }
    }

    private static double Elapsed(long since) => Stopwatch.GetElapsedTime(since).TotalSeconds;
}
