using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Dynamo.DynamoDb;
using Dynamo.Prerequisites;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Reloads the configuration of node processes. In the requests, ' stands for ".</summary>
[Trait("Speed", "Slow")]
public sealed class ReloadTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Put = "'Item':{'pk':{'S':'a'}}", Get = "'Key':{'pk':{'S':'a'}}";
    private static readonly HttpClient Http = new();
    private readonly string _file = Path.GetTempFileName();
    private readonly int[] _ports = FreePorts.Next(3);
    private NodeProcesses _nodes = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _nodes.DisposeAsync();
        File.Delete(_file);
    }

    [UnixFact]
    public async Task Under_load_a_key_is_added_narrowed_and_removed_and_no_other_request_fails()
    {
        await Start(3, "dynamo.dynamodb.port", "");
        await Eventually("the table serves at every node", async () =>
        {
            await Call(0, "admin", "CreateTable", """
                'BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':'pk','KeyType':'HASH'}],
                'AttributeDefinitions':[{'AttributeName':'pk','AttributeType':'S'}]
                """);
            return (await CallAll("admin", "PutItem", Put)).All(static result => result == "ok");
        });
        using var stop = new CancellationTokenSource();
        var load = Task.WhenAll(_nodes.Alive.Select(node => Write(node, stop.Token)));

        Save(Shop("write"));
        await Expect("PutItem", Put, "UnrecognizedClient");
        await Run(0, "node3: applied dynamo.dynamodb.access-keys", "reload");
        await Expect("PutItem", Put, "ok");

        Save($"{Shop("read")}\ndynamo.requests.timeout = 11s");
        await Run(0, "node2: restart required for dynamo.requests.timeout", "reload", "node2");
        await Run(1, "dynamo.dynamodb.access-keys", "status");
        await Run(0, "node2: no reloadable setting has changed", "reload");
        await Expect("PutItem", Put, "AccessDenied");

        Save(Shop("reed"));
        await Run(1, $"Nothing was changed. {_file}, line 3,", "reload");
        await Run(1, "node1 has rejected its configuration file", "status");
        await Expect("GetItem", Get, "ok");

        // Each node has another port.
        Save(Shop("read") + "\ndynamo.background.max-transfer-rate = ${dynamo.http.port}KiB");
        await Run(1, "dynamo.background.max-transfer-rate differs", "reload");

        Save("");
        foreach (var node in _nodes.Alive) await HangUp(node);
        await Expect("GetItem", Get, "UnrecognizedClient");

        await stop.CancelAsync();
        output.WriteLine($"The other key has written {(await load).Sum()} items.");
        Assert.DoesNotContain(0, await load);
        Assert.DoesNotContain("-secret", _nodes.Log);

        static string Shop(string may) =>
            $"dynamo.dynamodb.access-keys += {{ id = shop, secret = shop-secret, may = {may} }}";

        async Task Expect(string operation, string members, string expected) =>
            Assert.All(await CallAll("shop", operation, members), result => Assert.StartsWith(expected, result));
    }

    [UnixFact]
    public async Task A_signal_revokes_a_token_on_open_connections_and_changes_the_log_level()
    {
        // Under nohup, the node inherits SIGHUP as ignored.
        await Start(1, "dynamo.riak.port", "dynamo.http.tokens = [{ name = app, token = abc, may = read }]", "nohup");
        using var riak = new TcpClient("127.0.0.1", _ports[0]);
        Assert.Equal(254, await Exchange([253, 10, 0, 18, 3, .. "abc"u8]));
        Assert.Equal(8, await Exchange([7]));
        Assert.Equal(HttpStatusCode.OK, await Status());

        Save("dynamo.log.akka = info");
        await HangUp(0);

        Assert.Equal(0, await Exchange([7]));
        Assert.Equal(HttpStatusCode.Unauthorized, await Status());
        Assert.DoesNotMatch("INFO .*event=akka", _nodes.Log);
        Assert.Equal(0, await _nodes.Terminate(0));
        Assert.Matches("INFO .*event=akka", _nodes.Log);

        // Sends a Protocol Buffers message, here RpbAuthReq or RpbGetServerInfoReq, and returns the response's code.
        async Task<byte> Exchange(byte[] message)
        {
            await riak.GetStream().WriteAsync((byte[])[0, 0, 0, (byte)message.Length, .. message]);
            var head = new byte[5];
            await riak.GetStream().ReadExactlyAsync(head);
            await riak.GetStream().ReadExactlyAsync(new byte[head[3] - 1]);
            return head[4];
        }

        async Task<HttpStatusCode> Status()
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{_nodes.Url(0)}/admin/ring");
            request.Headers.Add("Authorization", "Bearer abc");
            using var response = await Http.SendAsync(request);
            return response.StatusCode;
        }
    }

    [UnixFact]
    public async Task The_systemd_unit_reloads_successfully_only_if_the_new_key_is_in_effect()
    {
        // The unit's lines lack the options of the test's node, so the file repeats them.
        const string Node = """
            dynamo { node.name = node1, dynamodb.port = 8000 }
            dynamo.cluster { partitions = 8, members = ["node1@127.0.0.1:9001"] }

            """;
        var unit = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "config", "dynamo.service"))
            .Select(line => line.Replace("%t/%N/", $"{_file}.").Replace("/etc/dynamo/node.conf", _file)
                .Replace("/opt/dynamo/bin/dynamo-node", string.Join(' ', TestedNode.CommandOf(NodeProcesses.Program)))
                .Split('=', 2))
            .ToLookup(static setting => setting[0], static setting => setting[^1]);
        string[] wrapper = ["env", "SHOP=shop-secret", .. unit["Environment"]];
        await Start(1, "dynamo.dynamodb.port", Key("shop", "${SHOP}"), wrapper);
        await Eventually(async () => (await Call(0, "shop", "GetItem", Get)).Contains("ResourceNotFound"));

        // The node's environment lacks a new variable, and has the old value of a changed one.
        await Reload(Key("next", "${NEXT}"), "SHOP=shop-secret NEXT=next-secret", 2, "Nothing was changed.");
        await Reload(Key("shop", "${SHOP}"), "SHOP=changed-secret", 2, "another value of dynamo.dynamodb.access-keys");
        Assert.StartsWith("ResourceNotFound", await Call(0, "shop", "GetItem", Get));

        await Reload(Key("next", "next-secret"), "", 0, "Applied dynamo.dynamodb.access-keys");
        Assert.StartsWith("UnrecognizedClient", await Call(0, "shop", "GetItem", Get));
        Assert.StartsWith("ResourceNotFound", await Call(0, "next", "GetItem", Get));

        Assert.Equal(0, await _nodes.Terminate(0));
        await Reload(Key("next", "next-secret"), "", 1, "No node responds");

        static string Key(string id, string secret) =>
            $"{Node}dynamo.dynamodb.access-keys += {{ id = {id}, secret = {secret}, may = read }}";

        async Task Reload(string settings, string variables, int exitCode, string expected)
        {
            Save(settings);
            var environment = $"MAINPID={_nodes.ProcessId(0)} {variables} {string.Join(' ', unit["Environment"])}";
            var run = await ProgramRun.Of(
                "sh", ["-c", $"export {environment}; {string.Join(" && ", unit["ExecReload"])}"]);
            Assert.True(run.ExitCode == exitCode, $"Exit code {run.ExitCode}: {run.Output}");
            Assert.Contains(expected, run.Output);
            Assert.DoesNotContain("-secret", run.Output);
        }
    }

    private async Task Start(int count, string portSetting, string settings, params string[] wrapper)
    {
        Save(settings);
        _nodes = new NodeProcesses(output, count, 0, "dynamo.cluster.partitions=8")
        {
            Config = _file,
            Wrapper = wrapper,
        };
        for (var node = 0; node < count; node++) _nodes.Start(node, $"{portSetting}={_ports[node]}");
        for (var node = 0; node < count; node++) await _nodes.WhenLogged(node, "listening on");
    }

    private void Save(string settings) => File.WriteAllText(_file, $$"""
        dynamo.http.token = admin-secret
        dynamo.dynamodb.access-keys = [{ id = admin, secret = admin-secret, may = administer }]
        {{settings}}
        """);

    private async Task HangUp(int node)
    {
        var before = Reloads();
        using var kill = Process.Start("sh", ["-c", $"kill -HUP {_nodes.ProcessId(node)}"]);
        await Eventually("the node has reloaded", () => Reloads() > before);

        int Reloads() => _nodes.Log.AsSpan().Count($"event=config_reloaded node={NodeProcesses.Name(node)}");
    }

    private async Task Run(int exitCode, string expected, params string[] line)
    {
        var run = await ProgramRun.OfCli([.. line, "--url", _nodes.Url(0), "--token", "admin-secret"]);
        output.WriteLine(run.Output);
        Assert.Contains(expected, run.Output);
        Assert.Equal(exitCode, run.ExitCode);
    }

    private async Task<int> Write(int node, CancellationToken stop)
    {
        var count = 0;
        for (; !stop.IsCancellationRequested; count++)
            Assert.Equal("ok", await Call(node, "admin", "PutItem", Put.Replace("'a'", $"'{node}-{count}'")));
        return count;
    }

    private Task<string[]> CallAll(string key, string operation, string members) =>
        Task.WhenAll(_ports.Select((_, node) => Call(node, key, operation, members)));

    // Returns "ok", or the error from its type on.
    private async Task<string> Call(int node, string key, string operation, string members)
    {
        var body = Encoding.UTF8.GetBytes($"{{'TableName':'orders',{members}}}".Replace('\'', '"'));
        var endpoint = new Uri($"http://127.0.0.1:{_ports[node]}");
        using var request = SignedRequest.Create(endpoint, $"DynamoDB_20120810.{operation}", body);
        request.Sign(body, key, $"{key}-secret", "us-east-1", DateTimeOffset.UtcNow);
        using var response = await Http.SendAsync(request);
        return response.IsSuccessStatusCode ? "ok" : (await response.Content.ReadAsStringAsync()).Split('#')[^1];
    }
}
