using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using Dynamo.Client;
using Dynamo.Core;
using Xunit.Abstractions;

namespace Dynamo.Packages.Tests;

/// <summary>A rolling upgrade from the first release to this version while clients write.</summary>
[Collection(PackageFixture.Collection)]
public sealed class UpgradeTests(PackageFixture outside, ITestOutputHelper output) : IDisposable
{
    private const int Nodes = 3;
    private readonly UpgradedCluster _cluster = new(outside.Folder, output, Nodes);
    private readonly ConcurrentDictionary<int, byte> _acknowledged = new();
    private int _tried, _counted;

    public void Dispose() => _cluster.Dispose();

    [ReleaseFact]
    public async Task New_features_are_enabled_after_the_last_node_is_upgraded_and_no_write_is_lost()
    {
        var oldProgram = await Release.First.NodeProgram();
        for (var node = 0; node < Nodes; node++) _cluster.Start(node, oldProgram);
        await Eventually("the old nodes reach each other", _cluster.IsFullyConnected);
        using var stop = new CancellationTokenSource();
        var load = Load(stop.Token);
        using var system = ActorSystem.Create("shop", "akka.loglevel = ERROR");
        await using var client = DynamoClient.Start(system, new DynamoClientOptions { Contacts = _cluster.Contacts });
        var cart = client.Set("carts", "upgrade");
        for (var node = 0; node < Nodes; node++)
        {
            var before = _acknowledged.Count;
            await Eventually("writes are acknowledged", () => _acknowledged.Count > before + 20);
            _cluster.Start(node, outside.NodeProgram);
            await Eventually($"node{node + 1} is back", _cluster.IsFullyConnected);
            if (node == Nodes - 1) continue;
            using var rejected = await PutWithTtl(node);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, rejected.StatusCode);
            var reason = await rejected.Content.ReadAsStringAsync();
            Assert.Contains("waiting for: node", reason, StringComparison.Ordinal);
            using var update = new StringContent("""{"add":"milk"}""");
            using var tooEarly = await _cluster.Http.PostAsync(
                _cluster.Url(node, "/buckets/carts/datatypes/upgrade"), update);
            Assert.Contains(
                "Data types cannot be used until every member runs a version that supports them",
                await tooEarly.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            var early = await Assert.ThrowsAsync<DynamoException>(() => cart.Add("milk"));
            Assert.Contains(
                "Every node of the cluster must run a version that supports data types", early.Message,
                StringComparison.Ordinal);
            // An old node crashes while versions are mixed, and restarts with the old version.
            if (node > 0) continue;
            _cluster.Start(Nodes - 1, oldProgram);
            await Eventually("the old node that was killed is back", _cluster.IsFullyConnected);
        }

        await Eventually("TTLs are enabled", async () => (await PutWithTtl(0)).IsSuccessStatusCode);
        await Eventually("data types are enabled", () => TryAdd(cart));
        await client.Map("people", "upgrade")
            .Update(static p => p.Counter("visits").Increment(2).Set("tags").Add("new"));
        await stop.CancelAsync();
        await load;
        Assert.Equal(["milk"], await cart.Get());
        Assert.Equal(2, (await client.Map("people", "upgrade").Get()).Counter("visits"));
        Assert.InRange(await client.Counter("upgrade", "writes").Get(), _counted, _tried);
        Assert.InRange(_counted, 60, int.MaxValue);
        Assert.All(_acknowledged.Keys, key => Assert.Equal($"{key}", Read(1, $"{key}").GetAwaiter().GetResult()));
        await Eventually("the value has expired", async () => await Read(2, "expiring") is null);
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
                using var counted = await _cluster.Http.PostAsync(
                    _cluster.Url(key % Nodes, "/buckets/upgrade/counters/writes"), one,
                    CancellationToken.None);
                if (counted.IsSuccessStatusCode) _counted++;
            }
            catch (Exception fault) when (fault is HttpRequestException or OperationCanceledException)
            {
                // The write was not acknowledged, so it may be lost.
            }

            await Task.Delay(50, CancellationToken.None);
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
        return await _cluster.Http.SendAsync(request);
    }

    private async Task<string?> Read(int node, string key)
    {
        using var response = await _cluster.Http.GetAsync(UrlOf(node, key));
        if (response.StatusCode == HttpStatusCode.NotFound) return null;
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    private Uri UrlOf(int node, string key) => _cluster.Url(node, $"/buckets/upgrade/keys/{key}");
}
