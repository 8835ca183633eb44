using System.IO.Pipelines;
using System.Text;
using Dynamo.Core;
using Dynamo.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>A node with budgets of 1 MiB for items and 2 MiB for request bodies.</summary>
public sealed class MemoryAdmissionTests : ItemTableTest
{
    private const string Keys = "[{'pk':{'S':'0'}},{'pk':{'S':'1'}},{'pk':{'S':'2'}},{'pk':{'S':'3'}}]";

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);

    private INodePort Port => Cluster.Embedded.Nodes[0].Port;

    private DynamoDbService Service => field ??= new(Port, _time, NullLogger.Instance, InterceptedNode.Timeout)
    {
        Admission = new TableAdmission(Port, _time, NodeSettings.Standard, maxCalls: 1024, memoryBytes: 24 << 20),
    };

    [Fact]
    public async Task While_a_large_response_is_unsent_large_reads_wait_or_are_throttled_and_small_calls_run()
    {
        var (small, batch) = (await Cluster.CreateTable(), $"{{'RequestItems':{{'{Table}':{{'Keys':{Keys}}}}}}}");
        for (var i = 0; i < 4; i++) Assert.Equal("{}", await Call("PutItem", Put(Table, i, 300_000)));
        Assert.Equal("{}", await Call("PutItem", Put(small, 0, 100)));
        var slowClient = new Pipe();
        var first = Serve("BatchGetItem", Body(batch), slowClient.Writer.AsStream());
        slowClient.Reader.AdvanceTo((await slowClient.Reader.ReadAsync()).Buffer.Start);

        Assert.Equal("{}", await Call("PutItem", Put(small, 0, 100)));
        var throttled = Call("BatchGetItem", batch);
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Contains("#ThrottlingException", await throttled);

        await Service.Catalog.Get(Table);
        var waiting = Call("BatchGetItem", batch);
        await slowClient.Reader.CompleteAsync();
        await first;
        Assert.InRange((await waiting).Length, 1_200_000, 1_201_000);
        Assert.True(Service.Admission.ItemBytes.TryGrow(0, long.MaxValue));
    }

    [Fact]
    public async Task A_large_body_is_throttled_while_others_fill_the_budget()
    {
        var slowClient = new Pipe();
        var first = Serve("DescribeLimits", slowClient.Reader.AsStream(), Stream.Null);
        await slowClient.Writer.WriteAsync(new byte[3 << 20]);

        Assert.Contains("#ThrottlingException", await Call("PutItem", Put(Table, 0, 300_000)));
        Assert.Null((await Db.GetItemAsync(Table, Row("0"))).Item);
        Assert.Equal("{}", await Call("PutItem", Put(Table, 1, 100)));

        await slowClient.Writer.CompleteAsync();
        await first;
        Assert.Equal("{}", await Call("PutItem", Put(Table, 0, 300_000)));
        Assert.True(Service.Admission.BodyBytes.TryGrow(0, long.MaxValue));
    }

    private static string Put(string table, int key, int bytes) =>
        $$"""{'TableName':'{{table}}','Item':{'pk':{'S':'{{key}}'},'v':{'S':'{{new string('x', bytes)}}'} } }""";

    private static MemoryStream Body(string json) => new(Encoding.UTF8.GetBytes(json.Replace('\'', '"')));

    private async Task<string> Call(string operation, string json)
    {
        using var response = new MemoryStream();
        await Serve(operation, Body(json), response);
        return Encoding.UTF8.GetString(response.ToArray());
    }

    private async Task Serve(string operation, Stream request, Stream response)
    {
        var options = new HttpOptions();
        using var secrets = new Secrets(Port, options, "The test");
        var http = new DefaultHttpContext { Request = { Body = request }, Response = { Body = response } };
        http.Request.Headers["X-Amz-Target"] = TestCluster.TargetOf(operation);
        await new ApiDispatcher(Service, options, secrets).Serve(http, Grant.Unrestricted)
            .WaitAsync(TimeSpan.FromMinutes(1));
    }
}
