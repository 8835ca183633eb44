using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the messaging baseline, which also runs on Akka.Remote.</summary>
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
}
