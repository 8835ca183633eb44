using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures what global queries cost a journal's writers, and how fast a projection catches up.</summary>
internal static class JournalQueriesScenario
{
    private const int Nodes = 3;
    private const string Without = "persist without queries", With = "persist with queries", CatchUp = "catch-up";
    private const string EventRate = "events_per_second";
    private const string Persist = "--workload persist --entity busy --in-flight 100 --mix put";
    private const string Project = "--workload project --entity busy --in-flight 1 --mix get";

    public static IEnumerable<Comparison> Comparisons =>
    [
        new(With, Without, EventRate, Goal.AtLeast(0.5)),
        new(CatchUp, With, EventRate, Goal.AtLeast(5)),
    ];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel);
        string[] command = ["journal", "--contacts", fleet.Contacts];
        await using var plain = new LoadSession(env with { WarmUp = env.WarmUp / 2 }, "plain", fleet, command);
        await plain.WarmUp([Persist], cancel);
        await using var logged = new LoadSession(
            env, "logged", fleet, [.. command, "--bucket", "logged", "--global-queries", "true"]);
        await logged.WarmUp([Persist, Project, Persist], cancel);

        List<(string Name, LoadSession Session, string Options)> loads =
            [(Without, plain, Persist), (With, logged, Persist), (CatchUp, logged, Project)];
        foreach (var (name, session, options) in Rotation.Of(loads, env.Turns))
        {
            var sample = await session.Measure(name, options, cancel);
            yield return name == CatchUp ? sample : sample.With((EventRate, sample.Figures[Sample.OpsPerSecond]));
        }
    }
}
