using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Akka.Actor;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Testing;

namespace Dynamo.Packages.Tests;

/// <summary>A rolling upgrade from the first release to this version while clients write.</summary>
[Collection(PackageFixture.Collection)]
public sealed class UpgradeTests(PackageFixture outside) : IDisposable
{
    private const int Nodes = 3;
    private readonly Process?[] _nodes = new Process?[Nodes];
    private readonly int _port = FreePorts.NextRow(3);
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(10) };
    private readonly ConcurrentDictionary<int, byte> _acknowledged = new();
    private int _tried, _counted;

    public void Dispose()
    {
        foreach (var node in _nodes) Stop(node);
        _http.Dispose();
    }

    [ReleaseFact]
    public async Task New_features_are_enabled_after_the_last_node_is_upgraded_and_no_write_is_lost()
    {
        var oldProgram = await outside.BuildFirstRelease();
        for (var node = 0; node < Nodes; node++) Start(node, oldProgram);
        await Until(IsFullyConnected, "the old nodes reach each other");
        using var stop = new CancellationTokenSource();
        var load = Load(stop.Token);
        using var system = ActorSystem.Create("shop", "akka.loglevel = ERROR");
        string[] contacts = [$"127.0.0.1:{_port + 10_000}", $"127.0.0.1:{_port + 10_001}"];
        await using var client = DynamoClient.Start(system, new DynamoClientOptions { Contacts = contacts });
        var cart = client.Set("carts", "upgrade");
        for (var node = 0; node < Nodes; node++)
        {
            var before = _acknowledged.Count;
            await Until(() => Task.FromResult(_acknowledged.Count > before + 20), "writes are acknowledged");
            Stop(_nodes[node]);
            Start(node, outside.NodeProgram);
            await Until(IsFullyConnected, $"node{node + 1} is back");
            if (node == Nodes - 1) continue;
            using var rejected = await PutWithTtl(node);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, rejected.StatusCode);
            var reason = await rejected.Content.ReadAsStringAsync();
            Assert.Contains("waiting for: node", reason, StringComparison.Ordinal);
            using var update = new StringContent("""{"add":"milk"}""");
            using var tooEarly = await _http.PostAsync(
                new Uri($"http://127.0.0.1:{_port + node}/buckets/carts/datatypes/upgrade"), update);
            Assert.Contains(
                "Data types cannot be used until every member runs a version that supports them",
                await tooEarly.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            var early = await Assert.ThrowsAsync<DynamoException>(() => cart.Add("milk"));
            Assert.Contains(
                "Every node of the cluster must run a version that supports data types", early.Message,
                StringComparison.Ordinal);
            // An old node crashes while versions are mixed, and restarts with the old version.
            if (node > 0) continue;
            Stop(_nodes[Nodes - 1]);
            Start(Nodes - 1, oldProgram);
            await Until(IsFullyConnected, "the old node that was killed is back");
        }

        await Until(async () => (await PutWithTtl(0)).IsSuccessStatusCode, "TTLs are enabled");
        await Until(() => TryAdd(cart), "data types are enabled");
        await client.Map("people", "upgrade")
            .Update(static p => p.Counter("visits").Increment(2).Set("tags").Add("new"));
        await stop.CancelAsync();
        await load;
        Assert.Equal(["milk"], await cart.Get());
        Assert.Equal(2, (await client.Map("people", "upgrade").Get()).Counter("visits"));
        Assert.InRange(await client.Counter("upgrade", "writes").Get(), _counted, _tried);
        Assert.InRange(_counted, 60, int.MaxValue);
        Assert.All(_acknowledged.Keys, key => Assert.Equal($"{key}", Read(1, $"{key}").GetAwaiter().GetResult()));
        await Until(async () => await Read(2, "expiring") is null, "the value has expired");
    }

    // Writes sequentially to the nodes in turn, ignoring any that is down.
    private async Task Load(CancellationToken stop)
    {
        for (var key = 0; !stop.IsCancellationRequested; key++)
        {
            try
            {
                using var response = await Put(key % Nodes, $"{key}", $"{key}");
                if (response.IsSuccessStatusCode) _acknowledged.TryAdd(key, 0);
                _tried++;
                using var one = new StringContent("1");
                using var counted = await _http.PostAsync(
                    new Uri($"http://127.0.0.1:{_port + (key % Nodes)}/buckets/upgrade/counters/writes"), one,
                    CancellationToken.None);
                if (counted.IsSuccessStatusCode) _counted++;
            }
            catch (Exception fault) when (fault is HttpRequestException or OperationCanceledException)
            {
                // The write was not acknowledged, so it may be lost.
            }
        }
    }

    private static async Task<bool> TryAdd(StoredSet cart)
    {
        try
        {
            await cart.Add("milk");
            return true;
        }
        catch (DynamoException fault) when (fault.Outcome is NotReady)
        {
            return false;
        }
    }

    private Task<HttpResponseMessage> PutWithTtl(int node) => Put(node, "expiring", "soon gone", ttl: "2");

    private async Task<HttpResponseMessage> Put(int node, string key, string value, string? ttl = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, UrlOf(node, key));
        request.Content = new StringContent(value);
        if (ttl is not null) request.Headers.Add("X-Dynamo-Ttl", ttl);
        return await _http.SendAsync(request);
    }

    private async Task<string?> Read(int node, string key)
    {
        using var response = await _http.GetAsync(UrlOf(node, key));
        if (response.StatusCode == HttpStatusCode.NotFound) return null;
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    private Uri UrlOf(int node, string key) => new($"http://127.0.0.1:{_port + node}/buckets/upgrade/keys/{key}");

    private async Task<bool> IsFullyConnected()
    {
        try
        {
            for (var node = 0; node < Nodes; node++)
            {
                var url = new Uri($"http://127.0.0.1:{_port + node}/admin/cluster");
                using var status = JsonDocument.Parse(await _http.GetStringAsync(url));
                var members = status.RootElement.GetProperty("members").EnumerateArray();
                if (members.Count(static m => m.GetProperty("reachable").GetBoolean()) < Nodes) return false;
            }

            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private static async Task Until(Func<Task<bool>> condition, string description)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(90));
        while (!await condition())
        {
            Assert.False(timeout.IsCancellationRequested, $"Timed out waiting until {description}.");
            await Task.Delay(100, CancellationToken.None);
        }
    }

    private void Start(int node, string program)
    {
        var members = Enumerable.Range(0, Nodes).Select(i => $"\"node{i + 1}@127.0.0.1:{_port + 10_000 + i}\"");
        string[] settings =
        [
            $"dynamo.node.name=node{node + 1}", $"dynamo.http.port={_port + node}", "dynamo.cluster.partitions=16",
            $"dynamo.storage.folder={Path.Combine(outside.Folder, $"upgraded{node + 1}")}",
            $"dynamo.cluster.members=[{string.Join(',', members)}]",
        ];
        var arguments = settings.SelectMany(static setting => (string[])["-D", setting]);
        _nodes[node] = Process.Start(new ProcessStartInfo("dotnet", [program, .. arguments]));
    }

    private static void Stop(Process? node)
    {
        if (node is null) return;
        if (!node.HasExited) node.Kill();
        node.WaitForExit();
        node.Dispose();
    }
}
