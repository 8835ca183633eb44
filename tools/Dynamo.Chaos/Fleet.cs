using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using Dynamo.Chaos.Beds;
using Dynamo.Core;

namespace Dynamo.Chaos;

/// <summary>Starts, kills, pauses and queries the node processes of a run.</summary>
internal sealed class Fleet : IDisposable
{
    /// <summary>How the nodes are set: what a run must know is written here and not read from them.</summary>
    public static readonly TimeSpan PingEvery = TimeSpan.FromMilliseconds(500), ReplicaTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>How many pings in a row a node must miss.</summary>
    public const int SuspectAfter = 5;

    /// <summary>How many nodes a get or a put needs: R and W of N = 3.</summary>
    public const int Quorum = 2;

    /// <summary>How many partitions the ring has.</summary>
    public const int Partitions = 64;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(3);
    private readonly Testbed _bed;
    private readonly string _program;
    private readonly string _logs;
    private readonly Process?[] _processes;
    private readonly SmallDisk[] _disks;
    private readonly HttpClient _http;

    /// <summary>A fleet none of whose nodes runs yet.</summary>
    /// <param name="bed">Where they live.</param>
    /// <param name="nodes">How many.</param>
    /// <param name="program">Their program.</param>
    /// <param name="root">The folder for their data.</param>
    /// <param name="logs">Where what they print is kept.</param>
    /// <param name="diskMegabytes">How much each can store.</param>
    /// <param name="elsewhere">How many of them, the last ones, are a cluster of their own.</param>
    public Fleet(Testbed bed, int nodes, string program, string root, string logs, int diskMegabytes, int elsewhere = 0)
    {
        (_bed, _program, _logs) = (bed, program, logs);
        int[] all = [.. Enumerable.Range(0, nodes)];
        Clusters = elsewhere == 0 ? [all] : [all[..^elsewhere], all[^elsewhere..]];
        _processes = new Process?[nodes];
        _disks = [.. Enumerable.Range(0, nodes).Select(i => new SmallDisk(Path.Combine(root, Testbed.NameOf(i)), diskMegabytes))];
        _http = new HttpClient(bed.HttpHandler()) { Timeout = TimeSpan.FromSeconds(5) };
    }

    /// <summary>The longest that a node may take to notice that another one is silent.</summary>
    public static TimeSpan Detection => (PingEvery * SuspectAfter) + ReplicaTimeout;

    public int Count => _processes.Length;

    /// <summary>The nodes of each cluster: of one, or of two that are linked.</summary>
    public IReadOnlyList<int[]> Clusters { get; }

    /// <summary>Reads the contexts of all nodes.</summary>
    public ContextCodec Contexts
    {
        get
        {
            ContextCodec[] all = [.. Clusters.Select(static cluster => new ContextCodec(Encoding.UTF8.GetBytes(KeyOf(cluster))))];
            return all[0].Taking(all.AsSpan(1));
        }
    }

    /// <summary>The nodes of a node's cluster, itself among them.</summary>
    public int[] ClusterOf(int node) => Clusters.First(cluster => cluster.Contains(node));

    public Testbed Bed => _bed;

    /// <summary>The storage engine of the nodes that are started from now on.</summary>
    public string Engine { get; set; } = "sqlite";

    /// <summary>A node's disk.</summary>
    public SmallDisk Disk(int node) => _disks[node];

    /// <summary>Whether its process runs, be it stopped or not.</summary>
    public bool IsAlive(int node) => _processes[node] is { HasExited: false };

    /// <summary>Starts a node.</summary>
    public void Start(int node)
    {
        _processes[node]?.Dispose();
        var command = _bed.Command(node, ["dotnet", .. Arguments(node)]);
        var process = new Process
        {
            StartInfo = new ProcessStartInfo(command[0], command[1..]) { RedirectStandardOutput = true, RedirectStandardError = true },
        };
        process.OutputDataReceived += (_, line) => Keep(node, line.Data);
        process.ErrorDataReceived += (_, line) => Keep(node, line.Data);
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        _processes[node] = process;
    }

    /// <summary>The node that stands still; null when none does.</summary>
    public int? Frozen { get; private set; }

    /// <summary>Lets a node stand still: its sockets stay open, and nobody answers.</summary>
    public void Freeze(int node)
    {
        Signal(node, Kernel.SigStop);
        Frozen = node;
    }

