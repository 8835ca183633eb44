using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using static Dynamo.Bench.Scenarios.Peers.PeersNames;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>Compares Dynamo.Akka with etcd, MongoDB, Valkey and its own other builds, at equal durability.</summary>
internal static class PeersScenario
{
    private const string Values = "--value-bytes 1024", OtherStoresCores = "other_stores_cores";
    private const int DefaultKeys = 20_000;

    private static readonly Dictionary<string, string> Programs = new()
    {
        [Etcd] = EtcdCluster.Program,
        [Mongo] = MongoCluster.Program,
        [Valkey] = ValkeyCluster.Program,
    };

    /// <summary>Returns the ratios to the other stores, with their goals, and to each --beside build.</summary>
    public static IEnumerable<Comparison> Comparisons(int otherBuilds) =>
    [
        Ratio(Mixed, Etcd, Sample.OpsPerSecond, Goal.AtLeast(2.5)),
        Ratio(Mixed, Etcd, Sample.P99, Goal.Lower),
        Ratio(Mixed, Valkey, Sample.OpsPerSecond, Goal.AtLeast(1)),
        Ratio(Puts, Valkey, Sample.OpsPerSecond, Goal.AtLeast(1)),
        Ratio(Gets, Valkey, Sample.OpsPerSecond),
        new(SampleName(GetsOfOne, Ours), SampleName(Gets, Valkey), Sample.OpsPerSecond, Goal.AtLeast(0.8)),
        .. from build in Enumerable.Range(1, otherBuilds)
           from row in Rows.Append(GetsOfOne)
           from figure in (string[])[Sample.OpsPerSecond, Sample.P99, Sample.NodesMicroseconds]
           select Ratio(row, Beside(build), figure),
    ];

    /// <summary>Returns a message for each selected store that is not installed.</summary>
    public static IEnumerable<string> SkippedParts(BenchEnvironment env) => env.Stores.Distinct()
        .Where(static s => !IsInstalled(s)).Select(static s => $"{s}, because {Programs[s]} is not on the PATH.");

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var (rows, keys) = (env.Rows, env.Keys ?? DefaultKeys);
        var small = $"{Values} --keys {keys} --in-flight 64";
        var mixed = $"{small} --mix a";
        List<PeerStore> stores = [];
        try
        {
            foreach (var (name, build) in Subjects(env))
            {
                var own = env with { Programs = env.Programs with { Node = build } };
                var store = await PeerStore.Start(own, name, cancel);
                stores.Add(store);
                var began = Stopwatch.GetTimestamp();
                await store.Fill(keys, Values, cancel);
                // The other stores are native programs, so only their drivers wait for the JIT compiler.
                var warmUp = TimeSpan.FromSeconds(env.WarmUp) / (store.IsDynamo ? 1 : 3);
                await store.WarmUp(WithoutSpillover(store, mixed), warmUp - Stopwatch.GetElapsedTime(began), cancel);
            }

            if (rows.Contains(Mixed))
                await foreach (var sample in Alternate(env, Loads(stores, Mixed, mixed), cancel)) yield return sample;
            if (rows.Contains(Puts))
            {
                var puts = Loads(stores, Puts, $"{small} --mix put");
                await foreach (var sample in WarmUpAndAlternate(env, puts, cancel)) yield return sample;
            }

            if (rows.Contains(Gets))
            {
                var gets = Loads(stores, Gets, $"{small} --mix get");
                gets.AddRange(Loads(stores.Where(static s => s.IsDynamo), GetsOfOne, $"{small} --mix get --r 1"));
                await foreach (var sample in WarmUpAndAlternate(env, gets, cancel)) yield return sample;
            }
        }
        finally
        {
            await Task.WhenAll(stores.Select(static store => store.DisposeAsync().AsTask()));
        }
    }

    private static Comparison Ratio(string row, string store, string figure, Goal? goal = null) =>
        new(SampleName(row, Ours), SampleName(row, store), figure, goal);

    private static bool IsInstalled(string store) =>
        !Programs.TryGetValue(store, out var program) || ChildProcess.IsOnPath(program);

    private static IEnumerable<(string Name, string Build)> Subjects(BenchEnvironment env)
    {
        var selected = Stores.Where(env.Stores.Contains).Where(IsInstalled).Select(s => (Name: s, env.Programs.Node));
        // Builds that are compared with each other take adjacent turns.
        return selected.Concat(env.OtherBuilds.Select(static (build, i) => (Name: Beside(i + 1), Node: build)))
            .OrderBy(static subject => Programs.ContainsKey(subject.Name));
    }

    // Keeps a store's deferred work out of the turns of the others. A trickle of writes prevents Dynamo.Akka's idle
    // checkpoint, so it checkpoints only when its own load has filled the log, as it does under sustained load.
    private static string WithoutSpillover(PeerStore store, string options) =>
        $"{options} {(store.IsDynamo ? "--trickle" : "--checkpoint")} true";

    private static List<StoreLoad> Loads(IEnumerable<PeerStore> stores, string row, string options) =>
        [.. stores.Select(store => new StoreLoad(store, row, WithoutSpillover(store, options)))];

    // The warm-up is short, because the mixed load has already run most of the code.
    private static async IAsyncEnumerable<Sample> WarmUpAndAlternate(
        BenchEnvironment env, List<StoreLoad> loads, [EnumeratorCancellation] CancellationToken cancel)
    {
        foreach (var load in loads)
            await load.Store.WarmUp(load.Options, TimeSpan.FromSeconds(env.WarmUp) / 10, cancel);
        await foreach (var sample in Alternate(env, loads, cancel)) yield return sample;
    }

    private static async IAsyncEnumerable<Sample> Alternate(
        BenchEnvironment env, List<StoreLoad> loads, [EnumeratorCancellation] CancellationToken cancel)
    {
        var stores = loads.Select(static load => load.Store).Distinct().ToList();
        foreach (var store in stores) await store.Servers.WhenIdle(cancel);
        foreach (var (store, row, options) in Rotation.Of(loads, env.Turns))
        {
            var (began, before) = (Stopwatch.GetTimestamp(), CpuOfOthers(store));
            var sample = await store.Measure(SampleName(row, store.Name), options, cancel);
            var cores = (CpuOfOthers(store) - before) / Stopwatch.GetElapsedTime(began);
            yield return sample.With((OtherStoresCores, cores));
            if (stores.Count > 1) await store.Servers.WhenIdle(cancel);
        }

        TimeSpan CpuOfOthers(PeerStore store) =>
            stores.Where(s => s != store).Aggregate(TimeSpan.Zero, static (sum, s) => sum + s.Servers.Processor);
    }

    private sealed record StoreLoad(PeerStore Store, string Row, string Options);
}
