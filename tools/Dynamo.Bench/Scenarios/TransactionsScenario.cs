using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;

namespace Dynamo.Bench.Scenarios;

/// <summary>Compares transfers between two accounts, and range reads, with those of etcd.</summary>
internal static class TransactionsScenario
{
    private const int Nodes = 3;
    private const string Type = "bank", Transfers = "transfers", Ranges = "ranges", Hot = "hot", Best = "best";
    private static readonly string[] Workloads = [Ranges, Transfers, Hot], Routes = ["leader", "all"];

    /// <summary>The ratios to etcd with whichever routing was faster.</summary>
    public static IEnumerable<Comparison> Comparisons =>
    [
        new(Ours(Transfers), Etcd(Transfers, Best), Sample.OpsPerSecond, Goal.AtLeast(0.5)),
        new(Ours(Ranges), Etcd(Ranges, Best), Sample.OpsPerSecond, Goal.AtLeast(1)),
        new(Ours(Hot), Etcd(Hot, Best), Sample.OpsPerSecond),
        new(Ours(Transfers), Etcd(Transfers, Best), Sample.NodesMicroseconds),
        new(Ours(Ranges), Etcd(Ranges, Best), Sample.NodesMicroseconds),
    ];

    public static IAsyncEnumerable<Sample> Round(BenchEnvironment env, CancellationToken cancel) =>
        Measure(env, Workloads, cancel);

    public static IAsyncEnumerable<Sample> RangesRound(BenchEnvironment env, CancellationToken cancel) =>
        Measure(env, [Ranges], cancel);

    private static async IAsyncEnumerable<Sample> Measure(
        BenchEnvironment env, string[] workloads, [EnumeratorCancellation] CancellationToken cancel)
    {
        await using var fleet = await NodeFleet.Start(env.Within("dynamo"), Nodes, "sqlite", cancel);
        await fleet.CreateBucketType(Type, """{"consistent":true}""", cancel);
        await using var etcd = await EtcdCluster.Start(env.Within("etcd"), Nodes, cancel);
        await using var ours = new LoadSession(
            env, "dynamo", fleet, ["transactions", "--contacts", fleet.Contacts, "--type", Type]);
        // etcd is compiled ahead of time, so only its load generator needs a warm-up.
        await using var theirs = new LoadSession(
            env with { WarmUp = env.WarmUp / 3 }, "etcd", etcd, ["transactions", "--etcd", etcd.Urls]);
        string[] loads = [.. workloads.Select(Options)];
        await ours.WarmUp(loads, cancel);
        await theirs.WarmUp(loads, cancel);

        foreach (var workload in workloads)
        {
            List<(LoadSession Session, string Name, string Options)> subjects =
            [
                (ours, Ours(workload), Options(workload)),
                .. Routes.Select(route => (theirs, Etcd(workload, route), $"{Options(workload)} --to {route}")),
            ];
            List<Sample> samples = [];
            foreach (var (session, name, options) in Rotation.Of(subjects, env.Turns))
            {
                samples.Add(await session.Measure(name, options, cancel));
                yield return samples[^1];
            }

            // Choosing by the median, not turn by turn, keeps noise from counting in etcd's favor.
            var fastest = Routes.Select(route => samples.FindAll(s => s.Name == Etcd(workload, route)))
                .MaxBy(static turns => Spread.Of(turns.Select(static s => s.Figures[Sample.OpsPerSecond]))?.Median)!;
            foreach (var sample in fastest) yield return sample with { Name = Etcd(workload, Best) };
        }
    }

    private static string Options(string workload) =>
        $"--workload {workload} --mix {(workload == Ranges ? "get" : "put")}";

    private static string Ours(string workload) => $"dynamo {workload}";

    private static string Etcd(string workload, string route) => $"etcd {workload} ({route})";
}
