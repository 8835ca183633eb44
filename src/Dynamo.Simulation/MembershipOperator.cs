using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Simulates operators who change the membership during a run, each time through a random node.</summary>
/// <remarks>
/// They avoid mistakes that no cluster survives: a node is taken out only if there are at least five members, a dead
/// node is only removed or replaced, and a leaving node runs until a member reports that its handoff is complete.
/// </remarks>
internal sealed class MembershipOperator(Simulator simulator, Func<SimulatedNode, bool> mayDamage)
{
    /// <summary>The number of members below which no node is taken out.</summary>
    public const int MinMembers = 4;

    private const int MinServing = 2, MinAfterLeaving = 3;
    private readonly Prng _random = new(simulator.Environment.Seed ^ 0xAD319);
    private readonly SortedSet<NodeId> _departing = [];
    private int _pending;

    /// <summary>Whether every pending leave, removal and replacement has completed.</summary>
    public bool IsIdle => _pending == 0;

    /// <summary>Requests a membership change of the given kind, which may be skipped or rejected.</summary>
    public void Change(FaultKind kind)
    {
        switch (kind)
        {
            case FaultKind.Join when AddNode() is { } joiner:
                var member = new RingMember(joiner.Name, 1 + _random.Below(3));
                Commit(RandomMember(), origin => new MembershipChange.Join(member, origin), force: false);
                break;
            case FaultKind.Leave when ChooseVictim() is { } leaving:
                if (!Commit(RandomMember(), origin => new MembershipChange.Leave(leaving.Name, origin), force: false)) break;
                _departing.Add(leaving.Name);
                _pending++;
                WaitUntilLeft(leaving, origin => new MembershipChange.Leave(leaving.Name, origin));
                break;
            case FaultKind.Remove when ChooseVictim() is { } dead && mayDamage(dead):
                FailPermanently(dead);
                RetryRemoval(dead, null);
                break;
            case FaultKind.Replace when ChooseVictim() is { } dead && mayDamage(dead) && AddNode() is { } successor:
                FailPermanently(dead);
                RetryRemoval(dead, successor);
                break;
            case FaultKind.JoinSeveral:
                JoinSeveral();
                break;
            case FaultKind.LeaveSeveral:
                LeaveSeveral();
                break;
            case FaultKind.Weigh when StableMembers() is { Count: > 0 } stable:
                var node = stable[_random.Below(stable.Count)];
                var weight = 1 + _random.Below(4);
                Commit(RandomMember(), origin => new MembershipChange.Weigh(node, weight, origin), force: false);
                break;
        }
    }

    /// <summary>Attempts to add two or three nodes in one commit.</summary>
    public bool JoinSeveral()
    {
        var spare = simulator.Environment.Nodes + simulator.Environment.Newcomers - simulator.Nodes.Count;
        if (spare < 2) return false;
        var joining = Enumerable.Range(0, Math.Min(spare, 2 + _random.Below(2))).Select(_ => simulator.AddNode().Name);
        return CommitAll([.. joining], static (node, origin) => new MembershipChange.Join(new(node), origin));
    }

    /// <summary>Attempts to let two or three members leave in one commit, after which at least three remain.</summary>
    public bool LeaveSeveral()
    {
        var serving = StableMembers().Intersect(simulator.Serving.Select(static node => node.Name)).ToList();
        var count = Math.Min(serving.Count - MinAfterLeaving, 2 + _random.Below(2));
        NodeId[] leaving = [.. serving.OrderBy(_ => _random.Next()).Take(count)];
        if (count < 2 || !CommitAll(leaving, Leave)) return false;
        _departing.UnionWith(leaving);
        _pending += count;
        foreach (var node in leaving) WaitUntilLeft(simulator.NodeOf(node), origin => Leave(node, origin));
        return true;

        static MembershipChange Leave(NodeId node, ChangeOrigin origin) => new MembershipChange.Leave(node, origin);
    }

    /// <summary>Returns whether a node is being taken out of the cluster, or has been.</summary>
    public bool IsDeparting(SimulatedNode node) => _departing.Contains(node.Name);

    /// <summary>Picks a running member to replace, or returns null if none can be spared.</summary>
    public SimulatedNode? ChooseRunningMember()
    {
        if (simulator.Nodes.Count >= simulator.Environment.Nodes + simulator.Environment.Newcomers || ChooseVictim() is not { Machine: not null } victim)
            return null;
        _departing.Add(victim.Name);
        return victim;
    }

    /// <summary>Replaces a running member once another node can reach it, and stops it after its handoff.</summary>
    public void ReplaceRunningMember(SimulatedNode old)
    {
        if (AddNode() is not { } successor) return;
        _pending++;
        TryReplace();

        void TryReplace()
        {
            if (RandomMember() is { } at && at != old && CanReach(at, old) && Commit(at, Change, force: false)) WaitUntilLeft(old, Change);
            else simulator.After(Second / 20, TryReplace);
        }

        MembershipChange Change(ChangeOrigin origin) => new MembershipChange.Replace(old.Name, successor.Name, origin);
    }

