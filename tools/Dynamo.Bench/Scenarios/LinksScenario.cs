using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Chaos.Beds;

namespace Dynamo.Bench.Scenarios;

/// <summary>
/// Reproduces Table 2 of the paper with network latency: client-driven coordination versus requests sent to any node,
/// as through a load balancer. Source: DeCandia et al., Dynamo (SOSP 2007), section 6.4.
/// </summary>
/// <remarks>
/// Every node and the client have their own network namespaces.
/// Each packet is delayed once, by one millisecond:
/// <code>
///   get    client-driven   client -> owners -> client                               2 links   2 ms
///          server-driven   client -> any node -> owners -> node -> client           4         4
///   put    client-driven   client -> owner -> owners -> owner -> client             4         4
///          server-driven   likewise where the node owns the key (3 of 5 times)      4
///                          client -> node -> owner -> owners and back               6         4.8 on average
/// </code>
/// The rate is low, so that latency dominates rather than CPU. Both modes run concurrently on the same nodes,
/// with separate keys, so that machine noise affects them equally.
/// </remarks>
internal static class LinksScenario
{
    /// <summary>The samples' names.</summary>
    public const string Client = "links client-driven", Server = "links server-driven";

    private const int Nodes = RateScenarios.Nodes, PerSecond = 100, Connections = 21;

    // Namespace names include the process ID, because runs may be concurrent.
    private const string Prefix = "dynbench";
    internal static readonly string OwnPrefix = string.Create(CultureInfo.InvariantCulture, $"{Prefix}{Environment.ProcessId}-");
    private static readonly PacketConditions Link = new(0, TimeSpan.FromMilliseconds(1), TimeSpan.Zero);

    /// <summary>Returns the reason why namespaces cannot be created, or null if they can.</summary>
    public static string? SkipReason()
    {
        Leftovers.RemoveNamespaces(IsLeftover);
        using var bed = NamespaceTestbed.TryMake(OwnPrefix, 1, 1, out var reason);
        return bed is null ? $"simulated latency needs network namespaces, which usually require root on Linux: {reason}" : null;
    }

    public static async IAsyncEnumerable<Sample> Round(BenchEnvironment env, [EnumeratorCancellation] CancellationToken cancel)
    {
        using var bed = NamespaceTestbed.TryMake(OwnPrefix, Nodes, 1, out var reason) ?? throw new BenchException(reason);
        bed.Switch.SetAll(Link);
        await using var fleet = await NodeFleet.Start(env, Nodes, "sqlite", cancel, bed: bed);
        yield return new Sample("links", ("round_trip_ms", await RoundTrip(bed, cancel)));
        var samples = await Task.WhenAll(
            Measure(Client, "--bucket", "client-driven", "--coordinate-gets", "true"),
            Measure(Server, "--bucket", "server-driven", "--routing", "AnyNode"));
        fleet.CheckAlive();
        foreach (var sample in samples) yield return sample;

        async Task<Sample> Measure(string name, params string[] options) => Sample.Of(name, await Load.Run(
            env, [.. OurScenarios.Client(fleet), "--host", bed.ClientHost],
            [.. RateScenarios.AtRate(env, PerSecond, times: 2), .. options], cancel, bed: bed, log: name));
    }

    /// <summary>Returns whether a namespace was left behind by a run that has exited.</summary>
    internal static bool IsLeftover(string name)
    {
        if (!name.StartsWith(Prefix, StringComparison.Ordinal) || name.IndexOf('-', StringComparison.Ordinal) is not (var end and > 0)) return false;
        if (!int.TryParse(name.AsSpan(Prefix.Length, end - Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var process))
            return false;
        // This run has no namespaces yet, so one with its process ID belongs to an earlier process.
        return process == Environment.ProcessId || !Directory.Exists(string.Create(CultureInfo.InvariantCulture, $"/proc/{process}"));
    }

    // Returns the median TCP connect time, which is one round trip that the kernel completes without the server
    // process.
    private static async Task<double> RoundTrip(NamespaceTestbed bed, CancellationToken cancel)
    {
        List<double> took = [];
        for (var i = 0; i < Connections; i++)
        {
            using var socket = bed.ClientSocket();
            var began = Stopwatch.GetTimestamp();
            await socket.ConnectAsync(IPAddress.Parse(bed.Host(i % Nodes)), bed.HttpPort(i % Nodes), cancel);
            took.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }

        return Math.Round(Spread.Of(took)!.Value.Median, 3);
    }
}
