using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>An operator who builds a run's cluster from fewer initial members, before the faults begin.</summary>
/// <remarks>
/// The cluster starts as one node, or as three of which two are then replaced. Either way, the first node's bootstrap
/// configuration lists none of its peers, and the <see cref="FaultInjector"/> later replaces its disk.
/// </remarks>
internal sealed class ClusterGrowth
{
    private readonly Prng _random;

    public ClusterGrowth(SimulationEnvironment environment)
    {
        _random = new Prng(environment.Seed ^ 0x6207);
        IsDue = environment is { Nodes: >= 3, Profile.Name: FaultProfile.Churn or FaultProfile.Consistent }
            && _random.Chance(0.25);
        InitialMembers = !IsDue ? environment.Nodes : _random.Chance(0.6) ? 1 : 3;
    }

    /// <summary>Whether this run's cluster is grown.</summary>
    public bool IsDue { get; }

    public int InitialMembers { get; }

    /// <summary>The number of additional nodes that replace initial members.</summary>
    public int Replacements => IsDue ? InitialMembers - 1 : 0;

    /// <summary>Returns the microseconds from the start of the faults until the first node loses its disk.</summary>
    public long DiskLifetime() => _random.Jitter(4 * Second);

    /// <summary>Joins and replaces the nodes. Returns the liveness violation, or null.</summary>
    public string? Run(Simulator simulator) => IsDue ? simulator.Network.WithoutFaults(() => Grow(simulator)) : null;

    private string? Grow(Simulator simulator)
    {
        var first = simulator.Nodes[0];
        foreach (var node in simulator.Nodes.Skip(InitialMembers))
            if (!Commit(origin => new MembershipChange.Join(new RingMember(node.Name), origin))) return Stuck();

        foreach (var old in simulator.Nodes.Skip(1).Take(Replacements).ToList())
        {
            if (!AwaitRing()) return Stuck();
            simulator.FailPermanently(old);
            var successor = simulator.AddNode();
            if (!Commit(origin => new MembershipChange.Replace(old.Name, successor.Name, origin))) return Stuck();
        }

        if (!AwaitRing()) return Stuck();
        simulator.Log("", $"the cluster has grown from {InitialMembers} initial members");

        // As 'dynamo status' advises. The setting takes effect at the next start.
        if (InitialMembers == 1) first.Contacts = [.. simulator.Nodes.Select(static node => node.Name)];
        return null;

        bool Commit(Func<ChangeOrigin, MembershipChange> change) => simulator.Poll(() => simulator.Change(
            first, now => change(new ChangeOrigin(first.Name, "simulated", now)), force: true) is null);

        bool AwaitRing() => simulator.Poll(
            () => simulator.HasOneRing, () => -first.Machine!.Membership.State.Settled.Number);

        string Stuck() => $"The cluster cannot be grown: {simulator.DescribeRings()}.";
    }
}
