using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios.Availability;

/// <summary>Times an operator's routine work on a full table, and the latency of 500 requests/s beside it.</summary>
internal sealed class RoutineScenario(BenchEnvironment env, NodeFleet fleet, HttpCalls calls, CancellationToken cancel)
{
    private const int DefaultItems = 300_000;
    private const string Prefix = "routine ", Loading = "load", IdleIndex = "idle-index", Seconds = "seconds";
    private const string BackupBesideIndex = "backup-index", RestoreBesideIndex = "restore-index";
    private const string Written = "written_gb";
    private const string Source = $"'TableName':'{TableWorkload.Table}'", Restored = "'TableName':'restored'";

    /// <summary>The operations in their order. A delete needs restore, and offsite-restore needs offsite.</summary>
    public static readonly IReadOnlyList<string> Operations =
    [
        "backup", "restore", "delete", "export", "repair", "offsite", "offsite-restore", "ttl", "index",
        BackupBesideIndex, RestoreBesideIndex, IdleIndex,
    ];

    public static readonly Scenario Scenario =
        new("routine", "backups, restores, exports, repairs and backfills beside 500 requests a second", Round)
        {
            Schedule = new(Rounds: 1, Turns: 1, Seconds: 1, WarmUp: 10),
        };

    private static readonly TableWorkload Table =
        new(hasStream: true) { HasFeatures = true, HasDistinctIndexKeys = true };

    private readonly BlockDevice? _disk = BlockDevice.Of(env.Data);
    private Task _backfill = Task.CompletedTask;

    private int Items => env.Keys ?? DefaultItems;

    public static IEnumerable<Limit> Limits =>
        Operations.Select(static it => new Limit(Prefix + it, Sample.P999, it is "backup" or "restore" ? 150 : 300));

    public static IEnumerable<Comparison> Comparisons =>
        Operations.Select(static it => new Comparison(Prefix + it, Comparison.Beside + Prefix + it, Seconds));

    /// <summary>Returns the table of the operations that a report has.</summary>
    public static IEnumerable<string> Describe(BenchReport report)
    {
        var names = report.Summary.Keys.Where(static name => name.Contains(Prefix, StringComparison.Ordinal)).ToList();
        if (names.Count > 0)
            yield return $"\n{"Operation",-28}{"Time (s)",10}{"Written (GB)",14}{"p99.9 (ms)",12}{"Failed",8}";
        foreach (var name in names)
        {
            yield return FormattableString.Invariant($"{name,-28}{report.MedianOf(name, Seconds),10:0}")
                + FormattableString.Invariant($"{report.MedianOf(name, Written),14:0.0}")
                + FormattableString.Invariant($"{report.MedianOf(name, Sample.P999),12:0}")
                + FormattableString.Invariant($"{report.Summary[name].GetValueOrDefault("failed").Max,8:0}");
        }
    }

