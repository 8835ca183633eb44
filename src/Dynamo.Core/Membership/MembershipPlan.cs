using System.Collections.Immutable;
using System.Diagnostics;

namespace Dynamo.Core;

/// <summary>What committing the staged changes would do, for an administrator to look at before he does.</summary>
/// <remarks>
/// It is computed by the same rules as the ring after the commit, so nothing else will happen, unless another
/// administrator commits at the same time where this node cannot know of it.
/// Source: Riak's <c>riak-admin cluster plan</c>. The paper (section 4.8.1) has a change take effect when it is issued.
/// </remarks>
public sealed class MembershipPlan
{
    private MembershipPlan(ulong basedOn, RingVersion before, RingTransition transition)
    {
        BasedOn = basedOn;
        Before = before;
        Transition = transition;
    }

    /// <summary>The digest of the history it was made on; it can be committed on no other.</summary>
    public ulong BasedOn { get; }

    /// <summary>The ring it changes.</summary>
    public RingVersion Before { get; }

    /// <summary>The two rings, and who holds what under each, for target_n_val.</summary>
    public RingTransition Transition { get; }

    /// <summary>The changes that would have an effect: all that a commit carries.</summary>
    public ImmutableArray<MembershipChange> Changes { get; private init; }

    /// <summary>Staged changes that make no sense any more, since the history went on after they were staged.</summary>
    public ImmutableArray<IgnoredChange> Ignored { get; private init; }

    /// <summary>Every node of the ring before and after, sorted by name.</summary>
    public ImmutableArray<PlannedNode> Nodes { get; private init; }

    /// <summary>The partitions that get another owner, in ring order.</summary>
    public ImmutableArray<OwnerMove> OwnerMoves { get; private init; }

    /// <summary>Every replica that has to be copied, in ring order.</summary>
    public ImmutableArray<ReplicaMove> ReplicaMoves { get; private init; }

    /// <summary>How much is to be copied in all, as estimated; null when one of the estimates is unknown.</summary>
    public PartitionSize? ToMove { get; private init; }

    /// <summary>What gives way in the placement after the change, gravest first.</summary>
    public ImmutableArray<PlacementViolation> Violations { get; private init; }

    /// <summary>What the administrator should think about first, a sentence each.</summary>
    public ImmutableArray<string> Warnings { get; private init; }

    /// <summary>The plan of what is staged.</summary>
    /// <param name="history">The membership as this node knows it.</param>
    /// <param name="staged">What is staged; a plan of nothing changes nothing.</param>
    /// <param name="sizeOf">Roughly how much one replica of a partition has; null when unknown.</param>
    /// <param name="isReachable">Whether a node answers; asked of those that go. Nothing is said of that when it is null.</param>
    public static MembershipPlan Of(
        MembershipHistory history, StagedChanges staged, Func<PartitionId, PartitionSize?> sizeOf,
        Func<NodeId, bool>? isReachable = null) => OfChanges(history, staged.Changes, sizeOf, isReachable);

    internal static MembershipPlan OfChanges(
        MembershipHistory history, ImmutableArray<MembershipChange> staged, Func<PartitionId, PartitionSize?> sizeOf,
        Func<NodeId, bool>? isReachable)
    {
        var founding = history.Founding;
        var fold = history.Fold();
        var before = fold.Current;
        var roll = new MembershipRoll(founding, before.Members, fold.Leavers) { Link = before.Link };
        var ignored = roll.Apply(staged);
        var changes = staged.RemoveAll(change => ignored.Any(i => ReferenceEquals(i.Change, change)));
        var (ring, violations) = changes.IsEmpty
            ? new PlacedRing(before.Ring, before.Violations)
            : roll.Recipe().Place(before.Ring);
        var transition = new RingTransition(before.Ring, ring, founding.TargetNVal);
        var nodes = PlanTable.Nodes(before.Ring, ring, changes);
        var replicas = PlanTable.ReplicaMoves(transition, changes, sizeOf);
        return new MembershipPlan(history.Digest, before, transition)
        {
            Changes = changes,
            Ignored = ignored,
            Nodes = nodes,
            OwnerMoves = PlanTable.OwnerMoves(before.Ring, ring),
            ReplicaMoves = replicas,
            ToMove = ReplicaMove.SizeOf(replicas),
            Violations = violations,
            Warnings = PlanTable.Warnings(transition, nodes, replicas, changes, ignored, isReachable),
        };
    }

