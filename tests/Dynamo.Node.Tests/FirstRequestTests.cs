using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Dynamo.Actors;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Starts nodes and clients concurrently, to expose races at startup.</summary>
/// <remarks>Set <c>DYNAMO_ROUNDS</c> to run more rounds on busy cores.</remarks>
[Collection(nameof(BusyCores))]
public sealed class FirstRequestTests(ITestOutputHelper output)
{
    private const int ClusterCount = 2, NodeCount = 3;
    private const string Bucket = "first", Payload = "first-value";

    [Fact]
    public Task The_first_request_through_each_API_succeeds_once_the_health_checks_pass() => RunCluster("alone");

    [Fact]
    public async Task First_requests_also_succeed_on_busy_cores()
    {
        var rounds = int.TryParse(Environment.GetEnvironmentVariable("DYNAMO_ROUNDS"), out var count) ? count : 1;
        var done = new TaskCompletionSource();
        try
        {
            for (var i = 0; i < Environment.ProcessorCount; i++) new Thread(Spin) { IsBackground = true }.Start();
            for (var round = 0; round < rounds; round++)
                await Task.WhenAll(Enumerable.Range(0, ClusterCount).Select(i => RunCluster($"{round}.{i}")));
        }
        finally
        {
            done.SetResult();
        }

        void Spin()
        {
            while (!done.Task.IsCompleted) Thread.SpinWait(1000);
        }
    }