    private static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        string[] settings = [.. env.NodeSettings, $"dynamo.offsite.location={OffsiteOf(env)}"];
        await using var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true, NodeSettings = settings }, env.Nodes, env.Engine, cancel);
        Directory.CreateDirectory(OffsiteOf(env));
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        var steps = new RoutineScenario(env, fleet, calls, cancel);
        await Table.Create(calls);
        yield return new Sample(Prefix + Loading, await steps.Time(() => Table.Fill(calls, steps.Items)));
        await using var load = new BalancedLoad(Table, fleet.TableNodes, steps.Items).Begin(env.Nodes);
        await Task.Delay(TimeSpan.FromSeconds(env.WarmUp), cancel);
        foreach (var name in Operations.Intersect(env.Operations).Except([IdleIndex]))
        {
            if (name is "backup" or BackupBesideIndex) await steps.FillRedoLogs();
            (string, double)[] figures = [];
            var record = await load.Record(async () => figures = await steps.Time(() => steps.Run(name)), cancel);
            await record.Save(env.Logs, name, cancel);
            yield return record.ToSample(Prefix + name).With(figures);
            await steps.Finish(name);
        }

        await load.Stop();
        if (!env.Operations.Contains(IdleIndex)) yield break;
        await fleet.WhenIdle(cancel);
        yield return new Sample(Prefix + IdleIndex, await steps.Time(() => steps.Run(IdleIndex)));
        await steps.Finish(IdleIndex);
    }

    private static string OffsiteOf(BenchEnvironment env) => Path.Combine(env.Data, "offsite");

    // After minutes of this load, a redo log has scattered rows, which take far longer to flush than adjacent ones.
    private async Task FillRedoLogs()
    {
        await Table.Write(calls, Enumerable.Range(0, Items).Shuffle().Take(Items / 10));
        await Task.Delay(TimeSpan.FromSeconds(env.WarmUp), cancel);
    }

    private Task Run(string operation) => operation switch
    {
        "backup" => Tool("backup", "--all", "--to", Path.Combine(env.Data, operation)),
        "restore" => Restore("restored"),
        BackupBesideIndex => BesideBackfill(operation, () => Run("backup")),
        RestoreBesideIndex => BesideBackfill(operation, () => Restore(operation)),
        "delete" => Delete(),
        "export" => Tool("export", "--table", TableWorkload.Table, "--to", Path.Combine(env.Data, operation)),
        "repair" => Tool("repair"),
        "offsite" => TakeBase(),
        "offsite-restore" =>
            Tool("offsite", "restore", "--from", OffsiteOf(env), "--table", TableWorkload.Table, "--as", "archived"),
        "ttl" => EnableTimeToLive(),
        _ => AddIndex(operation),
    };

    // The commands verify their own results.
    private Task Finish(string operation) => operation switch
    {
        "restore" => calls.CheckCount(Restored, Items),
        "offsite" => Tool("offsite", "stop"),
        "offsite-restore" => calls.CheckCount("'TableName':'archived'", Items),
        "index" or IdleIndex => calls.CheckCount($"{Source},'IndexName':'{operation}'", Items),
        BackupBesideIndex or RestoreBesideIndex => FinishBackfill(operation),
        _ => Task.CompletedTask,
    };

    // The measurement ends with the operation, so that the rest of the backfill does not dilute it.
    private Task BesideBackfill(string index, Func<Task> operation)
    {
        _backfill = AddIndex(index);
        return operation();
    }

    private async Task FinishBackfill(string index)
    {
        await _backfill;
        await calls.CheckCount($"{Source},'IndexName':'{index}'", Items);
        if (index == RestoreBesideIndex) await calls.CheckCount($"'TableName':'{index}'", Items);
    }

    private async Task Restore(string target)
    {
        await calls.Call(
            "RestoreTableToPointInTime",
            $"'SourceTableName':'{TableWorkload.Table}','TargetTableName':'{target}','UseLatestRestorableTime':true");
        await calls.UntilActive(target);
    }

    // It ends with the purge, which leaves a tombstone for each item until that is reaped.
    private async Task Delete()
    {
        if (!env.Operations.Contains("restore")) throw new BenchException("The operation delete needs restore.");
        var remaining = await LiveRows() - (0.9 * Items * Math.Min(1, 3.0 / env.Nodes));
        await calls.Call("DeleteTable", Restored);
        while (await LiveRows() > remaining) await Task.Delay(TimeSpan.FromSeconds(2), cancel);

        async Task<long> LiveRows() => await fleet.Get(0, "/admin/node", cancel) is { } status
            ? status.GetProperty("keys").GetInt64() - status.GetProperty("tombstones").GetInt64()
            : throw new BenchException("A node does not report its status.");
    }

    private async Task TakeBase()
    {
        await Tool("offsite", "start");
        await Tool("offsite", "wait", "--timeout", "7200");
    }

    // Enabling it again gives every item a new term. The API reports no progress, and a small table gets no task.
    private async Task EnableTimeToLive()
    {
        foreach (var enabled in (string[])["false", "true"])
            await calls.Call(
                "UpdateTimeToLive",
                $"{Source},'TimeToLiveSpecification':{{'Enabled':{enabled},'AttributeName':'expires'}}");
        var (clock, hasBegun) = (Stopwatch.StartNew(), false);
        while (true)
        {
            var tables = await fleet.Get(0, "/admin/tables", cancel)
                ?? throw new BenchException("A node does not report its tasks.");
            var isRunning = tables.GetProperty("tasks").GetRawText().Contains("backfill", StringComparison.Ordinal);
            if (hasBegun && !isRunning) return;
            if (!(hasBegun |= isRunning) && clock.Elapsed > TimeSpan.FromMinutes(1))
                throw new BenchException("The operation ttl has seen no backfill. It needs at least 20000 keys.");
            await Task.Delay(TimeSpan.FromMilliseconds(500), cancel);
        }
    }

    private async Task AddIndex(string name)
    {
        await calls.Call("UpdateTable", $$"""
            {{Source}},'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'}],
            'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'{{name}}','Projection':{'ProjectionType':'ALL'},
              'KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}] } }]
            """);
        await calls.UntilActive(TableWorkload.Table);
    }

    private async Task Tool(params string[] line)
    {
        await using var tool = ChildProcess.Start(
            line[0], env, [env.Programs.Tool, .. line, "--url", fleet.UrlOf(0)], isQuiet: true);
        if (await tool.Exited.WaitAsync(cancel) != 0) throw tool.Lost();
    }

    private async Task<(string, double)[]> Time(Func<Task> work)
    {
        var (written, clock, cpu) = (_disk?.Count(), Stopwatch.StartNew(), fleet.Processor);
        await work();
        (string, double)[] figures =
            [(Seconds, clock.Elapsed.TotalSeconds), ("cpu_seconds", (fleet.Processor - cpu).TotalSeconds)];
        return _disk?.Count() - written is { } bytes ? [.. figures, (Written, bytes / 1e9)] : figures;
    }
}
