using Xunit.Abstractions;

namespace Dynamo.Core.Tests;

/// <summary>Random rings and random changes to them, judged by <see cref="PlacementModel"/>.</summary>
public class PlacementPropertyTests(ITestOutputHelper output)
{
    private const int Rings = 150, ChangesPerRing = 3, N = 3;

    private readonly SortedDictionary<string, int> _seen = new(StringComparer.Ordinal);

    [Fact]
    public void A_placement_meets_its_constraints_or_reports_the_violations()
    {
        for (var seed = 1; seed <= Rings; seed++)
        {
            var prng = new Prng((ulong)seed);
            var (members, q) = Generate(prng);
            var result = Placement.Assign(members, q, N, default);
            Verify(seed, "new", members, members, q, default, result);
            for (var change = 0; change < ChangesPerRing; change++)
            {
                var before = members.ToArray();
                var kind = Change(prng, members, change);
                var next = Placement.Assign(members, q, N, result.Owners.AsSpan());
                Verify(seed, kind, before, members, q, result.Owners.AsSpan(), next);
                result = next;
            }
        }

        foreach (var (what, count) in _seen) output.WriteLine($"{count,6} {what}");
        foreach (var needed in new[]
                 {
                     "change: join", "change: leave", "change: weight", "nodes: fewer than N", "nodes: N",
                     "nodes: more than N+1", "weights: equal", "weights: unequal", "zones: 1", "zones: fewer than N",
                     "zones: N", "zones: more than N", "Q: 64", "Q: 4096", "share: capped", "bound: judged",
                 })
            Assert.True(_seen.GetValueOrDefault(needed) >= 10, $"only {_seen.GetValueOrDefault(needed)} of {needed}");
    }

    private void Verify(
        int seed, string kind, IReadOnlyList<RingMember> before, IReadOnlyList<RingMember> members, int q,
        ReadOnlySpan<NodeId> previous, PlacementResult result)
    {
        var ring = $"seed {seed}, {kind}, Q = {q}: {string.Join(", ", members)}";
        int nodes = members.Count, zones = members.Select(m => m.Zone).Distinct().Count();
        var cycle = nodes == N || zones == N && nodes >= N;
        Count($"change: {kind}");
        Count(nodes < N ? "nodes: fewer than N" : nodes == N ? "nodes: N" : nodes == N + 1 ? "nodes: N+1"
            : "nodes: more than N+1");
        Count(members.Select(m => m.Weight).Distinct().Count() == 1 ? "weights: equal" : "weights: unequal");
        Count(zones == 1 ? "zones: 1" : zones < N ? "zones: fewer than N" : zones == N ? "zones: N"
            : "zones: more than N");
        Count($"Q: {q}");

        Assert.Equal(q, result.Owners.Length);
        if (nodes >= N) Assert.True(PlacementModel.WindowsAreDistinct(result, N, wraps: !cycle), ring);
        for (var p = 0; p < q && nodes >= N && zones >= N; p++)
            Assert.True(PlacementModel.PreferenceZones(result, members, p, N) == N, $"{ring}: zones at {p}");

        var tightness = PlacementModel.Tightness(members, N);
        var forbidden = cycle || nodes >= N && PlacementModel.LargestGroup(members, q, N) > q / N;
        if (forbidden) Count("share: capped");
        foreach (var share in Placement.Shares(members, q))
        {
            var count = result.Owners.Count(o => o == share.Node);
            var listed = result.Violations.Any(v => v.Demand == PlacementDemand.Shares && v.Node == share.Node);
            var fair = count >= share.Floor && count <= share.Ceiling;
            Assert.True(fair != listed, $"{ring}: {share} has {count}, listed: {listed}");
            Assert.True(fair || forbidden, $"{ring}: {share} has {count}");
        }

        if (kind == "new")
        {
            Assert.Equal(0, result.Moved);
            return;
        }

        var growth = PlacementModel.Growth(members, previous, result);
        var allowed = growth + Math.Max(2, growth / 20);
        Assert.Equal(PlacementModel.Moved(previous, result), result.Moved);
        Assert.Equal(
            result.Moved > allowed,
            result.Violations.Any(v => v.Demand == PlacementDemand.Movement));

        // Where nobody owns more than half of what distinctness allows there is room, and the bound holds. Tighter
        // rings may have to shift many partitions to make room for one; how often they do is only counted.
        var zonesBefore = before.Select(m => m.Zone).Distinct().Count();
        if (Math.Min(nodes, before.Count) <= N + 1 || zones >= N != zonesBefore >= N
            || zones == N != (zonesBefore == N))
            return;
        tightness = Math.Max(tightness, PlacementModel.Tightness(before, N));
        if (tightness <= 0.5 || zones == N)
        {
            Count("bound: judged");
            // With N zones the two owners at the wrap are one, which may cost two moves more.
            if (zones == N) allowed += 2;
            Assert.True(result.Moved <= allowed, $"{ring}: {result.Moved} moved, {allowed} allowed");
        }
        else
        {
            Count(result.Moved <= allowed ? "bound: tight, kept" : "bound: tight, missed");
        }
    }

