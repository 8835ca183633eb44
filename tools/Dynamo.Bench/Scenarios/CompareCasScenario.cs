using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Compares single-key compare-and-set in this build and in others, with all clusters running.</summary>
internal static class CompareCasScenario
{
    private const int Nodes = 3;
    private const string Type = "registers", Options = "--mix put";

    /// <summary>Returns the ratios of this build to each of the other builds.</summary>
    public static IEnumerable<Comparison> Comparisons(int otherBuilds) => Enumerable.Range(1, otherBuilds)
        .SelectMany(static IEnumerable<Comparison> (build) =>
        [
            new(NameOf(0), NameOf(build), Sample.OpsPerSecond, Goal.AtLeast(0.9)),
            new(NameOf(0), NameOf(build), Sample.NodesMicroseconds),
        ]);

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        List<NodeFleet> fleets = [];
        List<(int Build, LoadSession Session)> subjects = [];
        try
        {
            foreach (var (build, node) in env.OtherBuilds.Prepend(env.Programs.Node).Index())
            {
                var name = $"build{build}";
                var own = env.Within(name) with { Programs = env.Programs with { Node = node } };
                var fleet = await NodeFleet.Start(own, Nodes, "sqlite", cancel, name: name);
                fleets.Add(fleet);
                await fleet.CreateBucketType(Type, """{"consistent":true}""", cancel);
                string[] client = ["consistent", "--contacts", fleet.Contacts, "--type", Type];
                subjects.Add((build, new LoadSession(own, name, fleet, client)));
            }

            foreach (var (_, session) in subjects) await session.WarmUp([Options], cancel);
            foreach (var (build, session) in Rotation.Of(subjects, env.Turns))
            {
                await Task.WhenAll(fleets.Select(fleet => fleet.WhenIdle(cancel)));
                yield return await session.Measure(NameOf(build), Options, cancel);
            }
        }
        finally
        {
            foreach (var (_, session) in subjects) await session.DisposeAsync();
            await Task.WhenAll(fleets.Select(static fleet => fleet.DisposeAsync().AsTask()));
        }
    }

    private static string NameOf(int build) => build == 0 ? "cas, this build" : $"cas, other build {build}";
}
