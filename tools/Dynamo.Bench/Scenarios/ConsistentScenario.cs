using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Compares compare-and-set and linearizable reads in a consistent bucket with those of etcd.</summary>
internal static class ConsistentScenario
{
    private const int Nodes = 3;
    private const string Type = "registers", Writes = "cas", Reads = "reads", Best = "best";
    private static readonly string[] Routes = ["leader", "all"];

    /// <summary>The ratios to etcd with whichever routing was faster.</summary>
    public static IEnumerable<Comparison> Comparisons =>
    [
        new(Ours(Writes), Etcd(Writes, Best), Sample.OpsPerSecond, Goal.AtLeast(1)),
        new(Ours(Reads), Etcd(Reads, Best), Sample.OpsPerSecond, Goal.AtLeast(2)),
        new(Ours(Writes), Etcd(Writes, Best), Sample.NodesMicroseconds),
        new(Ours(Reads), Etcd(Reads, Best), Sample.NodesMicroseconds),
    ];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env.Within("dynamo"), Nodes, "sqlite", cancel);
        await fleet.CreateBucketType(Type, """{"consistent":true}""", cancel);
        await using var etcd = await EtcdCluster.Start(env.Within("etcd"), Nodes, cancel);
        await using var ours = new LoadSession(
            env, "dynamo", fleet, ["consistent", "--contacts", fleet.Contacts, "--type", Type]);
        await using var theirs = new LoadSession(env, "etcd", etcd, ["consistent", "--etcd", etcd.Urls]);

        List<(LoadSession Session, string Name, string Options)> subjects = [];
        foreach (var (workload, mix) in ((string, string)[])[(Writes, "put"), (Reads, "get")])
        {
            subjects.Add((ours, Ours(workload), $"--mix {mix}"));
            foreach (var route in Routes) subjects.Add((theirs, Etcd(workload, route), $"--mix {mix} --to {route}"));
        }

        foreach (var loads in subjects.GroupBy(static s => s.Session, static s => s.Options))
            await loads.Key.WarmUp([.. loads], cancel);
        List<Sample> samples = [];
        foreach (var (session, name, options) in Rotation.Of(subjects, env.Turns))
        {
            samples.Add(await session.Measure(name, options, cancel));
            yield return samples[^1];
        }

        foreach (var workload in (string[])[Writes, Reads])
        {
            // Choosing by the median, not turn by turn, keeps noise from counting in etcd's favor.
            var fastest = Routes.Select(route => samples.FindAll(s => s.Name == Etcd(workload, route)))
                .MaxBy(static turns => Spread.Of(turns.Select(static s => s.Figures[Sample.OpsPerSecond]))?.Median)!;
            foreach (var sample in fastest) yield return sample with { Name = Etcd(workload, Best) };
        }
    }

    private static string Ours(string workload) => $"consistent {workload}";

    private static string Etcd(string workload, string route) => $"etcd {workload} ({route})";
}