    private static (List<RingMember> Members, int Q) Generate(Prng prng)
    {
        var zones = 1 + prng.Below(5);
        var evenZones = prng.Chance(0.5);
        var evenWeights = prng.Chance(0.3);
        var nodes = 1 + (prng.Chance(0.4) ? prng.Below(8) : prng.Below(64));
        // Small rings are drawn often, because there every partition counts; large ones often enough.
        var q = 64 << (prng.Chance(0.8) ? prng.Below(3) : prng.Below(7));
        var members = new List<RingMember>();
        for (var i = 0; i < nodes; i++)
        {
            var weight = evenWeights ? 1 : 1 + prng.Below(8);
            var zone = evenZones ? i % zones : prng.Below(zones);
            members.Add(new RingMember(new NodeId($"n{i}"), weight, $"z{zone}"));
        }

        return (members, q);
    }

    private static string Change(Prng prng, List<RingMember> members, int change)
    {
        var i = prng.Below(members.Count);
        switch (prng.Below(3))
        {
            case 0 when members.Count > 1:
                members.RemoveAt(i);
                return "leave";
            case 1:
                members[i] = members[i] with { Weight = 1 + (members[i].Weight + prng.Below(7)) % 8 };
                return "weight";
            default:
                members.Add(members[i] with { Node = new NodeId($"new{change}") });
                return "join";
        }
    }

    private void Count(string what) => _seen[what] = _seen.GetValueOrDefault(what) + 1;
}

/// <summary>A naive reference model of placement.</summary>
internal static class PlacementModel
{
    public static bool WindowsAreDistinct(PlacementResult result, int n, bool wraps)
    {
        var q = result.Owners.Length;
        for (var first = 0; first < (wraps ? q : q - n + 1); first++)
        {
            for (var i = 0; i < n; i++)
                for (var j = 0; j < i; j++)
                    if (result.Owners[(first + i) % q] == result.Owners[(first + j) % q]) return false;
        }

        return true;
    }

    public static int PreferenceZones(PlacementResult result, IReadOnlyList<RingMember> members, int first, int n)
    {
        var list = new List<NodeId>();
        for (var i = 0; i < result.Owners.Length && list.Count < n; i++)
        {
            var owner = result.Owners[(first + i) % result.Owners.Length];
            if (!list.Contains(owner)) list.Add(owner);
        }

        return list.Select(node => members.First(m => m.Node == node).Zone).Distinct().Count();
    }

    /// <summary>The largest share of a node, or of a zone where zones bind, in partitions.</summary>
    public static double LargestGroup(IReadOnlyList<RingMember> members, int q, int n) =>
        Tightness(members, n) * q / n;

    /// <summary>The same as a part of the Q/N that distinctness allows.</summary>
    public static double Tightness(IReadOnlyList<RingMember> members, int n)
    {
        var total = members.Sum(m => m.Weight);
        var zones = members.GroupBy(m => m.Zone).Select(zone => zone.Sum(m => m.Weight)).ToArray();
        return (double)n * (zones.Length >= n ? zones.Max() : members.Max(m => m.Weight)) / total;
    }

    public static int Growth(IReadOnlyList<RingMember> members, ReadOnlySpan<NodeId> previous, PlacementResult result)
    {
        var old = previous.ToArray();
        return members.Sum(m => Math.Max(0, result.Owners.Count(o => o == m.Node) - old.Count(o => o == m.Node)));
    }

    public static int Moved(ReadOnlySpan<NodeId> previous, PlacementResult result)
    {
        var moved = 0;
        for (var p = 0; p < previous.Length; p++)
            if (previous[p] != result.Owners[p]) moved++;
        return moved;
    }
}
