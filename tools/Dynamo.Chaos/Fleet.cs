using System.Globalization;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using Dynamo.Chaos.Beds;
using Dynamo.Chaos.Faults;
using Dynamo.Core;
using Dynamo.Testing;

namespace Dynamo.Chaos;

/// <summary>Starts, kills, pauses and queries the node processes of a run.</summary>
internal sealed class Fleet : IDisposable
{
    /// <summary>Timing settings that are passed to the nodes and also determine <see cref="Detection"/>.</summary>
    public static readonly TimeSpan PingEvery = TimeSpan.FromMilliseconds(500), ReplicaTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>The number of consecutive missed pings after which a node is suspected.</summary>
    public const int SuspectAfter = 5;

    /// <summary>The read and write quorum (R and W), with N = 3.</summary>
    public const int Quorum = 2;

    /// <summary>The number of ring partitions.</summary>
    public const int Partitions = 64;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(3);
    private readonly Testbed _bed;
    private readonly string _program;
    private readonly string _logs;
    private readonly NodeLauncher _nodes;
    private readonly SmallDisk[] _disks;

    /// <summary>Creates the nodes' disks without starting any node.</summary>
    /// <param name="options">The run's options. Linked nodes follow the others, and form a second cluster.</param>
    /// <param name="bed">The network environment.</param>
    /// <param name="root">The parent of the data directories.</param>
    /// <param name="diskMegabytes">The size of each node's disk.</param>
    public Fleet(ChaosOptions options, Testbed bed, string root, int diskMegabytes = 192)
    {
        (_bed, _program, _logs, Engine) = (bed, options.NodeProgram, options.Histories, options.Engine);
        Nodes = [.. Enumerable.Range(0, options.Nodes + options.LinkedNodes)];
        Clusters = options.LinkedNodes == 0 ? [Nodes] : [Nodes[..options.Nodes], Nodes[options.Nodes..]];
        ClockOffsets = new TimeSpan[Count];
        _disks = [.. Nodes.Select(node => new SmallDisk(Path.Combine(root, Testbed.NameOf(node)), diskMegabytes))];
        _nodes = new NodeLauncher(
            bed, (node, command) => new(command, line => AppendLog(node, line)), TimeSpan.FromSeconds(5));
        // The timeout exceeds the nodes' request timeout, so that their errors arrive.
        ClientHttp = new HttpClient(bed.HttpHandler()) { Timeout = TimeSpan.FromSeconds(12) };
    }

    /// <summary>The maximum time to detect an unresponsive node.</summary>
    public static TimeSpan Detection => (PingEvery * SuspectAfter) + ReplicaTimeout;

    public int[] Nodes { get; }

    public int Count => Nodes.Length;

    /// <summary>The connections of the load.</summary>
    public HttpClient ClientHttp { get; }

    /// <summary>The nodes of each cluster: of one, or of two that are linked.</summary>
    public IReadOnlyList<int[]> Clusters { get; }

    /// <summary>A codec that decodes the contexts of every cluster.</summary>
    public ContextCodec Contexts
    {
        get
        {
            ContextCodec[] all = [.. Clusters.Select(static cluster => new ContextCodec(Encoding.UTF8.GetBytes(KeyOf(cluster))))];
            return all[0].Taking(all.AsSpan(1));
        }
    }

    /// <summary>Returns all nodes of the cluster that contains a node.</summary>
    public int[] ClusterOf(int node) => Clusters.First(cluster => cluster.Contains(node));

    public Testbed Testbed => _bed;

    /// <summary>The storage engine of the nodes that are started from now on.</summary>
    public string Engine { get; set; }

    /// <summary>Additional settings for the nodes that start from now on, as <c>key=value</c>.</summary>
    public IReadOnlyList<string> Settings { get; set; } = [];

    /// <summary>Whether the nodes that start from now on serve the DynamoDB API.</summary>
    public bool ServesDynamoDb { get; set; }

    /// <summary>Whether the clusters are the regions of global tables, instead of being linked.</summary>
    public bool HasRegions { get; set; }

    public string RegionOf(int node) => Clusters[0].Contains(node) ? "east" : "west";

    /// <summary>The offset of each node's wall clock from its next start on.</summary>
    public TimeSpan[] ClockOffsets { get; }

    /// <summary>A node's disk.</summary>
    public SmallDisk Disk(int node) => _disks[node];

    /// <summary>Returns whether a node's process exists, even if it is paused.</summary>
    public bool IsAlive(int node) => _nodes.IsAlive(node);

