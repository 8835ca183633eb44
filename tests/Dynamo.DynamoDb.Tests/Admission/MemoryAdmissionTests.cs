using System.IO.Pipelines;
using System.Reflection;
using System.Text;
using Dynamo.Core;
using Dynamo.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>A node with budgets of 1 MiB each for items and responses, and 2 MiB for request bodies.</summary>
public sealed class MemoryAdmissionTests : ItemTableTest
{
    private const string Keys = "[{'pk':{'S':'0'}},{'pk':{'S':'1'}},{'pk':{'S':'2'}},{'pk':{'S':'3'}}]";

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly Connection _connection = new();

    private InterceptedNode Node => field ??= new(Port);

    private INodePort Port => Cluster.Embedded.Nodes[0].Port;

    private DynamoDbService Service => field ??= new(Intercept(), _time, NullLogger.Instance, InterceptedNode.Timeout)
    {
        Admission = new TableAdmission(Port, _time, NodeSettings.Standard, maxCalls: 1024, memoryBytes: 24 << 20),
    };

    [Fact]
    public async Task While_a_large_response_is_unsent_large_reads_wait_or_are_throttled_and_small_calls_run()
    {
        var (small, batch) = (await Cluster.CreateTable(), Batch(Table));
        for (var i = 0; i < 4; i++) Assert.Equal("{}", await Call("PutItem", Put(Table, i, 300_000)));
        Assert.Equal("{}", await Call("PutItem", Put(small, 0, 100)));
        var slowClient = new Pipe();
        var first = Serve("BatchGetItem", Body(batch), slowClient.Writer.AsStream());
        slowClient.Reader.AdvanceTo((await slowClient.Reader.ReadAsync()).Buffer.Start);

        Assert.Equal("{}", await Call("PutItem", Put(small, 0, 100)));
        Assert.Contains("xxx", await Call("BatchGetItem", Batch(small)));
        var throttled = Call("BatchGetItem", batch);
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Contains("#ThrottlingException", await throttled);
        Assert.False(_connection.IsAborted);
        await Eventually("the stalled response is aborted", () =>
        {
            _time.Advance(TimeSpan.FromSeconds(15));
            return _connection.IsAborted;
        });

        await Service.Catalog.Get(Table);
        var waiting = Call("BatchGetItem", batch);
        await slowClient.Reader.CompleteAsync();
        await first;
        Assert.InRange((await waiting).Length, 1_200_000, 1_201_000);
        Assert.InRange((await Call("BatchGetItem", batch)).Length, 1_200_000, 1_201_000);
    }

    [Theory]
    [InlineData(300_000, 100)]
    [InlineData(100, 300_000)]
    public async Task A_stalled_call_blocks_no_other_table_even_if_one_exceeds_the_budget(int stalledBytes, int bytes)
    {
        var other = await Cluster.CreateTable();
        await Call("PutItem", Put(Table, 0, stalledBytes));
        await Call("PutItem", Put(other, 0, bytes));
        var resume = await StallBatch();

        Assert.Contains("xxx", await WithoutWaiting("BatchGetItem", Batch(other)));
        Assert.Contains("xxx", await WithoutWaiting("Scan", $"{{'TableName':'{other}','Limit':1}}"));

        await resume();
    }

    [Fact]
    public async Task A_deleted_large_item_stops_counting_after_two_minutes_of_misses()
    {
        await Call("PutItem", Put(Table, 0, 300_000));
        await Db.DeleteItemAsync(Table, Row("0"));
        for (var i = 0; i < 2; i++)
        {
            _time.Advance(TimeSpan.FromMinutes(1));
            await Call("BatchGetItem", Batch(Table));
        }

        var resume = await StallBatch();
        Assert.Contains("Responses", await WithoutWaiting("BatchGetItem", Batch(Table)));
        await resume();
    }

    [Fact]
    public async Task A_timeout_is_reported_as_throttling_only_after_a_wait_for_memory()
    {
        await Call("PutItem", Put(Table, 0, 300_000));
        var resume = await StallBatch();
        Outcome timeout = new TimedOut(QuorumKind.PR, 2, 1, MayTakeEffect: false);
        for (var i = 0; i < 8; i++) Node.Once(InterceptedNode.IsItemRead, _ => Task.FromResult(timeout));

        var waiting = Call("BatchGetItem", Batch(Table));
        await resume();

        Assert.Contains("#ThrottlingException", await waiting);
        Assert.Contains("#ServiceUnavailable", await Call("BatchGetItem", Batch(Table)));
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

    private static string Batch(string table) => $"{{'RequestItems':{{'{table}':{{'Keys':{Keys}}}}}}}";

    private static string Put(string table, int key, int bytes) =>
        $$"""{'TableName':'{{table}}','Item':{'pk':{'S':'{{key}}'},'v':{'S':'{{new string('x', bytes)}}'} } }""";

    private static MemoryStream Body(string json) => new(Encoding.UTF8.GetBytes(json.Replace('\'', '"')));

    // The dispatcher also needs the port's internal members.
    private IInternalNodePort Intercept()
    {
        var proxy = DispatchProxy.Create<IInternalNodePort, InterceptedNode.Proxy>();
        ((InterceptedNode.Proxy)proxy).Node = Node;
        return proxy;
    }

    // Returns the action that completes the batch.
    private async Task<Func<Task>> StallBatch()
    {
        await Service.Catalog.Get(Table);
        var resumed = new TaskCompletionSource();
        Node.Before(InterceptedNode.IsItemRead, () => resumed.Task);
        var batch = Call("BatchGetItem", Batch(Table));
        return async () =>
        {
            resumed.SetResult();
            Assert.Contains("Responses", await batch);
        };
    }

    // If the table's definition is cached, a call reaches admission synchronously, so this ends its wait.
    private Task<string> WithoutWaiting(string operation, string json)
    {
        var call = Call(operation, json);
        _time.Advance(TimeSpan.FromSeconds(2));
        return call;
    }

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
        http.Features.Set<IHttpRequestLifetimeFeature>(_connection);
        http.Request.Headers["X-Amz-Target"] = TestCluster.TargetOf(operation);
        await new ApiDispatcher(Service, options, secrets).Connect(http, Grant.Unrestricted).Serve()
            .WaitAsync(TimeSpan.FromMinutes(1));
    }

    private sealed class Connection : IHttpRequestLifetimeFeature
    {
        public CancellationToken RequestAborted { get; set; }

        public bool IsAborted { get; private set; }

        public void Abort() => IsAborted = true;
    }
}