    private SimulatedNode? AddNode() =>
        simulator.Nodes.Count < simulator.Environment.Nodes + simulator.Environment.Newcomers ? simulator.AddNode() : null;

    // The nodes that every running process considers members, and that are not scheduled to depart.
    private List<NodeId> StableMembers()
    {
        IEnumerable<NodeId>? stable = null;
        foreach (var node in simulator.Members)
        {
            if (node.Machine is not { } machine) continue;
            var ownView = machine.Membership.History.Fold().Current.Ring.Members.Select(static member => member.Node);
            stable = stable is null ? ownView : stable.Intersect(ownView);
        }

        return [.. (stable ?? []).Where(node => !_departing.Contains(node))];
    }

    private SimulatedNode? ChooseVictim()
    {
        var stable = StableMembers();
        if (stable.Count <= MinMembers) return null;
        var victim = simulator.NodeOf(stable[_random.Below(stable.Count)]);
        // Keep some nodes serving: joining nodes wait for them, so otherwise no node could accept requests.
        var serving = simulator.Serving.Count(node => node != victim && !_departing.Contains(node.Name));
        return serving < MinServing ? null : victim;
    }

    private SimulatedNode? RandomMember()
    {
        var candidates = simulator.ClientTargets;
        return candidates.Count == 0 ? null : candidates[_random.Below(candidates.Count)];
    }

    private bool Commit(SimulatedNode? at, Func<ChangeOrigin, MembershipChange> change, bool force)
    {
        if (at?.Machine is null || at.PausedUntil > simulator.Now) return false;
        var description = "";
        var error = simulator.Change(at, now => Capture(change(new ChangeOrigin(at.Name, "simulated", now))), force);
        if (simulator.Trace.Tells)
            simulator.Log(at.Name.Name, error is null ? $"commits: {description}" : $"rejects: {error}");
        return error is null;

        MembershipChange Capture(MembershipChange change)
        {
            description = change.ToString();
            return change;
        }
    }

    private bool CommitAll(NodeId[] nodes, Func<NodeId, ChangeOrigin, MembershipChange> change)
    {
        if (RandomMember() is not { Machine: not null } at || at.PausedUntil > simulator.Now) return false;
        MembershipChange[] changes = [];
        var error = simulator.ChangeAll(
            at, now => changes = [.. nodes.Select(node => change(node, new(at.Name, "simulated", now)))], force: false);
        var result = error is null ? $"commits: {string.Join("; ", changes.AsEnumerable())}" : $"rejects: {error}";
        simulator.Log(at.Name.Name, result);
        return error is null;
    }

    private void FailPermanently(SimulatedNode dead)
    {
        if (simulator.Trace.Tells) simulator.Log(dead.Name.Name, "fails permanently and loses its disk");
        _departing.Add(dead.Name);
        _pending++;
        simulator.FailPermanently(dead);
    }

    // After a delay, requests the removal through random nodes until it takes effect.
    private void RetryRemoval(SimulatedNode dead, SimulatedNode? successor) => simulator.After(_random.Jitter(3 * Second), () =>
    {
        var at = RandomMember();
        if (at is not null && IsMember(at, dead.Name))
            Commit(
                at,
                origin => successor is null
                    ? new MembershipChange.Remove(dead.Name, origin)
                    : new MembershipChange.Replace(dead.Name, successor.Name, origin),
                force: true);
        List<SimulatedNode> up = [.. simulator.ClientTargets.Where(static node => node.Machine is not null)];
        // Until a ring without the node has settled, the commit can be lost with the nodes that know of it.
        if (up.Exists(node => node.Machine!.Membership.HasDeparted(dead.Name))) _pending--;
        else RetryRemoval(dead, successor);
    });

    private void WaitUntilLeft(SimulatedNode leaving, Func<ChangeOrigin, MembershipChange> change) => simulator.After(_random.Jitter(Second), () =>
    {
        if (!simulator.Members.Any(node => node.Machine?.Membership.HasDeparted(leaving.Name) == true))
        {
            // The commit may have been lost with the only node that knew of it.
            List<SimulatedNode> up = [.. simulator.ClientTargets.Where(static node => node.Machine is not null)];
            if (up.Count > 0 && up.TrueForAll(node => IsMember(node, leaving.Name)) && RandomMember() is { } at && CanReach(at, leaving))
                Commit(at, change, force: false);
            WaitUntilLeft(leaving, change);
            return;
        }

        if (simulator.Trace.Tells) simulator.Log(leaving.Name.Name, "has left, and is stopped");
        simulator.Kill(leaving);
        leaving.IsGone = true;
        _pending--;
    });

    private static bool IsMember(SimulatedNode at, NodeId node) =>
        at.Machine?.Membership.History.Fold().Current.Ring.IndexOf(node) >= 0;

    // A member is treated as dead if the node that commits its replacement cannot reach it.
    private static bool CanReach(SimulatedNode at, SimulatedNode other) =>
        at.Machine?.View is { } view && view.Ring.IndexOf(other.Name) is >= 0 and var index && view.IsReachable(index);
}
