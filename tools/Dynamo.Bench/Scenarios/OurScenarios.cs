using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures Dynamo's throughput through the .NET client.</summary>
internal static class OurScenarios
{
    private const int Nodes = 3;

    public static IAsyncEnumerable<Sample> Memory(BenchEnvironment env, CancellationToken cancel) => OverClient(env, "memory", "memory", cancel);

    public static IAsyncEnumerable<Sample> Durable(BenchEnvironment env, CancellationToken cancel) => OverClient(env, "durable", "sqlite", cancel);

    /// <summary>The command line of a client of these nodes.</summary>
    public static string[] Client(NodeFleet fleet) => ["client-bench", "--contacts", fleet.Contacts, "--http", fleet.UrlOf(0)];

    private static async IAsyncEnumerable<Sample> OverClient(
        BenchEnvironment env, string name, string engine, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, engine, cancel);
        foreach (var inFlight in PeerScenarios.InFlight)
        {
            yield return await Load.Measure(
                env, $"{name} {inFlight}", fleet, Client(fleet),
                ["--in-flight", $"{inFlight}", "--no-load", inFlight == PeerScenarios.InFlight[0] ? "false" : "true"], cancel);
        }
    }
}
