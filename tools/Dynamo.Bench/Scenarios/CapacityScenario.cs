using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Cli.Paper;
using Dynamo.Simulation;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures how a table's throughput grows with the number of nodes, when their disks limit it.</summary>
/// <remarks>
/// The processes share the machine's cores, so each gets a disk that is slow enough to be the bottleneck, and items
/// of several pages keep the rate of requests within what the cores can serve. The data and the clients grow with the
/// cluster, because a larger cluster would otherwise profit from its caches too.
/// </remarks>
internal static class CapacityScenario
{
    private const int DiskRate = 100, ItemBytes = 8_000, ItemsPerNode = 500, InFlightPerNode = 4, PutPercent = 10;

    private static readonly int[] Sizes = [3, 12];
    private static readonly string[] Settings =
        ["dynamo.node.warm-up-timeout=0s", "dynamo.storage.row-cache=256KiB", "dynamo.storage.cache=128KiB"];

    public static Scenario Scenario { get; } =
        new("capacity", $"a table on 3 and 12 nodes, with disks of {DiskRate} operations a second", Round)
        {
            SkipReason = SlowDisk.SkipReason,

            // The clusters idle until they have flushed their redo logs.
            Schedule = new(Rounds: 1, Turns: 1, Seconds: 40, WarmUp: 125),
        };

    public static Comparison Comparison => new(NameOf(12), NameOf(3), Sample.OpsPerSecond, Goal.AtLeast(3.2));

    private static string NameOf(int nodes) => $"capacity {nodes} nodes";

    private static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var own = env with { ServesDynamoDb = true, NodeSettings = [.. env.NodeSettings, .. Settings] };
        await using var large = await Cluster.Start(own, Sizes[1], cancel);
        List<Sample> samples = [];
        await using (var small = await Cluster.Start(own, Sizes[0], cancel))
        {
            await Task.Delay(TimeSpan.FromSeconds(env.WarmUp), cancel);
            samples.Add(await small.Measure(env.Seconds, cancel));
        }

        samples.Add(await large.Measure(env.Seconds, cancel));
        foreach (var sample in samples) yield return sample;

        var rates = samples.ConvertAll(static sample => Math.Round(sample.Figures[Sample.OpsPerSecond]));
        var chart = new BarChart(
            $"Node processes on one host, each disk limited to {DiskRate} operations/s", "requests/s",
            ["measured", "in proportion to 3 nodes"],
            [.. Sizes.Select((size, i) => ($"{size} nodes", ImmutableArray.Create(rates[i], rates[0] * size / 3)))]);
        await File.WriteAllTextAsync(Path.Combine(env.Logs, "capacity.svg"), PaperFiles.Draw(chart), cancel);
    }

    private sealed class Cluster(NodeFleet fleet, SlowDisk disk, int size) : IAsyncDisposable
    {
        private static readonly TableWorkload Table = new(hasStream: false) { ValueBytes = ItemBytes };

        public static async Task<Cluster> Start(BenchEnvironment env, int size, CancellationToken cancel)
        {
            // Twelve processes would otherwise spend the cores on recompiling their code, and on spinning.
            env = env.Within($"capacity-{size}");
            var disk = await SlowDisk.Create(env, cancel);
            string[] launcher =
                [.. disk.Launcher, "DOTNET_TieredCompilation=0", "DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0"];
            var fleet = await NodeFleet.Start(env, size, env.Engine, cancel, launcher: launcher);
            var cluster = new Cluster(fleet, disk, size);
            try
            {
                using var calls = new HttpCalls(fleet.TableNodes, cancel);
                await Table.Create(calls);

                // The sweep's first pass finds the table empty, so the next one is due in about a minute.
                await Task.Delay(TimeSpan.FromSeconds(15), cancel);
                await Table.Fill(calls, size * ItemsPerNode);
                disk.SetReadDelay(TimeSpan.FromMilliseconds(1));

                // The processes compile the request path now, instead of during the measurement.
                await cluster.Load("", 2 * size, cancel);
                return cluster;
            }
            catch
            {
                await cluster.DisposeAsync();
                throw;
            }
        }

        public async Task<Sample> Measure(int seconds, CancellationToken cancel)
        {
            // After the pass that counts the items, the sweep rests for 200 times as long.
            using var calls = new HttpCalls(fleet.TableNodes, cancel);
            while ((await calls.Call("DescribeTable", $"'TableName':'{Table.Name}'"))
                .GetProperty("Table").GetProperty("ItemCount").GetInt32() == 0)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), cancel);
            }

            disk.SetRate(DiskRate);
            await Load("", Math.Max(1, seconds / 2), cancel);
            var before = fleet.Processor;
            var sample = await Load(NameOf(size), seconds, cancel);
            fleet.CheckAlive();
            return sample.With((Sample.Processors, (fleet.Processor - before).TotalSeconds / seconds));
        }

        public ValueTask DisposeAsync() => fleet.DisposeAsync();

        private async Task<Sample> Load(string name, int seconds, CancellationToken cancel)
        {
            using var calls = new HttpCalls(fleet.TableNodes, cancel);
            return await Loop.Closed(name, size * InFlightPerNode, seconds, _ => Table.Send(
                calls, calls.AnyNode, Random.Shared.Next(size * ItemsPerNode), Random.Shared.Next(100) >= PutPercent));
        }
    }
}
