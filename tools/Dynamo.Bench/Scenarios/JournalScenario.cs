using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Compares the Akka.Persistence journal with Akka.Persistence.Sql on PostgreSQL.</summary>
internal static class JournalScenario
{
    private const int Nodes = 3, Entities = 100, FillSeconds = 600;
    private const string Ours = "dynamo", Theirs = "postgresql", Persist = "persist", Recover = "recover";
    private const string Old = "dynamo long journal", New = "dynamo new journal", EventRate = "events_per_second";

    // Ten events at a time give about the same chunks as single events, in a fraction of the time.
    private const int RecoveryBatch = 10, LongBatch = 500;

    public static IEnumerable<Comparison> Comparisons =>
    [
        new($"{Ours} {Persist}", $"{Theirs} {Persist}", Sample.OpsPerSecond, Goal.AtLeast(1)),
        new($"{Ours} {Recover}", $"{Theirs} {Recover}", EventRate, Goal.AtLeast(1)),
        new(Old, New, Sample.OpsPerSecond, Goal.AtLeast(0.9)),
    ];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var longJournal = env.Peers.Keys ?? env.GrowthKeys[^1];
        var recovered = longJournal / 10;
        await using var fleet = await NodeFleet.Start(env.Within(Ours), Nodes, "sqlite", cancel);
        await using var postgres = await PostgresCluster.Start(env.Within(Theirs), cancel);
        await using var ours = new LoadSession(env, Ours, fleet, ["journal", "--contacts", fleet.Contacts]);
        // PostgreSQL is compiled ahead of time, so only its plugin needs a warm-up.
        await using var theirs = new LoadSession(
            env with { WarmUp = env.WarmUp * 2 / 3 }, Theirs, postgres,
            ["journal", "--postgres", postgres.ConnectionString]);
        List<(string Name, LoadSession Session)> stores = [(Ours, ours), (Theirs, theirs)];

        var persist = Options(Persist, "busy", Entities);
        var recover = $"{Options(Recover, "recovered")} --events {recovered}";
        foreach (var (_, session) in stores)
        {
            await Fill(session, "recovered", recovered, RecoveryBatch, cancel);
            await session.WarmUp([persist, recover, persist, persist], cancel);
        }

        foreach (var (workload, options) in ((string, string)[])[(Persist, persist), (Recover, recover)])
            foreach (var (name, session) in Rotation.Of(stores, env.Turns))
                yield return WithoutServerCpu(await session.Measure($"{name} {workload}", options, cancel), name);

        await Fill(ours, "old", longJournal, LongBatch, cancel);
        List<(string Name, string Entity)> journals = [(Old, "old"), (New, "new")];
        foreach (var (name, entity) in Rotation.Of(journals, env.Turns))
            yield return await ours.Measure(name, Options(Persist, entity), cancel);
    }

    private static string Options(string workload, string entity, int entities = 1) =>
        $"--workload {workload} --entity {entity} --in-flight {entities} --mix {(workload == Recover ? "get" : "put")}";

    private static async Task Fill(LoadSession session, string entity, int events, int batch, CancellationToken cancel)
    {
        var options = $"{Options("fill", entity)} --events {events} --batch {batch}";
        if ((await session.Run("fill", options, FillSeconds, cancel)).Errors.Count > 0)
            throw new BenchException($"The {events} events of the entity '{entity}' could not be written.");
    }

    // PostgreSQL works in child processes, whose CPU time is not measured.
    private static Sample WithoutServerCpu(Sample sample, string store) => store == Ours
        ? sample
        : sample with { Figures = sample.Figures.Where(static f => f.Key != Sample.NodesMicroseconds).ToDictionary() };
}
