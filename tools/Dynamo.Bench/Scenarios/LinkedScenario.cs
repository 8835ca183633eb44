using System.Diagnostics;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Beds;
using Dynamo.Cli.Bench;

namespace Dynamo.Bench.Scenarios;

/// <summary>Measures the overhead, lag and failover of cross-cluster replication.</summary>
/// <remarks>
/// <code>
///   stockholm   node1 node2 node3 clients       40 ms each way       frankfurt   node1 node2 node3 clients
/// </code>
/// Each node has its own network namespace, with no latency inside a region. A round measures each cluster
/// unlinked and linked, then the replication lag in both directions. Finally stockholm
/// is killed under load, and restarted after a backlog of writes has built up in frankfurt.
/// </remarks>
internal static class LinkedScenario
{
    /// <summary>The names of samples and figures.</summary>
    public const string Shown = "linked, shown by the other place", ShownMax = "shown_max_ms", Back = "linked, a place comes back",
        Times = "bytes_for_one_that_differs";

    /// <summary>The names of the two regions.</summary>
    public static readonly IReadOnlyList<string> Places = ["stockholm", "frankfurt"];

    private const string Late = "late", Bucket = "bench";
    private const int Turns = 2, PerSecond = 50, LateBytes = 1024;
    private static readonly PacketConditions Far = PacketConditions.Good with { Delay = TimeSpan.FromMilliseconds(40) };
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(30), LookEvery = TimeSpan.FromMilliseconds(5), Pause = TimeSpan.FromMilliseconds(50);

    // An upper bound on the time that the client library takes to detect a failed cluster.
    private static readonly TimeSpan Detection = TimeSpan.FromSeconds(10);

    /// <summary>Returns the sample name for a region's requests.</summary>
    public static string Requests(string region, bool isLinked) => $"{region} {(isLinked ? "linked" : "by itself")}";

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        // The testbed's own client namespace is in stockholm and is used to link the clusters.
        using var bed = NamespaceTestbed.TryMake(LinksScenario.OwnPrefix, Places.Count * LinkedBenchCluster.NamespaceCount, 1, out var reason) ?? throw new BenchException(reason);
        foreach (var (from, to) in Ways) bed.Switch.Set(from, to, Far);
        await using var stockholm = await LinkedBenchCluster.Start(Places[0], env, bed, 0, cancel);
        await using var frankfurt = await LinkedBenchCluster.Start(Places[1], env, bed, 1, cancel);
        LinkedBenchCluster[] both = [stockholm, frankfurt];
        foreach (var side in both) await side.DisableSiblings(Bucket, cancel);

        // Warm up first, so that JIT compilation does not penalize the first measurement.
        await Link();
        await Task.WhenAll(both.Select(side => side.Drive(AtRate(Math.Max(env.WarmUp, env.LongSeconds), "--no-load", "false"), cancel)));
        await Level();
        var isLinked = true;
        for (var turn = 0; turn < Turns; turn++)
        {
            foreach (var next in (bool[])[turn % 2 == 1, turn % 2 == 0])
            {
                if (next && !isLinked) await Link("--force");
                else if (!next) await Tool("remove", frankfurt.Name);
                isLinked = next;
                foreach (var sample in await Task.WhenAll(both.Select(side => side.Measure(Requests(side.Name, next), AtRate(env.LongSeconds), cancel))))
                    yield return sample;
            }
        }

        await Link("--force");
        yield return await Look(env, both, cancel);
        yield return await Lose(env, stockholm, frankfurt, cancel);

        // Each key is written once.
        await frankfurt.Drive(
            ["--bucket", Late, "--keys", $"{env.Hints}", "--value-bytes", $"{LateBytes}", "--mix", "get", "--seconds", "1", "--warm-up", "0"], cancel);
        var (before, watch) = (Carried(), Stopwatch.StartNew());
        for (var node = 0; node < LinkedBenchCluster.Nodes; node++) stockholm.Fleet.Start(node);
        await stockholm.Fleet.WhenConnected(LinkedBenchCluster.Nodes, cancel);
        var connected = watch.Elapsed;
        await Level();
        var (took, carried) = (watch.Elapsed, Carried() - before);
        int? there = null;
        await stockholm.Fleet.Until(
            async () => (there = await stockholm.Count(Late, cancel)) is not null, $"{stockholm.Name} could not be listed", cancel);
        if (there != env.Hints) throw new BenchException($"Only {there} of {env.Hints} keys are in {stockholm.Name} although the link reports no backlog.");
        yield return new Sample(
            Back, ("keys", env.Hints), ("seconds_until_connected", Math.Round(connected.TotalSeconds, 1)), ("seconds_until_level", Math.Round(took.TotalSeconds, 1)),
            ("mib_carried", carried >> 20), (Times, Math.Round(carried / ((double)env.Hints * LateBytes), 2)));

