using System.Collections.Concurrent;
using System.Text.Json;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Packages.Tests;

/// <summary>Node processes on loopback, each of which can be started with any version.</summary>
internal sealed class UpgradedCluster(string folder, ITestOutputHelper output, int size, bool servesTables = false)
    : IDisposable
{
    // These processes live for a minute, and would spend two fifths of their CPU time on optimizing code.
    private static readonly Dictionary<string, string> LessJit =
        new() { ["DOTNET_TieredPGO"] = "0", ["DOTNET_TC_CallCountThreshold"] = "2000" };

    private readonly LaunchedProcess?[] _nodes = new LaunchedProcess?[size];
    private readonly ConcurrentQueue<string> _log = new();
    private readonly int _port = FreePorts.NextRow(size);
    private readonly int[] _tablePorts = FreePorts.Next(size);

    public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(30) };

    /// <summary>The most nodes, from the first on, that serve the DynamoDB API if it is enabled.</summary>
    public int TableNodes { get; set; } = int.MaxValue;

    /// <summary>The most nodes, from the first on, that are initial members. The others wait to be joined.</summary>
    public int InitialMembers { get; init; } = int.MaxValue;

    public string[] Contacts => [RemoteAddressOf(0), RemoteAddressOf(1)];

    public IEnumerable<string> DynamoDbUrls =>
        _tablePorts.Take(TableNodes).Select(static port => $"http://127.0.0.1:{port}");

    public Uri Url(int node, string path) => new($"http://127.0.0.1:{_port + node}{path}");

    /// <summary>Starts a node on its data directory, after killing its process if that is still running.</summary>
    public void Start(int node, string program, params string[] settings)
    {
        var members = Enumerable.Range(0, size).Select(i => $"\"node{i + 1}@{RemoteAddressOf(i)}\"");
        var arguments = LaunchedProcess.NodeArguments(
            $"dynamo.node.name=node{node + 1}", $"dynamo.http.port={_port + node}", "dynamo.cluster.partitions=16",
            $"dynamo.storage.folder={FolderOf(node)}",
            $"dynamo.cluster.members=[{string.Join(',', members.Take(InitialMembers))}]");
        arguments = [.. arguments, .. LaunchedProcess.NodeArguments(settings)];
        if (node >= InitialMembers) arguments = [.. arguments, "-D", $"dynamo.node.address={RemoteAddressOf(node)}"];
        if (servesTables && node < TableNodes)
            arguments = [.. arguments, "-D", $"dynamo.dynamodb.port={_tablePorts[node]}"];
        _nodes[node]?.Dispose();
        _nodes[node] = new LaunchedProcess(
            [.. TestedNode.CommandOf(program), .. arguments],
            line => _log.Enqueue($"node{node + 1}: {line}"), environment: LessJit);
    }

    /// <summary>Kills every node, and deletes its data directory.</summary>
    public void Wipe()
    {
        for (var node = 0; node < size; node++) Wipe(node);
    }

    /// <summary>Kills a node, and deletes its data directory.</summary>
    public void Wipe(int node)
    {
        Kill(node);
        Directory.Delete(FolderOf(node), recursive: true);
    }

    public void Kill(int node)
    {
        _nodes[node]?.Dispose();
        _nodes[node] = null;
    }

    /// <summary>Waits until the nodes use a protocol level, and fails if one uses a higher level.</summary>
    public Task AwaitLevel(int level, params int[] nodes) => Eventually($"level {level} is in use", async () =>
    {
        try
        {
            foreach (var node in nodes)
            {
                using var status = JsonDocument.Parse(await Http.GetStringAsync(Url(node, "/admin/node")));
                var inUse = status.RootElement.GetProperty("protocol_level_in_use").GetInt32();
                Assert.InRange(inUse, 0, level);
                if (inUse < level) return false;
            }

            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    });

    /// <summary>Stops a node with SIGTERM, and returns its exit code.</summary>
    public Task<int> Terminate(int node) => _nodes[node]!.Terminate().WaitAsync(DefaultLimit);

    public async Task<bool> IsFullyConnected()
    {
        try
        {
            for (var node = 0; node < size; node++)
            {
                using var status = JsonDocument.Parse(await Http.GetStringAsync(Url(node, "/admin/cluster")));
                var members = status.RootElement.GetProperty("members").EnumerateArray();
                if (members.Count(static m => m.GetProperty("reachable").GetBoolean()) < size) return false;
            }

            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    public void Dispose()
    {
        foreach (var node in _nodes) node?.Dispose();
        Http.Dispose();
        output.WriteLine(string.Join('\n', _log));
    }

    public string FolderOf(int node) => Path.Combine(folder, $"upgraded{_port + node}");

    private string RemoteAddressOf(int node) => $"127.0.0.1:{_port + 10_000 + node}";
}
