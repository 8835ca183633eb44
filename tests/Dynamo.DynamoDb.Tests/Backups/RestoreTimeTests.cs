using Dynamo.Core;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The writes that a restore to a time has, despite outages, skewed clocks and rounding.</summary>
public sealed class RestoreTimeTests(SweptNode node) : RecoveryTest(node)
{
    private const long Second = 1_000_000;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_into_an_outage_has_the_writes_that_were_published_after_it(bool arePagesDated)
    {
        var table = await TableInItsWindow();
        await Client.Put(table, "a", "2");
        await PutBoth(table, "b", "c", "2");
        var time = await Now(table);
        await Client.Put(table, "a", "3");
        await PutBoth(table, "c", "d", "3");

        var items = await RestoreWith(
            table, time, page => page with { Time = arePagesDated ? page.Time + (600 * Second) : 0 });

        Assert.Equal(["a=2", "b=2", "c=2"], items);
    }

    [Fact]
    public async Task A_write_that_is_dated_too_late_is_undone_with_the_transactions_that_followed_it()
    {
        var table = await TableInItsWindow();
        await Client.Put(table, "a", "2");
        await PutBoth(table, "a", "b", "3");
        await PutBoth(table, "c", "d", "3");

        var items = await RestoreWith(
            table, await Now(table), static page => Ahead(page, static change => change.Attempt == 0));

        Assert.Equal(["a=1", "b=1", "c=3", "d=3"], items);
    }

    [Fact]
    public async Task A_transaction_is_kept_although_its_lock_on_an_unchanged_item_was_released_later()
    {
        var table = await TableInItsWindow();
        await PutBoth(table, "a", "c", "1");

        var items = await RestoreWith(
            table, await Now(table), static page => Ahead(page, static change => !change.HasImages));

        Assert.Equal(["a=1", "b=1", "c=1"], items);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [InlineData(-20)]
    public async Task The_latest_time_in_whole_seconds_has_every_acknowledged_write_whatever_the_clocks(int skew)
    {
        var table = await RecoverableTable();

        var latest = Math.Floor((await Window(ClientAhead(skew), table)).Latest);

        Assert.Equal(["a=1", "b=1"], await RestoreWith(table, latest, static page => Ahead(page, static _ => true)));
    }

    [Fact]
    public async Task The_latest_time_of_an_idle_table_is_accepted_by_a_node_with_a_slower_clock()
    {
        var table = await RecoverableTable();
        var first = (await Window(Client, table)).Latest;

        var latest = (await Window(ClientAhead(20), table)).Latest;

        Assert.True(latest > first);
        Assert.Equal(["a=1", "b=1"], await Filled(await Restore(table, At(latest))));
    }

    [Fact]
    public async Task The_earliest_time_in_whole_seconds_is_accepted_even_while_the_window_moves()
    {
        const int days = 40 * 86_400;
        var table = await RecoverableTable();
        await Restore(table, At(Math.Floor((await Window(Client, table)).Earliest)));

        var earliest = Math.Floor((await Window(ClientAhead(days), table)).Earliest);
        await ClientAhead(days + 30).Call(
            "RestoreTableToPointInTime", $"'SourceTableName':'{table}','TargetTableName':'oldest',{At(earliest)}");

        Assert.Equal(["a=1", "b=1"], await Filled("oldest"));
    }

    [Fact]
    public async Task The_second_after_a_deletion_has_all_of_the_table()
    {
        var table = await RecoverableTable();
        await Client.Call("DeleteTable", $"'TableName':'{table}'");
        var deletedAt = (await Catalog.ListArchive(table)).Single().Archived!.CreatedAt.ToUnixTimeMilliseconds();

        var items = await RestoreWith(
            table, Math.Ceiling(deletedAt / 1000m), static page => Ahead(page, static _ => true));

        Assert.Equal(["a=1", "b=1"], items);
    }

    private static string At(decimal time) => FormattableString.Invariant($"'RestoreDateTime':{time}");

    // Dates a page and some of its changes as if by a clock that is ahead.
    private static LogPage Ahead(LogPage page, Func<CapturedChange, bool> isAhead) => new(
        page.Time + (50 * Second),
        [
            .. page.Entries.Select(entry => isAhead(entry.Change)
                ? entry with { Change = entry.Change with { Time = entry.Change.Time + (50 * Second) } }
                : entry),
        ]);

    private async Task<string> TableInItsWindow()
    {
        var table = await RecoverableTable();
        await LatestTime(table);
        return table;
    }

    private async Task PutBoth(string table, string first, string second, string value)
    {
        string Put(string key) =>
            $"{{'Put':{{'TableName':'{table}','Item':{{'pk':{{'S':'{key}'}},'v':{{'S':'{value}'}}}}}}}}";
        await Client.Call("TransactWriteItems", $"'TransactItems':[{Put(first)},{Put(second)}]");
    }

    private StreamClient ClientAhead(long seconds) => StreamClient.Of(NodeThatSees(outcome =>
        outcome is LogExtent extent ? extent with { Time = extent.Time + (seconds * Second) } : outcome));

    private async Task<string[]> RestoreWith(string table, decimal time, Func<LogPage, LogPage> redate)
    {
        var restored = await Restore(table, At(time));
        var service = NodeThatSees(outcome =>
            outcome is LogSlice slice ? slice with { Pages = [.. slice.Pages.Select(redate)] } : outcome).Service;
        await TableCopy.Run(service, await Catalog.Describe(restored), default);
        return await Client.Items(restored);
    }

    private InterceptedNode NodeThatSees(Func<Outcome, Outcome> change) => new(
        SweptNode.Intercept(Node.Service.Node, async request => change(await Node.Service.Node.Execute(request))),
        new SweptNode.SkippingClock());
}
