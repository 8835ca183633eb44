using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Secondary index rows that disagree with their records are never returned, and are repaired.</summary>
public sealed class SqliteIndexTests : IDisposable
{
    private static readonly IndexRange All = RangeOf("colour_bin", "a", "z");
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_missing_index_row_is_repaired_on_request()
    {
        Fill();
        Sql("DELETE FROM term WHERE t = CAST('red' AS BLOB)");
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Equal(["blue", "green"], TermsIn(engine));
        Assert.True(engine.MendIndex(P0, KeyOf(1)));
        Assert.False(engine.MendIndex(P0, KeyOf(1)));
        Assert.False(engine.MendIndex(P0, KeyOf(9)));
        Assert.Equal(["blue", "green", "red"], TermsIn(engine));
    }

    [Fact]
    public void The_index_can_be_repaired_from_a_write_callback()
    {
        Fill();
        Sql("DELETE FROM term");
        using var engine = SqliteEngine.Open(_folder.Options);
        using var completed = new ManualResetEventSlim();
        var isRepaired = false;
        engine.Enqueue([Put(KeyOf(7), Stored(1))], _ =>
        {
            isRepaired = engine.MendIndex(P0, KeyOf(1));
            completed.Set();
        });
        Assert.True(completed.Wait(WaitTimeout));
        Assert.True(isRepaired);
        Assert.Equal(["red"], TermsIn(engine));
    }

    [Theory]
    [InlineData("UPDATE term SET t = CAST('rad' AS BLOB) WHERE t = CAST('red' AS BLOB)")]
    [InlineData("UPDATE term SET p = 5 WHERE t = CAST('red' AS BLOB)")]
    [InlineData("INSERT INTO term SELECT f, CAST('black' AS BLOB), n, p FROM term")]
    [InlineData("INSERT INTO term SELECT f, t, CAST('k0000' AS BLOB), p FROM term WHERE t = CAST('red' AS BLOB)")]
    [InlineData("INSERT INTO term SELECT f, t, x'', p FROM term WHERE t = CAST('red' AS BLOB)")]
    public void An_index_row_without_a_matching_record_is_skipped_and_removed(string damage)
    {
        Fill();
        Sql(damage);
        using (var engine = SqliteEngine.Open(_folder.Options))
        {
            Assert.Equal(["blue", "green"], TermsIn(engine).Where(static term => term != "red"));
            // The writer processes the removals that the scan queued before this repair.
            engine.MendIndex(P0, KeyOf(1));
            Assert.Equal(["blue", "green", "red"], TermsIn(engine));
        }

        Assert.Equal(3, QueryNumber("SELECT COUNT(*) FROM term"));
    }

    [Fact]
    public void A_corrupt_record_keeps_its_index_rows_until_it_is_overwritten()
    {
        Fill();
        Sql("UPDATE record SET floor = floor + 1 WHERE n = CAST('k0001' AS BLOB)");
        using var engine = SqliteEngine.Open(_folder.Options);
        var row = engine.ScanIndex(All, 9)[^1];
        Assert.Equal((0UL, long.MaxValue), (row.Versions, row.Ends));
        Assert.Equal("red", TextOf(row));
        Assert.False(engine.MendIndex(P0, KeyOf(1)));
        engine.Store(Put(KeyOf(1), Coloured(9, "white")));
        Assert.Equal(["blue", "green", "white"], TermsIn(engine));
    }

    [Fact]
    public void A_corrupt_large_value_keeps_its_index_terms()
    {
        Fill();
        Sql("UPDATE large SET sum = sum + 1");
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Equal(StoreReadStatus.Corrupt, engine.Read(P0, KeyOf(2)).Status);
        Assert.Equal(["blue", "green", "red"], TermsIn(engine));
        engine.Store(Put(KeyOf(2), Coloured(9, "white")));
        Assert.Equal(["blue", "red", "white"], TermsIn(engine));
    }

    [Fact]
    public void An_index_with_corrupt_field_names_is_rebuilt()
    {
        Fill();
        Sql("UPDATE field SET name = CAST('odour_bin' AS BLOB)");
        using var engine = SqliteEngine.Open(_folder.Options);
        BlockUntil(() => engine.KeysToIndex == 0, WaitTimeout);
        Assert.Equal(["blue", "green", "red"], TermsIn(engine));
    }

