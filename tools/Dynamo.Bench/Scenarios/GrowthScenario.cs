using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures how request cost scales with 100 times the keys or three times the nodes.</summary>
/// <remarks>
/// Latency is measured on SQLite, the production engine, whose pages stop fitting in its cache as keys are added.
/// Messages are counted on the memory engine, at a rate that nine nodes sustain on a small machine, because timeouts
/// would add requests to fallbacks. Batching into frames depends on the rate, so messages are the cost metric and
/// frames are informational.
/// </remarks>
internal static class GrowthScenario
{
    /// <summary>The names of figures.</summary>
    public const string MessagesPerOperation = "messages_per_op", BytesPerIdleKey = "bytes_per_idle_key";

    private const int InFlightWriting = 256, CountedPerSecond = 200, Connections = 18, Nodes = 3;
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(15);
    private static readonly int[] NodeCounts = [Nodes, 9];

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await foreach (var sample in Keys(env, "sqlite", isTimed: true, cancel)) yield return sample;
        await foreach (var sample in Keys(env, "memory", isTimed: false, cancel)) yield return sample;
        foreach (var nodes in NodeCounts)
            await foreach (var sample in Messages(env, nodes, cancel)) yield return sample;
    }

    /// <summary>Returns the sample name for a key count.</summary>
    public static string OfKeys(int keys) => $"growth keys {keys}";

    /// <summary>Returns the sample name for a node count and routing mode.</summary>
    public static string OfNodes(int nodes, bool isClientDriven) => $"growth {(isClientDriven ? "client" : "server")}-driven {nodes}";

    private static async IAsyncEnumerable<Sample> Keys(
        BenchEnvironment env, string engine, bool isTimed, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, engine, cancel);
        FleetStats? few = null;
        foreach (var keys in env.GrowthKeys)
        {
            // Run the same warm-up at both sizes, so that JIT state and heap size are equal and only the key count
            // differs.
            await Load.Run(
                env, OurScenarios.Client(fleet),
                ["--keys", $"{keys}", "--in-flight", $"{InFlightWriting}", "--seconds", $"{env.WarmUp}", "--warm-up", "0"], cancel);
            await Settle(env, fleet, cancel);
            if (isTimed)
            {
                yield return await Load.Measure(
                    env, OfKeys(keys), fleet, OurScenarios.Client(fleet),
                    [
                        "--keys", $"{keys}", "--no-load", "true", "--rate", $"{RateScenarios.PerSecond}",
                        "--warm-up", $"{env.LongSeconds / 2}", "--seconds", $"{env.LongSeconds}",
                    ],
                    cancel);
            }

            var now = await WhenQuiet(fleet, cancel);
            if (few is not null) yield return Memory(engine, few, now);
            few ??= now;
        }
    }

    private static Sample Memory(string engine, FleetStats few, FleetStats many) => new(
        $"growth memory {engine}", (BytesPerIdleKey, Math.Round(many.BytesPerCopy(few), 1)),
        ("mib_per_node_few_keys", Mebibytes(few.Memory)), ("mib_per_node_many_keys", Mebibytes(many.Memory)),
        ("mib_of_these_in_row_caches", Mebibytes(many.Cached)));

    private static double Mebibytes(long bytes) => Math.Round(bytes / (double)Nodes / (1 << 20), 1);

    // Waits out the effects of startup and preloading: anti-entropy, WAL checkpoints, garbage collection and disk
    // throttling.
    private static async Task Settle(BenchEnvironment env, NodeFleet fleet, CancellationToken cancel)
    {
        await fleet.Until(() => fleet.HasCompared(cancel), "anti-entropy has not finished", cancel, MaxWait);
        await WhenQuiet(fleet, cancel);
        await Task.Delay(env.Rest, cancel);
    }

    /// <summary>Waits until no request, write or hint is pending.</summary>
    internal static async Task<FleetStats> WhenQuiet(NodeFleet fleet, CancellationToken cancel)
    {
        FleetStats? stats = null;
        await fleet.Until(
            async () => (stats = await fleet.Stats(cancel)) is { InFlight: 0 }, "requests, writes or hints are still pending", cancel, MaxWait);
        return stats!;
    }

    private static async IAsyncEnumerable<Sample> Messages(BenchEnvironment env, int nodes, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, nodes, "memory", cancel);
        await Load.Run(env, OurScenarios.Client(fleet), ["--rate", $"{CountedPerSecond}"], cancel);
        yield return await Count(OfNodes(nodes, isClientDriven: true), async mix =>
        {
            var report = await Load.Run(
                env, OurScenarios.Client(fleet),
                ["--rate", $"{CountedPerSecond}", "--no-load", "true", "--warm-up", "0", "--mix", mix], cancel);
            return (report.Measured.All?.Count, report.Measured.Errors);
        });
        // Like a load balancer, connections go round-robin regardless of ownership. HTTP requests are never retried, so
        // operations equal requests received.
        yield return await Count(OfNodes(nodes, isClientDriven: false), async mix =>
        {
            var sample = await ToolBench.Run(
                env with { WarmUp = 0 }, "http", Connections,
                ["--nodes", fleet.Urls, "--rate", $"{CountedPerSecond}", "--no-load", "--mix", mix], cancel);
            return (null, sample.Errors);
        });

        async Task<Sample> Count(string name, Func<string, Task<(long? Succeeded, IReadOnlyDictionary<string, long> Errors)>> drive)
        {
            var (get, put) = (await CountOf("get"), await CountOf("put"));
            return new Sample(
                name, (MessagesPerOperation, Math.Round((get.Messages + put.Messages) / 2, 3)),
                ("messages_per_get", Math.Round(get.Messages, 3)), ("messages_per_put", Math.Round(put.Messages, 3)),
                ("frames_per_op", Math.Round((get.Frames + put.Frames) / 2, 3)))
            {
                Errors = get.Errors.Count > 0 ? get.Errors : put.Errors,
            };

            // The counters are read while the cluster is idle, so the difference belongs to these operations alone.
            async Task<(double Messages, double Frames, IReadOnlyDictionary<string, long> Errors)> CountOf(string mix)
            {
                var before = await WhenQuiet(fleet, cancel);
                var (succeeded, errors) = await drive(mix);
                var after = await WhenQuiet(fleet, cancel);
                fleet.CheckAlive();
                var operations = succeeded + errors.Values.Sum() ?? after.Requests - before.Requests;
                if (operations == 0) throw new BenchException($"{name}: no operation completed.");
                return (after.MessagesPerOperation(before, operations), (after.Frames - before.Frames) / (double)operations, errors);
            }
        }
    }
}
