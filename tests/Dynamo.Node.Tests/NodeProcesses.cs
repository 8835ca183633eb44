using System.Collections.Concurrent;
using System.Text.Json;
using Dynamo.Platform;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>A cluster of real node processes on free local ports, with a temporary data directory.</summary>
public sealed class NodeProcesses : IAsyncDisposable
{
    // Background jobs log only the message of an exception, without its type.
    private static readonly string[] MissingCode =
    [
        "MissingMethodException", "MissingFieldException", "MissingMemberException", "TypeLoadException",
        "TypeInitializationException", "PlatformNotSupportedException", "EntryPointNotFoundException",
        "missing native code", "missing metadata", "Reflection-based serialization", "JsonTypeInfo metadata",
        "Dynamic code generation", "No parameterless constructor", "Could not load type", "Could not resolve type",
        "Could not load file or assembly", "Could not resolve assembly", "type initializer", "AOT compiler",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-nodes-").FullName;
    private readonly NodeHosts _hosts;
    private readonly NodeLauncher _nodes;
    private readonly ITestOutputHelper _output;
    private readonly int _initialMembers;
    private readonly string[] _settings;
    private readonly ConcurrentQueue<string> _log = new();

    /// <summary>Creates a cluster without starting any node.</summary>
    /// <param name="output">Receives the nodes' logs at the end, which are shown if the test has failed.</param>
    /// <param name="nodes">The number of initial members.</param>
    /// <param name="more">The number of additional nodes that can join, numbered after the members.</param>
    /// <param name="settings">Settings of every node, <c>key=value</c> each.</param>
    public NodeProcesses(ITestOutputHelper output, int nodes, int more = 0, params string[] settings)
    {
        _output = output;
        Count = nodes + more;
        _initialMembers = nodes;
        _settings = settings;
        _hosts = new NodeHosts(Count);
        _nodes = new NodeLauncher(_hosts, Launch, TimeSpan.FromSeconds(5));
    }

    public int Count { get; }

    /// <summary>A configuration file that all nodes read, or "" for none.</summary>
    public string Config { get; init; } = "";

    /// <summary>A command that starts each node by replacing itself, such as <c>nohup</c>.</summary>
    public string[] Wrapper { get; init; } = [];

    /// <summary>Additional environment variables for the nodes.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } = new Dictionary<string, string>();

    /// <summary>A client for the membership administration API.</summary>
    public HttpMembership Membership { get; } = new();

    /// <summary>The points at which the nodes can be held.</summary>
    internal Failpoints Failpoints => new(_folder);

    public IEnumerable<int> Alive => Enumerable.Range(0, Count).Where(_nodes.IsAlive);

    /// <summary>The node program under test, which is an assembly or an executable.</summary>
    public static string Program => TestedNode.Launcher ?? ManagedProgram;

    /// <summary>The assembly that was built with the tests.</summary>
    public static string ManagedProgram { get; } = Path.Combine(
        AppContext.BaseDirectory.Replace(
            Path.Combine("tests", "Dynamo.Node.Tests"), Path.Combine("src", "Dynamo.Node"), StringComparison.Ordinal),
        "Dynamo.Node.dll");

    public static string Name(int node) => NodeHosts.NameOf(node);

    public string Url(int node) => _hosts.Url(node);

    public string[] Urls(IEnumerable<int> nodes) => [.. nodes.Select(Url)];

    public int ProcessId(int node) => _nodes[node].Id;

    /// <summary>Returns a node's data directory.</summary>
    public string Folder(int node) => Path.Combine(_folder, Name(node));

    /// <summary>Starts a node.</summary>
    /// <param name="node">Its number.</param>
    /// <param name="settings">Settings for this node only, <c>key=value</c> each.</param>
    public void Start(int node, params string[] settings)
    {
        string[] config = Config.Length > 0 ? ["--config", Config] : [];
        var members = Enumerable.Range(0, _initialMembers);
        _nodes.Start(node, members, [.. Wrapper, .. TestedNode.CommandOf(Program), .. config],
        [
            $"dynamo.storage.folder={Folder(node)}",
            "dynamo.cluster.partitions=64",
            // With a dozen nodes on two cores requests queue up, which would throttle the background work that tests
            // await.
            "dynamo.background.queue-target=1s",
            .. _settings, .. settings,
        ]);
    }

    /// <summary>The output of all nodes so far, oldest first.</summary>
    public string Log => string.Join('\n', _log);

    /// <summary>Kills a node with SIGKILL.</summary>
    public Task Kill(int node) => _nodes[node].Kill();

    /// <summary>Returns a node's Akka.Remote port.</summary>
    public int RemotePort(int node) => _hosts.RemotePort(node);

    /// <summary>Waits for a process to exit on its own and returns its exit code.</summary>
    public Task<int> WhenExited(int node) => _nodes[node].Exited.WaitAsync(DefaultLimit);

    /// <summary>Sends SIGTERM, which Windows lacks, and returns the exit code.</summary>
    public Task<int> Terminate(int node) => _nodes[node].Terminate().WaitAsync(DefaultLimit);

    /// <summary>SIGTERM to all that are alive.</summary>
    public Task TerminateAll() => Task.WhenAll(Alive.ToArray().Select(Terminate));

    /// <summary>Completes when each node that is alive reaches exactly the members that are alive.</summary>
    /// <remarks>If all members are alive, it also waits until they have agreed on the protocol level.</remarks>
    public Task WhenSettled() => Eventually("the running nodes reach each other and agree on the level", async () =>
    {
        List<int> levels = [];
        foreach (var node in Alive)
        {
            if (await Membership.Seen(Url(node)) is not { } seen) return false;
            if (!seen.Members.Contains(Name(node))) continue;
            if (!seen.Reachable.SequenceEqual(seen.Members.Where(name => Alive.Any(i => Name(i) == name)))) return false;
            if (seen.Reachable.SequenceEqual(seen.Members))
                levels.Add((await Admin(node, "/admin/node"))?.GetProperty("protocol_level_in_use").GetInt32() ?? 0);
        }

        return levels.Count == 0 || Replication.HaveOneLevel(levels);
    });

    /// <summary>Completes when the nodes have settled, and no write is in flight or kept as a hint.</summary>
    public async Task WhenReplicated()
    {
        await WhenSettled();
        foreach (var node in Alive)
        {
            await Eventually($"{Name(node)} has no request in flight", async () =>
                (await Admin(node, "/admin/node"))?.GetProperty("requests_in_flight").GetInt32() == 0);
        }

        await WhenHintsAreDrained();
    }

    /// <summary>Completes when exactly these running nodes form the settled ring and no transfers remain.</summary>
    public Task WhenTheRingIs(params int[] nodes) => Eventually("the ring has settled", async () =>
    {
        foreach (var node in nodes)
        {
            if (await Membership.Seen(Url(node)) is not { IsChanging: false, TransfersLeft: 0 } seen) return false;
            if (!seen.Members.SequenceEqual(nodes.Select(Name).Order(StringComparer.Ordinal))) return false;
        }

        return true;
    });

    /// <summary>Completes when a node that is alive serves HTTP.</summary>
    public Task WhenUp(int node) => Eventually($"{Name(node)} serves HTTP", async () => await Membership.Seen(Url(node)) is not null);

    /// <summary>Completes when a node has logged the given text.</summary>
    public Task WhenLogged(int node, string text) => Eventually($"{Name(node)} has logged {text}", () => Task.FromResult(_log.Any(line =>
        line.StartsWith($"{Name(node)}: ", StringComparison.Ordinal) && line.Contains(text, StringComparison.Ordinal))));

    /// <summary>Completes when no node that is alive keeps a hint for another that is alive.</summary>
    public Task WhenHintsAreDrained() => Eventually("all hints are delivered", async () =>
    {
        foreach (var node in Alive)
        {
            if (await Admin(node, "/admin/node") is not { } status) return false;
            foreach (var hints in status.GetProperty("hints").EnumerateObject())
                if (hints.Value.GetInt64() > 0 && Alive.Any(i => Name(i) == hints.Name)) return false;
        }

        return true;
    });

    /// <summary>Completes when no node that is alive keeps a hint for a node.</summary>
    public Task WhenNoHintsRemainFor(int owner) => Eventually($"{Name(owner)} has all its hints", async () =>
    {
        foreach (var node in Alive)
        {
            if (await Admin(node, "/admin/node") is not { } status) return false;
            if (status.GetProperty("hints").TryGetProperty(Name(owner), out var hints) && hints.GetInt64() > 0) return false;
        }

        return true;
    });

    /// <summary>The owners of a key, as a live node computes them.</summary>
    public async Task<string[]> Owners(string bucket, string key)
    {
        var preflist = await Admin(Alive.First(), $"/admin/preflist/{bucket}/{key}");
        return [.. preflist!.Value.GetProperty("primaries").EnumerateArray().Select(static p => p.GetProperty("node").GetString()!)];
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Alive.ToArray()) await Kill(node);
        _nodes.Dispose();
        _output.WriteLine(Log);
        Membership.Dispose();
        Directory.Delete(_folder, recursive: true);
        AssertNoMissingCode(Log);
    }