    [Fact]
    public void Fields_without_terms_are_removed_at_the_next_start()
    {
        Fill();
        using (var engine = SqliteEngine.Open(_folder.Options))
            engine.Store(Put(KeyOf(5), Siblings(5, (new Value().WithIndex("other_bin", "x"), 0))), Remove(KeyOf(1)), Remove(KeyOf(2)), Remove(KeyOf(3)));
        Assert.Equal(2, QueryNumber("SELECT COUNT(*) FROM field"));
        SqliteEngine.Open(_folder.Options).Dispose();
        Assert.Equal(1, QueryNumber("SELECT COUNT(*) FROM field"));
        using var again = SqliteEngine.Open(_folder.Options);
        again.Store(Put(KeyOf(1), Coloured(7, "red")));
        Assert.Equal(["red"], TermsIn(again));
        Assert.Single(again.ScanIndex(RangeOf("other_bin", "x", "x"), 9));
    }

    [Fact]
    public void Compacting_keeps_the_index()
    {
        Fill();
        CompactedStore.Write(_folder.Path);
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Equal(["blue", "green", "red"], TermsIn(engine));
        Assert.Equal(0, engine.KeysToIndex);
    }

    // The plan is one index seek and one lookup per match, with no sort or table scan.
    [Theory]
    [InlineData(IndexTable.ScanSql, "(t,n)>(?,?) AND t<?")]
    [InlineData(IndexTable.DescendingScanSql, "t>? AND (t,n)<(?,?)")]
    public void An_index_scan_seeks_to_its_first_row(string sql, string bounds)
    {
        Fill();
        using var connection = new Connection(_folder.Database, _folder.Options, readOnly: true);
        using var plan = new Statement(connection.Handle, "EXPLAIN QUERY PLAN " + sql);
        var steps = new List<string>();
        while (plan.Step()) steps.Add(plan.Text(3));
        Assert.Equal(
            [
                $"SEARCH term USING PRIMARY KEY (f=? AND {bounds})",
                "SEARCH record USING PRIMARY KEY (p=? AND b=? AND n=?) LEFT-JOIN",
            ],
            steps.Where(static step => step.Contains(" USING PRIMARY KEY ", StringComparison.Ordinal)));
        Assert.DoesNotContain(steps, static step => step.Contains("SCAN ", StringComparison.Ordinal) || step.Contains("TEMP", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(IndexTable.TermsSql, "(t,n)>(?,?) AND t<?")]
    [InlineData(IndexTable.DescendingTermsSql, "t>? AND (t,n)<(?,?)")]
    public void A_scan_of_terms_seeks_to_its_first_row_and_does_not_sort(string sql, string bounds)
    {
        Fill();
        using var connection = new Connection(_folder.Database, _folder.Options, readOnly: true);
        using var plan = new Statement(connection.Handle, "EXPLAIN QUERY PLAN " + sql);
        var steps = new List<string>();
        while (plan.Step()) steps.Add(plan.Text(3));
        Assert.Equal($"SEARCH term USING PRIMARY KEY (f=? AND {bounds})", steps[0]);
        Assert.DoesNotContain(steps, static step => step.Contains("TEMP", StringComparison.Ordinal));
    }

    private static StoredRecord Coloured(ulong number, string colour, int length = 5) =>
        Siblings(number, (new Value { Body = new byte[length] }.WithIndex("colour_bin", colour), 0));

    private static string TextOf(IndexRow row) => System.Text.Encoding.UTF8.GetString(row.Place.Term.Span);

    private static IEnumerable<string> TermsIn(SqliteEngine engine) => engine.ScanIndex(All, 99).Select(TextOf);

    private void Fill()
    {
        using var engine = SqliteEngine.Open(_folder.Options);
        engine.Store(Put(KeyOf(1), Coloured(1, "red")), Put(KeyOf(2), Coloured(2, "green", 5000)), Put(KeyOf(3), Coloured(3, "blue")), Put(KeyOf(4), Stored(4)));
    }

    private void Sql(string sql)
    {
        using var connection = new Connection(_folder.Database, _folder.Options, readOnly: false);
        connection.Execute(sql);
    }

    private long QueryNumber(string sql)
    {
        using var connection = new Connection(_folder.Database, _folder.Options, readOnly: false);
        return connection.Number(sql);
    }
}
