using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Dynamo.Embedded;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Dynamo.Riak.Tests;
using Dynamo.Telemetry;
using static Google.Protobuf.ByteString;

namespace Dynamo.Http.Tests;

/// <summary>The audit log of the HTTP and Protocol Buffers ports.</summary>
public sealed class AuditTests : IAsyncLifetime
{
    private static readonly HttpOptions Options = new()
    {
        Tokens = [new("ops", Right.Administer) { Token = "secret-ops" }, new("bi", Right.Read) { Token = "secret-bi" }],
    };

    private readonly ConcurrentQueue<string> _log = [];
    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
    {
        Nodes = 1,
        Partitions = 8,
        HttpPort = 0,
        Log = logged =>
        {
            if (logged.Source == "dynamo.audit") _log.Enqueue(EventText.Line(LogFormat.Text, DateTime.UtcNow, logged));
        },
    });

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task HTTP_requests_are_logged_with_their_target_and_without_secrets_or_keys()
    {
        await using var server = await DynamoHttp.StartAsync(_cluster["node1"].Port, Options);
        using var http = new HttpClient();
        (string Token, string Method, string Path, string Body, string Expected)[] cases =
        [
            ("ops", "POST", "/admin/types/create", """{"type":"kv"}""", "target=kv outcome=ok caller=token:ops"),
            ("ops", "POST", "/admin/cluster/join", """{"node":"n4","x":"secret"}""", "target=n4 outcome=400"),
            ("ops", "POST", "/admin/cluster/leave", "secret", "leave\" target=\"\" outcome=400"),
            ("ops", "DELETE", "/buckets/a%0A%22%20b=c/props", "", """target="a\\n\" b=c" outcome=ok"""),
            ("ops", "PUT", "/buckets/b/props", """{"props":{"allowMult":false}}""", "props.allow_mult=false"),
            ("ops", "PUT", "/admin/settings", """{"plus_in_keys":"blank"}""", "plus_in_keys=blank"),
            ("ops", "GET", "/admin/top?minutes=x", "", "top\" target=\"\" outcome=400"),
            ("ops", "POST", "/admin/dynamodb", """{"TableName":"old"}""", "action=DeleteTable target=old outcome=Res"),
            ("bi", "POST", "/admin/repair", "", "admin_action node=node1 api=http action=\"POST /admin/repair\""),
            ("bi", "PUT", "/buckets/b/keys/secret", "secret", "{key}\" target=\"\" outcome=403 caller=token:bi"),
            ("wrong", "GET", "/riak/b/secret", "", "outcome=401 caller=anonymous"),
        ];
        foreach (var (token, method, path, body, expected) in cases)
        {
            using var request = new HttpRequestMessage(new HttpMethod(method), server.Url + path);
            request.Headers.Add("Authorization", $"Bearer secret-{token}");
            request.Headers.Add("X-Amz-Target", "DynamoDB_20120810.DeleteTable");
            if (body.Length > 0) request.Content = new StringContent(body, Encoding.UTF8, "application/json");
            using var response = await http.SendAsync(request);
            var id = response.Headers.Single(static h => h.Key is "X-Dynamo-Request-Id" or "x-amzn-RequestId");
            Assert.Contains($"request_id={id.Value.Single()} ", await Expect(expected));
        }
    }

    [Fact]
    public async Task Protocol_Buffers_requests_are_logged()
    {
        await using var server = await DynamoRiak.StartAsync(_cluster["node1"].Port, Options);
        using var wire = new Wire(server.Port);
        var set = new RpbSetBucketReq { Bucket = CopyFromUtf8("carts"), Props = new() { AllowMult = true } };

        await wire.ExpectError(MessageCodes.Authenticate, Login("wrong"));
        await Expect("access_denied node=node1 api=protobuf action=Authenticate");
        await wire.Request(MessageCodes.Authenticate, Login("bi"), RpbGetResp.Parser);
        await wire.ExpectError(MessageCodes.SetBucket, set);
        await Expect("action=SetBucket target=\"\" outcome=denied caller=token:bi");
        await wire.Request(MessageCodes.Authenticate, Login("ops"), RpbGetResp.Parser);
        await wire.Request(MessageCodes.SetBucket, set, RpbGetResp.Parser);
        await Expect("admin_action node=node1 api=protobuf action=SetBucket target=carts outcome=ok caller=token:ops");

        static RpbAuthReq Login(string name) => new() { User = Empty, Password = CopyFromUtf8($"secret-{name}") };
    }

    [Fact]
    public async Task Repetitions_are_logged_when_the_node_stops()
    {
        await using (var server = await DynamoHttp.StartAsync(_cluster["node1"].Port, Options))
        {
            using var http = new HttpClient();
            for (var i = 0; i < 3; i++) (await http.GetAsync($"{server.Url}/buckets/b/props")).Dispose();
        }

        await _cluster.DisposeAsync();

        Assert.Equal(3, _log.Sum(static line => int.Parse(line.Split("times=")[1][..1], CultureInfo.InvariantCulture)));
    }

    private async Task<string> Expect(string part)
    {
        await Eventually($"a line with {part} is logged", () => !_log.IsEmpty);
        var line = Assert.Single(_log);
        _log.Clear();
        Assert.Contains(part, line);
        Assert.Contains(" address=127.0.0.1 ", line);
        Assert.DoesNotContain("secret", line);
        return line;
    }
}
