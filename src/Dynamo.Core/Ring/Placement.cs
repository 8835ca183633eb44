using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Assigns partitions to nodes, as a pure function whose result is the same on every machine.</summary>
/// <remarks>
/// The goals, in order of priority: any N consecutive partitions are on N distinct nodes; those nodes are in N distinct
/// zones; each node owns its weighted share, rounded up or down; and a change moves few partitions. With fewer than N
/// zones, preference lists span as many zones as the shares allow. The results must not change between releases.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.2, strategy 3.
/// Differs: the paper's nodes take and give up partitions at random, which ignores zones and weights.
/// </remarks>
public static class Placement
{
    /// <summary>The largest replication factor that placement optimizes for; preference lists may be longer.</summary>
    public const int MaxTargetN = 12;

    /// <summary>Computes the owner of every partition.</summary>
    /// <param name="members">The ring's nodes, 1 or more, names distinct, weights 1..1024; in any order.</param>
    /// <param name="q">Q, a power of two, 8..65536.</param>
    /// <param name="targetN">The replication factor to optimize for (<c>target_n_val</c>), 1..12.</param>
    /// <param name="previous">The Q owners before the change, including departed ones; empty for a new cluster.</param>
    /// <exception cref="ArgumentException">An argument is outside its range.</exception>
    public static PlacementResult Assign(
        IReadOnlyList<RingMember> members, int q, int targetN, ReadOnlySpan<NodeId> previous)
    {
        Check(members, q);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(targetN);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(targetN, MaxTargetN);
        if (!previous.IsEmpty && previous.Length != q)
            throw new ArgumentException($"There are {previous.Length} previous owners for {q} partitions.");
        var problem = new PlacementProblem(members, q, targetN, previous);
        var owners = problem.IsCycle ? PlacementCycle.Assign(problem) : Best(problem);
        return new PlacementResult(
            [.. owners.Select(i => problem.Nodes[i])],
            PlacementAudit.Violations(problem, owners),
            PlacementAudit.Moved(problem, owners));
    }

    /// <summary>Returns each node's weighted share, sorted by name and not capped at Q/N.</summary>
    /// <param name="members">As in <see cref="Assign"/>.</param>
    /// <param name="q">As in <see cref="Assign"/>.</param>
    public static ImmutableArray<PlacementShare> Shares(IReadOnlyList<RingMember> members, int q)
    {
        Check(members, q);
        return PlacementShares.Of(new PlacementProblem(members, q, 1, default));
    }

    private static int[] Best(PlacementProblem problem)
    {
        var shares = PlacementShares.Capped(problem);
        return problem.HasPrevious
            ? PlacementStrategy.Assign(problem, shares)
            : PlacementStrategy.Fresh(problem, shares);
    }

    private static void Check(IReadOnlyList<RingMember> members, int q)
    {
        ArgumentNullException.ThrowIfNull(members);
        if (!PartitionId.IsValidCount(q))
            throw new ArgumentException($"Q is {q}; it must be a power of two in 8..65536.");
        if (members.Count == 0) throw new ArgumentException("A ring needs at least one node.");
        var names = new SortedSet<NodeId>();
        foreach (var member in members)
        {
            if (member.Weight is < 1 or > RingMember.MaxWeight)
                throw new ArgumentException(
                    $"{member.Node} has weight {member.Weight}, outside 1..{RingMember.MaxWeight}.");
            if (member.Node.IsNone || !names.Add(member.Node))
                throw new ArgumentException($"The node {member.Node} is listed twice or has no name.");
        }
    }
}

/// <summary>The input of placement, with nodes and zones numbered in the order of their names.</summary>
/// <remarks>
/// A "window" is N consecutive partitions. A "group" is a unit that may occur only once in a window: a zone if there
/// are at least N zones, otherwise a node.
/// </remarks>
internal sealed class PlacementProblem
{
    /// <summary>The owner of a vacant partition: its node has left, or it is being reassigned.</summary>
    public const int Vacant = -1;

    public PlacementProblem(IReadOnlyList<RingMember> members, int q, int targetN, ReadOnlySpan<NodeId> previous)
    {
        var sorted = members.ToArray();
        Array.Sort(sorted, (a, b) => a.Node.CompareTo(b.Node));
        Q = q;
        N = Math.Min(targetN, q);
        Nodes = Array.ConvertAll(sorted, m => m.Node);
        Weights = Array.ConvertAll(sorted, m => m.Weight);
        var zones = sorted.Select(m => m.Zone).Distinct().ToArray();
        Array.Sort(zones, string.CompareOrdinal);
        ZoneCount = zones.Length;
        ZoneOf = Array.ConvertAll(sorted, m => Array.BinarySearch(zones, m.Zone, StringComparer.Ordinal));
        HasPrevious = !previous.IsEmpty;
        Previous = new int[q];
        PreviousCounts = new int[Nodes.Length];
        Array.Fill(Previous, Vacant);
        for (var p = 0; p < previous.Length; p++)
        {
            var node = Array.BinarySearch(Nodes, previous[p]);
            if (node < 0) continue;
            Previous[p] = node;
            PreviousCounts[node]++;
        }
    }

