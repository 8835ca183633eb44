using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The rules by which members go out and come back in, applied to the reports of one survey.</summary>
/// <remarks>
/// <code>
///   in --silent--> out --reachable and writing--> returning --its votes are back--> in
///                   ^---silent, or a write fails------+
/// </code>
/// </remarks>
internal sealed class HealingSurvey(
    ClusterView view, NodeSettings settings, OutSet current, SortedDictionary<NodeId, HealingReport> reports)
{
    public const int MaxDiskPercent = 80;

    private readonly Ring _ring = GroupConfiguration.TargetRingOf(view).Ring;

    public required bool IsPaused { get; init; }

    public NodeSettings Settings => settings;

    /// <summary>The members that are not out, and that the surveying node cannot reach.</summary>
    public List<NodeId> Silent => field ??= [.. _ring.Members.Select(static member => member.Node)
        .Where(node => !current.IsOut(node) && !view.IsReachable(node))];

    /// <summary>Whether the catalog's group has extra voters, but reaches no more than a majority.</summary>
    public bool IsCatalogAtRisk => view.ConsistentTypes.TryGetValue(TableType.Name, out var type)
        && GroupOwners.Of(view, type.Name, type.NVal, GroupOwners.CatalogPartition(_ring)) is var voters
        && voters.Length > type.NVal && voters.Count(view.IsReachable) <= (voters.Length / 2) + 1;

    /// <summary>Returns the time for which a member must be reachable to come back in.</summary>
    public static TimeSpan ReturnTime(NodeSettings settings) =>
        (settings.HealAfter > TimeSpan.Zero ? settings : NodeSettings.Standard).HealAfter / 6;

    /// <summary>Returns whether some nodes include a majority of the members that are not out.</summary>
    public static bool IsMajority(ClusterView view, OutSet set, IEnumerable<NodeId> nodes) =>
        2 * MembersIn(view, set).Intersect(nodes).Count() > MembersIn(view, set).Count();

    public static string NoRoomOn(List<NodeId> nodes) =>
        $"{string.Join(", ", nodes)} would use more than {MaxDiskPercent}% of the disk, or cannot store votes";

    /// <summary>Returns the next out set, still with the stamp of the current one.</summary>
    public OutSet Decide()
    {
        // The set of an isolated node may be outdated, and any change would give it the latest stamp.
        var hasQuorum = IsMajority(view, current, reports.Keys) || MembersIn(view, current).All(reports.ContainsKey);
        if (!hasQuorum && current.Obeys(HealingRule.NeedQuorum)) return current;
        var next = current with { Members = [.. current.Members.Where(Stays).Select(Readmit)] };

        // One member at a time, so that the projection of the disks includes the moves for the previous one.
        if (Silent.Find(node => IsDue(node) && ObstacleTo(node) is null) is { IsNone: false } due)
            next = WithOut(next, due);
        var largest = reports.Values.Max(static report => report.LargestBytes);
        var full = view.Everybody.Where(node => reports.TryGetValue(node, out var report)
            ? report.Room < largest
            : current.FullDisks.Contains(node));
        return next with { FullDisks = next.IsEmpty ? [] : [.. full] };
    }

    /// <summary>Returns the reason why a silent member cannot go out once its time has come, or null.</summary>
    public string? ObstacleTo(NodeId node)
    {
        var next = WithOut(current, node);
        if (settings.HealAfter == TimeSpan.Zero) return "dynamo.healing.after is off";
        if (FallbacksOf(node, next).All(static fallback => fallback.IsNone))
            return "its partitions have no eligible fallback node";
        if (IsPaused) return "healing is paused";
        if (current.Obeys(HealingRule.NoMassFailure)
            && 3 * MembersIn(view, current).Count(Silent.Contains) > MembersIn(view, current).Count())
            return "more than a third of the members are down, which suggests a network failure";
        if (current.Obeys(HealingRule.NoZoneFailure) && FailedZone() is { } zone)
            return $"all of zone {zone} is down, which suggests a network failure";
        if (MembersIn(view, current).Except(Silent).Except(reports.Keys).ToList() is [var missing, ..])
            return $"{missing} has not responded to the survey";
        if (current.Obeys(HealingRule.HeardByNone)
            && reports.Keys.Except(Witnesses(node, isReachable: false, TimeSpan.Zero)).ToList() is [var hearer, ..])
            return $"{hearer} can still reach it";
        return current.Obeys(HealingRule.ProjectDisks) && Overfilled(next) is [_, ..] full ? NoRoomOn(full) : null;
    }

    /// <summary>Returns a member's fallback in each group that needs one, or none where no node is eligible.</summary>
    public IEnumerable<NodeId> FallbacksOf(NodeId node, OutSet set) =>
        Moves(node, set).Select(static move => move.Fallback);

    /// <summary>Returns the longest silence of a member that any node reports, or zero if it is reachable.</summary>
    public TimeSpan SilenceOf(NodeId node) => IsReachable(node) ? TimeSpan.Zero
        : EvidenceOn(node).Where(static e => !e.IsReachable).Select(static e => e.Duration).DefaultIfEmpty().Max();

    public bool IsReachable(NodeId node) => view.IsReachable(node);

    public bool CannotWrite(NodeId node) =>
        reports.GetValueOrDefault(node)?.Room == HealingReport.CannotWrite && current.Obeys(HealingRule.NeedStore);

    public int CountSubstituted(NodeId node) => EvidenceOn(node).Sum(static evidence => evidence.Votes.Substituted);

    // A member that fails again while it is returning counts as out, because fallbacks may still have its votes.
    private static IEnumerable<NodeId> MembersIn(ClusterView view, OutSet set) =>
        GroupConfiguration.TargetRingOf(view).Ring.Members.Select(static m => m.Node)
            .Where(node => !set.Contains(node) || (set.IsReturning(node) && view.IsReachable(node)));

    private static OutSet WithOut(OutSet set, NodeId node) => set with
    {
        Members = set.IsReturning(node)
            ? set.Members.Replace(new OutMember(node, IsReturning: true), new OutMember(node, IsReturning: false))
            : set.Members.Add(new OutMember(node, IsReturning: false)),
    };

    private static MemberEvidence? EvidenceOn(NodeId node, HealingReport report) =>
        report.Members.FirstOrDefault(evidence => evidence.Node == node);

    private IEnumerable<MemberEvidence> EvidenceOn(NodeId node) =>
        reports.Values.Select(report => EvidenceOn(node, report)).OfType<MemberEvidence>();

    private List<NodeId> Witnesses(NodeId node, bool isReachable, TimeSpan duration) =>
    [
        .. reports.Keys.Where(witness => EvidenceOn(node, reports[witness]) is { } evidence
            && evidence.IsReachable == isReachable && evidence.Duration >= duration),
    ];

    private bool IsDue(NodeId node) => Witnesses(node, isReachable: false, settings.HealAfter) is [_, ..] witnesses
        && (IsMajority(view, current, witnesses) || !current.Obeys(HealingRule.NeedMajority));

    // A surveying node that is alone proves nothing. Other members that are out count, because all may be.
    private OutMember Readmit(OutMember member) => CannotWrite(member.Node) ? member with { IsReturning = false }
        : reports.ContainsKey(member.Node)
            && 2 * Witnesses(member.Node, isReachable: true, ReturnTime(settings)).Count >= reports.Count
            ? member with { IsReturning = true }
            : member;

    // A node with a wiped store knows only the initial members at first, and must not drop the others.
    private bool Stays(OutMember member) => !view.Everybody.Contains(member.Node)
        ? !view.Departed.Contains(member.Node)
        : !member.IsReturning || !view.IsReachable(member.Node) || !MembersIn(view, current).All(node =>
            reports.TryGetValue(node, out var report)
            && report.Registers.Out.Stamp == current.Stamp && EvidenceOn(member.Node, report)?.Votes.AreBack == true);

    private string? FailedZone() => _ring.Members.Where(member => member.Zone.Length > 0 && !current.IsOut(member.Node))
        .GroupBy(static member => member.Zone, static member => member.Node)
        .FirstOrDefault(zone => zone.Count() > 1 && zone.All(Silent.Contains))?.Key;

    // The sizes include every type, so a partition counts once. Moves that are complete are part of the usage.
    private List<NodeId> Overfilled(OutSet next)
    {
        var bytes = reports.Values.Max(static report => report.PartitionBytes);
        return
        [
            .. from member in next.Members
               where !member.IsReturning
               from move in Moves(member.Node, next)
               where reports.ContainsKey(move.Fallback)
               group move by move.Fallback into moves
               let report = reports[moves.Key]
               let left = moves.Count() - report.Members.Sum(static evidence => evidence.Votes.Substituted)
               where left > 0 && report.Room < bytes * Math.Min(left, moves.Distinct().Count())
               orderby moves.Key
               select moves.Key,
        ];
    }

    // The catalog's group does not need a fallback while it has n_val other voters.
    private IEnumerable<(PartitionId Partition, NodeId Fallback)> Moves(NodeId node, OutSet set)
    {
        foreach (var type in view.ConsistentTypes.Values)
        {
            for (var index = 0; index < _ring.PartitionCount; index++)
            {
                var partition = new PartitionId(index);
                var owners = GroupOwners.Of(_ring, type, partition, view.FormatLevel);
                if (!owners.Contains(node)) continue;
                var voters = Substitute(set, partition, owners);
                var fallback = voters[owners.IndexOf(node)];
                if (!set.IsOut(fallback)) yield return (partition, fallback);
                else if (voters.Count(voter => !set.IsOut(voter)) < type.NVal) yield return (partition, default);
            }
        }
    }

    private ImmutableArray<NodeId> Substitute(OutSet set, PartitionId partition, ImmutableArray<NodeId> owners) =>
        set.Substitute(_ring, partition, owners, static member => !member.IsReturning);
}