    /// <summary>Makes the commit, or refuses: <paramref name="error"/> is one sentence when it returns false.</summary>
    /// <param name="history">The membership as this node knows it now; it must still be the one planned on.</param>
    /// <param name="lamport">A Lamport time above every commit of the history.</param>
    /// <param name="author">The node at which it is committed.</param>
    /// <param name="commit">The commit; <see cref="MembershipHistory.Add"/> puts it into the history.</param>
    /// <param name="error">Why not; empty when it was made.</param>
    public bool TryCommit(
        MembershipHistory history, ulong lamport, NodeId author, out MembershipCommit commit, out string error)
    {
        commit = null!;
        error = "";
        if (BasedOn != history.Digest)
            error = "The membership has changed since this plan was made; look at a new plan before committing.";
        else if (Changes.IsEmpty)
            error = Ignored.IsEmpty
                ? "Nothing is staged."
                : "None of the staged changes would have an effect any more.";
        else if (lamport <= history.Lamport)
            error = $"The Lamport time {lamport} is not above {history.Lamport}, the highest in the history.";
        // Only what the plan showed to have an effect: in another order the rest might suddenly have one.
        return error.Length == 0
            && MembershipCommit.TryCreate(lamport, author, BasedOn, Changes, out commit, out error);
    }
}

/// <summary>The members while changes are applied to them one by one: the only judge of what a change may do.</summary>
/// <remarks>
/// Folding a history, staging a change and planning a commit all ask it, so what is planned is what will be.
/// </remarks>
internal sealed class MembershipRoll
{
    private readonly Founding _founding;
    private ImmutableSortedDictionary<NodeId, RingMember> _members;
    private readonly SortedSet<NodeId> _leavers;

    // Since the last recipe.
    private ImmutableArray<(NodeId Old, NodeId New)> _replaced = [];
    private bool _sharesChanged;

    /// <summary>Members to begin with.</summary>
    /// <param name="founding">The cluster.</param>
    /// <param name="members">The members of a ring.</param>
    /// <param name="leavers">See <see cref="MembershipFold.Leavers"/>.</param>
    public MembershipRoll(Founding founding, IEnumerable<RingMember> members, IEnumerable<NodeId> leavers)
    {
        _founding = founding;
        _members = members.ToImmutableSortedDictionary(static m => m.Node, static m => m);
        _leavers = [.. leavers];
    }

    /// <summary>The cluster that this one is linked with; null for none.</summary>
    public ClusterLink? Link { get; set; }

    /// <summary>Applies changes in their order; answers those that had no effect.</summary>
    public ImmutableArray<IgnoredChange> Apply(ImmutableArray<MembershipChange> changes)
    {
        var ignored = ImmutableArray.CreateBuilder<IgnoredChange>();
        foreach (var change in changes)
            if (Apply(change) is { Length: > 0 } why) ignored.Add(new IgnoredChange(change, why));
        return ignored.ToImmutable();
    }

    /// <summary>Applies a change, or answers in one sentence why it can have no effect; then nothing changed.</summary>
    public string Apply(MembershipChange change)
    {
        switch (change)
        {
            case MembershipChange.Join { Member: var member }:
                if (_members.ContainsKey(member.Node)) return $"{member.Node} is a member already.";
                if (_members.Count >= _founding.PartitionCount)
                    return $"{_founding.PartitionCount} partitions are not enough for one member more, {member.Node}.";
                _members = _members.Add(member.Node, member);
                _leavers.Remove(member.Node);
                _sharesChanged = true;
                return "";
            case MembershipChange.Leave { Node: var node }:
                if (Drop(node, "leave") is { Length: > 0 } stays) return stays;
                _leavers.Add(node);
                return "";
            case MembershipChange.Remove { Node: var node }:
                // The ring stays as it is; what changes is that nothing more is asked of a node that dies while it leaves.
                return _leavers.Remove(node) ? "" : Drop(node, "be removed");
            case MembershipChange.Replace replace:
                return Replace(replace);
            case MembershipChange.Weigh { Node: var node, Weight: var weight }:
                if (!_members.TryGetValue(node, out var weighed))
                    return $"{node} is not a member, so it cannot get another weight.";
                if (weighed.Weight == weight) return $"{node} has the weight {weight} already.";
                _members = _members.SetItem(node, weighed with { Weight = weight });
                _sharesChanged = true;
                return "";
            case MembershipChange.Link { With: var with }:
                if (with.ClusterId == _founding.ClusterId)
                    return $"{with.Name} was founded with the same configuration as this cluster, so the two cannot be told apart: found one with another name.";
                if (Link is { } linked && linked.Id != with.Id) return $"{with.Name} cannot be linked: the cluster is linked with {linked.Name} already, and can have one link.";
                if (with.Equals(Link)) return $"{with.Name} is linked with this cluster already.";
                Link = with;
                return "";
            case MembershipChange.Unlink { Name: var name }:
                if (Link?.Name != name) return $"{name} is not linked with this cluster.";
                Link = null;
                return "";
            default:
                throw new UnreachableException();
        }
    }