    /// <summary>Starts a node.</summary>
    public void Start(int node)
    {
        // The launcher of a native node also starts the managed one, so every other node runs that.
        string[] program = _program.EndsWith(".dll", StringComparison.Ordinal)
            ? ["dotnet", _program]
            : ["env", $"DYNAMO_NODE_BUILD={(node % 2 == 0 ? "auto" : "managed")}", _program];
        _nodes.Start(
            node, ClusterOf(node), [.. ClockSkewFault.Prefix(ClockOffsets[node]), .. program], SettingsOf(node));
    }

    /// <summary>Starts all nodes, and waits until they are connected.</summary>
    public Task StartAll(CancellationToken cancel)
    {
        foreach (var node in Nodes) Start(node);
        return WhenConnected(cancel);
    }

    /// <summary>Stops all nodes gracefully, and adds a finding for each that fails.</summary>
    public async Task TerminateAll(List<string> findings)
    {
        foreach (var node in Nodes)
            if (await Terminate(node) is not 0 and var code)
                findings.Add($"{Testbed.NameOf(node)} ended with exit code {code}.");
    }

    /// <summary>The paused node, or null if there is none.</summary>
    public int? Frozen { get; private set; }

    /// <summary>Pauses a node with SIGSTOP.</summary>
    public void Freeze(int node)
    {
        Signal(node, Kernel.SigStop);
        Frozen = node;
    }

    /// <summary>Resumes a paused node.</summary>
    public void Thaw(int node)
    {
        Frozen = null;
        Signal(node, Kernel.SigCont);
    }

    /// <summary>Kills a node with SIGKILL.</summary>
    public Task Kill(int node) => _nodes.Kill(node);

    /// <summary>Stops a node gracefully and returns its exit code.</summary>
    public Task<int> Terminate(int node) => _nodes[node].Terminate().WaitAsync(StartTimeout);

    /// <summary>Waits until all nodes serve, and each reaches all of its cluster.</summary>
    public async Task WhenConnected(CancellationToken cancel)
    {
        foreach (var cluster in Clusters) await WhenConnected(cluster, cancel);
    }

    /// <summary>Waits until these nodes of one cluster serve, and each reaches all of them.</summary>
    public async Task WhenConnected(IReadOnlyList<int> nodes, CancellationToken cancel)
    {
        var names = nodes.Select(Testbed.NameOf).Order(StringComparer.Ordinal).ToArray();
        await Until(async () =>
        {
            foreach (var node in nodes)
            {
                if (!IsAlive(node)) throw new ChaosException($"{Testbed.NameOf(node)} exited unexpectedly; its log is {LogOf(node)}.");
                if (await Get(node, "/admin/cluster") is not { } answer) return false;
                if (answer.GetProperty("membership") is not { ValueKind: JsonValueKind.Object } membership) return false;
                var reached = membership.GetProperty("nodes").EnumerateArray()
                    .Where(static n => n.GetProperty("reachable").GetBoolean()).Select(static n => n.GetProperty("name").GetString()!);
                if (names.Except(reached).Any()) return false;
            }

            return true;
        }, $"not all of {string.Join(", ", names)} reach each other", cancel);
    }

    /// <summary>Polls a condition. On timeout, throws with <paramref name="otherwise"/> in the message.</summary>
    public static async Task Until(Func<Task<bool>> condition, string otherwise, CancellationToken cancel)
    {
        if (!await Polling.Until(condition, StartTimeout, cancel))
            throw new ChaosException($"After {StartTimeout.TotalSeconds:0} seconds {otherwise}.");
    }

    /// <summary>
    /// Returns a node's storage error as reported ("" if healthy), or null if the node does not respond.
    /// </summary>
    public async Task<string?> StorageError(int node) =>
        await Get(node, "/admin/node") is { } answer ? answer.GetProperty("storage").GetProperty("error").GetString() ?? "" : null;

    /// <summary>Reads the ring of each cluster.</summary>
    public async Task<Ownership> Owners()
    {
        var rings = new List<string[]>();
        foreach (var cluster in Clusters)
            rings.Add([.. (await Get(cluster[0], "/admin/ring"))!.Value.GetProperty("owners").EnumerateArray().Select(static o => o.GetString()!)]);
        return new Ownership(rings);
    }

    /// <summary>
    /// Repairs a node and waits until it has completed an anti-entropy exchange with every other owner.
    /// </summary>
    public Task Fill(int node, CancellationToken cancel)
    {
        (long Pairs, long Before)? begun = null;
        return Until(async () =>
        {
            if (begun is null)
            {
                if (await Post(node, "/admin/repair") is { } answer)
                    begun = (answer.GetProperty("pairs_of_repair").GetInt64(), answer.GetProperty("exchanges").GetInt64());
                return false;
            }

            if (await Get(node, "/admin/repair") is not { } progress || progress.GetProperty("pairs_left").GetInt64() > 0) return false;
            // A repair skips unreachable peers without counting them, so start again if any were skipped.
            if (progress.GetProperty("exchanges").GetInt64() - begun.Value.Before >= begun.Value.Pairs) return true;
            begun = null;
            return false;
        }, $"{Testbed.NameOf(node)} has not been compared with all other owners", cancel);
    }

