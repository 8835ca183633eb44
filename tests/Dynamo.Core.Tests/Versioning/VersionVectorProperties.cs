using CsCheck;

namespace Dynamo.Core.Tests;

/// <summary>Checks version vectors against a model, the set of their dots, at both ends of the counter range.</summary>
public class VersionVectorProperties
{
    private const int Cases = 20_000;
    private const ulong Counters = 12, Low = 1, High = ulong.MaxValue - (Counters - 1);

    [Theory]
    [InlineData(Low)]
    [InlineData(High)]
    public void A_vector_covers_exactly_the_dots_of_its_ranges(ulong lowest) => Property.ForAll(Ranges(lowest), Cases)
        .Covering("empty", 0.5, static ranges => ranges.Length == 0)
        .Covering("gaps", 0.5, static ranges => VersionVector.Of(ranges).Ranges.Length > 2)
        .Check(ranges =>
        {
            var (vector, model) = (VersionVector.Of(ranges), new DotSet());
            foreach (var range in ranges) model.Add(range);
            AssertMatches(model, vector);
            foreach (var replica in Gens.FewReplicas)
            {
                Assert.Equal(model.Ranges().LastOrDefault(r => r.Replica == replica).Last, vector.LastOf(replica));
                for (var i = 0UL; i < Counters; i++)
                {
                    var dot = new Dot(replica, lowest + i);
                    Assert.True(model.Covers(dot) == vector.Covers(dot));
                }
            }
        });

    [Theory]
    [InlineData(Low)]
    [InlineData(High)]
    public void Comparison_is_set_inclusion_and_Merge_is_set_union(ulong lowest) => Property.ForAll(Triples(lowest), Cases)
        .Covering("equal", 0.5, static t => t.X.CompareWith(t.Y) is CausalOrder.Equal)
        .Covering("before", 0.5, static t => t.X.CompareWith(t.Y) is CausalOrder.Before)
        .Covering("after", 0.5, static t => t.X.CompareWith(t.Y) is CausalOrder.After)
        .Covering("concurrent, with ranges that join", 0.5, static t => t.X.CompareWith(t.Y) is CausalOrder.Concurrent
            && t.X.Merge(t.Y).Ranges.Length < t.X.Ranges.Length + t.Y.Ranges.Length)
        .Check(static triple =>
        {
            var (x, y, _) = triple;
            var (modelX, modelY) = (DotSet.Of(x), DotSet.Of(y));
            var order = (modelX.Includes(modelY), modelY.Includes(modelX)) switch
            {
                (true, true) => CausalOrder.Equal,
                (true, false) => CausalOrder.After,
                (false, true) => CausalOrder.Before,
                _ => CausalOrder.Concurrent,
            };
            Assert.Equal(order, x.CompareWith(y));
            Assert.Equal(order is CausalOrder.Equal, x.Equals(y));
            if (order is CausalOrder.Equal) Assert.Equal(x.GetHashCode(), y.GetHashCode());
            AssertMatches(modelX.Union(modelY), x.Merge(y));
        });

    [Theory]
    [InlineData(Low)]
    [InlineData(High)]
    public void Descends_is_a_partial_order_and_Merge_its_least_upper_bound(ulong lowest) => Property
        .ForAll(Triples(lowest), Cases)
        .Covering("strict chain", 0.5, static t =>
            t.Z.CompareWith(t.Y) is CausalOrder.After && t.Y.CompareWith(t.X) is CausalOrder.After)
        .Covering("chain with equal vectors", 0.5, static t => t.Z.Descends(t.Y) && t.Y.Equals(t.X))
        .Covering("least upper bound", 0.5, static t => t.Z.Equals(t.X.Merge(t.Y)))
        .Covering("greater upper bound", 0.5, static t => t.Z.CompareWith(t.X.Merge(t.Y)) is CausalOrder.After)
        .Check(static triple =>
        {
            var (x, y, z) = triple;
            Assert.True(x.Descends(x));
            if (x.Descends(y) && y.Descends(x)) Assert.Equal(x, y);
            if (z.Descends(y) && y.Descends(x)) Assert.True(z.Descends(x));

            var merged = x.Merge(y);
            Assert.True(merged.Descends(x) && merged.Descends(y));
            if (z.Descends(x) && z.Descends(y)) Assert.True(z.Descends(merged));
            Assert.Equal(merged, y.Merge(x));
            Assert.Equal(merged.Merge(z), x.Merge(y.Merge(z)));
            Assert.Same(x, x.Merge(x));
            Assert.Equal(x.Descends(y), merged.Equals(x));
        });

    private static Gen<DotRange[]> Ranges(ulong lowest) => Gen.Select(
        Gen.OneOf(Gens.FewReplicas),
        Gen.ULong[0, Counters - 1],
        Gen.ULong[0, 3],
        (replica, first, more) => new DotRange(replica, lowest + first, lowest + Math.Min(Counters - 1, first + more)))
        .Array[0, 4];

    // A vector may extend the previous one, because independent vectors are rarely equal or ordered.
    private static Gen<(VersionVector X, VersionVector Y, VersionVector Z)> Triples(ulong lowest) => Gen.Select(
        Ranges(lowest), Ranges(lowest), Gen.Bool, Ranges(lowest), Gen.Bool,
        static (x, y, yExtendsX, z, zExtendsY) =>
        {
            if (yExtendsX) y = [.. x, .. y];
            if (zExtendsY) z = [.. y, .. z];
            return (VersionVector.Of(x), VersionVector.Of(y), VersionVector.Of(z));
        });

    private static void AssertMatches(DotSet model, VersionVector vector)
    {
        Assert.Equal(model.Ranges(), vector.Ranges.ToArray());
        Assert.True(VersionVector.TryFromSorted([.. vector.Ranges], out var again));
        Assert.Equal(vector, again);
    }
}
