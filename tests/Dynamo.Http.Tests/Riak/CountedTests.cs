using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Riak.Messages;
using Dynamo.Telemetry;
using Google.Protobuf;

namespace Dynamo.Riak.Tests;

/// <summary>HTTP and Protocol Buffers requests share the same metrics and admission control.</summary>
public sealed class CountedTests
{
    private static readonly ByteString Bucket = ByteString.CopyFromUtf8("b"), Name = ByteString.CopyFromUtf8("k");

    [Fact]
    public async Task Metrics_count_requests_of_both_protocols()
    {
        await using var cluster = await Start(NodeSettings.Standard);
        await Count(cluster["node1"], OverHttp, gets: 1, puts: 2, deletes: 1, rejected: 0);
        await Count(cluster["node1"], OverProtocolBuffers, gets: 1, puts: 2, deletes: 1, rejected: 0);
    }

    [Fact]
    public async Task An_overloaded_node_rejects_requests_of_both_protocols()
    {
        await using var cluster = await Start(NodeSettings.Standard with { MaxRequestsInFlight = 0 });
        await Count(cluster["node1"], OverHttp, gets: 0, puts: 0, deletes: 0, rejected: 3);
        await Count(cluster["node1"], OverProtocolBuffers, gets: 0, puts: 0, deletes: 0, rejected: 3);
    }

    // A delete also counts as a put. Requests shed by admission control are counted asynchronously.
    private static async Task Count(
        EmbeddedMember node, Func<EmbeddedMember, Task> send, int gets, int puts, int deletes, int rejected)
    {
        var before = node.Port.Reading().Counters;
        await send(node);
        await Eventually(
            $"{puts + rejected} puts are counted",
            () => Increase(CounterNames.NodePuts) + Increase(CounterNames.ShedAtDoor) >= puts + rejected,
            TimeSpan.FromSeconds(30));
        Assert.Equal((gets, deletes), (Increase(CounterNames.NodeGets), Increase(CounterNames.NodeDeletes)));
        Assert.Equal((puts, rejected), (Increase(CounterNames.NodePuts), Increase(CounterNames.ShedAtDoor)));

        long Increase(string name) =>
            node.Port.Reading().Counters.GetValueOrDefault(name) - before.GetValueOrDefault(name);
    }

    private static async Task OverHttp(EmbeddedMember node)
    {
        using var http = new HttpClient { BaseAddress = new Uri(node.Url) };
        var key = new Uri("/buckets/b/keys/k", UriKind.Relative);
        using var body = new ByteArrayContent([1]);
        body.Headers.ContentType = new("a/b");
        (await http.PutAsync(key, body)).Dispose();
        (await http.GetAsync(key)).Dispose();
        (await http.DeleteAsync(key)).Dispose();
    }

    private static async Task OverProtocolBuffers(EmbeddedMember node)
    {
        using var wire = new Wire(node.RiakPort);
        var content = new RpbContent { Value = Name };
        await wire.Send(Wire.Frame(MessageCodes.Put, new RpbPutReq { Bucket = Bucket, Key = Name, Content = content }));
        await wire.Read();
        await wire.Send(Wire.Frame(MessageCodes.Get, new RpbGetReq { Bucket = Bucket, Key = Name }));
        await wire.Read();
        await wire.Send(Wire.Frame(MessageCodes.Delete, new RpbDelReq { Bucket = Bucket, Key = Name }));
        await wire.Read();
    }

    private static Task<EmbeddedCluster> Start(NodeSettings settings) => EmbeddedCluster.StartAsync(new EmbeddedOptions
    {
        Partitions = 8,
        HttpPort = 0,
        RiakPort = 0,
        Settings = settings,
    });
}
