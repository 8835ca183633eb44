using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the baselines, which also run on Akka.Remote.</summary>
internal static class PeerScenarios
{
    /// <summary>Requests in flight that throughput is compared at.</summary>
    public static readonly IReadOnlyList<int> InFlight = [64, 256];

    public static async IAsyncEnumerable<Sample> Skeleton(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await FrameFleet.Start(env, "skeleton", 3, [], cancel);
        foreach (var inFlight in InFlight)
        {
            yield return await Load.Measure(
                env, $"skeleton {inFlight}", fleet, fleet.Client("skeleton"),
                ["--in-flight", $"{inFlight}", "--no-load", inFlight == InFlight[0] ? "false" : "true"], cancel);
        }
    }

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
}
