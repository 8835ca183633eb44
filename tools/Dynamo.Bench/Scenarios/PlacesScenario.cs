using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Loads;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Beds;

namespace Dynamo.Bench.Scenarios;

/// <summary>
/// Measures a multi-data-center cluster (section 4.6 of the paper): three zones of two nodes each, with a one-way
/// latency of 40 ms between zones.
/// </summary>
internal static class PlacesScenario
{
    private const int Nodes = 6, Zones = 3, PerSecond = 50, WarmUp = 10;
    private static readonly PacketConditions Far = new(0, TimeSpan.FromMilliseconds(40), TimeSpan.Zero);
    private static readonly PacketConditions Bad = new(0.01, TimeSpan.FromMilliseconds(30), TimeSpan.FromMilliseconds(20));

    /// <summary>Measures latency with quorums of 1 and 2 from each zone, over HTTP and the client library.</summary>
    public static async IAsyncEnumerable<Sample> Latency(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        using var bed = Make();
        await using var fleet = await Start(env, bed, cancel);
        using var http = new HttpCalls([], cancel, handler: bed.HttpHandler());
        foreach (var quorum in (int[])[1, 2])
            await fleet.SetBucketProperties($"of{quorum}", $$"""{"r":{{quorum}},"w":{{quorum}}}""", cancel);

        for (var zone = 0; zone < Zones; zone++)
        {
            Join(bed, Far, zone);
            var urls = UrlsOf(fleet, zone);
            foreach (var quorum in (int[])[1, 2])
            {
                var name = $"zone {zone + 1}, r={quorum} w={quorum}";
                var report = await Load.Run(
                    env, [.. OurScenarios.Client(fleet), "--host", bed.ClientHost],
                    ["--bucket", $"of{quorum}", "--keys", "1000", "--rate", $"{PerSecond}", "--warm-up", $"{WarmUp}"], cancel, bed: bed);
                yield return Sample.Of($"{name}, client", report);
                var load = new PacedHttp(http, urls, $"?r={quorum}&w={quorum}");
                await load.Run("", PerSecond, TimeSpan.FromSeconds(env.Seconds), cancel);
                yield return await load.Run($"{name}, http", PerSecond, TimeSpan.FromSeconds(env.Seconds), cancel);
                fleet.CheckAlive();
            }
        }
    }

    /// <summary>Counts the failure detector's false positives under jitter and packet loss.</summary>
    public static async IAsyncEnumerable<Sample> FalseSuspicions(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        using var bed = Make();
        await using var fleet = await Start(env, bed, cancel);
        Join(bed, Bad, 0);
        using var http = new HttpCalls([], cancel, handler: bed.HttpHandler());
        var (before, load) = (Unreachable(env), new PacedHttp(http, UrlsOf(fleet, 0)));
        var sample = await load.Run(
            "places with losses", PerSecond, TimeSpan.FromSeconds(env.LongSeconds * 10), cancel);
        fleet.CheckAlive();
        yield return sample.With(("called_unreachable", Unreachable(env) - before));
    }

    /// <summary>Writes on both sides of a temporary zone partition and counts lost writes.</summary>
    public static async IAsyncEnumerable<Sample> Cut(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        const int away = Zones - 1;
        using var bed = Make();
        await using var fleet = await Start(env, bed, cancel);
        using var outside = new HttpCalls([], cancel, handler: bed.HttpHandler());
        using var inside = new HttpCalls([], cancel, handler: bed.HttpHandler(away * (Nodes / Zones)));
        var (others, those) = (new PacedHttp(outside, UrlsOf(fleet, 0)), new PacedHttp(inside, UrlsOf(fleet, away)));
        var length = TimeSpan.FromSeconds(env.LongSeconds);
        await Task.WhenAll(others.Run("", PerSecond, length / 4, cancel), those.Run("", PerSecond, length / 4, cancel));
        var running = Task.WhenAll(
            others.Run("others while a zone is cut off", PerSecond, length, cancel),
            those.Run("the zone that is cut off", PerSecond, length, cancel));
        await Task.Delay(length / 4, cancel);
        for (var node = 0; node <= Nodes; node++)
            foreach (var cut in NodesOf(away).Where(cut => ZoneOf(node) != away))
            {
                bed.Switch.Set(node, cut, PacketConditions.Cut);
                bed.Switch.Set(cut, node, PacketConditions.Cut);
            }

        await Task.Delay(length / 2, cancel);
        Join(bed, Far, 0);
        var samples = await running;
        await fleet.WhenConnected(Nodes, cancel);
        await fleet.Until(async () => await fleet.Stats(cancel) is { InFlight: 0 }, "hints are still pending", cancel);
        fleet.CheckAlive();
        foreach (var (sample, load) in samples.Zip([others, those]))
            yield return sample.With(
                ("written", load.Written.Count), ("lost", await load.Lost(outside, fleet.UrlOf(Nodes / Zones))));
    }

    private static NamespaceTestbed Make() =>
        NamespaceTestbed.TryMake(LinksScenario.OwnPrefix, Nodes, 1, out var reason) ?? throw new BenchException(reason);

    private static async Task<NodeFleet> Start(BenchEnvironment env, NamespaceTestbed bed, CancellationToken cancel)
    {
        Join(bed, Far, 0);
        return await NodeFleet.Start(env, Nodes, "sqlite", cancel, bed: bed, zoneOf: static node => $"zone {ZoneOf(node) + 1}");
    }

    // The clients' namespace follows the nodes' and is placed in one of the zones.
    private static void Join(NamespaceTestbed bed, PacketConditions line, int clients)
    {
        for (var from = 0; from <= Nodes; from++)
            for (var to = 0; to <= Nodes; to++) bed.Switch.Set(from, to, Zone(from) == Zone(to) ? PacketConditions.Good : line);

        int Zone(int port) => port == Nodes ? clients : ZoneOf(port);
    }

    private static int ZoneOf(int node) => node / (Nodes / Zones);

    private static IEnumerable<int> NodesOf(int zone) => Enumerable.Range(0, Nodes).Where(node => ZoneOf(node) == zone);

    private static string[] UrlsOf(NodeFleet fleet, int zone) => [.. NodesOf(zone).Select(fleet.UrlOf)];

    private static int Unreachable(BenchEnvironment env) => Enumerable.Range(0, Nodes).Sum(node =>
    {
        using var log = new StreamReader(new FileStream(
            Path.Combine(env.Logs, $"{Testbed.NameOf(node)}.log"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return log.ReadToEnd().Split("event=node_unreachable").Length - 1;
    });
}
