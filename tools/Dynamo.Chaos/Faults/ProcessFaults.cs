using System.Globalization;
using Dynamo.Core;

namespace Dynamo.Chaos.Faults;

/// <summary>Kills nodes with SIGKILL and restarts them on healing.</summary>
internal sealed class KillFault(IReadOnlyList<int> nodes) : Fault
{
    public override string Description => $"kill -9 of {Names(nodes)}";

    public override IReadOnlyList<int> Silenced => nodes;

    public override Task Begin(Fleet fleet, CancellationToken cancel) => Task.WhenAll(nodes.Select(fleet.Kill));
}

/// <summary>Pauses a node with SIGSTOP: its sockets stay open, but it does not respond.</summary>
internal sealed class PauseFault(int node, TimeSpan duration) : Fault
{
    private const double ShortestSeconds = 0.6, LongestSeconds = 60;

    public override string Description => string.Create(CultureInfo.InvariantCulture, $"SIGSTOP of {Names([node])} for {duration.TotalSeconds:0.0} s");

    public override IReadOnlyList<int> Silenced => [node];

    public override TimeSpan? Duration => duration;

    /// <summary>Picks a log-uniform duration, with a median of six seconds.</summary>
    public static TimeSpan Draw(Prng random) =>
        TimeSpan.FromSeconds(ShortestSeconds * Math.Pow(LongestSeconds / ShortestSeconds, random.Below(1001) / 1000.0));

    public override Task Begin(Fleet fleet, CancellationToken cancel)
    {
        fleet.Freeze(node);
        return Task.CompletedTask;
    }

    public override Task End(Fleet fleet, CancellationToken cancel)
    {
        fleet.Thaw(node);
        return Task.CompletedTask;
    }
}

/// <summary>Simulates disk loss: kills a node and restarts it with an empty data directory.</summary>
internal sealed class WipeFault(int node) : Fault
{
    public override string Description => $"{Names([node])} killed, and restarted with an empty data directory";

    public override IReadOnlyList<int> Silenced => [node];

    public override bool WipesDisk => true;

    public override async Task Begin(Fleet fleet, CancellationToken cancel)
    {
        await fleet.Kill(node);
        fleet.Disk(node).Wipe();
    }

    // Wiping another disk is safe only after this node has been repaired.
    public override async Task Recover(Fleet fleet, CancellationToken cancel)
    {
        await fleet.Fill(node, cancel);
        // All nodes are queried, because the wiped one reports 0 until it has learned of the consistent types.
        for (var peer = 0; peer < fleet.Count; peer++)
            await Fleet.Until(
                async () => (await fleet.Get(peer, "/stats"))?.GetProperty("consistent_groups_unsettled").GetInt64() == 0,
                $"{Names([peer])} still has unsettled consensus groups", cancel);
    }
}

/// <summary>Stops a node gracefully with SIGTERM and restarts it.</summary>
internal sealed class RestartFault(int node) : Fault
{
    private int _exitCode;

    public override string Description => $"SIGTERM of {Names([node])}";

    public override IReadOnlyList<int> Silenced => [node];

    public override IReadOnlyList<string> Findings =>
        _exitCode == 0 ? [] : [$"{Names([node])} received SIGTERM and exited with code {_exitCode}."];

    public override async Task Begin(Fleet fleet, CancellationToken cancel) => _exitCode = await fleet.Terminate(node);
}
