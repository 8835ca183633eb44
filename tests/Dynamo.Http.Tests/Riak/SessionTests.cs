using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Riak.Messages;
using Google.Protobuf;

namespace Dynamo.Riak.Tests;

/// <summary>Protocol Buffers sessions: requests, authentication, TLS, limits and disconnects.</summary>
public sealed class SessionTests
{
    private static readonly ByteString Bucket = ByteString.CopyFromUtf8("b"), Name = ByteString.CopyFromUtf8("k");

    [Fact]
    public async Task Values_written_over_either_protocol_are_readable_over_the_other()
    {
        await using var cluster = await Start();
        using var wire = new Wire(cluster["node2"].RiakPort);
        using var http = new HttpClient { BaseAddress = new Uri(cluster["node1"].Url) };
        using var put = new HttpRequestMessage(HttpMethod.Put, "/buckets/b/keys/k")
        {
            Content = new ByteArrayContent([1, 2]) { Headers = { ContentType = new("image/png") } },
            Headers = { { "X-Riak-Meta-Colour", "red" }, { "X-Riak-Index-age_int", "7" }, { "Link", "</buckets/b/keys/other%20one>; riaktag=\"next\"" } },
        };
        (await http.SendAsync(put)).EnsureSuccessStatusCode();
        var read = await wire.Request(MessageCodes.Get, new RpbGetReq { Bucket = Bucket, Key = Name }, RpbGetResp.Parser);
        var content = Assert.Single(read.Content);
        Assert.Equal(("image/png", "Colour", "red"), (content.ContentType.ToStringUtf8(), content.Usermeta[0].Key.ToStringUtf8(), content.Usermeta[0].Value.ToStringUtf8()));
        Assert.Equal(("age_int", "7"), (content.Indexes[0].Key.ToStringUtf8(), content.Indexes[0].Value.ToStringUtf8()));
        Assert.Equal(("other one", "next"), (content.Links[0].Key.ToStringUtf8(), content.Links[0].Tag.ToStringUtf8()));

        content.Charset = ByteString.CopyFromUtf8("utf-8");
        await wire.Request(MessageCodes.Put, new RpbPutReq { Bucket = Bucket, Key = Name, Vclock = read.Vclock, Content = content }, RpbPutResp.Parser);
        using var response = await http.GetAsync(new Uri("/buckets/b/keys/k", UriKind.Relative));
        Assert.Equal("image/png; charset=utf-8", response.Content.Headers.ContentType!.ToString());
        Assert.Equal("red", Assert.Single(response.Headers.GetValues("X-Riak-Meta-Colour")));
        Assert.Contains("</buckets/b/keys/other%20one>; riaktag=\"next\"", response.Headers.GetValues("Link").First(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_write_validates_node_confirms()
    {
        await using var cluster = await Start();
        using var wire = new Wire(cluster["node1"].RiakPort);
        var (max, tooMany) = ((uint)BucketProperties.Standard.NVal, "{n_val_violation,3}");
        var put = new RpbPutReq { Bucket = Bucket, Key = Name, Content = new RpbContent { Value = Name }, NodeConfirms = max + 1 };
        var count = new RpbCounterUpdateReq { Bucket = Bucket, Key = Bucket, Amount = 1, NodeConfirms = max + 1 };
        Assert.Equal((tooMany, tooMany), (await wire.ExpectError(MessageCodes.Put, put), await wire.ExpectError(MessageCodes.UpdateCounter, count)));
        (put.NodeConfirms, count.NodeConfirms) = (max, max);
        await wire.Request(MessageCodes.Put, put, RpbPutResp.Parser);
        await wire.Request(MessageCodes.UpdateCounter, count, RpbCounterResp.Parser);
        var update = new DtUpdateReq
        {
            Bucket = Bucket,
            Key = Name,
            Type = ByteString.CopyFromUtf8("sets"),
            NodeConfirms = max + 1,
            Op = new DtOp { SetOp = new SetOp { Adds = { Name } } },
        };
        await cluster.CreateBucketType("sets", new BucketProperties { DataType = DataKind.Set });
        Assert.Equal(tooMany, await wire.ExpectError(MessageCodes.UpdateData, update));
        update.NodeConfirms = max;
        await wire.Request(MessageCodes.UpdateData, update, DtUpdateResp.Parser);
    }

    [Fact]
    public async Task A_binary_bucket_name_round_trips()
    {
        await using var cluster = await Start();
        using var wire = new Wire(cluster["node1"].RiakPort);
        var name = ByteString.CopyFrom(0xFF, 0x41, 0x80);
        var put = new RpbPutReq { Bucket = name, Key = Name, Content = new RpbContent { Value = Name } };
        await wire.Request(MessageCodes.Put, put, RpbPutResp.Parser);
        Assert.Single((await wire.Request(MessageCodes.Get, new RpbGetReq { Bucket = name, Key = Name }, RpbGetResp.Parser)).Content);
        var list = await wire.Request(MessageCodes.ListBuckets, new RpbListBucketsReq(), RpbListBucketsResp.Parser);
        Assert.Equal(name, Assert.Single(list.Buckets));
        using var http = new HttpClient { BaseAddress = new Uri(cluster["node1"].Url) };
        var shown = await http.GetStringAsync(new Uri("/buckets?buckets=true", UriKind.Relative));
        var bucket = System.Text.Json.JsonDocument.Parse(shown).RootElement.GetProperty("buckets")[0].GetString()!;
        var path = $"/buckets/{Uri.EscapeDataString(bucket)}/keys/k";
        Assert.Equal("k", await http.GetStringAsync(new Uri(path, UriKind.Relative)));
    }

    [Fact]
    public async Task Quorum_properties_round_trip_unchanged_on_every_node()
    {
        const uint one = uint.MaxValue - 1;
        await using var cluster = await Start();
        using var wire = new Wire(cluster["node1"].RiakPort);
        var props = new RpbBucketProps { R = one, W = 1, Pr = one };
        await wire.Request(MessageCodes.SetBucket, new RpbSetBucketReq { Bucket = Bucket, Props = props }, RpbGetResp.Parser);
        foreach (var node in cluster.Nodes)
        {
            using var other = new Wire(node.RiakPort);
            var limit = DateTime.UtcNow.AddSeconds(30);
            RpbBucketProps shown;
            do shown = (await other.Request(MessageCodes.GetBucket, new RpbGetBucketReq { Bucket = Bucket }, RpbGetBucketResp.Parser)).Props;
            while (shown.W != 1 && DateTime.UtcNow < limit);
            Assert.Equal((one, 1u, one, 0u), (shown.R, shown.W, shown.Pr, shown.Pw));
        }
    }

    [Fact]
    public async Task Only_ping_is_served_before_authentication()
    {
        await using var cluster = await Start("secret");
        using var wire = new Wire(cluster["node1"].RiakPort);
        await wire.Request(MessageCodes.Ping, null, RpbGetResp.Parser);
        var get = new RpbGetReq { Bucket = Bucket, Key = Name };
        Assert.Contains("token", await wire.ExpectError(MessageCodes.Get, get), StringComparison.Ordinal);
        Assert.Equal("Authentication failed", await wire.ExpectError(MessageCodes.Authenticate, Login("wrong")));
        await wire.Request(MessageCodes.Authenticate, Login("secret"), RpbGetResp.Parser);
        Assert.Empty((await wire.Request(MessageCodes.Get, get, RpbGetResp.Parser)).Content);
    }

    [Fact]
    public async Task Oversized_messages_are_rejected_and_the_connection_stays_usable()
    {
        await using var cluster = await Start(settings: NodeSettings.Standard with { MaxValueBytes = 1000 });
        using var wire = new Wire(cluster["node1"].RiakPort);
        var put = new RpbPutReq { Bucket = Bucket, Key = Name, Content = new RpbContent { Value = ByteString.CopyFrom(new byte[1001]) } };
        Assert.Contains("exceeds the limit of 1000 bytes", await wire.ExpectError(MessageCodes.Put, put), StringComparison.Ordinal);
        put.Content.Value = ByteString.CopyFrom(new byte[3_000_000]);
        Assert.Contains("the limit is", await wire.ExpectError(MessageCodes.Put, put), StringComparison.Ordinal);
        put.Content.Value = ByteString.CopyFrom(new byte[1000]);
        await wire.Request(MessageCodes.Put, put, RpbPutResp.Parser);
        Assert.Equal(1000, (await wire.Request(MessageCodes.Get, new RpbGetReq { Bucket = Bucket, Key = Name }, RpbGetResp.Parser)).Content[0].Value.Length);
    }

    [Fact]
    public async Task Messages_that_lack_a_required_field_are_rejected_with_an_error()
    {
        await using var cluster = await Start();
        using var wire = new Wire(cluster["node1"].RiakPort);
        var some = new RpbGetReq { Bucket = Bucket, Key = Name };
        Assert.Equal("The message has no content.", await wire.ExpectError(MessageCodes.Put, some));
        Assert.Equal("The message has no props.", await wire.ExpectError(MessageCodes.SetBucket, new RpbGetBucketReq { Bucket = Bucket }));
        Assert.Equal("The message has no props.", await wire.ExpectError(MessageCodes.SetBucketType, new RpbGetBucketReq { Bucket = Bucket }));
        Assert.Equal("The message has no op.", await wire.ExpectError(MessageCodes.UpdateData, some));
        Assert.Equal("Key cannot be zero-length", await wire.ExpectError(MessageCodes.Get, new RpbGetBucketReq { Bucket = Bucket }));
    }

    [Fact]
    public async Task Clients_that_disconnect_in_mid_message_do_not_affect_others()
    {
        await using var cluster = await Start();
        using var other = new Wire(cluster["node1"].RiakPort);
        var whole = Wire.Frame(MessageCodes.Put, new RpbPutReq { Bucket = Bucket, Key = Name, Content = new RpbContent { Value = ByteString.CopyFrom(new byte[1000]) } });
        foreach (var length in (int[])[0, 1, 4, 5, 6, 500, whole.Length - 1])
        {
            using var wire = new Wire(cluster["node1"].RiakPort);
            await wire.Send(whole.AsMemory(0, length));
        }

        var endless = new byte[5];
        BinaryPrimitives.WriteUInt32BigEndian(endless, uint.MaxValue);
        using (var wire = new Wire(cluster["node1"].RiakPort)) await wire.Send(endless);
        Assert.Empty((await other.Request(MessageCodes.Get, new RpbGetReq { Bucket = Bucket, Key = Name }, RpbGetResp.Parser)).Content);
    }

    [Fact]
    public async Task StartTLS_upgrades_the_connection()
    {
        using var key = RSA.Create(2048);
        using var certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var file = Path.GetTempFileName();
        await File.WriteAllBytesAsync(file, certificate.Export(X509ContentType.Pfx, "p"));
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
        {
            Partitions = 8,
            HttpPort = 0,
            RiakPort = 0,
            HttpToken = "secret",
            HttpCertificate = file,
            HttpCertificatePassword = "p",
        });
        File.Delete(file);
        using var wire = new Wire(cluster["node1"].RiakPort);
        var get = new RpbGetReq { Bucket = Bucket, Key = Name };
        Assert.Equal("Security is enabled, please STARTTLS first", await wire.ExpectError(MessageCodes.Get, get));
        await wire.StartTls(certificate);
        await wire.Request(MessageCodes.Authenticate, Login("secret"), RpbGetResp.Parser);
        var put = new RpbPutReq { Bucket = Bucket, Key = Name, Content = new RpbContent { Value = ByteString.CopyFrom(new byte[500_000]) } };
        await wire.Request(MessageCodes.Put, put, RpbPutResp.Parser);
        Assert.Equal(500_000, (await wire.Request(MessageCodes.Get, get, RpbGetResp.Parser)).Content[0].Value.Length);
    }

    [Theory]
    [InlineData("secret")]
    [InlineData(null)]
    public async Task A_client_can_authenticate_after_StartTLS_whether_or_not_a_token_is_configured(string? token)
    {
        using var key = RSA.Create(2048);
        using var certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var file = Path.GetTempFileName();
        await File.WriteAllBytesAsync(file, certificate.Export(X509ContentType.Pfx, "p"));
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
        {
            Partitions = 8,
            HttpPort = 0,
            RiakPort = 0,
            HttpToken = token,
            HttpCertificate = file,
            HttpCertificatePassword = "p",
        });
        File.Delete(file);
        foreach (var isRight in (bool[])[true, false])
        {
            using var wire = new Wire(cluster["node1"].RiakPort);
            await wire.StartTls(certificate);
            if (isRight || token is null) await wire.Request(MessageCodes.Authenticate, Login(isRight ? "secret" : ""), RpbGetResp.Parser);
            else Assert.Equal("Authentication failed", await wire.ExpectError(MessageCodes.Authenticate, Login("")));
        }
    }

    [Fact]
    public async Task Commit_hooks_are_rejected_unless_the_list_is_empty()
    {
        await using var cluster = await Start();
        await cluster.CreateBucketType("kv");
        using var wire = new Wire(cluster["node1"].RiakPort);
        var hook = new RpbCommitHook { Modfun = new RpbModFun { Module = Name, Function = Name } };
        RpbBucketProps[] rejected =
        [
            new() { NVal = 2, HasPrecommit = true, Precommit = { hook } },
            new() { NVal = 2, HasPostcommit = true, Postcommit = { hook, hook } },
            new() { NVal = 2, Precommit = { new RpbCommitHook { Name = Name } } },
        ];
        var type = ByteString.CopyFromUtf8("kv");
        foreach (var props in rejected)
        {
            Assert.StartsWith("Commit hooks are not supported", await wire.ExpectError(MessageCodes.SetBucket, new RpbSetBucketReq { Bucket = Bucket, Props = props }), StringComparison.Ordinal);
            Assert.StartsWith("Commit hooks are not supported", await wire.ExpectError(MessageCodes.SetBucketType, new RpbSetBucketTypeReq { Type = type, Props = props }), StringComparison.Ordinal);
        }

        var get = new RpbGetBucketReq { Bucket = Bucket };
        var shown = (await wire.Request(MessageCodes.GetBucket, get, RpbGetBucketResp.Parser)).Props;
        Assert.Equal(3u, shown.NVal);
        shown.NVal = 2;
        await wire.Request(MessageCodes.SetBucket, new RpbSetBucketReq { Bucket = Bucket, Props = shown }, RpbGetResp.Parser);
        Assert.Equal(2u, (await wire.Request(MessageCodes.GetBucket, get, RpbGetBucketResp.Parser)).Props.NVal);
    }

    [Theory]
    [InlineData("application/json, application/json", "application/json")]
    [InlineData("text/plain,Text/Plain", "text/plain")]
    [InlineData("application/json, text/plain", null)]
    public async Task A_repeated_content_type_is_accepted_only_if_the_values_agree(string written, string? stored)
    {
        await using var cluster = await Start();
        using var wire = new Wire(cluster["node1"].RiakPort);
        var put = new RpbPutReq { Bucket = Bucket, Key = Name, Content = new RpbContent { Value = Name, ContentType = ByteString.CopyFromUtf8(written) } };
        if (stored is null)
        {
            Assert.Contains("several content types", await wire.ExpectError(MessageCodes.Put, put), StringComparison.Ordinal);
            return;
        }

        await wire.Request(MessageCodes.Put, put, RpbPutResp.Parser);
        var read = await wire.Request(MessageCodes.Get, new RpbGetReq { Bucket = Bucket, Key = Name }, RpbGetResp.Parser);
        Assert.Equal(stored, read.Content[0].ContentType.ToStringUtf8());
    }

    [Fact]
    public async Task Multiline_metadata_round_trips_and_is_one_header_over_HTTP()
    {
        await using var cluster = await Start();
        using var wire = new Wire(cluster["node1"].RiakPort);
        var note = new RpbPair { Key = ByteString.CopyFromUtf8("note"), Value = ByteString.CopyFromUtf8("a\r\nb: 5") };
        var put = new RpbPutReq { Bucket = Bucket, Key = Name, Content = new RpbContent { Value = Name, Usermeta = { note } } };
        await wire.Request(MessageCodes.Put, put, RpbPutResp.Parser);
        var read = await wire.Request(MessageCodes.Get, new RpbGetReq { Bucket = Bucket, Key = Name }, RpbGetResp.Parser);
        Assert.Equal(note, Assert.Single(read.Content[0].Usermeta));
        using var http = new HttpClient { BaseAddress = new Uri(cluster["node1"].Url) };
        using var response = await http.GetAsync(new Uri("/buckets/b/keys/k", UriKind.Relative));
        Assert.Equal("a  b: 5", Assert.Single(response.Headers.GetValues("X-Riak-Meta-note")));
    }

    // With a context, a remove affects only the adds that the context covers, not those in the same update.
    [Theory]
    [InlineData("a", "a", "", "a")]
    [InlineData("a b", "b c", "a", "a b")]
    [InlineData("b", "a b", "", "b")]
    public async Task An_element_that_one_update_adds_and_removes_is_gone(string adds, string removes, string left, string withContext)
    {
        await using var cluster = await Start();
        using var wire = new Wire(cluster["node1"].RiakPort);
        var set = new SetOp { Adds = { Words(adds) }, Removes = { Words(removes) } };
        var request = new DtUpdateReq { Bucket = Bucket, Key = Name, Op = new DtOp { SetOp = set }, ReturnBody = true, IncludeContext = true };
        var shown = await wire.Request(MessageCodes.UpdateData, request, DtUpdateResp.Parser);
        Assert.Equal(Words(left), shown.SetValue);
        request.Context = shown.Context;
        Assert.Equal(Words(withContext), (await wire.Request(MessageCodes.UpdateData, request, DtUpdateResp.Parser)).SetValue);

        var field = new MapField { Name = Name, Type = MapField.Types.MapFieldType.Set };
        var map = new MapOp { Updates = { new MapUpdate { Field = field, SetOp = set } } };
        request = new DtUpdateReq { Bucket = Bucket, Key = Name, Op = new DtOp { MapOp = map }, ReturnBody = true };
        Assert.Equal(Words(left), Assert.Single((await wire.Request(MessageCodes.UpdateData, request, DtUpdateResp.Parser)).MapValue).SetValue);
    }

    private static IEnumerable<ByteString> Words(string words) =>
        words.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(ByteString.CopyFromUtf8);

    private static RpbAuthReq Login(string token) => new() { User = ByteString.CopyFromUtf8("any"), Password = ByteString.CopyFromUtf8(token) };

    private static Task<EmbeddedCluster> Start(string? token = null, NodeSettings? settings = null) => EmbeddedCluster.StartAsync(new EmbeddedOptions
    {
        Partitions = 8,
        HttpPort = 0,
        RiakPort = 0,
        HttpToken = token,
        Settings = settings ?? NodeSettings.Standard,
    });
}
