using CsCheck;

namespace Dynamo.Core.Tests;

/// <summary>
/// Record.Merge is associative, commutative and idempotent, and agrees with a model of seen and live dots.
/// </summary>
public class RecordProperties
{
    private const int Cases = 20_000;

    // One to three consecutive dots of a replica, each marked true if its version is still a sibling.
    private static readonly Gen<(Dot Dot, bool IsLive)[]> DotRuns = Gen.Select(
        Gen.OneOf(Gens.FewReplicas),
        Gen.ULong[1, 6],
        Gen.Frequency((7, false), (3, true)).Array[1, 3],
        static (replica, first, live) =>
            live.Select((isLive, i) => (new Dot(replica, first + (ulong)i), isLive)).ToArray());

    // A sibling's contents follow from its dot, as they do when no dot is issued twice.
    private static readonly Gen<Record> Records = DotRuns.Array[0, 4].Select(static runs =>
    {
        var dots = runs.SelectMany(static run => run).ToList();
        var live = dots.Where(static d => d.IsLive).Select(static d => d.Dot).Distinct().Order();
        return Gens.RecordOf(
            VersionVector.Of([.. dots.Select(static d => DotRange.Of(d.Dot))]),
            live.Select(static dot => new Sibling(dot, (long)dot.Counter, null)));
    });

    // A record may include the previous one, because independent clocks are rarely equal or ordered.
    private static readonly Gen<(Record X, Record Y, Record Z)> Triples = Gen.Select(
        Records, Records, Gen.Bool, Records, Gen.Bool,
        static (x, y, yIncludesX, z, zIncludesY) =>
        {
            if (yIncludesX) y = Copy(x).Merge(y);
            return (x, y, zIncludesY ? y.Merge(z) : z);
        });

    // Copies of one version, which differ in when it expires and in whether its value has been discarded.
    private static readonly Gen<Record> ExpiringCopies = Gen.Select(
        Gen.Bool,
        Gen.Long[1, 3],
        static (isDiscarded, expiresAt) =>
        {
            var dot = new Dot(Gens.FewReplicas[0], 1);
            var sibling = new Sibling(dot, 1, isDiscarded ? null : new Value { Body = "v"u8.ToArray() });
            return Gens.RecordOf(VersionVector.Of(DotRange.Of(dot)), [sibling with { ExpiresAt = expiresAt }]);
        });

    [Fact]
    public void Merging_is_associative_commutative_and_idempotent_and_agrees_with_the_model() => Property
        .ForAll(Triples, Cases)
        .Covering("equal clocks", 2, static t => t.X.Clock.CompareWith(t.Y.Clock) is CausalOrder.Equal)
        .Covering("ordered clocks", 2, static t => t.X.Clock.CompareWith(t.Y.Clock) is CausalOrder.Before)
        .Covering("concurrent clocks", 2, static t => t.X.Clock.CompareWith(t.Y.Clock) is CausalOrder.Concurrent)
        .Covering("a sibling is superseded", 2, static t => t.X.Siblings.Except(t.X.Merge(t.Y).Siblings).Any())
        .Covering("both sides contribute siblings", 2, static t =>
            t.X.Merge(t.Y).Siblings.Length > Math.Max(t.X.Siblings.Length, t.Y.Siblings.Length))
        .Covering("the merge reuses an operand", 2, static t => ReferenceEquals(t.X.Merge(t.Y), t.X))
        .Check(static triple =>
        {
            var (x, y, z) = triple;
            var merged = x.Merge(y);
            AssertIsModelMerge(x, y, merged);
            Assert.Equal(merged, y.Merge(x));
            Assert.Equal(merged.Merge(z), x.Merge(y.Merge(z)));
            Assert.Same(x, x.Merge(x));
            Assert.Equal(x, x.Merge(Copy(x)));
            Assert.Equal(merged, merged.Merge(x));
            Assert.Equal(merged, y.Merge(merged));
            Assert.Equal(x, x.Merge(Record.Empty));
            Assert.Equal(x, Record.Empty.Merge(x));
            Assert.True(x.HasSameVersions(y) == x.Equals(y));
        });

    [Fact]
    public void Copies_of_one_version_that_differ_in_expiry_or_value_merge_the_same_in_every_order() => Property
        .ForAll(Gen.Select(ExpiringCopies, ExpiringCopies, ExpiringCopies, static (x, y, z) => (X: x, Y: y, Z: z)))
        .Covering("the merge discards the value", 2, static t => t.X.Merge(t.Y).IsDeleted && !t.X.IsDeleted)
        .Covering("the merge postpones the expiry", 2, static t =>
            t.X.Merge(t.Y).NextExpiry is var expiry && expiry > t.X.NextExpiry && expiry != long.MaxValue)
        .Check(static triple =>
        {
            var (x, y, z) = triple;
            var merged = x.Merge(y);
            Assert.Equal(merged, y.Merge(x));
            Assert.Equal(merged.Merge(z), x.Merge(y.Merge(z)));
            Assert.Equal(merged, merged.Merge(x));
            if (x.HasSameVersions(y)) Assert.Equal(VersionsHash.Of(x), VersionsHash.Of(y));
            else Assert.NotEqual(VersionsHash.Of(x), VersionsHash.Of(y));
            Assert.Equal(x.HasSameVersions(y), RecordCodec.DigestOf(x) == RecordCodec.DigestOf(y));
        });

    private static Record Copy(Record record)
    {
        Assert.True(RecordCodec.TryRead(RecordCodec.ToBytes(record), out var copy));
        return copy;
    }

    private static void AssertIsModelMerge(Record x, Record y, Record merged)
    {
        var (seenX, seenY) = (DotSet.Of(x.Clock), DotSet.Of(y.Clock));
        var (liveX, liveY) = (Live(x), Live(y));
        var expected = liveX.Union(liveY)
            .Where(d => (liveX.Contains(d) || !seenX.Covers(d)) && (liveY.Contains(d) || !seenY.Covers(d)))
            .Order();
        Assert.Equal(expected, merged.Siblings.Select(static s => s.Dot));
        Assert.Equal(seenX.Union(seenY).Ranges(), merged.Clock.Ranges.ToArray());
    }

    private static HashSet<Dot> Live(Record record) => [.. record.Siblings.Select(static s => s.Dot)];
}
