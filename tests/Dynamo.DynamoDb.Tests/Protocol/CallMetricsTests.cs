using Dynamo.Telemetry;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

public sealed class CallMetricsTests
{
    [Fact]
    public void The_number_of_tables_is_limited_and_idle_ones_give_way()
    {
        var time = new FakeTimeProvider();
        var calls = new DynamoDbCalls(time);
        string Record(string table) => calls.Record(new DynamoDbCall("GetItem", table, true, "ok", TimeSpan.Zero));
        for (var i = 0; i < DynamoDbCalls.MaxTables; i++) Assert.Equal($"t{i}", Record($"t{i}"));

        Assert.Equal(DynamoDbCalls.OtherTables, Record("late"));
        time.Advance(TimeSpan.FromHours(1));
        Assert.Equal("t0", Record("t0"));
        Assert.Equal("late", Record("late"));

        var tables = calls.Read().Select(static series => series.Labels[1].Value).ToList();
        Assert.Equal(DynamoDbCalls.MaxTables + 1, tables.Count);
        Assert.Contains("t0", tables);
    }
}