    /// <summary>How the ring of the present members comes out of the one before the changes since the last call.</summary>
    public RingRecipe Recipe()
    {
        var recipe = new RingRecipe(_founding, _members, _replaced, _sharesChanged) { Link = Link };
        (_replaced, _sharesChanged) = ([], false);
        return recipe;
    }

    private string Drop(NodeId node, string verb)
    {
        if (!_members.ContainsKey(node)) return $"{node} is not a member, so it cannot {verb}.";
        if (_members.Count == 1) return $"{node} is the last member, so it cannot {verb}.";
        _members = _members.Remove(node);
        _sharesChanged = true;
        return "";
    }

    private string Replace(MembershipChange.Replace change)
    {
        var (old, by) = (change.Old, change.New);
        if (!_members.TryGetValue(old, out var member)) return $"{old} is not a member, so it cannot be replaced.";
        if (_members.ContainsKey(by)) return $"{by} is a member already, so it cannot replace {old}.";
        _members = _members.Remove(old).Add(by, member with { Node = by });
        _replaced = _replaced.Add((old, by));
        _leavers.Remove(by);
        if (change.HandsOver) _leavers.Add(old);
        return "";
    }
}

/// <summary>The tables of a <see cref="MembershipPlan"/>, out of the rings before and after.</summary>
internal static class PlanTable
{
    public static ImmutableArray<PlannedNode> Nodes(Ring before, Ring after, ImmutableArray<MembershipChange> changes)
    {
        var goes = new SortedDictionary<NodeId, PlannedState>();
        foreach (var change in changes)
        {
            if (change is MembershipChange.Leave leave) goes[leave.Node] = PlannedState.Leaving;
            if (change is MembershipChange.Remove remove) goes[remove.Node] = PlannedState.Removed;
            if (change is MembershipChange.Replace replace) goes[replace.Old] = PlannedState.Replaced;
        }

        var rows = new SortedDictionary<NodeId, PlannedNode>();
        foreach (var m in before.Members)
            rows[m.Node] = new PlannedNode(
                m.Node, m.Zone, m.Weight, 0, goes.GetValueOrDefault(m.Node), before.Share(m.Node), 0);
        foreach (var m in after.Members)
        {
            var row = rows.GetValueOrDefault(m.Node)
                ?? new PlannedNode(m.Node, m.Zone, 0, 0, PlannedState.Joining, 0, 0);
            rows[m.Node] = row with
            {
                Zone = m.Zone,
                WeightAfter = m.Weight,
                State = row.State == PlannedState.Joining ? PlannedState.Joining : PlannedState.Staying,
                After = after.Share(m.Node),
            };
        }

        return [.. rows.Values];
    }

    public static ImmutableArray<OwnerMove> OwnerMoves(Ring before, Ring after)
    {
        var moves = ImmutableArray.CreateBuilder<OwnerMove>();
        for (var p = 0; p < before.PartitionCount; p++)
        {
            var partition = new PartitionId(p);
            NodeId from = before.OwnerOf(partition), to = after.OwnerOf(partition);
            if (from != to) moves.Add(new OwnerMove(partition, from, to));
        }

        return moves.ToImmutable();
    }

