using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Bench.Scenarios.Availability;
using Dynamo.Cli.Paper;
using Dynamo.Simulation;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures how a table's throughput grows with the number of nodes, when their disks limit it.</summary>
/// <remarks>
/// The processes share the machine's cores, so each gets a disk that is slow enough to be the bottleneck. The data and
/// the clients grow with the cluster, because a larger cluster would otherwise profit from its caches too.
/// </remarks>
internal static class CapacityScenario
{
    private const int DiskRate = 400, ItemsPerNode = 1_000, InFlightPerNode = 8, PutPercent = 10;

    private static readonly int[] Sizes = [3, 12];
    private static readonly string[] Settings =
        ["dynamo.node.warm-up-timeout=0s", "dynamo.storage.row-cache=256KiB", "dynamo.storage.cache=128KiB"];

    public static Scenario Scenario { get; } =
        new("capacity", false, $"a table on 3 and 12 nodes, with disks of {DiskRate} operations a second", Round)
        {
            SkipReason = SlowDisk.SkipReason,

            // The warm-up only reads, and a store flushes its redo log after ten seconds without writes.
            Schedule = new(Rounds: 1, Turns: 1, Seconds: 12, WarmUp: 14),
        };

    public static Comparison Comparison => new(NameOf(12), NameOf(3), Sample.OpsPerSecond, Goal.AtLeast(3.2));

    private static string NameOf(int nodes) => $"capacity {nodes} nodes";

    private static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var own = env with { ServesDynamoDb = true, NodeSettings = [.. env.NodeSettings, .. Settings] };
        List<double> rates = [];
        foreach (var size in Sizes)
        {
            var sample = await Measure(own.Within($"capacity-{size}"), size, cancel);
            rates.Add(Math.Round(sample.Figures[Sample.OpsPerSecond]));
            yield return sample;
        }

        var chart = new BarChart(
            $"Node processes on one host, each disk limited to {DiskRate} operations/s", "requests/s",
            ["measured", "in proportion to 3 nodes"],
            [.. Sizes.Select((size, i) => ($"{size} nodes", ImmutableArray.Create(rates[i], rates[0] * size / 3)))]);
        await File.WriteAllTextAsync(Path.Combine(env.Logs, "capacity.svg"), PaperFiles.Draw(chart), cancel);
    }

    private static async Task<Sample> Measure(BenchEnvironment env, int size, CancellationToken cancel)
    {
        // Twelve processes would otherwise spend the cores on recompiling their code, and on spinning.
        var disk = await SlowDisk.Create(env, cancel);
        string[] launcher =
            [.. disk.Launcher, "DOTNET_TieredCompilation=0", "DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0"];
        await using var fleet = await NodeFleet.Start(env, size, env.Engine, cancel, launcher: launcher);
        var nodes = Enumerable.Range(0, size).Select(node => new Uri(fleet.DynamoDbUrlOf(node))).ToArray();
        var table = new TableWorkload(hasStream: false);
        await using var setup = new BalancedLoad(table, nodes, size * ItemsPerNode);
        await table.Create(setup, nodes[0], cancel);
        await setup.Fill(size, cancel);

        using var load = new ColdLoad(table, nodes, size * ItemsPerNode, cancel);
        await load.Closed("", env.WarmUp, size, load.Get);
        disk.SetRate(DiskRate);
        await load.Closed("", Math.Max(1, env.Seconds / 2), size * InFlightPerNode, Request);
        var before = fleet.Processor;
        var sample = await load.Closed(NameOf(size), env.Seconds, size * InFlightPerNode, Request);
        fleet.CheckAlive();
        return sample.With((Sample.Processors, (fleet.Processor - before).TotalSeconds / env.Seconds));

        Task Request() => Random.Shared.Next(100) < PutPercent ? load.Put() : load.Get();
    }
}
