using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using Dynamo.Chaos.Beds;
using Dynamo.Cli;
using Dynamo.Testing;

namespace Dynamo.Bench.Processes;

/// <summary>A local cluster of node processes, with default settings except for addresses and ports.</summary>
internal sealed class NodeFleet : ILoadTarget, IAsyncDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);
    private readonly BenchEnvironment _place;
    private readonly string _folder, _name;
    private readonly Testbed _bed;
    private readonly ChildProcess?[] _processes;
    private readonly HttpClient _http;
    private readonly int _initialMembers;
    private readonly Func<int, string>? _zoneOf;

    private NodeFleet(BenchEnvironment env, int founders, int nodes, string engine, Testbed? bed, Func<int, string>? zoneOf, string name)
    {
        (_place, _initialMembers, Engine, _zoneOf, _name) = (env, founders, engine, zoneOf, name);
        _folder = env.EmptyFolder();
        _bed = bed ?? new LoopbackTestbed(nodes);
        _http = new HttpClient(_bed.HttpHandler()) { Timeout = TimeSpan.FromSeconds(30) };
        _processes = new ChildProcess?[nodes];
    }

    /// <summary>The storage engine of the nodes that are started from now on.</summary>
    public string Engine { get; set; }

    /// <summary>Additional settings of the nodes that are started from now on.</summary>
    public IReadOnlyList<string> LaterSettings { get; set; } = [];

    /// <summary>The Akka.Remote addresses of the initial members, comma-separated.</summary>
    public string Contacts => string.Join(',', Enumerable.Range(0, _initialMembers).Select(RemoteOf));

    /// <summary>The DynamoDB endpoints of the initial members.</summary>
    public Uri[] TableNodes => [.. Enumerable.Range(0, _initialMembers).Select(node => new Uri(DynamoDbUrlOf(node)))];

    private IReadOnlyList<string> Launcher { get; init; } = [];

    /// <summary>Starts nodes and waits until each reaches all others.</summary>
    /// <param name="env">The run's settings.</param>
    /// <param name="nodes">The number of initial members.</param>
    /// <param name="engine">The storage engine.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <param name="more">The number of addresses to reserve for nodes that join later.</param>
    /// <param name="bed">The network, which the caller disposes, or null for loopback.</param>
    /// <param name="zoneOf">Returns an initial member's zone; null for no zones.</param>
    /// <param name="name">The cluster's name.</param>
    /// <param name="launcher">A command that precedes each node's own, or null for none.</param>
    public static async Task<NodeFleet> Start(
        BenchEnvironment env, int nodes, string engine, CancellationToken cancel, int more = 0, Testbed? bed = null, Func<int, string>? zoneOf = null,
        string name = "dynamo", IReadOnlyList<string>? launcher = null)
    {
        var fleet = new NodeFleet(env, nodes, nodes + more, engine, bed, zoneOf, name) { Launcher = launcher ?? [] };
        try
        {
            for (var node = 0; node < nodes; node++) fleet.Start(node);
            await fleet.WhenConnected(nodes, cancel);
            return fleet;
        }
        catch
        {
            await fleet.DisposeAsync();
            throw;
        }
    }

    /// <summary>A node's HTTP address.</summary>
    public string UrlOf(int node) => _bed.Url(node);

    /// <summary>Returns a node's DynamoDB endpoint.</summary>
    public string DynamoDbUrlOf(int node) => _bed.DynamoDbUrl(node);

    /// <summary>Returns a node's Akka.Remote port.</summary>
    public int RemotePortOf(int node) => _bed.RemotePort(node);

    /// <summary>Returns a node's data directory.</summary>
    public string FolderOf(int node) => Path.Combine(_folder, Testbed.NameOf(node));

    /// <summary>Returns a running node's process.</summary>
    public ChildProcess ProcessOf(int node) => _processes[node]!;

    /// <summary>Starts an initial member or a joining node.</summary>
    public void Start(int node)
    {
        var members = string.Join(',', Enumerable.Range(0, _initialMembers).Select(MemberOf));
        List<string> settings =
        [
            $"dynamo.node.name={Testbed.NameOf(node)}", $"dynamo.http.host={_bed.Host(node)}",
            $"dynamo.http.port={_bed.HttpPort(node)}", "dynamo.http.token=",
            $"dynamo.storage.folder={FolderOf(node)}", $"dynamo.storage.engine={Engine}",
            $"dynamo.cluster.members=[{members}]",
            $"dynamo.cluster.name={_name}", .. _place.NodeSettings, .. LaterSettings,
        ];
        if (_place.ServesDynamoDb) settings.AddRange(_bed.DynamoDbSettings(node));
        if (node >= _initialMembers) settings.Add($"dynamo.node.address=\"{RemoteOf(node)}\"");
        var (program, arguments) = ProgramCommand.Of(_place.Programs.Node);
        _processes[node] = ChildProcess.Start(
            Testbed.NameOf(node), _place,
            _bed.Command(node, [.. Launcher, program, .. arguments, .. LaunchedProcess.NodeArguments(settings)]),
            isQuiet: true);
    }

    /// <summary>Kills a node's process.</summary>
    public async Task Kill(int node)
    {
        await ProcessOf(node).Kill(includeChildren: false);
        await Stop(node);
    }

    /// <summary>Stops a node gracefully.</summary>
    public async Task Stop(int node)
    {
        await ProcessOf(node).DisposeAsync();
        _processes[node] = null;
    }

    /// <inheritdoc/>
    public TimeSpan Processor => _processes.OfType<ChildProcess>().Aggregate(TimeSpan.Zero, static (sum, p) => sum + p.Processor);

    /// <inheritdoc/>
    public void CheckAlive()
    {
        if (_processes.FirstOrDefault(static p => p is { HasCrashed: true }) is { } lost) throw lost.Lost();
    }

    /// <summary>Waits until the first <paramref name="nodes"/> nodes can reach each other.</summary>
    public Task WhenConnected(int nodes, CancellationToken cancel) => Until(
        async () =>
        {
            for (var node = 0; node < nodes; node++)
                if (await Get(node, "/admin/cluster", cancel) is not { } cluster || Reachable(cluster) < nodes) return false;
            return true;
        },
        "the nodes have not reached each other", cancel, StartTimeout * Math.Max(1, nodes / 3.0));

    /// <summary>Polls a condition. On timeout, throws with <paramref name="otherwise"/> in the message.</summary>
    public async Task Until(Func<Task<bool>> condition, string otherwise, CancellationToken cancel, TimeSpan? timeout = null)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(timeout ?? StartTimeout);
        try
        {
            while (!await condition())
            {
                CheckAlive();
                await Task.Delay(100, limit.Token);
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new BenchException($"After {(timeout ?? StartTimeout).TotalSeconds:0} seconds {otherwise}.");
        }
    }

    /// <summary>Sends a GET and returns the JSON response, or null on failure.</summary>
    public async Task<JsonElement?> Get(int node, string path, CancellationToken cancel)
    {
        try
        {
            return await _http.GetFromJsonAsync<JsonElement>(new Uri(UrlOf(node) + path), cancel);
        }
        catch (Exception fault) when (fault is HttpRequestException or IOException or JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns whether the anti-entropy exchanges triggered by a start or a repair have finished.</summary>
    public async Task<bool> HasCompared(CancellationToken cancel)
    {
        for (var node = 0; node < _initialMembers; node++)
        {
            if (await Get(node, "/admin/repair", cancel) is not { } answer) return false;
            if (answer.GetProperty("pairs_left").GetInt32() > 0) return false;
        }

        return true;
    }

    /// <summary>Sends a POST to a node.</summary>
    /// <exception cref="BenchException">The node rejected the request.</exception>
    public async Task Post(int node, string path, CancellationToken cancel, string? json = null)
    {
        using var body = json is null ? null : new StringContent(json, System.Text.Encoding.UTF8, "application/json");
        using var answer = await _http.PostAsync(new Uri(UrlOf(node) + path), body, cancel);
        if (!answer.IsSuccessStatusCode)
            throw new BenchException($"POST {path} returned {(int)answer.StatusCode}: {(await answer.Content.ReadAsStringAsync(cancel)).Trim()}");
    }

    /// <summary>Sets the given JSON properties on a bucket.</summary>
    /// <exception cref="BenchException">The node rejected the request.</exception>
    public Task SetBucketProperties(string bucket, string properties, CancellationToken cancel) =>
        Configure(HttpMethod.Put, $"/buckets/{bucket}/props", $$"""{"props":{{properties}}}""", cancel);

    public async ValueTask DisposeAsync()
    {
        // The data is discarded, so there is no reason to wait for the nodes to drain.
        foreach (var process in _processes.OfType<ChildProcess>()) await process.Kill();
        foreach (var process in _processes.OfType<ChildProcess>()) await process.DisposeAsync();
        _http.Dispose();
        if (Directory.Exists(_folder)) Directory.Delete(_folder, recursive: true);
    }

    // A new cluster responds with 503 until its members have agreed on the protocol level.
    private Task Configure(HttpMethod method, string path, string json, CancellationToken cancel) => Until(
        async () =>
        {
            using var request = new HttpRequestMessage(method, new Uri(UrlOf(0) + path));
            request.Content = new StringContent(json, System.Text.Encoding.UTF8, "application/json");
            using var response = await _http.SendAsync(request, cancel);
            if (response.IsSuccessStatusCode) return true;
            if (response.StatusCode == HttpStatusCode.ServiceUnavailable) return false;
            var message = (await response.Content.ReadAsStringAsync(cancel)).Trim();
            throw new BenchException($"{method} {path} returned {(int)response.StatusCode}: {message}");
        },
        $"{method} {path} still returns 503", cancel, TimeSpan.FromMinutes(1));

    private string MemberOf(int node) => _zoneOf is null ? $"\"{Testbed.NameOf(node)}@{RemoteOf(node)}\""
        : $$"""{name="{{Testbed.NameOf(node)}}",host="{{_bed.Host(node)}}",port={{_bed.RemotePort(node)}},zone="{{_zoneOf(node)}}"}""";

    private string RemoteOf(int node) => $"{_bed.Host(node)}:{_bed.RemotePort(node)}";

    private static int Reachable(JsonElement cluster) =>
        cluster.GetProperty("members").EnumerateArray().Count(static m => m.GetProperty("reachable").GetBoolean());
}
