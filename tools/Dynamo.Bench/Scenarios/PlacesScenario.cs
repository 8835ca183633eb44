using System.Globalization;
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

    // Namespace names include the process ID, because runs may be concurrent.
    private const string Prefix = "dynbench";
    private static readonly string OwnPrefix =
        string.Create(CultureInfo.InvariantCulture, $"{Prefix}{Environment.ProcessId}-");

    /// <summary>Returns the reason why namespaces cannot be created, or null if they can.</summary>
    public static string? SkipReason()
    {
        Leftovers.RemoveNamespaces(IsLeftover);
        using var bed = NamespaceTestbed.TryMake(OwnPrefix, 1, 1, out var reason);
        return bed is null
            ? $"simulated latency needs network namespaces, which usually require root on Linux: {reason}"
            : null;
    }

    /// <summary>Measures latency with quorums of 1 and 2 from each zone, over HTTP and the client library.</summary>
    public static async IAsyncEnumerable<Sample> Latency(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        using var bed = NamespaceTestbed.TryMake(OwnPrefix, Nodes, 1, out var reason)
            ?? throw new BenchException(reason);
        Join(bed, 0);
        await using var fleet = await NodeFleet.Start(
            env, Nodes, "sqlite", cancel, bed: bed, zoneOf: static node => $"zone {ZoneOf(node) + 1}");
        using var http = new HttpCalls([], cancel, handler: bed.HttpHandler());
        foreach (var quorum in (int[])[1, 2])
            await fleet.SetBucketProperties($"of{quorum}", $$"""{"r":{{quorum}},"w":{{quorum}}}""", cancel);

        for (var zone = 0; zone < Zones; zone++)
        {
            Join(bed, zone);
            var urls = UrlsOf(fleet, zone);
            foreach (var quorum in (int[])[1, 2])
            {
                var name = $"zone {zone + 1}, r={quorum} w={quorum}";
                string[] client =
                [
                    .. Load.ClientOf(fleet), "--host", bed.ClientHost, "--bucket", $"of{quorum}", "--keys", "1000",
                    "--rate", $"{PerSecond}", "--warm-up", $"{WarmUp}",
                ];
                var report = await Load.Run(env, bed, client, cancel);
                yield return Sample.Of($"{name}, client", report);
                var load = new PacedHttp(http, urls, $"?r={quorum}&w={quorum}");
                await load.Run("", PerSecond, TimeSpan.FromSeconds(env.Seconds), cancel);
                yield return await load.Run($"{name}, http", PerSecond, TimeSpan.FromSeconds(env.Seconds), cancel);
                fleet.CheckAlive();
            }
        }
    }

    /// <summary>Returns whether a namespace was left behind by a run that has exited.</summary>
    internal static bool IsLeftover(string name)
    {
        if (!name.StartsWith(Prefix, StringComparison.Ordinal)
            || name.IndexOf('-', StringComparison.Ordinal) is not (var end and > 0)) return false;
        var digits = name.AsSpan(Prefix.Length, end - Prefix.Length);
        if (!int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var process)) return false;
        // This run has no namespaces yet, so one with its process ID belongs to an earlier process.
        return process == Environment.ProcessId
            || !Directory.Exists(string.Create(CultureInfo.InvariantCulture, $"/proc/{process}"));
    }

    // The clients' namespace follows the nodes' and is placed in one of the zones.
    private static void Join(NamespaceTestbed bed, int clients)
    {
        for (var from = 0; from <= Nodes; from++)
            for (var to = 0; to <= Nodes; to++)
                bed.Switch.Set(from, to, Zone(from) == Zone(to) ? PacketConditions.Good : Far);

        int Zone(int port) => port == Nodes ? clients : ZoneOf(port);
    }

    private static int ZoneOf(int node) => node / (Nodes / Zones);

    private static IEnumerable<int> NodesOf(int zone) => Enumerable.Range(0, Nodes).Where(node => ZoneOf(node) == zone);

    private static string[] UrlsOf(NodeFleet fleet, int zone) => [.. NodesOf(zone).Select(fleet.UrlOf)];
}