    /// <summary>The number of partitions.</summary>
    public int Q { get; }

    /// <summary>The length of a preference list; never above Q.</summary>
    public int N { get; }

    /// <summary>The nodes, sorted by name. All other members refer to a node by its index here.</summary>
    public NodeId[] Nodes { get; }

    public int[] Weights { get; }

    /// <summary>The zone of each node, 0..ZoneCount-1.</summary>
    public int[] ZoneOf { get; }

    public int ZoneCount { get; }

    public bool HasPrevious { get; }

    /// <summary>The previous owner of each partition, or <see cref="Vacant"/>.</summary>
    public int[] Previous { get; }

    /// <summary>The number of partitions that each node owned before the change.</summary>
    public int[] PreviousCounts { get; }

    /// <summary>The distance within which partitions must have distinct owners.</summary>
    /// <remarks>It is 0 with fewer than N nodes, because every preference list then contains all of them.</remarks>
    public int ConflictDistance => Nodes.Length < N ? 0 : N - 1;

    /// <summary>Whether distinct zones take priority over shares, which requires at least N zones.</summary>
    public bool EnforcesZones => ConflictDistance > 0 && ZoneCount >= N;

    /// <summary>Whether there are exactly N nodes or zones, so that the only solution is to repeat them.</summary>
    public bool IsCycle => ConflictDistance > 0 && (Nodes.Length == N || ZoneCount == N);

    /// <summary>The number of groups.</summary>
    public int GroupCount => EnforcesZones ? ZoneCount : Nodes.Length;

    public int GroupOf(int node) => EnforcesZones ? ZoneOf[node] : node;

    /// <summary>The maximum number of partitions per group: Q/N, or more if that could not fill the ring.</summary>
    public int Cap => ConflictDistance == 0 ? Q : Math.Max(Q / N, (Q + GroupCount - 1) / GroupCount);

    /// <summary>Wraps an index in the range -Q &lt; p &lt; 2Q around the ring.</summary>
    public int Wrap(int p) => p < 0 ? p + Q : p >= Q ? p - Q : p;
}

/// <summary>The partition owners after a membership change, and the placement goals that they violate.</summary>
/// <remarks>Source: DeCandia et al., Dynamo (SOSP 2007), section 6.2, strategy 3.</remarks>
public sealed class PlacementResult
{
    internal PlacementResult(ImmutableArray<NodeId> owners, ImmutableArray<PlacementViolation> violations, int moved)
    {
        Owners = owners;
        Violations = violations;
        Moved = moved;
    }

    /// <summary>The owners, indexed by partition.</summary>
    public ImmutableArray<NodeId> Owners { get; }

    /// <summary>The violated goals, in the order of <see cref="PlacementDemand"/>; usually empty.</summary>
    public ImmutableArray<PlacementViolation> Violations { get; }

    /// <summary>Partitions whose owner differs from the previous one, 0..Q; 0 for a new cluster.</summary>
    public int Moved { get; }
}

/// <summary>The goals of placement, in order of priority: if two conflict, the earlier one wins.</summary>
public enum PlacementDemand
{
    /// <summary>N consecutive partitions are on N distinct nodes.</summary>
    DistinctNodes,

    /// <summary>The N nodes of a preference list span as many distinct zones as there are, up to N.</summary>
    DistinctZones,

    /// <summary>Every node owns its weighted share, rounded up or down.</summary>
    Shares,

    /// <summary>The number of partitions that move is close to the minimum that the new shares require.</summary>
    Movement,
}

/// <summary>A placement goal that was not met.</summary>
/// <param name="Demand">The goal.</param>
/// <param name="Node">The node whose share is affected; <c>default</c> for the other goals.</param>
/// <param name="Wanted">The target: distinct nodes or zones per list, the nearest share, or the move limit.</param>
/// <param name="Got">The worst actual value, in the same unit.</param>
/// <param name="Partitions">The number of affected partitions, 1..Q.</param>
/// <param name="Sentence">A message that describes the violation to an administrator.</param>
public sealed record PlacementViolation(
    PlacementDemand Demand, NodeId Node, int Wanted, int Got, int Partitions, string Sentence)
{
    /// <inheritdoc/>
    public override string ToString() => Sentence;
}

/// <summary>The number of partitions that a node should own.</summary>
/// <param name="Node">The node.</param>
/// <param name="Floor">The weighted share Q * w / sum(w), rounded down.</param>
/// <param name="Ceiling">The share rounded up; equal to the floor when the share is an integer.</param>
public readonly record struct PlacementShare(NodeId Node, int Floor, int Ceiling);

/// <summary>The allowed range and the target of each node's partition count.</summary>
/// <remarks>
/// A group can own at most Q/N partitions, or it would occur twice in a window. The excess is redistributed to the
/// other groups by weight, which may push another one over the cap.
/// </remarks>
internal sealed class PlacementShares
{
    private readonly long[] _numerator;
    private readonly long[] _denominator;

    private PlacementShares(int nodes)
    {
        _numerator = new long[nodes];
        _denominator = new long[nodes];
        Floor = new int[nodes];
        Ceiling = new int[nodes];
        Target = new int[nodes];
    }