    /// <summary>Sends a GET and returns the JSON response, or null on failure.</summary>
    public Task<JsonElement?> Get(int node, string path) => _nodes.Get(node, path);

    /// <summary>Sends a POST with an optional JSON body and returns the JSON response, or null on failure.</summary>
    public async Task<JsonElement?> Post(int node, string path, object? body = null)
    {
        var response = await _nodes.Send(HttpMethod.Post, node, path, body is null ? null : JsonContent.Create(body));
        return NodeLauncher.JsonOf(response.Body);
    }

    /// <summary>Sends a PUT and returns the status code (0 if there was no response) and the body.</summary>
    public Task<(int Status, string Body)> Put(int node, string path, HttpContent body) =>
        _nodes.Send(HttpMethod.Put, node, path, body);

    /// <summary>
    /// Creates a bucket type with JSON properties in every cluster and waits until all nodes have it.
    /// </summary>
    /// <remarks>A consistent type needs no activation.</remarks>
    public async Task MakeType(string name, string properties, CancellationToken cancel, bool needsActivation = true)
    {
        foreach (var cluster in Clusters)
        {
            await Change(cluster[0], "create", $$"""{"type":"{{name}}","props":{{properties}}}""");
            if (needsActivation) await Change(cluster[0], "activate", $$"""{"type":"{{name}}"}""");
        }

        for (var node = 0; node < Count; node++)
            await Until(async () => await Get(node, $"/types/{name}/props") is not null, $"{Testbed.NameOf(node)} does not know the bucket type {name}", cancel);

        // A new cluster rejects this until all nodes have reported support for bucket types.
        Task Change(int node, string what, string json) => Until(async () =>
        {
            using var body = new StringContent(json, Encoding.UTF8, "application/json");
            return (await _nodes.Send(HttpMethod.Post, node, "/admin/types/" + what, body)).Status is 200 or 202 or 204;
        }, $"the bucket type {name} cannot be made", cancel);
    }

    /// <summary>Returns the path of a node's log.</summary>
    public string LogOf(int node) => Path.Combine(_logs, Testbed.NameOf(node) + ".log");

    /// <summary>Kills the remaining processes and unmounts the disks.</summary>
    public void Dispose()
    {
        _nodes.Dispose();
        ClientHttp.Dispose();
        foreach (var disk in _disks) disk.Dispose();
    }

    private void Signal(int node, int signal)
    {
        if (IsAlive(node)) Kernel.Signal(_nodes[node].Id, signal);
    }

    private void AppendLog(int node, string line)
    {
        lock (_disks[node])
            File.AppendAllText(LogOf(node), string.Create(CultureInfo.InvariantCulture, $"{DateTime.UtcNow:HH:mm:ss.fff} {line}\n"));
    }

    private static string KeyOf(int[] cluster) => $"chaos from {Testbed.NameOf(cluster[0])}";

    private string PeerSetting(int[] cluster) =>
        $"dynamo.dynamodb.peers.{RegionOf(cluster[0])}.endpoints={string.Join(',', cluster.Select(_bed.DynamoDbUrl))}";

    private string[] SettingsOf(int node) =>
    [
        .. _bed.OpenHttpSettings(node),
        $"dynamo.storage.folder={_disks[node].Folder}",
        $"dynamo.storage.engine={Engine}",
        // Small, so that faults also hit snapshots, truncation and flushes.
        Engine == "akka-persistence"
            ? "dynamo.storage.akka-persistence.snapshot-after=1MiB" : "dynamo.storage.redo-log=512KiB",
        $"dynamo.cluster.partitions={Partitions}",
        $"dynamo.cluster.key={KeyOf(ClusterOf(node))}",
        $"dynamo.requests.replica-timeout={ReplicaTimeout.TotalMilliseconds}ms",
        $"dynamo.failure-detector.ping-every={PingEvery.TotalMilliseconds}ms",
        $"dynamo.failure-detector.suspect-after={SuspectAfter}",
        // Short intervals, so that tombstones are reaped within a run and anti-entropy runs between faults.
        "dynamo.tombstones.reap-after=5s",
        "dynamo.anti-entropy.round=30s",
        "dynamo.anti-entropy.after-return=5s",
        .. ServesDynamoDb ? _bed.DynamoDbSettings(node) : [],
        .. HasRegions ? Clusters.Select(PeerSetting).Append($"dynamo.dynamodb.region={RegionOf(node)}") : [],
        .. Settings,
    ];
}
