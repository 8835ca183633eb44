using System.Security.Cryptography.X509Certificates;
using System.Text;
using Dynamo.Platform;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Dynamo.Riak.Tests;
using Dynamo.Testing;
using Google.Protobuf;
using Xunit.Abstractions;
using static Dynamo.Riak.MessageCodes;

namespace Dynamo.Node.Tests;

/// <summary>Sends every Protocol Buffers request to a node process, which may be the native build.</summary>
[Trait("Speed", "Slow")]
public sealed class EveryMessageTests(ITestOutputHelper output)
{
    private static readonly ByteString Name = Bytes("name"), Maps = Bytes("maps");

    private static readonly MapUpdate Register =
        new() { Field = new() { Name = Name, Type = MapField.Types.MapFieldType.Register }, RegisterOp = Bytes("Ann") };

    private static readonly (byte Code, IMessage? Request, string Expected)[] Requests =
    [
        (Authenticate, new RpbAuthReq { User = Name, Password = Name }, ""),
        (Ping, null, ""),
        (SetClientId, new RpbClientId { ClientId = Name }, ""),
        (GetClientId, null, "name"),
        (GetServerInfo, null, "node1"),
        (SetBucket, new RpbSetBucketReq { Bucket = Name, Props = new() { R = 1 } }, ""),
        (GetBucket, new RpbGetBucketReq { Bucket = Name }, ""),
        (ResetBucket, new RpbGetBucketReq { Bucket = Name }, ""),
        (SetBucketType, new RpbSetBucketTypeReq { Type = Maps, Props = new() { R = 1 } }, ""),
        (GetBucketType, new RpbGetBucketTypeReq { Type = Maps }, "map"),
        (Put, new RpbPutReq { Bucket = Name, Key = Name, Content = new() { Value = Bytes("milk") } }, ""),
        (Get, new RpbGetReq { Bucket = Name, Key = Name }, "milk"),
        (Preflist, new RpbGetBucketKeyPreflistReq { Bucket = Name, Key = Name }, "node1"),
        (MessageCodes.Index, new RpbIndexReq { Bucket = Name, Index = Bytes("$key"), Qtype = 0, Key = Name }, "name"),
        (Delete, new RpbDelReq { Bucket = Name, Key = Name }, ""),
        (UpdateCounter, new RpbCounterUpdateReq { Bucket = Name, Key = Name, Amount = 1 }, ""),
        (GetCounter, new RpbCounterGetReq { Bucket = Name, Key = Name }, "\u0002"),
        (UpdateData, new DtUpdateReq
        {
            Type = Maps, Bucket = Name, Key = Name, Op = new() { MapOp = new() { Updates = { Register } } },
        }, ""),
        (FetchData, new DtFetchReq { Type = Maps, Bucket = Name, Key = Name }, "Ann"),
        (MapReduce, null, "not supported"),
        (Search, null, "not supported"),
        (ListBuckets, new RpbListBucketsReq(), "name"),
        // This is last because its response has several frames.
        (ListKeys, new RpbListKeysReq { Bucket = Name }, "name"),
    ];

    [Fact]
    public void Every_message_has_a_request() => Assert.Equal(
        Enumerable.Range(0, 256).Select(Convert.ToByte).Where(static code => RequiredRight(code) is not null),
        Requests.Select(static request => request.Code).Append(StartTls).Order());

    [Fact]
    public async Task A_node_serves_every_request_over_TLS()
    {
        await using var node = new NodeApi(new(output, 1), output);
        await node.Start();
        await node.Post("/admin/types/create", "{'type':'maps','props':{'datatype':'map'}}");
        await node.Post("/admin/types/activate", "{'type':'maps'}");
        var (folder, port) = ($"{node.Nodes.Folder(0)}-tls", FreePorts.Next(1)[0]);
        DevelopmentCertificates.Create(new() { Folder = folder, Hosts = ["localhost"] }, DateTimeOffset.UtcNow);
        var file = DevelopmentCertificates.NodeFile(folder, "node");
        node.Nodes.Start(0, [
            $"dynamo.riak.port={port}", "dynamo.http.tls.enabled=on", $"dynamo.http.tls.certificate={file}",
            "dynamo.log.format=json", .. NodeApi.QuickStart]);
        await node.Nodes.WhenLogged(0, "listening on https");
        node.Nodes.AssertNoFallback();

        using var certificate = X509CertificateLoader.LoadPkcs12FromFile(file, null);
        using var wire = new Wire(port);
        await wire.StartTls(certificate);
        foreach (var (code, request, expected) in Requests)
        {
            await wire.Send(Wire.Frame(code, request));
            var response = (await wire.Read())!.Value;
            var text = Encoding.UTF8.GetString(response.Message);
            Assert.True(response.Code != Error || code is MapReduce or Search, $"Message {code}: {text}");
            Assert.Contains(expected, text, StringComparison.Ordinal);
        }
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);
}
