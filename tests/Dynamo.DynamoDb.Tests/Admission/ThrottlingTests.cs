using System.Text.Json;
using Dynamo.Core;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

public sealed class ThrottlingTests : ItemTableTest
{
    private const string Key = "{'pk':{'S':'a'}}", Puts = "[{'PutRequest':{'Item':KEY}}]";

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);

    [Theory]
    [InlineData("GetItem", "'TableName':'BUSY','Key':KEY")]
    [InlineData("PutItem", "'TableName':'BUSY','Item':KEY")]
    [InlineData("Scan", "'TableName':'BUSY'")]
    [InlineData("BatchGetItem", "'RequestItems':{'BUSY':{'Keys':[KEY]}}")]
    [InlineData("BatchWriteItem", "'RequestItems':{'BUSY':" + Puts + "}")]
    [InlineData("TransactGetItems", "'TransactItems':[{'Get':{'TableName':'BUSY','Key':KEY}}]")]
    [InlineData("TransactWriteItems", "'TransactItems':[{'Put':{'TableName':'BUSY','Item':KEY}}]")]
    [InlineData("ExecuteStatement", @"'Statement':'SELECT * FROM \'BUSY\''")]
    public async Task A_call_on_an_overloaded_table_is_throttled_and_has_no_effect(string operation, string members)
    {
        var error = await Assert.ThrowsAsync<ApiException>(() => CallWhileOverloaded(operation, members, Table));

        Assert.Equal("ThrottlingException", error.Code);
        Assert.Contains(Table, error.Message, StringComparison.Ordinal);
        Assert.Null((await Db.GetItemAsync(Table, Row("a"))).Item);
    }

    [Fact]
    public async Task A_batch_returns_only_the_items_of_the_overloaded_table_as_unprocessed()
    {
        var quiet = await Cluster.CreateTable();

        var response = await CallWhileOverloaded(
            "BatchWriteItem", $"'RequestItems':{{'BUSY':{Puts},'{quiet}':{Puts}}}", quiet);

        Assert.Equal(Table, Assert.Single(response.GetProperty("UnprocessedItems").EnumerateObject()).Name);
        Assert.Null((await Db.GetItemAsync(Table, Row("a"))).Item);
        Assert.NotNull((await Db.GetItemAsync(quiet, Row("a"))).Item);
    }

    [Fact]
    public async Task Throttled_calls_are_counted_by_table()
    {
        await using var cluster = await TestCluster.StartAsync(static options => options with { HttpPort = 0 });
        var port = cluster.Embedded.Nodes[0].Port;
        var admission = new TableAdmission(port, _time, NodeSettings.Standard, maxCalls: 64);

        var calls = Enumerable.Range(0, 400).Select(_ => admission.Enter("busy", 1).AsTask()).ToList();

        var throttled = (await Task.WhenAll(calls.Where(static call => call.IsCompleted))).Count(static t => t is null);
        Assert.Equal(400 - 256 - 64, throttled);
        Assert.Contains(
            """dynamo_dynamodb_throttled_total{table="busy"} 80""",
            await TestCluster.Http.GetStringAsync(new Uri($"{cluster.Embedded.Nodes[0].Url}/metrics")),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_long_queue_stays_in_order_throughout_a_ring_change(bool isChanging)
    {
        await using var cluster = await TestCluster.StartAsync(static options => options);
        var port = cluster.Embedded.Nodes[0].Port;
        if (isChanging)
        {
            // The node never starts, so the change never ends.
            var origin = new ChangeOrigin(port.Self, "test", default);
            await port.Stage(new MembershipChange.Join(new RingMember(new NodeId("absent")), origin), force: true);
            Assert.NotNull((await port.Commit(basedOn: null)).Value);
            await Eventually(() => ((Dynamo.Http.IInternalNodePort)port).View?.Other is not null);
        }

        var admission = new TableAdmission(port, _time, NodeSettings.Standard, maxCalls: 1024);
        _time.Advance(TimeSpan.FromMinutes(10));
        var calls = Enumerable.Range(0, 800).Select(_ => admission.Enter("busy", 1).AsTask()).ToList();
        var oldest = calls.First(static call => !call.IsCompleted);

        _time.Advance(TimeSpan.FromSeconds(1.5));
        admission.Leave((await calls[0])!, hasSucceeded: false);

        Assert.Same(isChanging ? oldest : calls[^1], await Task.WhenAny(oldest, calls[^1]).WaitAsync(DefaultLimit));
    }

    [Fact]
    public void Only_a_flood_of_rejections_is_delayed()
    {
        var admission = new InterceptedNode(Cluster, _time).Service.Admission;

        Assert.Equal(200, Enumerable.Range(0, 300).Count(_ => admission.PaceRejection().IsCompleted));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(20, Enumerable.Range(0, 30).Count(_ => admission.PaceRejection(isSearch: true).IsCompleted));
    }

    private async Task<JsonElement> CallWhileOverloaded(string operation, string members, string otherTable)
    {
        var node = new InterceptedNode(Cluster, _time);

        // With cached definitions, the call reaches its queue before it returns a task.
        await node.Service.Catalog.Get(Table);
        await node.Service.Catalog.Get(otherTable);
        for (var i = 0; i < 300; i++) _ = node.Service.Admission.Enter(Table, 1).AsTask();
        var json = $"{{{members}}}".Replace("BUSY", Table, StringComparison.Ordinal)
            .Replace("KEY", Key, StringComparison.Ordinal);
        var call = node.Call(ApiOperations.Find(TestCluster.TargetOf(operation))!.Run, json);
        _time.Advance(InterceptedNode.Timeout * 0.6);
        return await call;
    }
}
