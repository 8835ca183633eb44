using Dynamo.Core;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The merge of a secondary index query's matches in the redo log with those in the database.</summary>
public sealed class IndexMergeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_page_of_logged_records_does_not_read_the_replaced_rows_beyond_it(bool isDescending)
    {
        const int Keys = 1000, Limit = 10;
        var range = RangeOf("number_int", "0", "9999") with { IsDescending = isDescending };
        var rows = Enumerable.Range(0, Keys)
            .Select(i => (Key: KeyOf(i), Row: IndexOf([(P0, KeyOf(i), Numbered(i))], range).Single())).ToList();
        if (isDescending) rows.Reverse();
        using var logged = new Memtable.Snapshot(new Memtable(), [.. rows.Take(Limit).Select(static at => at.Row)]);
        foreach (var (key, _) in rows) logged.Changing(new RecordRow(P0, key), hasEntry: true);
        var read = 0;

        var page = new PendingTerms(new PendingChanges<RecordRow>(), "b"u8, range).Merge(logged, [], Database(), Limit);

        Assert.Equal(logged.Matches, page);
        Assert.Equal(Limit + 1, read);

        IEnumerable<(Key, IndexRow)> Database()
        {
            while (read < rows.Count) yield return rows[read++];
        }
    }
}