        async Task Link(params string[] more)
        {
            await Tool(["add", frankfurt.Name, frankfurt.Fleet.UrlOf(0), .. more]);
            await Level();
        }

        Task Level() => stockholm.Fleet.Until(
            async () => await stockholm.HasReplicatedAll(cancel) && await frankfurt.HasReplicatedAll(cancel), "one place lacked something of the other's", cancel, MaxWait);

        async Task Tool(params string[] what)
        {
            string[] command = [env.Host, env.Programs.Tool, "link", .. what, "--url", stockholm.Fleet.UrlOf(0), "--json"];
            await using var tool = ChildProcess.Start("link", env, bed.Command(null, command));
            await tool.Line(static line => line.StartsWith('{'), TimeSpan.FromMinutes(2), cancel);
        }

        long Carried() => Ways.Sum(way => bed.Switch.Bytes(way.From, way.To));
    }

    private static IEnumerable<(int From, int To)> Ways =>
        from one in Enumerable.Range(0, (Places.Count * LinkedBenchCluster.NamespaceCount) + 1)
        from other in Enumerable.Range(0, (Places.Count * LinkedBenchCluster.NamespaceCount) + 1)
        where PlaceOf(one) != PlaceOf(other)
        select (one, other);

    private static int PlaceOf(int port) => port / LinkedBenchCluster.NamespaceCount % Places.Count;

    private static string[] AtRate(int seconds, params string[] more) =>
    [
        "--bucket", Bucket, "--rate", $"{PerSecond}", "--seconds", $"{seconds}", "--warm-up", $"{Math.Max(3, seconds / 4)}",
        .. more.Length == 0 ? ["--no-load", "true"] : more,
    ];

    // Measures, under load, the time from a write's acknowledgement until the other cluster returns it.
    private static async Task<Sample> Look(BenchEnvironment env, LinkedBenchCluster[] both, CancellationToken cancel)
    {
        var took = new LatencyHistogram();
        var others = Task.WhenAll(both.Select(side => side.Drive(AtRate(env.LongSeconds), cancel)));
        for (var i = 0; !others.IsCompleted; i++)
        {
            var (path, node) = ($"/buckets/{Bucket}/keys/look{i}", i / both.Length % LinkedBenchCluster.Nodes);
            var (here, there) = (both[i % both.Length], both[(i + 1) % both.Length]);
            using var value = new StringContent($"{i}");
            using var put = await here.Http.PutAsync(new Uri(here.Fleet.UrlOf(node) + path), value, cancel);
            put.EnsureSuccessStatusCode();
            var began = Stopwatch.GetTimestamp();
            while (!await IsShown(there, there.Fleet.UrlOf(node) + path))
            {
                if (Stopwatch.GetElapsedTime(began) > Detection) throw new BenchException($"{there.Name} has not returned a replicated write after {Detection.TotalSeconds} seconds.");
                await Task.Delay(LookEvery, cancel);
            }

            took.Record(Stopwatch.GetElapsedTime(began));
            await Task.Delay(Pause, cancel);
        }

        await others;
        return new Sample(
            Shown, ("looks", took.Count), ("shown_p50_ms", took.Percentile(0.5).TotalMilliseconds), ("shown_p99_ms", took.Percentile(0.99).TotalMilliseconds),
            (ShownMax, took.Max.TotalMilliseconds));

        async Task<bool> IsShown(LinkedBenchCluster at, string url)
        {
            using var get = await at.Http.GetAsync(new Uri(url), cancel);
            return get.IsSuccessStatusCode;
        }
    }

    // Measures client failover to the other cluster when all local nodes are killed.
    private static async Task<Sample> Lose(BenchEnvironment env, LinkedBenchCluster lost, LinkedBenchCluster other, CancellationToken cancel)
    {
        var before = env.LongSeconds / 2;
        var report = await lost.Drive(AtRate(
            before + (int)Detection.TotalSeconds + before, "--no-load", "true", "--mix", "f", "--fallback", other.Fleet.Contacts,
            "--apart", $"{before - 1}:{before + Detection.TotalSeconds}"), cancel, Kill);
        other.Fleet.CheckAlive();
        var apart = report.Apart!;
        return Sample.Of("linked, clients of a place that is lost", report).With(
            ("pause_ms", apart.LongestPauseMs), ("late_max_ms", apart.All?.MaxMs ?? 0), ("late_errors", apart.Errors.Values.Sum()));

        async Task Kill()
        {
            await Task.Delay(TimeSpan.FromSeconds(before), cancel);
            await Task.WhenAll(Enumerable.Range(0, LinkedBenchCluster.Nodes).Select(lost.Fleet.Kill));
        }
    }
}
