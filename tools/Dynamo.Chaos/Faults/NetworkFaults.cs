using Dynamo.Chaos.Beds;

namespace Dynamo.Chaos.Faults;

/// <summary>Partitions some nodes from the others. Clients can still reach every node.</summary>
internal sealed class CutFault(IReadOnlyList<int> nodes, bool bothWays) : Fault
{
    private int[] _silenced = [];

    public override string Description => bothWays ? $"{Names(nodes)} cut from the others" : $"{Names(nodes)} receives packets but cannot send any";

    public override IReadOnlyList<int> Silenced => _silenced;

    public override IReadOnlyList<int> Apart => nodes;

    public override Task Begin(Fleet fleet, CancellationToken cancel)
    {
        // A side smaller than a quorum cannot serve requests, and neither can a node that cannot send.
        int[] others = [.. fleet.ClusterOf(nodes[0]).Except(nodes)];
        _silenced = [.. bothWays && nodes.Count >= Fleet.Quorum ? [] : nodes, .. others.Length >= Fleet.Quorum ? [] : others];
        foreach (var node in nodes)
        {
            for (var other = 0; other < fleet.Count; other++)
            {
                if (nodes.Contains(other)) continue;
                fleet.Testbed.Switch!.Set(node, other, PacketConditions.Cut);
                if (bothWays) fleet.Testbed.Switch!.Set(other, node, PacketConditions.Cut);
            }
        }

        return Task.CompletedTask;
    }

    public override Task End(Fleet fleet, CancellationToken cancel)
    {
        fleet.Testbed.Switch!.HealAll();
        return Task.CompletedTask;
    }
}

/// <summary>An administrator pauses the link between two clusters, on both sides.</summary>
internal sealed class LinkPauseFault : Fault
{
    public override string Description => "the link is paused";

    public override Task Begin(Fleet fleet, CancellationToken cancel) => FleetLink.Pause(fleet, isPaused: true, cancel);

    public override Task End(Fleet fleet, CancellationToken cancel) => FleetLink.Pause(fleet, isPaused: false, cancel);
}

/// <summary>Drops or delays packets between some nodes and all others. Client traffic is unaffected.</summary>
internal sealed class SlowFault(IReadOnlyList<int> nodes, double loss, int delay, int jitter) : Fault
{
    public override string Description => loss > 0
        ? $"{loss:P0} of the packets of {Names(nodes)} lost"
        : $"packets of {Names(nodes)} delayed by {delay} to {delay + jitter} ms";

    public override Task Begin(Fleet fleet, CancellationToken cancel)
    {
        var conditions = new PacketConditions(loss, TimeSpan.FromMilliseconds(delay), TimeSpan.FromMilliseconds(jitter));
        foreach (var node in nodes)
        {
            for (var other = 0; other < fleet.Count; other++)
            {
                if (other == node) continue;
                fleet.Testbed.Switch!.Set(node, other, conditions);
                fleet.Testbed.Switch!.Set(other, node, conditions);
            }
        }

        return Task.CompletedTask;
    }

    public override Task End(Fleet fleet, CancellationToken cancel)
    {
        fleet.Testbed.Switch!.HealAll();
        return Task.CompletedTask;
    }
}
