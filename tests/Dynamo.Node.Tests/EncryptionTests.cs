using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Akka.Actor;
using Dynamo.Client;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Two node processes that hold the same data, of which only the first starts with encryption.</summary>
public sealed class EncryptionTests : IAsyncLifetime
{
    private const string Prefix = "marker-";
    private const string Setting = "dynamo.storage.encryption.key-file";

    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-encryption-").FullName;
    private readonly string _firstKey = NewKey();
    private readonly int _riakPort = FreePorts.Next(1)[0];
    private readonly SortedSet<string> _markers = new(StringComparer.Ordinal);
    private readonly HttpClient _http = new();
    private readonly NodeProcesses _nodes;

    public EncryptionTests(ITestOutputHelper output) => _nodes = new NodeProcesses(output, nodes: 2)
    {
        // The diagnostics of .NET would put pipes into the temporary directory.
        Environment = new Dictionary<string, string> { ["TMPDIR"] = At("tmp"), ["DOTNET_EnableDiagnostics"] = "0" },
    };

    private string KeyFile => At("keys");

    public Task InitializeAsync()
    {
        Directory.CreateDirectory(At("tmp"));
        return File.WriteAllLinesAsync(KeyFile, [_firstKey]);
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _nodes.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task No_file_of_an_encrypted_node_or_its_backups_reveals_what_any_API_wrote()
    {
        _nodes.Start(0, $"{Setting}={KeyFile}", $"dynamo.riak.port={_riakPort}");
        _nodes.Start(1);
        await _nodes.WhenSettled();
        await WriteThroughHttp();
        await WriteThroughProtocolBuffers();
        await WriteThroughClient();
        await Eventually("the plaintext node has stored every marker", () =>
            Found(_nodes.Folder(1)).SetEquals(_markers));
        Assert.Empty(Found(_nodes.Folder(0)));
        Assert.Empty(Found(At("tmp")));
        await CheckReports();

        Assert.Contains("--encryption-key-file",
            await Run(1, "backup", "--all", "--to", At("all"), "--url", _nodes.Url(0)));
        await Run(0, "backup", "--all", "--to", At("all"), "--url", _nodes.Url(0), "--encryption-key-file", KeyFile);
        await Run(0, "backup", "node1", "--to", At("one"), "--url", _nodes.Url(0));
        Assert.Empty(Found(At("all/node1")));
        Assert.Empty(Found(At("one")));
        Assert.Equal(_markers, Found(At("all/node2")));

        var next = NewKey();
        await File.WriteAllLinesAsync(KeyFile, [next, _firstKey]);
        await _nodes.WhenLogged(0, $"is now wrapped by key {IdOf(next)}");
        await _nodes.Kill(0);
        await _nodes.Kill(1);
        Assert.Empty(Found(_nodes.Folder(0)));
        Assert.Equal(_markers, Found(_nodes.Folder(1)));

        _nodes.Start(0);
        Assert.NotEqual(0, await _nodes.WhenExited(0));
        await _nodes.WhenLogged(0, $"is encrypted with key {IdOf(next)}, but no key file is configured");
        await SwapRolesAndRestoreDeletedKey();
    }

    // The backups were taken before the rotation, so they need the second key of the file.
    private async Task SwapRolesAndRestoreDeletedKey()
    {
        await Run(0, "decrypt", "--data", _nodes.Folder(0), "--encryption-key-file", KeyFile);
        Assert.Equal(_markers, Found(_nodes.Folder(0)));
        _nodes.Start(0);
        _nodes.Start(1, $"{Setting}={KeyFile}");
        await _nodes.WhenSettled();
        await _nodes.WhenLogged(1, "Encrypted the store");
        Assert.Empty(Found(_nodes.Folder(1)));

        var key = new Uri($"{_nodes.Url(1)}/buckets/{Marker("http-bucket")}/keys/{Marker("http-key")}");
        Assert.Equal(Marker("http-value"), await _http.GetStringAsync(key));
        (await _http.DeleteAsync(key)).EnsureSuccessStatusCode();
        Assert.Equal(HttpStatusCode.NotFound, (await _http.GetAsync(key)).StatusCode);
        await Run(
            0, "copy", "--from", At("all"), "--bucket", Marker("http-bucket"), "--to", _nodes.Url(1),
            "--encryption-key-file", KeyFile);
        Assert.Equal(Marker("http-value"), await _http.GetStringAsync(key));

        await Run(0, "restore", "--from", At("one"), "--data", At("restored"), "--encryption-key-file", KeyFile);
        Assert.Empty(Found(At("restored")));
        await Run(0, "decrypt", "--data", At("restored"), "--encryption-key-file", KeyFile);
        Assert.Equal(_markers, Found(At("restored")));
    }

    private async Task CheckReports()
    {
        var id = IdOf(_firstKey);
        var status = await ProgramRun.OfCli("status", "--url", _nodes.Url(1));
        Assert.Contains($"Encrypted with key {id}: node1. Not encrypted: node2.", status.Output);
        await Eventually("the overview has the other node's key id", async () =>
            (await _nodes.Admin(1, "/admin/overview"))?.GetProperty("nodes").EnumerateArray()
                .Select(static node =>
                    node.TryGetProperty("encryption_key_id", out var found) ? found.GetString() : "unknown")
                .SequenceEqual([id, null]) == true);

        await File.WriteAllTextAsync(At("node.conf"), $$"""
            dynamo {
              node.name = node1
              cluster.members = ["node1@127.0.0.1:{{_nodes.RemotePort(0)}}"]
              http.port = 0
              storage.folder = "{{_nodes.Folder(0).Replace('\\', '/')}}"
            }
            """);
        var doctor = await Run(
            1, "doctor", "--config", At("node.conf"), "--node-program", NodeProcesses.Program,
            "--url", _nodes.Url(0), "--json");
        Assert.Contains($"is encrypted with key {id}, but no key file is configured", doctor);
        Assert.Contains($"Encrypted with key {id}: node1. Not encrypted: node2.", doctor);
    }

    private async Task WriteThroughHttp()
    {
        var bucket = $"/buckets/{Marker("http-bucket")}";
        using var indexed = new StringContent(Marker("http-value"));
        indexed.Headers.Add($"X-Riak-Index-{Marker("http-field")}_bin", Marker("http-term"));
        indexed.Headers.Add("X-Riak-Meta-Note", Marker("http-metadata"));
        await Send(HttpMethod.Put, $"{bucket}/keys/{Marker("http-key")}", indexed);
        var large = string.Concat(Enumerable.Repeat(Marker("large-value"), 20_000));
        await Send(HttpMethod.Put, $"{bucket}/keys/{Marker("large-key")}", new StringContent(large));
        await Send(HttpMethod.Put, $"/buckets/{Marker("configured-bucket")}/props",
            JsonContent.Create(new { props = new { r = 1 } }));

        var type = Marker("consistent-type");
        await Eventually("the cluster accepts CRDTs and consistent keys", async () =>
        {
            var props = new { type, props = new { consistent = true, n_val = 2 } };
            using var created = await _http.PostAsJsonAsync(new Uri($"{_nodes.Url(0)}/admin/types/create"), props);
            using var value = new StringContent(Marker("consistent-value"));
            using var put = await _http.PutAsync(
                new Uri($"{_nodes.Url(0)}/types/{type}/buckets/{Marker("consistent-bucket")}/keys/{Marker("consistent-key")}"), value);
            return put.IsSuccessStatusCode;
        });
        await Send(HttpMethod.Post, $"/buckets/{Marker("counter-bucket")}/counters/{Marker("counter-key")}",
            new StringContent("1"));
        await Send(
            HttpMethod.Post, $"/buckets/{Marker("set-bucket")}/datatypes/{Marker("set-key")}",
            JsonContent.Create(new { add = Marker("set-element") }));
    }

    // RpbPutReq is message 11, and RpbPutResp is 12.
    private async Task WriteThroughProtocolBuffers()
    {
        byte[] index = [.. Field(1, "note_bin"u8), .. Text(2, "riak-term")];
        byte[] content = [.. Text(1, "riak-value"), .. Field(10, index)];
        byte[] put = [11, .. Text(1, "riak-bucket"), .. Text(2, "riak-key"), .. Field(4, content)];
        using var riak = new TcpClient();
        await riak.ConnectAsync(IPAddress.Loopback, _riakPort);
        await riak.GetStream().WriteAsync((byte[])[0, 0, 0, (byte)put.Length, .. put]);
        var response = new byte[5];
        await riak.GetStream().ReadExactlyAsync(response).AsTask().WaitAsync(DefaultLimit);
        Assert.Equal(12, response[4]);

        byte[] Text(int number, string name) => Field(number, Encoding.UTF8.GetBytes(Marker(name)));

        static byte[] Field(int number, ReadOnlySpan<byte> bytes) =>
            [(byte)((number << 3) | 2), (byte)bytes.Length, .. bytes];
    }

    private async Task WriteThroughClient()
    {
        using var system = ActorSystem.Create("writers");
        await using var client =
            DynamoClient.Start(system, new DynamoClientOptions { Contacts = [$"127.0.0.1:{_nodes.RemotePort(0)}"] });
        await client.WriteAsync(Marker("client-bucket"), Marker("client-key"), Marker("client-value"));
        await client.Actor.Ask<DynamoReply>(new Put(Marker("actor-bucket"), Marker("actor-key"), Marker("actor-value")),
            DefaultLimit);
    }

    private async Task Send(HttpMethod method, string path, HttpContent content)
    {
        using var request = new HttpRequestMessage(method, _nodes.Url(0) + path) { Content = content };
        using var response = await _http.SendAsync(request);
        Assert.True(response.IsSuccessStatusCode, $"{path}: {await response.Content.ReadAsStringAsync()}");
    }

    private string Marker(string name)
    {
        _markers.Add(Prefix + name);
        return Prefix + name;
    }

    // A running node keeps others from opening its lock file, which is searched once the node has been killed.
    private SortedSet<string> Found(string folder)
    {
        var found = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var path in Directory.GetFiles(folder, "*", SearchOption.AllDirectories))
        {
            if (Path.GetFileName(path) == "lock" && _nodes.Alive.Any()) continue;
            using var file =
                new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var reader = new StreamReader(file, Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
            var text = reader.ReadToEnd();
            found.UnionWith(_markers.Where(marker => text.Contains(marker, StringComparison.Ordinal)));
        }

        return found;
    }

    private string At(string name) => Path.Combine(_folder, name);

    private static async Task<string> Run(int exitCode, params string[] arguments)
    {
        var run = await ProgramRun.OfCli(arguments);
        Assert.True(run.ExitCode == exitCode, $"{arguments[0]} exited with {run.ExitCode}: {run.Output}");
        return run.Output;
    }

    private static string NewKey() => RandomNumberGenerator.GetHexString(64, lowercase: true);

    private static string IdOf(string key) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(key)))[..16];
}
