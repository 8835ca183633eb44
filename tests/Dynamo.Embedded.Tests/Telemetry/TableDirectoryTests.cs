using System.Collections.Immutable;
using Dynamo.Telemetry;

namespace Dynamo.Telemetry.Tests;

public sealed class TableDirectoryTests
{
    [Fact]
    public async Task The_call_series_of_a_deleted_table_are_removed_but_not_because_a_listing_failed()
    {
        var time = new SecondsClock();
        var calls = new DynamoDbCalls(time);
        var listing = new TableListing([], "no majority");
        var directory = new TableDirectory(time, calls) { Source = _ => Task.FromResult(listing) };
        Call("idle");
        Call("deleted");
        time.Seconds += 60;
        await directory.Refresh();
        Assert.Equal(2, calls.Read().Length);

        listing = new TableListing([new TableSummary("idle", "1", "ACTIVE", [], 0, 0, null, [])]);
        time.Seconds += 60;
        Call("new");
        await directory.Refresh();

        Assert.Equal(["idle", "new"], calls.Read().Select(static series => series.Labels[1].Value).Order());
        Assert.Equal(2, calls.ReadThrottled().Length);

        void Call(string table) => calls.Record(new DynamoDbCall("GetItem", table, true, "ok", TimeSpan.Zero));
    }

    [Fact]
    public async Task Scrapes_read_the_histories_once_a_minute_and_report_them_in_between()
    {
        var (clock, reads) = (new SecondsClock(), 0);
        var none = ImmutableSortedDictionary<string, HistorySummary>.Empty;
        var directory = new TableDirectory(clock)
        {
            Source = withHistories => Task.FromResult(
                new TableListing([]) { Histories = withHistories ? none.Add("orders", new(++reads, 0)) : null }),
        };

        List<long> reported = [];
        foreach (var seconds in (long[])[0, 15, 55, 60, 75])
        {
            clock.Seconds = seconds;
            await directory.Refresh();
            reported.Add(directory.Recent()!.Histories!["orders"].HistoryBytes);
        }

        Assert.Equal([1, 1, 1, 2, 2], reported);
    }

    private sealed class SecondsClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
