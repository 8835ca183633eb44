using System.Runtime.InteropServices;

namespace Dynamo.Core.Tests;

public class PlacementTests
{
    [Theory]
    [InlineData(64, "1 1 1", "21-22 21-22 21-22")]
    [InlineData(64, "1 2 4", "9-10 18-19 36-37")]
    [InlineData(64, "1 3", "16-16 48-48")]
    [InlineData(8, "1", "8-8")]
    public void A_share_is_floor_or_ceiling_of_the_weight(int q, string weights, string expected)
    {
        var shares = Placement.Shares(Ring(weights), q);

        Assert.Equal(expected, string.Join(' ', shares.Select(s => $"{s.Floor}-{s.Ceiling}")));
    }

    [Fact]
    public void Weights_1_2_4_give_shares_1_2_4()
    {
        var result = Placement.Assign(Ring("1 1 2 2 4 4 2"), 1024, 3, default);

        Assert.Empty(result.Violations);
        Assert.Equal([64, 64, 128, 128, 256, 256, 128], Counts(result));
    }

    [Fact]
    public void With_N_nodes_distinctness_overrides_weights_and_the_violation_is_reported()
    {
        var result = Placement.Assign(Ring("1 2 4"), 64, 3, default);

        Assert.Equal([21, 21, 22], Counts(result).Order());
        Assert.All(result.Violations, v => Assert.Equal(PlacementDemand.Shares, v.Demand));
        Assert.Equal(["n0", "n1", "n2"], result.Violations.Select(v => v.Node.Name));
        Assert.Equal(
            "n2 owns 22 of 64 partitions instead of 36 or 37, so that preference lists have distinct nodes and zones.",
            result.Violations[2].Sentence);
    }

    [Fact]
    public void A_node_heavier_than_one_Nth_is_capped_and_the_others_share_the_rest()
    {
        var result = Placement.Assign(Ring("8 1 1 1 1 1"), 256, 3, default);

        Assert.Equal([34, 34, 34, 34, 35, 85], Counts(result).Order());
        Assert.True(PlacementModel.WindowsAreDistinct(result, 3, wraps: true));
        Assert.Equal(6, result.Violations.Count(v => v.Demand == PlacementDemand.Shares));
    }

    [Theory]
    [InlineData(1, "Preference lists have 1 node instead of 3, because the ring has no more.")]
    [InlineData(2, "Preference lists have 2 nodes instead of 3, because the ring has no more.")]
    public void Fewer_nodes_than_N_share_by_weight_and_the_violation_is_reported(int nodes, string message)
    {
        var result = Placement.Assign(Ring(nodes == 1 ? "1" : "1 3"), 64, 3, default);

        Assert.Equal(nodes == 1 ? [64] : [16, 48], Counts(result));
        Assert.Equal(message, Assert.Single(result.Violations).Sentence);
    }

    [Theory]
    [InlineData(8)]
    [InlineData(64)]
    [InlineData(128)]
    [InlineData(256)]
    public void Three_zones_give_every_preference_list_three_zones_across_the_wrap_too(int q)
    {
        foreach (var perZone in new[] { 1, 2, 4 })
        {
            var members = Ring(string.Join(' ', Enumerable.Repeat("1", 3 * perZone)), zones: 3);
            if (members.Length > q) continue;
            var result = Placement.Assign(members, q, 3, default);

            Assert.True(PlacementModel.WindowsAreDistinct(result, 3, wraps: false));
            for (var p = 0; p < q; p++)
                Assert.Equal(3, PlacementModel.PreferenceZones(result, members, p, 3));
            Assert.DoesNotContain(result.Violations, v => v.Demand != PlacementDemand.Shares);
        }
    }

    [Theory]
    [InlineData(4, 64)]
    [InlineData(5, 64)]
    [InlineData(5, 1024)]
    [InlineData(7, 128)]
    public void The_tail_is_distinct_from_the_head(int nodes, int q)
    {
        var result = Placement.Assign(Ring(string.Join(' ', Enumerable.Repeat("1", nodes))), q, 3, default);

        Assert.True(PlacementModel.WindowsAreDistinct(result, 3, wraps: true));
        Assert.Empty(result.Violations);
    }

    [Fact]
    public void A_small_zone_violates_zone_distinctness_when_there_are_fewer_zones_than_N()
    {
        var members = Ring("1 1 1 1 1 1 1 1 1 1").Select((m, i) => m with { Zone = i == 0 ? "a" : "b" }).ToArray();

        var result = Placement.Assign(members, 256, 3, default);

        var violation = Assert.Single(result.Violations);
        Assert.Equal(PlacementDemand.DistinctZones, violation.Demand);
        Assert.Equal((2, 1), (violation.Wanted, violation.Got));
        Assert.InRange(violation.Partitions, 256 - 3 * 26, 256 - 3 * 25);
    }

    [Fact]
    public void An_unchanged_ring_moves_nothing()
    {
        (string, int)[] rings = [("1 1 1", 1), ("1 2 4 4 5", 1), ("1 1 1 1 1 1", 3), ("3 1 2 1 1 1", 4)];
        foreach (var (weights, zones) in rings)
        {
            var members = Ring(weights, zones);
            var first = Placement.Assign(members, 256, 3, default);
            var second = Placement.Assign(members, 256, 3, first.Owners.AsSpan());

            Assert.Equal(0, second.Moved);
            Assert.Equal(Hash(first), Hash(second));
        }
    }

