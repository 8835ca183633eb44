using System.Text.Json;
using Dynamo.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The calls of one connection, which reuse the objects of their predecessors.</summary>
public sealed class ConnectionReuseTests
{
    [Fact]
    public async Task A_call_is_not_affected_by_the_previous_call_of_its_connection()
    {
        var cluster = await TestCluster.Shared;
        var (first, second) = (await cluster.CreateTable(), await cluster.CreateTable());
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, MaxConnectionsPerServer = 1 });
        var large = new string('v', ByteBudget.Negligible + 1);
        (string Operation, string Request, string Response)[] calls =
        [
            ("PutItem", $"{{'TableName':'{first}','Item':{Item("a", "1")}}}", "{}"),
            ("PutItem", $"{{'TableName':'{second}','Item':{Item("a", large)}}}", "{}"),
            ("GetItem", Get(first), $"{{'Item':{Item("a", "1")}}}"),
            ("GetItem", Get(second), $"{{'Item':{Item("a", large)}}}"),
            ("GetItem", Get(first)[..^1] + ",'ProjectionExpression':'v'}", "{'Item':{'v':{'S':'1'}}}"),
            ("GetItem", Get(first + "-absent"), "ResourceNotFoundException"),
            ("GetItem", "{'Key':{'pk':{'S':'a'}}}", "1 validation error detected: Value null at"),
            ("GetItem", "{'TableName':1}", "NUMBER_VALUE cannot be converted to String"),
            ("GetItem", "[]", "Start of list found where not expected"),
            ("Scan", $"{{'TableName':'{first}'}}", "'Count':1"),
        ];

        foreach (var (before, after) in calls.SelectMany(_ => calls, static (before, after) => (before, after)))
        {
            await Check(before);
            await Check(after);
        }

        async Task Check((string Operation, string Request, string Response) call)
        {
            var url = cluster.Embedded.DynamoDbUrl;
            using var request = TestCluster.Request(url, call.Operation, call.Request.Replace('\'', '"'));
            using var response = await http.SendAsync(request);
            var body = (await response.Content.ReadAsStringAsync()).Replace('"', '\'');
            if (call.Response[0] == '{') Assert.Equal(call.Response, body);
            else Assert.Contains(call.Response, body);
        }
    }

    [Fact]
    public async Task A_reused_call_has_its_own_deadline()
    {
        var time = new FakeTimeProvider();
        var cluster = await TestCluster.Shared;
        var timeout = TimeSpan.FromSeconds(5);
        var service = new DynamoDbService(cluster.Embedded.Nodes[0].Port, time, NullLogger.Instance, timeout);
        using var response = new ResponseBody();
        var request = new RequestReader(JsonElement.Parse("{}"));
        var call = service.Begin(request, response.Json);

        time.Advance(timeout);

        Assert.Equal(timeout, service.Begin(request, response.Json, call).Remaining);
    }

    [Fact]
    public void A_ticket_is_reused_only_after_the_queue_has_dropped_its_lease()
    {
        var queue = new FairQueue(NodeSettings.Standard, maxWaiting: 8);
        var slow = queue.Enter("table", CallCost.Read, TimeSpan.Zero);
        var now = TimeSpan.FromMilliseconds(1);
        var fast = queue.Enter("table", CallCost.Read, now);
        queue.Leave(fast, hasSucceeded: true, TimeSpan.Zero, now);
        Assert.NotSame(fast, queue.Enter("table", CallCost.Read, now += now, fast));

        queue.Leave(slow, hasSucceeded: true, TimeSpan.Zero, now);

        Assert.Same(fast, queue.Enter("other", CallCost.Read, now, fast));
        Assert.Equal((TicketState.Admitted, false, 1), (fast.State, fast.IsReleased, fast.Table.Cost));
    }

    private static string Item(string key, string value) => $"{{'pk':{{'S':'{key}'}},'v':{{'S':'{value}'}}}}";

    private static string Get(string table) => $"{{'TableName':'{table}','Key':{{'pk':{{'S':'a'}}}}}}";
}