    public int[] Floor { get; }

    public int[] Ceiling { get; }

    /// <summary>Each node's target: its floor or ceiling, chosen to sum to Q and move few partitions.</summary>
    public int[] Target { get; }

    /// <summary>Whether any share was capped, so that the shares no longer follow the weights alone.</summary>
    public bool AreCapped { get; private set; }

    /// <summary>Returns the uncapped weighted shares.</summary>
    public static ImmutableArray<PlacementShare> Of(PlacementProblem problem)
    {
        long total = problem.Weights.Sum();
        return [.. problem.Nodes.Select((node, i) =>
        {
            var share = (long)problem.Q * problem.Weights[i];
            return new PlacementShare(node, (int)(share / total), (int)((share + total - 1) / total));
        })];
    }

    /// <summary>Returns the weighted shares with each group capped at Q/N.</summary>
    public static PlacementShares Capped(PlacementProblem problem)
    {
        // A share less than one partition over the cap needs only rounding down, if the others can round up.
        var shares = new PlacementShares(problem.Nodes.Length);
        if (shares.TryApplyCap(problem, problem.Cap + 1)) return shares;
        shares = new PlacementShares(problem.Nodes.Length) { AreCapped = true };
        shares.TryApplyCap(problem, problem.Cap);
        return shares;
    }

    private bool TryApplyCap(PlacementProblem problem, int limit)
    {
        var weights = new long[problem.GroupCount];
        for (var i = 0; i < problem.Nodes.Length; i++) weights[problem.GroupOf(i)] += problem.Weights[i];
        var isCapped = new bool[weights.Length];
        long restQ = problem.Q, restWeight = weights.Sum();
        for (var again = true; again;)
        {
            again = false;
            for (var g = 0; g < weights.Length; g++)
            {
                var within = limit > problem.Cap ? restQ * weights[g] < limit * restWeight
                    : restQ * weights[g] <= limit * restWeight;
                if (isCapped[g] || within) continue;
                isCapped[g] = again = AreCapped = true;
                restQ -= problem.Cap;
                restWeight -= weights[g];
            }
        }

        for (var i = 0; i < problem.Nodes.Length; i++)
        {
            var g = problem.GroupOf(i);
            _numerator[i] = problem.Weights[i] * (isCapped[g] ? problem.Cap : restQ);
            _denominator[i] = isCapped[g] ? weights[g] : restWeight;
        }

        return Round(problem, [.. Enumerable.Range(0, problem.Nodes.Length)], problem.Q) == 0;
    }

    /// <summary>Divides a zone's given partition count among its nodes.</summary>
    /// <remarks>Uses the ring-wide shares if they add up to that count, or else splits the count by weight.</remarks>
    public static PlacementShares OfZone(PlacementProblem problem, int[] nodes, int count)
    {
        var shares = new PlacementShares(problem.Nodes.Length);
        long total = problem.Weights.Sum(), zone = nodes.Sum(i => (long)problem.Weights[i]);
        var plain = Math.Abs(problem.Q * zone - count * total) < total;
        foreach (var i in nodes)
        {
            shares._numerator[i] = (plain ? problem.Q : count) * (long)problem.Weights[i];
            shares._denominator[i] = plain ? total : zone;
        }

        shares.Round(problem, nodes, count);
        return shares;
    }

    /// <summary>Rounds the shares to targets; returns the number of partitions left over due to the caps.</summary>
    private int Round(PlacementProblem problem, int[] nodes, int sum)
    {
        var before = problem.PreviousCounts;
        var capped = problem.ConflictDistance > 0 && !problem.IsCycle;
        var groups = new int[problem.GroupCount];
        foreach (var i in nodes)
        {
            Floor[i] = Target[i] = (int)(_numerator[i] / _denominator[i]);
            Ceiling[i] = Floor[i] + (_numerator[i] % _denominator[i] > 0 ? 1 : 0);
            if (capped && !problem.EnforcesZones) Ceiling[i] = Math.Min(Ceiling[i], Math.Max(Floor[i], problem.Cap));
            groups[problem.GroupOf(i)] += Floor[i];
            sum -= Floor[i];
        }

        // Round up first for nodes that already own that many, then by largest remainder, then by name.
        var order = nodes.Where(i => Ceiling[i] > Floor[i]).ToArray();
        Array.Sort(order, (a, b) =>
        {
            var keeps = (before[b] >= Ceiling[b]).CompareTo(before[a] >= Ceiling[a]);
            if (keeps != 0) return keeps;
            var remainder = (_numerator[b] % _denominator[b] * _denominator[a])
                .CompareTo(_numerator[a] % _denominator[a] * _denominator[b]);
            return remainder != 0 ? remainder : a.CompareTo(b);
        });
        foreach (var i in order)
        {
            if (sum == 0) break;
            if (capped && groups[problem.GroupOf(i)] >= problem.Cap) continue;
            Target[i]++;
            groups[problem.GroupOf(i)]++;
            sum--;
        }

        return sum;
    }
}
