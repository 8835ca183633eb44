using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the baselines, which also run on Akka.Remote.</summary>
internal static class PeerScenarios
{
    /// <summary>Requests in flight that throughput is compared at.</summary>
    public static readonly IReadOnlyList<int> InFlight = [64, 256];

    public static IAsyncEnumerable<Sample> Skeleton(BenchEnvironment env, CancellationToken cancel) =>
        Frames(env, "skeleton", "skeleton", 3, isBatched: true, cancel);

    public static IAsyncEnumerable<Sample> Single(BenchEnvironment env, CancellationToken cancel) =>
        Frames(env, "single", "skeleton", 3, isBatched: false, cancel);

    public static IAsyncEnumerable<Sample> PingPong(BenchEnvironment env, CancellationToken cancel) =>
        Frames(env, "ping-pong", "ping-pong", 1, isBatched: true, cancel);

    public static async IAsyncEnumerable<Sample> DistributedData(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        foreach (var keys in env.KeyCounts)
        {
            // Each dictionary has 100 entries and is sent and gossiped whole. Smaller ones are no faster and take
            // several times as long to preload.
            await using var fleet = await FrameFleet.Start(env, "ddata", 3, ["--top-level", $"{keys / 100}"], cancel);
            yield return await Load.Measure(
                env, $"ddata {keys}", fleet, fleet.Client("ddata"), ["--in-flight", "256", "--keys", $"{keys}"], cancel);
        }
    }

    private static async IAsyncEnumerable<Sample> Frames(
        BenchEnvironment env, string name, string program, int nodes, bool isBatched, [EnumeratorCancellation] CancellationToken cancel)
    {
        string[] batched = ["--batched", isBatched ? "true" : "false"];
        await using var fleet = await FrameFleet.Start(env, program, nodes, batched, cancel);
        foreach (var inFlight in InFlight)
        {
            yield return await Load.Measure(
                env, $"{name} {inFlight}", fleet, fleet.Client(program, batched),
                ["--in-flight", $"{inFlight}", "--no-load", inFlight == InFlight[0] ? "false" : "true"], cancel);
        }
    }
}
