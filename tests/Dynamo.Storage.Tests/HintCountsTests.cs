using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The in-memory filter that rules out hints for a key without a database query.</summary>
public sealed class HintCountsTests : IDisposable
{
    private readonly TempFolder _folder = new();

    [Fact]
    public void The_filter_has_no_false_negatives_and_few_false_positives()
    {
        var counts = new HintCounts();
        Assert.False(counts.MayHave(KeyOf(0)));
        for (var i = 0; i < 500; i++) counts.Add(new HintRow(Ann, KeyOf(i)), 1);
        Assert.All(Enumerable.Range(0, 500), i => Assert.True(counts.MayHave(KeyOf(i))));
        Assert.InRange(Enumerable.Range(500, 9_500).Count(i => counts.MayHave(KeyOf(i))), 0, 50);
        for (var i = 1; i < 500; i++) counts.Add(new HintRow(Ann, KeyOf(i)), -1);
        Assert.True(counts.MayHave(KeyOf(0)));
        Assert.InRange(Enumerable.Range(1, 499).Count(i => counts.MayHave(KeyOf(i))), 0, 5);
    }

    [Fact]
    public void A_slot_overflow_causes_no_false_negatives()
    {
        var counts = new HintCounts();
        var rows = Enumerable.Range(0, 400).Select(static i => new HintRow(new NodeId($"n{i}"), KeyOf(1))).ToList();
        foreach (var row in rows) counts.Add(row, 1);
        foreach (var row in rows.Skip(1)) counts.Add(row, -1);
        Assert.True(counts.MayHave(KeyOf(1)));
        counts.Add(rows[0], -1);
        Assert.False(counts.MayHave(KeyOf(1)));
    }

    [Fact]
    public void Hints_from_before_a_restart_are_found_together_with_new_ones_until_they_are_removed()
    {
        var (old, young) = (HintOf(Ann, KeyOf(1), 7), HintOf(Bob, KeyOf(2), 8));
        using (var first = SqliteEngine.Open(_folder.Options)) first.Store(Put(old));
        using var engine = SqliteEngine.Open(_folder.Options);
        engine.Store(Put(young));
        Assert.Equal([old], engine.HintsFor(KeyOf(1)));
        Assert.Equal([young], engine.HintsFor(KeyOf(2)));
        engine.Store(new StoreChange.RemoveHint(Ann, KeyOf(1), 7), new StoreChange.RemoveHint(Bob, KeyOf(2), 8));
        Assert.Empty(engine.HintsFor(KeyOf(1)));
        engine.Store(Put(young));
        Assert.Equal([young], engine.HintsFor(KeyOf(2)));
        Assert.Empty(engine.HintsFor(KeyOf(1)));
    }

    public void Dispose() => _folder.Dispose();
}