    public static ImmutableArray<ReplicaMove> ReplicaMoves(
        RingTransition transition, ImmutableArray<MembershipChange> changes, Func<PartitionId, PartitionSize?> sizeOf)
    {
        var dead = Dead(changes);
        var moves = ImmutableArray.CreateBuilder<ReplicaMove>();
        foreach (var partition in transition.Changed)
        {
            var gainers = transition.Gainers(partition);
            if (gainers.IsEmpty) continue;
            // Each from another loser, so that the work is spread; then from those that keep theirs.
            var losers = transition.Losers(partition);
            ImmutableArray<NodeId> sources =
                [.. losers, .. transition.Before(partition).Where(node => !losers.Contains(node))];
            sources = sources.RemoveAll(dead.Contains);
            var size = sizeOf(partition);
            for (var i = 0; i < gainers.Length; i++)
                moves.Add(new ReplicaMove(
                    partition, sources.IsEmpty ? default : sources[i % sources.Length], gainers[i], size));
        }

        return moves.ToImmutable();
    }

    public static ImmutableArray<string> Warnings(
        RingTransition transition, ImmutableArray<PlannedNode> nodes, ImmutableArray<ReplicaMove> replicas,
        ImmutableArray<MembershipChange> changes, ImmutableArray<IgnoredChange> ignored, Func<NodeId, bool>? isReachable)
    {
        var warnings = ImmutableArray.CreateBuilder<string>();
        var members = transition.To.Members;
        int n = transition.NVal, zones = members.Select(static m => m.Zone).Distinct(StringComparer.Ordinal).Count();
        var lost = replicas.Where(static m => m.From.IsNone).Select(static m => m.Partition).Distinct().Count();
        if (lost > 0)
            warnings.Add($"All replicas of {Count(lost, "partition")} are on nodes that count as dead: "
                + "what only these have is lost.");
        // It may have come back since it was staged; and force may have been meant for another day.
        foreach (var change in changes)
        {
            if (isReachable is null) break;
            if (change.Dead is { IsNone: false } dead && transition.From.IndexOf(dead) >= 0 && isReachable(dead))
                warnings.Add(change is MembershipChange.Replace
                    ? $"{dead} is to be replaced as dead, but answers: what only it holds is lost; ask for it again without force."
                    : $"{dead} is to be removed as dead, but answers: what only it holds is lost; let it leave instead.");
            if (change.Leaver is { IsNone: false } leaver && !isReachable(leaver))
                warnings.Add($"{leaver} is to hand over, but does not answer: the change waits until it does, or is removed.");
        }

        if (members.Length < n)
            warnings.Add($"The ring will have {Count(members.Length, "node")}, fewer than target_n_val, {n}: "
                + "every node holds everything, and there are fewer replicas than asked for.");
        if (zones > 1 && zones < n)
            warnings.Add($"The nodes stand in {zones} zones, fewer than target_n_val, {n}: "
                + "some replicas of a key share a zone.");
        if (zones > 1 && members.Count(static m => m.Zone.Length == 0) is > 0 and var without)
            warnings.Add($"No zone is set for {Count(without, "node")} of {members.Length}; "
                + "all without one count as one zone.");
        if (zones > 1 && Uneven(nodes) is { Length: > 0 } uneven) warnings.Add(uneven);
        if (nodes.Count(static row => row.WeightAfter > 0 && row.After == 0) is > 0 and var idle)
            warnings.Add($"{Count(idle, "node")} will own no partition.");
        foreach (var remove in changes.OfType<MembershipChange.Remove>())
            if (transition.From.IndexOf(remove.Node) < 0)
                warnings.Add($"{remove.Node} is leaving already: what it has not handed over comes from the other owners, "
                    + "and what only it has is lost.");
        foreach (var change in ignored) warnings.Add($"\"{change.Change}\" will have no effect: {change.Why}");
        return warnings.ToImmutable();
    }

