using System.Collections.Immutable;
using Dynamo.Telemetry;

namespace Dynamo.Telemetry.Tests;

public sealed class TableDirectoryTests
{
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
