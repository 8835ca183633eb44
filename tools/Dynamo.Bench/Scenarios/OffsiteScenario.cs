using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures off-site backups in a directory.</summary>
internal static class OffsiteScenario
{
    private const int DefaultItems = 1_000_000;
    private const string Recovery = "recovery alone", Archiving = "recovery and offsite";
    private const string Loading = "offsite load", Restoring = "offsite restore";

    public static IEnumerable<Comparison> Comparisons =>
    [
        new(Archiving, Recovery, "cpu_seconds", Goal.AtMost(1.15)),
        new(Restoring, Loading, "seconds", Goal.AtMost(1)),
    ];

    /// <summary>Compares the CPU time at 200 writes per second. --seconds should be a multiple of 20.</summary>
    public static async IAsyncEnumerable<Sample> Cost(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await Start(env, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        var table = new TableWorkload(hasStream: false);
        await table.Create(calls, 1_000);
        await using var load = new BalancedLoad(table, fleet.TableNodes, 1_000) { PerSecond = 200, GetShare = 0 };
        await calls.Call(
            "UpdateContinuousBackups",
            "'TableName':'bench','PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':true}");
        load.Begin(env.Nodes);

        // Archiving comes first, so that a further gain from the JIT counts against it.
        await Run(env, fleet, "start");
        await Run(env, fleet, "wait");
        await Task.Delay(TimeSpan.FromSeconds(env.WarmUp), cancel);
        yield return await Measure(Archiving, fleet, () => Task.Delay(TimeSpan.FromSeconds(env.Seconds), cancel));
        await Run(env, fleet, "stop");
        yield return await Measure(Recovery, fleet, () => Task.Delay(TimeSpan.FromSeconds(env.Seconds), cancel));
        await load.Stop();
    }

    /// <summary>Compares a restore with BatchWriteItem into a table without history. --keys sets the size.</summary>
    public static async IAsyncEnumerable<Sample> Restore(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var items = env.Keys ?? DefaultItems;
        await using var fleet = await Start(env, cancel);
        using var calls = new HttpCalls(fleet.TableNodes, cancel);
        var table = new TableWorkload(hasStream: false);
        await table.Create(calls);
        yield return await Measure(Loading, fleet, () => table.Fill(calls, items));
        await Run(env, fleet, "start");
        await Run(env, fleet, "wait", "--timeout", "7200");
        await Run(env, fleet, "stop");
        yield return await Measure(Restoring, fleet, () =>
            Run(env, fleet, "restore", "--from", LocationIn(env), "--table", TableWorkload.Table, "--as", "restored"));
        await calls.CheckCount("'TableName':'restored'", items);
    }

    /// <summary>Starts a cluster with tables and a directory for its off-site backups.</summary>
    public static async Task<NodeFleet> Start(BenchEnvironment env, CancellationToken cancel)
    {
        string[] settings = [.. env.NodeSettings, $"dynamo.offsite.location={LocationIn(env)}"];
        var fleet = await NodeFleet.Start(
            env with { ServesDynamoDb = true, NodeSettings = settings }, env.Nodes, env.Engine, cancel);
        Directory.CreateDirectory(LocationIn(env));
        return fleet;
    }

    /// <summary>Runs the dynamo command on a cluster, and throws unless it succeeds.</summary>
    public static async Task Tool(BenchEnvironment env, NodeFleet fleet, string[] line)
    {
        await using var tool = ChildProcess.Start(
            line[0], env, [env.Programs.Tool, .. line, "--url", fleet.UrlOf(0)], isQuiet: true);
        if (await tool.Exited != 0) throw tool.Lost();
    }

    private static Task Run(BenchEnvironment env, NodeFleet fleet, params string[] line) =>
        Tool(env, fleet, ["offsite", .. line]);

    private static string LocationIn(BenchEnvironment env) => Path.GetFullPath(Path.Combine(env.Data, "offsite"));

    private static async Task<Sample> Measure(string name, NodeFleet fleet, Func<Task> work)
    {
        var (clock, cpu) = (Stopwatch.StartNew(), fleet.Processor);
        await work();
        var peak = Enumerable.Range(0, fleet.TableNodes.Length).Max(node =>
        {
            using var process = Process.GetProcessById(fleet.ProcessOf(node).Id);
            return process.PeakWorkingSet64 / (double)(1 << 20);
        });
        return new Sample(
            name, ("seconds", clock.Elapsed.TotalSeconds), ("cpu_seconds", (fleet.Processor - cpu).TotalSeconds),
            ("node_peak_mib", peak));
    }
}