    // Zones hold equally many replicas, however many nodes they have.
    private static string Uneven(ImmutableArray<PlannedNode> nodes)
    {
        var stay = nodes.Where(static row => row.WeightAfter > 0).OrderBy(static row => (double)row.After / row.WeightAfter).ToList();
        var (least, most) = (stay[0], stay[^1]);
        if (least.Zone == most.Zone || (long)most.After * least.WeightAfter * 2 < (long)least.After * most.WeightAfter * 3) return "";
        var (few, many) = (InZone(most), InZone(least));
        return few >= many ? "" : $"Zone {most.Zone} has {Count(few, "node")} and zone {least.Zone} has {many}: {most.Node} will own {Count(most.After, "partition")}, "
            + $"and {least.Node} {least.After}. With equal zones each node owns its share.";

        int InZone(PlannedNode node) => stay.Count(row => row.Zone == node.Zone);
    }

    private static SortedSet<NodeId> Dead(ImmutableArray<MembershipChange> changes) => [.. changes.Select(static change => change.Dead)];

    private static string Count(int count, string what) => count == 1 ? $"1 {what}" : $"{count} {what}s";
}

/// <summary>What a plan makes of a node.</summary>
public enum PlannedState
{
    /// <summary>It is a member and stays one.</summary>
    Staying,

    /// <summary>It becomes a member, by joining or by replacing another.</summary>
    Joining,

    /// <summary>It hands over and goes.</summary>
    Leaving,

    /// <summary>It is dead and goes.</summary>
    Removed,

    /// <summary>Another node takes its place.</summary>
    Replaced,
}

/// <summary>A node's row in a plan.</summary>
/// <param name="Node">The node.</param>
/// <param name="Zone">Its zone; empty when zones are not used.</param>
/// <param name="WeightBefore">Its weight now; 0 when it joins.</param>
/// <param name="WeightAfter">Its weight after; 0 when it goes.</param>
/// <param name="State">What becomes of it.</param>
/// <param name="Before">Partitions it owns now.</param>
/// <param name="After">Partitions it will own.</param>
public sealed record PlannedNode(
    NodeId Node, string Zone, int WeightBefore, int WeightAfter, PlannedState State, int Before, int After);

/// <summary>A partition that gets another owner.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="From">Its owner now.</param>
/// <param name="To">Its owner after.</param>
public sealed record OwnerMove(PartitionId Partition, NodeId From, NodeId To);

/// <summary>A replica of a partition that a node does not have now and will have.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="From">
/// The node to take it from: one that loses it, else one that keeps it. <c>default</c> when every node that has it is
/// removed.
/// </param>
/// <param name="To">The node that gets it.</param>
/// <param name="Size">How much that is, as estimated; null when unknown.</param>
public sealed record ReplicaMove(PartitionId Partition, NodeId From, NodeId To, PartitionSize? Size)
{
    /// <summary>How much some moves come to; null when one of them is unknown.</summary>
    public static PartitionSize? SizeOf(IEnumerable<ReplicaMove> moves)
    {
        PartitionSize? sum = default(PartitionSize);
        foreach (var move in moves) sum += move.Size;
        return sum;
    }
}

/// <summary>How much a replica of a partition has, as far as one node can tell without asking another.</summary>
/// <remarks>
/// Of what it holds itself it knows the size. Keys are spread evenly over partitions, so for the others the average of its own
/// is near enough to think about a plan by, unless few keys make most of the bytes. Nobody depends on it.
/// </remarks>
internal static class SizeEstimate
{
    /// <summary>The estimate of one partition; null when the node holds none, or its store does not count.</summary>
    /// <param name="sizes">What the node's store has; null when it does not count.</param>
    /// <param name="ring">The ring that the node reads by.</param>
    /// <param name="self">The node.</param>
    /// <param name="nVal">How many nodes hold a partition.</param>
    public static Func<PartitionId, PartitionSize?> Of(
        ImmutableSortedDictionary<PartitionId, PartitionSize>? sizes, Ring ring, NodeId self, int nVal)
    {
        if (sizes is null) return static _ => null;
        var own = new bool[ring.PartitionCount];
        var (count, total) = (0, default(PartitionSize));
        for (var p = 0; p < own.Length; p++)
        {
            var partition = new PartitionId(p);
            own[p] = ring.PreferenceList(partition, nVal).Contains(self);
            if (!own[p]) continue;
            count++;
            total += sizes.GetValueOrDefault(partition);
        }

        if (count == 0) return static _ => null;
        var average = new PartitionSize(total.Keys / count, total.Bytes / count);
        return partition => own[partition.Index] ? sizes.GetValueOrDefault(partition) : average;
    }
}