    private async Task RunCluster(string name)
    {
        var directory = Directory.CreateTempSubdirectory("dynamo-first-request-");
        var members = string.Join(
            ',', FreePorts.Next(NodeCount).Select(static (port, i) => $"\"node{i}@127.0.0.1:{port}\""));
        var (nodes, log) = (new ConcurrentQueue<HostedNode>(), new ConcurrentQueue<string>());
        try
        {
            await Task.WhenAll(Enumerable.Range(0, NodeCount).Select(i => Run($"start node{i}", async () =>
            {
                var ports = FreePorts.Next(3);

                // The long timeouts keep a lack of CPU from failing the test.
                var config = NodeConfig.Load(null, [
                    $"dynamo.node.name=node{i}", $"dynamo.cluster.members=[{members}]", "dynamo.cluster.partitions=8",
                    $"dynamo.storage.folder={Path.Combine(directory.FullName, $"node{i}")}",
                    $"dynamo.http.port={ports[0]}", $"dynamo.dynamodb.port={ports[1]}", $"dynamo.riak.port={ports[2]}",
                    "dynamo.requests.timeout=1m", "akka.cluster.failure-detector.acceptable-heartbeat-pause=10m"]);
                var ready = ConnectWhenReady(ports[0], [ports[1], ports[2]]);
                var node = await HostedNode.StartAsync(config, logged => log.Enqueue($"node{i}: {logged.Sentence}"));
                nodes.Enqueue(node);
                await ready;
                await WhenServed(node.DynamoDbUrl);
            })));

            Func<HostedNode, string, Task>[] clients =
                [UseClient, UseConsistentBucket, UseActorApi, UseHttp, UseProtocolBuffers, UseDynamoDb];
            await Task.WhenAll(
                from node in nodes
                from use in clients
                let key = $"{use.Method.Name}-{node.Self.Name}"
                select Run(key, () => use(node, key)));
        }
        finally
        {
            output.WriteLine($"Cluster {name}:\n{string.Join('\n', log)}");
            await Task.WhenAll(nodes.Select(static node => node.DisposeAsync().AsTask()));
            directory.Delete(recursive: true);
        }

        // Each step gets a thread, because creating an actor system blocks. WhenAll throws only one of the failures.
        async Task Run(string step, Func<Task> action)
        {
            try
            {
                await Task.Factory.StartNew(
                    action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();
            }
            catch (Exception fault)
            {
                log.Enqueue($"FAILED {step}: {fault.Message}");
                throw;
            }
        }
    }

    // Like a load balancer, this polls while the node is still starting.
    private static async Task ConnectWhenReady(int http, int[] others)
    {
        await WhenServed($"http://127.0.0.1:{http}/health/ready");
        foreach (var port in others)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, port);
        }
    }

    private static Task UseClient(HostedNode node, string key) => WithClient(node, async client =>
    {
        await client.WriteAsync(Bucket, key, Payload);
        await WhenStored(node, key);
    });

    private static Task UseConsistentBucket(HostedNode node, string key) => WithClient(node, async client =>
    {
        await client.Admin.EnsureBucketTypeAsync("accounts", new BucketProperties { Consistent = true });
        var bucket = BucketName.Of("accounts", Bucket);
        Assert.True((await client.TryCreateAsync(bucket, key, Payload)).IsApplied);
        Assert.Equal(Payload, await client.ReadAsync<string>(bucket, key));
    });

    private static async Task UseActorApi(HostedNode node, string key)
    {
        using var system = ActorSystem.Create("application", ConfigurationFactory.ParseString("""
            akka.loglevel = ERROR
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            """).WithFallback(DynamoRemote.DefaultConfig()));
        var reply = await system.ActorSelection(node.Actors.Address + DynamoRemote.Path)
            .Ask<DynamoReply>(new Put(Bucket, key, Payload), DefaultLimit);
        Assert.True(reply.IsSuccess, reply.Outcome.Message);
        await WhenStored(node, key);
    }

    private static async Task UseHttp(HostedNode node, string key)
    {
        await Send(new HttpRequestMessage(HttpMethod.Put, UrlOf(node, key)) { Content = new StringContent(Payload) });
        await WhenStored(node, key);
    }

    // RpbPutReq is message 11, and RpbPutResp is 12.
    private static async Task UseProtocolBuffers(HostedNode node, string key)
    {
        byte[] put = [11, .. Text(1, Bucket), .. Text(2, key), .. Field(4, Text(1, Payload))];
        using var riak = new TcpClient();
        await riak.ConnectAsync(IPAddress.Loopback, node.RiakPort);
        await riak.GetStream().WriteAsync((byte[])[0, 0, 0, (byte)put.Length, .. put]);
        var response = new byte[1024];
        var length = await riak.GetStream().ReadAtLeastAsync(response, 5).AsTask().WaitAsync(DefaultLimit);
        if (response[4] != 12) Assert.Fail(Encoding.UTF8.GetString(response, 5, length - 5));
        await WhenStored(node, key);

        static byte[] Text(int number, string text) => Field(number, Encoding.UTF8.GetBytes(text));

        static byte[] Field(int number, byte[] bytes) => [(byte)((number << 3) | 2), (byte)bytes.Length, .. bytes];
    }

    private static async Task UseDynamoDb(HostedNode node, string table)
    {
        const string item = $$"""{ "pk": { "S": "{{Payload}}" } }""";
        Assert.Contains("ACTIVE", await Call("CreateTable", """
            "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
            "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }]
            """));
        await Call("PutItem", $"\"Item\": {item}");
        Assert.Contains(Payload, await Call("GetItem", $"\"ConsistentRead\": true, \"Key\": {item}"));

        Task<string> Call(string operation, string members) =>
            Send(TableNode.Request(node.DynamoDbUrl, operation, $$"""{ "TableName": "{{table}}", {{members}} }"""));
    }

    private static async Task WithClient(HostedNode node, Func<DynamoClient, Task> use)
    {
        using var system = ActorSystem.Create("application");
        var contact = node.Actors.Address.Split('@')[1];
        await using var client =
            DynamoClient.Start(system, new DynamoClientOptions { Contacts = [contact], Timeout = DefaultLimit });
        await use(client);
    }

    private static async Task<string> Send(HttpRequestMessage request)
    {
        using var sent = request;
        using var http = new HttpClient { Timeout = DefaultLimit };
        using var response = await http.SendAsync(sent);
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, $"{response.StatusCode}: {body}");
        return body;
    }

    private static string UrlOf(HostedNode node, string key) => $"{node.Url}/buckets/{Bucket}/keys/{key}";

    // The bucket is eventually consistent, so the read that verifies an acknowledged write may be repeated.
    private static Task WhenStored(HostedNode node, string key) => WhenServed(UrlOf(node, key), Payload);

    private static async Task WhenServed(string url, string text = "")
    {
        var last = "none";
        try
        {
            await Eventually($"{url} is served", IsServed);
        }
        catch (TimeoutException fault)
        {
            throw new TimeoutException($"{fault.Message} Last response: {last}", fault);
        }

        async Task<bool> IsServed()
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, url);
            try
            {
                using var response = await TableNode.Http.SendAsync(request);
                var body = await response.Content.ReadAsStringAsync();
                last = $"{(int)response.StatusCode} {body}";
                return body.Contains(text) && response.StatusCode == HttpStatusCode.OK;
            }
            catch (HttpRequestException fault)
            {
                last = fault.Message;
                return false;
            }
        }
    }
}

/// <summary>Tests that occupy every core, and so do not run in parallel with the others in this project.</summary>
[CollectionDefinition(nameof(BusyCores), DisableParallelization = true)]
public sealed class BusyCores;