    [Theory]
    [InlineData(64)]
    [InlineData(256)]
    [InlineData(1024)]
    public void Growing_and_shrinking_one_node_at_a_time_causes_no_violations(int q)
    {
        var result = Placement.Assign(Ring("1 1 1"), q, 3, default);
        foreach (var nodes in new[] { 4, 5, 6, 7, 8, 9, 8, 7, 6, 5, 4 })
        {
            var members = Ring(string.Join(' ', Enumerable.Repeat("1", nodes)));
            result = Placement.Assign(members, q, 3, result.Owners.AsSpan());

            Assert.Empty(result.Violations);
            Assert.True(PlacementModel.WindowsAreDistinct(result, 3, wraps: true));
        }
    }

    [Fact]
    public void The_order_of_the_members_does_not_matter()
    {
        var members = Ring("3 1 4 1 5 2 6 5 3 5", zones: 4);
        var first = Placement.Assign(members, 512, 3, default);
        var joined = members.Append(new RingMember(new NodeId("x"), 3, "z1")).ToArray();
        var second = Placement.Assign(joined, 512, 3, first.Owners.AsSpan());

        var backwards = Placement.Assign([.. members.Reverse()], 512, 3, default);
        var joinedBackwards = Placement.Assign([.. joined.Reverse()], 512, 3, first.Owners.AsSpan());
        Assert.Equal(Hash(first), Hash(backwards));
        Assert.Equal(Hash(second), Hash(joinedBackwards));
    }

    // A change here changes the ring of running clusters on their next membership change: old and new nodes would
    // then disagree. So these are changed on purpose only, never to make a test pass.
    [Theory]
    [InlineData("1 1 1", 1, 13197512037447554136UL, 10026567490185210516UL)]
    [InlineData("1 1 1 1 1", 1, 2307945187243042413UL, 12103959668457649420UL)]
    [InlineData("1 2 4 4 5 3", 3, 12185405106834144858UL, 10003592287683607641UL)]
    [InlineData("8 1 2 1 3 5 7 2 1 1 4", 5, 13775401335670837220UL, 13402187627083450124UL)]
    [InlineData("2 2 1 1 1 1 1", 2, 12581302754966225625UL, 10624867318466108900UL)]
    public void Placement_is_deterministic_across_machines(string weights, int zones, ulong fresh, ulong joined)
    {
        var members = Ring(weights, zones);
        var first = Placement.Assign(members, 256, 3, default);
        var second = Placement.Assign(
            [.. members, new RingMember(new NodeId("x"), 2, "z0")], 256, 3, first.Owners.AsSpan());

        Assert.Equal((fresh, joined), (Hash(first), Hash(second)));
    }

    [Fact]
    public void A_thousand_nodes_and_the_largest_Q_take_a_join()
    {
        var members = Enumerable.Range(0, 1000)
            .Select(i => new RingMember(new NodeId($"n{i}"), 1 + i % 4, $"z{i % 5}")).ToList();
        var first = Placement.Assign(members, PartitionId.MaxCount, 3, default);
        members.Add(new RingMember(new NodeId("x"), 2, "z0"));
        var second = Placement.Assign(members, PartitionId.MaxCount, 3, first.Owners.AsSpan());

        Assert.Empty(first.Violations);
        Assert.Empty(second.Violations);
        Assert.InRange(second.Moved, 52, 54);
    }

    [Fact]
    public void Invalid_arguments_are_rejected()
    {
        Assert.Throws<ArgumentException>(() => Placement.Assign([], 64, 3, default));
        Assert.Throws<ArgumentException>(() => Placement.Assign(Ring("1"), 63, 3, default));
        Assert.Throws<ArgumentException>(() => Placement.Assign(Ring("0"), 64, 3, default));
        Assert.Throws<ArgumentException>(() => Placement.Assign([.. Ring("1"), .. Ring("1")], 64, 3, default));
        Assert.Throws<ArgumentException>(() => Placement.Assign([new RingMember(default)], 64, 3, default));
        Assert.Throws<ArgumentException>(() => Placement.Assign(Ring("1"), 64, 3, new NodeId[8]));
        Assert.Throws<ArgumentOutOfRangeException>(() => Placement.Assign(Ring("1"), 64, 0, default));
        Assert.Throws<ArgumentOutOfRangeException>(() => Placement.Assign(Ring("1"), 64, 13, default));
    }

    internal static RingMember[] Ring(string weights, int zones = 1) =>
        [.. weights.Split(' ').Select((w, i) => new RingMember(new NodeId($"n{i}"), int.Parse(w), $"z{i % zones}"))];

    private static int[] Counts(PlacementResult result) =>
        [.. result.Owners.GroupBy(n => n).OrderBy(g => g.Key).Select(g => g.Count())];

    private static ulong Hash(PlacementResult result) =>
        StableHash.Of(MemoryMarshal.AsBytes(string.Join(',', result.Owners).AsSpan()));
}