    /// <summary>Lets it go on.</summary>
    public void Thaw(int node)
    {
        Frozen = null;
        Signal(node, Kernel.SigCont);
    }

    /// <summary>Sends a signal to a node's process.</summary>
    public void Signal(int node, int signal)
    {
        if (IsAlive(node)) Kernel.Signal(_processes[node]!.Id, signal);
    }

    /// <summary>Kills a node as a crash does.</summary>
    public async Task Kill(int node)
    {
        if (!IsAlive(node)) return;
        _processes[node]!.Kill();
        await _processes[node]!.WaitForExitAsync();
    }

    /// <summary>Ends a node in order; the exit code.</summary>
    public async Task<int> Terminate(int node)
    {
        Signal(node, Kernel.SigTerm);
        await _processes[node]!.WaitForExitAsync().WaitAsync(StartTimeout);
        return _processes[node]!.ExitCode;
    }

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
                if (await Ask(node, "/admin/cluster") is not { } answer) return false;
                if (answer.GetProperty("membership") is not { ValueKind: JsonValueKind.Object } membership) return false;
                var reached = membership.GetProperty("nodes").EnumerateArray()
                    .Where(static n => n.GetProperty("reachable").GetBoolean()).Select(static n => n.GetProperty("name").GetString()!);
                if (names.Except(reached).Any()) return false;
            }

            return true;
        }, $"not all of {string.Join(", ", names)} reach each other", cancel);
    }

    /// <summary>Waits for a condition, for a generous time.</summary>
    public static async Task Until(Func<Task<bool>> condition, string otherwise, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(StartTimeout);
        try
        {
            while (!await condition()) await Task.Delay(100, limit.Token);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new ChaosException($"After {StartTimeout.TotalSeconds:0} seconds {otherwise}.");
        }
    }

    /// <summary>What a node says is wrong with its store, empty for nothing; null when it does not answer.</summary>
    public async Task<string?> StorageError(int node) =>
        await Ask(node, "/admin/node") is { } answer ? answer.GetProperty("storage").GetProperty("error").GetString() ?? "" : null;

    /// <summary>Who owns what.</summary>
    public async Task<Ownership> Owners()
    {
        var rings = new List<string[]>();
        foreach (var cluster in Clusters)
            rings.Add([.. (await Ask(cluster[0], "/admin/ring"))!.Value.GetProperty("owners").EnumerateArray().Select(static o => o.GetString()!)]);
        return new Ownership(rings);
    }

    /// <summary>Lets a node be filled by the others, as an administrator does, until it says that it was compared with all of them.</summary>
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

            if (await Ask(node, "/admin/repair") is not { } progress || progress.GetProperty("pairs_left").GetInt64() > 0) return false;
            // It passes over whom it cannot reach, and does not count them.
            if (progress.GetProperty("exchanges").GetInt64() - begun.Value.Before >= begun.Value.Pairs) return true;
            begun = null;
            return false;
        }, $"{Testbed.NameOf(node)} has not been compared with all other owners", cancel);
    }

    /// <summary>A node's answer to a GET; null while there is none.</summary>
    public async Task<JsonElement?> Ask(int node, string path)
    {
        try
        {
            using var json = JsonDocument.Parse(await _http.GetStringAsync(new Uri(_bed.Url(node) + path)));
            return json.RootElement.Clone();
        }
        catch (Exception fault) when (fault is HttpRequestException or TaskCanceledException or IOException or JsonException)
        {
            return null;
        }
    }

    /// <summary>A node's answer to a POST, without a body unless one is given; null while there is none.</summary>
    public async Task<JsonElement?> Post(int node, string path, object? body = null)
    {
        try
        {
            using var content = body is null ? null : JsonContent.Create(body);
            using var response = await _http.PostAsync(new Uri(_bed.Url(node) + path), content);
            using var json = JsonDocument.Parse(await response.Content.ReadAsStringAsync());
            return json.RootElement.Clone();
        }
        catch (Exception fault) when (fault is HttpRequestException or TaskCanceledException or IOException or JsonException)
        {
            return null;
        }
    }

    /// <summary>Sends a body to a node; the status, 0 for no answer, and what it said.</summary>
    public Task<(int Status, string Body)> Put(int node, string path, HttpContent body) => Send(HttpMethod.Put, node, path, body);

    /// <summary>Makes a bucket type in every cluster, and waits until every node knows it.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="properties">Its properties, in JSON.</param>
    /// <param name="cancel">Ends the waiting.</param>
    public async Task MakeType(string name, string properties, CancellationToken cancel)
    {
        foreach (var cluster in Clusters)
        {
            await Change(cluster[0], "create", $$"""{"type":"{{name}}","props":{{properties}}}""");
            await Change(cluster[0], "activate", $$"""{"type":"{{name}}"}""");
        }

        for (var node = 0; node < Count; node++)
            await Until(async () => await Ask(node, $"/types/{name}/props") is not null, $"{Testbed.NameOf(node)} does not know the bucket type {name}", cancel);

        // A young cluster refuses, until all nodes have said that they know of types.
        Task Change(int node, string what, string json) => Until(async () =>
        {
            using var body = new StringContent(json, Encoding.UTF8, "application/json");
            return (await Send(HttpMethod.Post, node, "/admin/types/" + what, body)).Status is 200 or 202 or 204;
        }, $"the bucket type {name} cannot be made", cancel);
    }

    private async Task<(int Status, string Body)> Send(HttpMethod method, int node, string path, HttpContent body)
    {
        try
        {
            using var request = new HttpRequestMessage(method, _bed.Url(node) + path) { Content = body };
            using var response = await _http.SendAsync(request);
            return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception fault) when (fault is HttpRequestException or TaskCanceledException or IOException)
        {
            return (0, fault.Message);
        }
    }

    /// <summary>Where what a node prints is kept.</summary>
    public string LogOf(int node) => Path.Combine(_logs, Testbed.NameOf(node) + ".log");

    /// <summary>Ends whatever still runs, and lets go of the disks.</summary>
    public void Dispose()
    {
        for (var node = 0; node < Count; node++)
        {
            if (!IsAlive(node)) continue;
            _processes[node]!.Kill();
            _processes[node]!.WaitForExit(5_000);
        }

        foreach (var process in _processes) process?.Dispose();
        foreach (var disk in _disks) disk.Dispose();
        _http.Dispose();
    }

    private void Keep(int node, string? line)
    {
        if (line is null) return;
        lock (_disks[node])
            File.AppendAllText(LogOf(node), string.Create(CultureInfo.InvariantCulture, $"{DateTime.UtcNow:HH:mm:ss.fff} {line}\n"));
    }

    private static string KeyOf(int[] cluster) => $"chaos from {Testbed.NameOf(cluster[0])}";

    private string[] Arguments(int node)
    {
        var members = string.Join(',', ClusterOf(node).Select(i => $"\"{Testbed.NameOf(i)}@{_bed.Host(i)}:{_bed.RemotePort(i)}\""));
        string[] settings =
        [
            $"dynamo.node.name={Testbed.NameOf(node)}",
            $"dynamo.http.host={_bed.Host(node)}",
            $"dynamo.http.port={_bed.HttpPort(node)}",
            $"dynamo.http.token=",
            $"dynamo.storage.folder={_disks[node].Folder}",
            $"dynamo.storage.engine={Engine}",
            // Small, so that faults also hit snapshots and truncation.
            .. Engine == "akka-persistence" ? ["dynamo.storage.akka-persistence.snapshot-after=1MiB"] : (string[])[],
            $"dynamo.cluster.partitions={Partitions}",
            $"dynamo.cluster.key={KeyOf(ClusterOf(node))}",
            $"dynamo.cluster.members=[{members}]",
            $"dynamo.requests.replica-timeout={ReplicaTimeout.TotalMilliseconds}ms",
            $"dynamo.failure-detector.ping-every={PingEvery.TotalMilliseconds}ms",
            $"dynamo.failure-detector.suspect-after={SuspectAfter}",
            // So often that in a few minutes tombstones do go, and owners are compared between two faults.
            "dynamo.tombstones.reap-after=5s",
            "dynamo.anti-entropy.round=30s",
            "dynamo.anti-entropy.after-return=5s",
        ];
        return [_program, .. settings.SelectMany(static setting => (string[])["-D", setting])];
    }
}
