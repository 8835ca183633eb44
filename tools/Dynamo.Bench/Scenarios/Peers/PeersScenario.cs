using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using static Dynamo.Bench.Scenarios.Peers.PeersOptions;

namespace Dynamo.Bench.Scenarios.Peers;

/// <summary>Compares Dynamo.Akka with etcd, MongoDB, Valkey and its own other builds, at equal durability.</summary>
/// <remarks>
/// For the throughput rows all clusters run and take turns. The rows that count bytes then measure one store at a time.
/// </remarks>
internal static class PeersScenario
{
    /// <summary>The load option for the value size of all rows except the large reads.</summary>
    public const string SmallValues = "--value-bytes 1024";

    private const string LargeValues = "--value-bytes 1048576 --in-flight 8", OtherStoresCores = "other_stores_cores";
    private const int DefaultKeys = 20_000, LargeKeys = 32;

    private static readonly Dictionary<string, string> Programs = new()
    {
        [Etcd] = EtcdCluster.Program,
        [Mongo] = MongoCluster.Program,
        [Valkey] = ValkeyCluster.Program,
    };

    private static readonly (string Row, string Options)[] ByteRows =
        [(Insert, "--in-flight 64 --insert true"), (Overwrite, "--in-flight 64"), (SingleWriter, "--in-flight 1")];

    /// <summary>Returns the name of a store's samples in a row.</summary>
    public static string SampleName(string row, string store) => $"peers {row} {store}";

    /// <summary>Returns a message for each selected store or row that cannot be measured on this machine.</summary>
    public static IEnumerable<string> SkippedParts(BenchEnvironment env) =>
    [
        .. env.Peers.Stores.Distinct().Where(static s => !IsInstalled(s))
            .Select(static s => $"{s}, because {Programs[s]} is not on the PATH."),
        .. ByteRows.Any(r => env.Peers.Rows.Contains(r.Row)) ? WriteMeter.SkippedParts(env) : [],
    ];

    public static async IAsyncEnumerable<Sample> Round(
        BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        var (rows, keys) = (env.Peers.Rows, env.Peers.Keys ?? DefaultKeys);
        var small = $"{SmallValues} --keys {keys} --in-flight 64";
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
                await store.Fill(keys, SmallValues, cancel);
                // The other stores are native programs, so only their drivers wait for the JIT compiler.
                var warmUp = TimeSpan.FromSeconds(env.WarmUp) / (store.IsDynamo ? 1 : 3);
                await store.WarmUp(WithoutSpillover(store, mixed), warmUp - Stopwatch.GetElapsedTime(began), cancel);
            }

            if (rows.Contains(Mixed))
                await foreach (var sample in Alternate(env, Loads(stores, Mixed, mixed), cancel)) yield return sample;
            if (stores.Find(static s => s.Name == Tls) is { } tls) await Stop(stores, tls);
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

            if (rows.Contains(Reads))
                await foreach (var sample in ReadLargeValues(env, stores, cancel)) yield return sample;
            await foreach (var sample in CountBytes(env, stores, keys, cancel)) yield return sample;
        }
        finally
        {
            await Task.WhenAll(stores.Select(static store => store.DisposeAsync().AsTask()));
        }
    }

    private static bool IsInstalled(string store) =>
        !Programs.TryGetValue(store, out var program) || ChildProcess.IsOnPath(program);

    private static IEnumerable<(string Name, string Build)> Subjects(BenchEnvironment env)
    {
        var selected = AllStores.Where(env.Peers.Stores.Contains).Where(IsInstalled)
            .Where(s => s != Tls || env.Peers.Rows.Contains(Mixed)).Select(s => (Name: s, env.Programs.Node));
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

    private static async IAsyncEnumerable<Sample> ReadLargeValues(
        BenchEnvironment env, List<PeerStore> stores, [EnumeratorCancellation] CancellationToken cancel)
    {
        foreach (var store in stores) await store.Fill(LargeKeys, LargeValues, cancel);
        var reads = Loads(stores, Reads, $"{LargeValues} --keys {LargeKeys} --mix get");
        await foreach (var sample in WarmUpAndAlternate(env, reads, cancel)) yield return sample;
    }

    private static async IAsyncEnumerable<Sample> CountBytes(
        BenchEnvironment env, List<PeerStore> stores, int keys, [EnumeratorCancellation] CancellationToken cancel)
    {
        var rows = ByteRows.Where(r => env.Peers.Rows.Contains(r.Row)).ToList();
        if (rows.Count == 0 || WriteMeter.DeviceOf(env) is not { } device) yield break;
        await WriteMeter.Settle(stores, cancel);
        // MongoDB writes even when it is idle, so it is measured and stopped first.
        foreach (var store in Enumerable.Reverse(stores).OrderBy(static s => s.Name != Mongo).ToList())
        {
            var meter = new WriteMeter(device, store);
            foreach (var (row, options) in Rotation.Of(rows, env.Turns))
            {
                var (name, puts) = (SampleName(row, store.Name), $"{SmallValues} --keys {keys} --mix put {options}");
                yield return await meter.Measure(() => store.Measure(name, puts, cancel), cancel);
            }

            await Stop(stores, store);
        }
    }

    private static ValueTask Stop(List<PeerStore> stores, PeerStore store)
    {
        stores.Remove(store);
        return store.DisposeAsync();
    }

    private sealed record StoreLoad(PeerStore Store, string Row, string Options);
}
