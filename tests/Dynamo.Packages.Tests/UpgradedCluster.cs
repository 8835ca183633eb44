using System.Collections.Concurrent;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Packages.Tests;

/// <summary>Node processes on loopback, each of which can be started with any version.</summary>
internal sealed class UpgradedCluster : IDisposable
{
    // These processes live for a minute, and would spend two fifths of their CPU time on optimizing code.
    private static readonly Dictionary<string, string> LessJit =
        new() { ["DOTNET_TieredPGO"] = "0", ["DOTNET_TC_CallCountThreshold"] = "2000" };

    private readonly ConcurrentQueue<string> _log = new();
    private readonly string _folder;
    private readonly ITestOutputHelper _output;
    private readonly int _size;
    private readonly bool _servesTables;
    private readonly NodeHosts _hosts;
    private readonly NodeLauncher _nodes;

    public UpgradedCluster(string folder, ITestOutputHelper output, int size, bool servesTables = false)
    {
        (_folder, _output, _size, _servesTables) = (folder, output, size, servesTables);
        _hosts = new NodeHosts(size);
        _nodes = new NodeLauncher(_hosts, Launch, TimeSpan.FromSeconds(30));
    }

    public HttpClient Http => _nodes.Http;

    /// <summary>The most nodes, from the first on, that serve the DynamoDB API if it is enabled.</summary>
    public int TableNodes { get; set; } = int.MaxValue;

    /// <summary>The most nodes, from the first on, that are initial members. The others wait to be joined.</summary>
    public int InitialMembers { get; init; } = int.MaxValue;

    public string[] Contacts => [_hosts.RemoteAddress(0), _hosts.RemoteAddress(1)];

    public IEnumerable<string> DynamoDbUrls => Enumerable.Range(0, _size).Take(TableNodes).Select(_hosts.DynamoDbUrl);

    public Uri Url(int node, string path) => new(_hosts.Url(node) + path);

    /// <summary>Starts a node on its data directory, after killing its process if that is still running.</summary>
    public void Start(int node, string program, params string[] settings) => _nodes.Start(
        node, Enumerable.Range(0, _size).Take(InitialMembers), TestedNode.CommandOf(program),
        [
            "dynamo.cluster.partitions=16", $"dynamo.storage.folder={FolderOf(node)}", .. settings,
            .. _servesTables && node < TableNodes ? _hosts.DynamoDbSettings(node) : [],
        ]);

    /// <summary>Kills every node, and deletes its data directory.</summary>
    public void Wipe()
    {
        for (var node = 0; node < _size; node++) Wipe(node);
    }

    /// <summary>Kills a node, and deletes its data directory.</summary>
    public void Wipe(int node)
    {
        Kill(node);
        Directory.Delete(FolderOf(node), recursive: true);
    }

    public void Kill(int node)
    {
        if (_nodes.IsAlive(node)) _nodes[node].Dispose();
    }

    /// <summary>Waits until the nodes use a protocol level, and fails if one uses a higher level.</summary>
    public Task AwaitLevel(int level, params int[] nodes) => Eventually($"level {level} is in use", async () =>
    {
        foreach (var node in nodes)
        {
            if (await _nodes.Get(node, "/admin/node") is not { } status) return false;
            var inUse = status.GetProperty("protocol_level_in_use").GetInt32();
            Assert.InRange(inUse, 0, level);
            if (inUse < level) return false;
        }

        return true;
    });

    /// <summary>Stops a node with SIGTERM, and returns its exit code.</summary>
    public Task<int> Terminate(int node) => _nodes[node].Terminate().WaitAsync(DefaultLimit);

    public Task<bool> IsFullyConnected() => _nodes.AreConnected(_size);

    public void Dispose()
    {
        _nodes.Dispose();
        _output.WriteLine(string.Join('\n', _log));
    }

    public string FolderOf(int node) => Path.Combine(_folder, $"upgraded{_hosts.HttpPort(node)}");

    private LaunchedProcess Launch(int node, string[] command) =>
        new(command, line => _log.Enqueue($"{NodeHosts.NameOf(node)}: {line}"), environment: LessJit);
}
