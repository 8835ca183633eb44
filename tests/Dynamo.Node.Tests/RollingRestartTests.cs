using System.Net;
using Dynamo.Prerequisites;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>The health checks of stopping and starting nodes, as a load balancer sees them.</summary>
public sealed class RollingRestartTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string TableType = "dynamodb-tables.written-only-through-the-dynamodb-api-of-this-cluster";
    private const string Put = """{"TableName":"warm-up","Item":{"id":{"S":"a"}}}""";

    // Neither period can end during the test.
    private readonly NodeProcesses _nodes =
        new(output, nodes: 2, more: 0, "dynamo.http.shutdown-delay=1h", "dynamo.node.warm-up-timeout=1h");

    private readonly int[] _ports = FreePorts.Next(2);
    private readonly HttpClient _http = new();

    public async Task InitializeAsync()
    {
        await Task.WhenAll(Start(0), Start(1));
        await _nodes.WhenSettled();

        // The table has the name of the warm-up's imaginary one, which must not affect it.
        await Eventually("the table has an item", async () =>
        {
            await Call(0, "CreateTable", """
                {"TableName":"warm-up","BillingMode":"PAY_PER_REQUEST",
                 "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
                 "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]}
                """);
            return (await Call(0, "PutItem", Put)).IsOk;
        });
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _nodes.DisposeAsync();
    }

    [UnixFact]
    public async Task A_node_warms_up_before_it_is_ready_and_keeps_serving_after_it_no_longer_is()
    {
        // No health check has been polled, so there is no delay.
        await _nodes.TerminateAll();

        await Start(0);
        await Eventually(async () => (await Ready(0)).Body.Contains("is warming up", StringComparison.Ordinal));
        await Start(1, "dynamo.dynamodb.port=off");
        await Eventually(async () => (await Get(Endpoint(0))).IsOk && (await Ready(1)).IsOk);
        Assert.DoesNotContain("has not finished warming up", _nodes.Log);
        Assert.Contains("\"Count\":1,", (await Call(0, "Scan", """{"TableName":"warm-up"}""")).Body);
        var buckets = await Get($"{_nodes.Url(0)}/types/{TableType}:sorted/buckets?buckets=true");
        Assert.True(buckets.IsOk, buckets.Body);
        Assert.DoesNotContain("warm-up", buckets.Body);

        var exited = _nodes.Terminate(0);
        await Eventually(async () => !(await Ready(0)).IsOk);
        Assert.Contains("node1 is stopping", (await Get(Endpoint(0))).Body);
        Assert.Equal(new Response(IsOk: true, Closes: true, "{}"), await Call(0, "PutItem", Put));
        Assert.True(await Get($"{_nodes.Url(0)}/buckets/b/props") is { IsOk: true, Closes: true });
        Assert.False(exited.IsCompleted);

        // Without its peer, only the time limit can end the warm-up. Ordinary buckets are then served, but no tables.
        await Task.WhenAll(_nodes.Kill(0), _nodes.Kill(1));
        await Start(0, "dynamo.node.warm-up-timeout=100ms", "dynamo.http.shutdown-delay=100ms");
        await _nodes.WhenLogged(0, "has not finished warming up");
        await Eventually(async () => (await Ready(0)).IsOk);
        Assert.Equal(0, await _nodes.Terminate(0));
    }

    private Task Start(int node, params string[] settings)
    {
        _nodes.Start(node, [$"dynamo.dynamodb.port={_ports[node]}", .. settings]);
        return _nodes.WhenUp(node);
    }

    private string Endpoint(int node) => $"http://127.0.0.1:{_ports[node]}/";

    private Task<Response> Ready(int node) => Get($"{_nodes.Url(node)}/health/ready");

    private Task<Response> Get(string url) => Send(new(HttpMethod.Get, url));

    private Task<Response> Call(int node, string operation, string json) => Send(new(HttpMethod.Post, Endpoint(node))
    {
        Content = new StringContent(json),
        Headers = { { "X-Amz-Target", $"DynamoDB_20120810.{operation}" } },
    });

    private async Task<Response> Send(HttpRequestMessage request)
    {
        using var sent = request;
        try
        {
            using var response = await _http.SendAsync(sent);
            return new Response(
                response.StatusCode == HttpStatusCode.OK, response.Headers.ConnectionClose == true,
                await response.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException fault)
        {
            return new Response(IsOk: false, Closes: true, fault.Message);
        }
    }

    private sealed record Response(bool IsOk, bool Closes, string Body);
}
