using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Bench.Scenarios.Peers;

namespace Dynamo.Bench.Scenarios;

/// <summary>Compares this build with other builds on the same workloads, with all clusters running.</summary>
internal static class CompareScenario
{
    /// <summary>Returns the ratios of this build to each of the other builds.</summary>
    public static IEnumerable<Comparison> Comparisons(IEnumerable<CompareWorkload> workloads, int otherBuilds) =>
        from workload in workloads
        from build in Enumerable.Range(1, otherBuilds)
        from metric in MetricsOf(workload)
        select new Comparison(NameOf(workload, 0), NameOf(workload, build), metric.Name, metric.Goal);

    /// <summary>Starts one cluster per build, and measures each workload on them in turn.</summary>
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
                var fleet = await NodeFleet.Start(own, env.Nodes, env.Engine, cancel, name: name);
                fleets.Add(fleet);
                string[] client =
                    ["client-bench", "--contacts", fleet.Contacts, "--http", fleet.UrlOf(0), "--session", "true"];
                subjects.Add((build, new LoadSession(own, name, fleet, client)));
            }

            foreach (var (_, session) in subjects) await Prepare(session, env.Workloads, cancel);
            // Otherwise the flush of one cluster's redo log would run during a measurement of another.
            await Task.Delay(WriteMeter.IdleCheckpointDelay, cancel);
            foreach (var workload in env.Workloads)
            {
                foreach (var (build, session) in Rotation.Of(subjects, env.Turns))
                {
                    await Task.WhenAll(fleets.Select(fleet => fleet.WhenIdle(cancel)));
                    yield return await session.Measure(NameOf(workload, build), workload.Options, cancel);
                }
            }
        }
        finally
        {
            foreach (var (_, session) in subjects) await session.DisposeAsync();
            await Task.WhenAll(fleets.Select(static fleet => fleet.DisposeAsync().AsTask()));
        }
    }

    private static async Task Prepare(
        LoadSession session, IReadOnlyList<CompareWorkload> workloads, CancellationToken cancel)
    {
        foreach (var data in workloads.Select(static w => w.PreloadOptions).Distinct()) await session.Preload(data, cancel);
        await session.WarmUp([.. workloads.Select(static w => w.Options)], cancel);
    }

    private static (string Name, Goal? Goal)[] MetricsOf(CompareWorkload workload) => workload.IsPaced
        ? [(Sample.P50, null), (Sample.P99, null), (Sample.NodesMicroseconds, null)]
        :
        [
            (Sample.OpsPerSecond, Goal.AtLeast(workload.Name == CompareWorkload.Mixed ? 0.97 : 0.95)),
            (Sample.NodesMicroseconds, null),
        ];

    private static string NameOf(CompareWorkload workload, int build) =>
        build == 0 ? $"{workload.Name}, this build" : $"{workload.Name}, other build {build}";
}
