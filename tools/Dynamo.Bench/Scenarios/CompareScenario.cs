using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Compares this build with other builds on the durable mixed workload, with all clusters running.</summary>
internal static class CompareScenario
{
    private const int Nodes = 3;
    private const string Options = "--mix a --in-flight 64";

    /// <summary>Returns the ratios of this build to each of the other builds.</summary>
    public static IEnumerable<Comparison> Comparisons(int otherBuilds) =>
        Enumerable.Range(1, otherBuilds).SelectMany(static build => (Comparison[])
        [
            new(NameOf(0), NameOf(build), Sample.OpsPerSecond, Goal.AtLeast(0.97)),
            new(NameOf(0), NameOf(build), Sample.NodesMicroseconds),
        ]);

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        List<NodeFleet> fleets = [];
        List<(string Name, LoadSession Session)> subjects = [];
        try
        {
            foreach (var (build, node) in env.OtherBuilds.Prepend(env.Programs.Node).Index())
            {
                var name = $"build{build}";
                var own = env.Within(name) with { Programs = env.Programs with { Node = node } };
                var fleet = await NodeFleet.Start(own, Nodes, "sqlite", cancel, name: name);
                fleets.Add(fleet);
                string[] client = [.. OurScenarios.Client(fleet), "--session", "true"];
                subjects.Add((NameOf(build), new LoadSession(own, name, fleet, client)));
            }

            foreach (var (_, session) in subjects) await session.WarmUp([Options], cancel);
            foreach (var (name, session) in Rotation.Of(subjects, env.Turns))
                yield return await session.Measure(name, Options, cancel);
        }
        finally
        {
            foreach (var (_, session) in subjects) await session.DisposeAsync();
            await Task.WhenAll(fleets.Select(static fleet => fleet.DisposeAsync().AsTask()));
        }
    }

    private static string NameOf(int build) => build == 0 ? "compare this build" : $"compare other build {build}";
}