    /// <summary>Fails if the native build is under test, but its launcher has started the managed one.</summary>
    public void AssertNoFallback()
    {
        if (TestedNode.Launcher is null) return;
        foreach (var node in Alive)
            Assert.EndsWith("/native/Dynamo.Node", new FileInfo($"/proc/{ProcessId(node)}/exe").LinkTarget);
    }

    /// <summary>Fails if a node's output shows that trimming or Native AOT has removed something it needs.</summary>
    public static void AssertNoMissingCode(string output)
    {
        foreach (var line in output.Split('\n'))
            if (MissingCode.Any(line.Contains)) Assert.Fail($"The node lacks code or metadata: {line}");
    }

    /// <summary>Returns a node's JSON response to a GET, or null if the request fails.</summary>
    public Task<JsonElement?> Admin(int node, string path) => _nodes.Get(node, path);

    private LaunchedProcess Launch(int node, string[] command)
    {
        // Short-lived nodes would spend a tenth of their CPU time recompiling methods that are called only 200 times.
        // The value is hexadecimal for 10,000.
        KeyValuePair<string, string>[] environment =
            [new("DOTNET_TC_CallCountThreshold", "2710"), new(Failpoints.Variable, _folder), .. Environment];
        return new LaunchedProcess(command, line => _log.Enqueue($"{Name(node)}: {line}"), null, environment);
    }
}
