using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using Dynamo.DynamoDb;
using Dynamo.DynamoDb.Tests;
using Dynamo.Embedded;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Dynamo.Riak.Tests;
using Dynamo.Telemetry;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Dynamo.Http.Tests;

/// <summary>Sends a marker as the key, term, value and secret of every request, and searches the telemetry.</summary>
[Trait("Speed", "Slow")]
public sealed class UserDataTests : IAsyncLifetime
{
    private const string Marker = "zqmarkerzq", Secret = $"{Marker}-valid", WrongSecret = $"{Marker}-wrong";

    // The condition fails when the put is repeated.
    private const string Put =
        $"{{'action':'put','bucket':'new','key':'{Marker}','value':'{Marker}','condition':'absent'}}";

    private static readonly HttpClient Http = new();
    private static readonly string[] Types = ["", "/types/strong", "/types/sets"];

    private readonly ConcurrentQueue<string> _telemetry = [];
    private EmbeddedCluster _cluster = null!;

    private EmbeddedMember Node => _cluster["node1"];

    private int Port => new Uri(Node.Url).Port;

    public async Task InitializeAsync() => _cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
    {
        Nodes = 1,
        Partitions = 8,
        HttpPort = 0,
        RiakPort = 0,
        DynamoDbPort = 0,
        HttpToken = Secret,
        DynamoDbAccessKeys = [new AccessKey("shop", Right.Administer) { Secret = Secret }],
        Settings = Core.NodeSettings.Standard with { SiblingsWarn = 2, SiblingsMax = 3 },
        Log = Log,
    });

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task No_log_span_or_metric_has_a_key_term_value_or_secret()
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == NodeMeter.Name,
            Sample = static (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span => _telemetry.Enqueue($"{span.DisplayName}: {span.StatusDescription} "
                + string.Concat(span.TagObjects.Concat(span.Events.SelectMany(static e => e.Tags)))),
        };
        ActivitySource.AddActivityListener(listener);

        await SendToEveryRoute();
        await SendEveryOperation();
        await SendEveryProtocolBuffersMessage();

        var lines = _telemetry.Concat((await Send(Port, "GET", "/metrics", "")).Body.Split('\n')).Distinct().ToList();
        var bytes = Encoding.UTF8.GetBytes(Marker);
        var anyForm = $"(?i){Marker}|{Convert.ToHexString(bytes)}|{Convert.ToBase64String(bytes[..9])}";
        var leaks = lines.FindAll(line => Regex.IsMatch(line, anyForm));
        Assert.True(leaks.Count == 0, string.Join('\n', leaks));
        foreach (var expected in (string[])["access_denied", "http_fault", "dynamo.find", "commit: Canceled", "# TYPE"])
            Assert.Contains(lines, line => line.Contains(expected));
    }

    private static Task<RawResponse> Send(int port, string method, string path, string body, string token = Secret) =>
        RawHttp.Request(
            port, method, path, method is "GET" or "HEAD" or "DELETE" ? "" : body.Replace('\'', '"'),
            $"Authorization: Bearer {token}", "Content-Type: application/json", $"X-Riak-Index-email_bin: {Marker}",
            $"X-Riak-Meta-Note: {Marker}");

    // The names of buckets, types and indexes are recorded. Every other parameter, also a future one, is user data.
    private static IEnumerable<string> PathsOf(string template) =>
        (from type in Regex.IsMatch(template, "^/(buckets|transaction|snapshot)") ? Types : [""]
         from index in (string[])["email_bin", "age_int", "$key"]
         let named = template.Replace("{bucket}", "b").Replace("{type}", "sets").Replace("{index}", index)
         select type + Regex.Replace(named, "{[a-z]+}", Marker)).Distinct();

    private static string[] BodiesOf(string path) => path.Split('/') switch
    {
        [.., "transaction"] => [$"{{'actions':[{Put}]}}", $"{{'actions':[{Put}]}}", $"{{'actions':[{Put},{Put}]}}"],
        [.., "snapshot"] => [$"{{'keys':[{{'bucket':'b','key':'{Marker}'}}]}}"],
        [.., "datatypes"] or [.., "datatypes", _] => [$"{{'add':'{Marker}'}}", $"{{'remove':'{Marker}2'}}"],
        [.., "counters", _] => ["1", Marker],
        _ => [$"{{'key':'{Marker}','value':'{Marker}','token':'{Marker}'}}"],
    };

    private static IMessage? RequestOf(byte code) => code switch
    {
        MessageCodes.Get => new RpbGetReq(),
        MessageCodes.Put => new RpbPutReq(),
        MessageCodes.Delete => new RpbDelReq(),
        MessageCodes.Index => new RpbIndexReq(),
        MessageCodes.Preflist => new RpbGetBucketKeyPreflistReq(),
        MessageCodes.GetCounter => new RpbCounterGetReq(),
        MessageCodes.UpdateCounter => new RpbCounterUpdateReq(),
        MessageCodes.FetchData => new DtFetchReq { Type = ByteString.CopyFromUtf8("sets") },
        MessageCodes.UpdateData => new DtUpdateReq { Type = ByteString.CopyFromUtf8("sets") },
        MessageCodes.ListKeys or MessageCodes.GetBucket or MessageCodes.SetBucket or MessageCodes.ResetBucket
            or MessageCodes.GetBucketType or MessageCodes.SetBucketType => new RpbGetBucketReq(),
        MessageCodes.Authenticate or MessageCodes.SetClientId or MessageCodes.MapReduce or MessageCodes.Search =>
            new RpbAuthReq(),
        MessageCodes.Ping or MessageCodes.GetClientId or MessageCodes.GetServerInfo or MessageCodes.ListBuckets
            or MessageCodes.StartTls => null,
        _ => throw new ArgumentException($"Add a request for the message code {code}.", nameof(code)),
    };

    private static IMessage Fill(IMessage message)
    {
        foreach (var field in message.Descriptor.Fields.InDeclarationOrder().Where(static field => !field.IsRepeated))
        {
            object? value = (field.Name, field.FieldType) switch
            {
                ("bucket", _) => ByteString.CopyFromUtf8("protobuf"),
                ("index", _) => ByteString.CopyFromUtf8("email_bin"),
                ("key" or "value" or "user" or "password", FieldType.Bytes) => ByteString.CopyFromUtf8(Marker),
                ("content", _) => Fill(new RpbContent()),
                ("op", _) => new DtOp { SetOp = new() { Adds = { ByteString.CopyFromUtf8(Marker) } } },
                _ => field.IsRequired ? field.Accessor.GetValue(message) : null,
            };
            if (value is not null) field.Accessor.SetValue(message, value);
        }

        return message;
    }

    private async Task SendToEveryRoute()
    {
        // Only the first rejection is logged at once.
        Assert.Equal(401, (await Send(Port, "GET", $"/users/{Marker}", "", WrongSecret)).Status);
        foreach (var (type, property) in new[] { ("strong", "'consistent':true"), ("sets", "'datatype':'set'") })
        {
            await Send(Port, "POST", "/admin/types/create", $"{{'type':'{type}','props':{{{property}}}}}");
            await Eventually(
                async () => (await Send(Port, "POST", "/admin/types/activate", $"{{'type':'{type}'}}")).Status < 300);
        }

        await using var failing = await Service.Start(new HttpOptions { Log = new HttpLog(Log) });
        failing.Node.Intercept = static _ => throw new InvalidOperationException("planted");
        await using var window = new MinuteWindow(new FakeNode(), TimeProvider.System);
        foreach (var template in new Routes(window).Templates)
        {
            foreach (var method in template.Route.Methods.Allow.Split(", "))
            {
                foreach (var path in PathsOf(template.Text))
                {
                    foreach (var body in BodiesOf(path)) await Send(Port, method, $"{path}?prefix={Marker}", body);
                    await Send(Port, method, path, Marker, WrongSecret);
                    if (!template.Route.AccessesKeys) continue;
                    await Send(Port, method, $"{path}/{Marker}/{Marker}", Marker);
                    await Send(failing.Port, method, path, Marker);
                }

                await WhenTraced($"{method} {template.Text}");
            }
        }

        for (var i = 0; i < 5; i++) await Send(Port, "PUT", $"/buckets/siblings/keys/{Marker}", $"{Marker}{i}");
    }

    private async Task SendEveryOperation()
    {
        List<string> succeeded = [];
        foreach (var operation in ApiOperations.Served.OrderBy(static operation => operation.Name == "DeleteTable"))
        {
            var samples = ApiOperations.All.Contains(operation) ? SampleRequests.Of(operation.Name, "orders")
                : SampleRequests.Of("PutItem", "orders");
            foreach (var sample in samples)
            {
                var body = Regex.Replace(sample, """(?<=['"])[av](?=['"])""", Marker);
                if (await Call(operation, body, "shop", Secret)) succeeded.Add(operation.Name);
                if (body != sample) await Call(operation, body.Replace("\"S\"", "\"N\""), "shop", Secret);
                Assert.False(await Call(operation, body, "shop", WrongSecret));
                Assert.False(await Call(operation, body, Secret, "shop"));
            }

            await WhenTraced($"DynamoDB.{operation.Name}");
        }

        Assert.All(["PutItem", "Query", "TagResource", "ExecuteTransaction"], name => Assert.Contains(name, succeeded));
    }

    private async Task SendEveryProtocolBuffersMessage()
    {
        var login = new RpbAuthReq { User = ByteString.Empty, Password = ByteString.CopyFromUtf8(Secret) };
        var codes = Enumerable.Range(0, 256).Select(static code => (byte)code);
        foreach (var code in codes.Where(static code => MessageCodes.RequiredRight(code) is not null))
        {
            using var wire = new Wire(Node.RiakPort);
            await wire.Request(MessageCodes.Authenticate, login, RpbGetResp.Parser);
            await wire.Send(Wire.Frame(code, RequestOf(code) is { } request ? Fill(request) : null));
            var response = await wire.Read();
            if (code is MessageCodes.Put or MessageCodes.Index or MessageCodes.UpdateData)
                Assert.Equal(code + 1, response!.Value.Code);
        }
    }

    private async Task<bool> Call(ApiOperation operation, string json, string keyId, string secret)
    {
        var body = Encoding.UTF8.GetBytes(json);
        using var request = SignedRequest.Create(new Uri(Node.DynamoDbUrl), operation.Target, body);
        request.Sign(body, keyId, secret, "us-east-1", DateTimeOffset.UtcNow);
        using var response = await Http.SendAsync(request);
        return response.IsSuccessStatusCode;
    }

    private Task WhenTraced(string span) => Eventually(
        $"{span} is traced", () => _telemetry.Any(line => line.StartsWith($"{span}:", StringComparison.Ordinal)));

    private void Log(NodeEvent logged) => _telemetry.Enqueue(EventText.Line(LogFormat.Text, default, logged));
}
