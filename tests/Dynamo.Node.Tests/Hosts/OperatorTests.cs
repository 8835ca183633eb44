using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.RegularExpressions;
using Dynamo.Prerequisites;
using Xunit.Abstractions;

namespace Dynamo.Hosts.Tests;

/// <summary>Nodes on separate hosts: misdirected requests, rejected peers, clock skew and connection limits.</summary>
[TestCaseOrderer("Dynamo.Hosts.Tests.ByName", "Dynamo.Node.Tests")]
[Collection(nameof(Network))]
public sealed class OperatorTests(MultiHostFixture nodes, ITestOutputHelper output)
    : IClassFixture<MultiHostFixture>, IDisposable
{
    public void Dispose() => output.WriteLine(nodes.Cluster.Log);

    private const int IdleConnections = 1400;

    [HostsFact]
    public async Task A_request_for_one_node_is_not_served_by_another()
    {
        var third = Path.Combine(nodes.Folder, "backup3");
        Assert.StartsWith($"node3 is backed up in {third}", await nodes.Cluster.RunCli(1, "backup", "node3", "--to", third));
        using var manifest = JsonDocument.Parse(await File.ReadAllTextAsync(Path.Combine(third, "manifest.json")));
        Assert.Equal("node3", manifest.RootElement.GetProperty("node").GetString());

        var second = Path.Combine(nodes.Folder, "backup2");
        Assert.StartsWith("The node at http://127.0.0.1:8098 is node1, not node2.", await nodes.Cluster.RunCli(1, "backup", "node2", "--to", second));
        Assert.False(Directory.Exists(second));
        using var status = JsonDocument.Parse(await nodes.Cluster.RunCli(1, "status", "--json"));
        Assert.Equal(["node1", "-", "node3"], status.RootElement.GetProperty("nodes").EnumerateArray().Select(static row =>
            row.GetProperty("status") is { ValueKind: JsonValueKind.Object } own ? own.GetProperty("name").GetString() : "-"));
    }

    [HostsFact]
    public async Task Each_of_3000_tenants_gets_a_bucket_without_blocking_other_requests()
    {
        var unreachableBefore = CountUnreachableEvents();
        var tenants = Enumerable.Range(0, 3000).Select(n => new Uri(nodes.Url(1), $"/buckets/tenant{n}/props"));
        var done = Parallel.ForEachAsync(tenants, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (tenant, cancel) =>
        {
            using var response = await nodes.Http.PutAsJsonAsync(tenant, new { props = new { allow_mult = false } }, cancel);
            Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
        });
        for (var key = 0; !done.IsCompleted; key++) Assert.Equal(HttpStatusCode.NoContent, await nodes.Put(3, $"meanwhile{key}"));
        await done;

        Assert.Equal(unreachableBefore, CountUnreachableEvents());
        await nodes.Until(
            nodes.Http, new Uri(nodes.Url(3), "/buckets/tenant2999/props"), static (_, body) => body.Contains("\"allow_mult\":false", StringComparison.Ordinal));
        int CountUnreachableEvents() => Regex.Count(nodes.Cluster.Log, "event=node_unreachable");
    }

    [HostsFact]
    public async Task Idle_connections_neither_crash_a_node_nor_lock_out_clients()
    {
        foreach (var port in (int[])[8098, 8087, 9001])
        {
            var sockets = HostSockets.Of(nodes.Cluster.Network.NameOf(Cluster.ClientHost), IdleConnections);
            // Some connections may be refused or left waiting.
            await Task.WhenAll(sockets.Select(async socket =>
            {
                try
                {
                    await socket.ConnectAsync(IPAddress.Parse(nodes.Cluster.Network[1]), port).WaitAsync(TimeSpan.FromSeconds(5));
                }
                catch (Exception fault) when (fault is System.Net.Sockets.SocketException or TimeoutException)
                {
                }
            }));
            Assert.Equal(HttpStatusCode.NoContent, await nodes.Put(1, $"after{port}"));
            sockets.ForEach(static socket => socket.Dispose());
        }

        var metrics = await nodes.Http.GetStringAsync(new Uri(nodes.Url(1), "/metrics"));
        Assert.DoesNotContain("dynamo_connections_refused_total 0", metrics);
        Assert.Contains($"process_max_fds {MultiHostFixture.Files}", metrics);
        Assert.Single(nodes.Cluster.Log.Split('\n'), static line => line.Contains("event=connections_refused", StringComparison.Ordinal));
    }

    [HostsFact]
    public async Task The_node_whose_clock_is_an_hour_ahead_is_not_ready_and_the_skew_is_reported()
    {
        var health = new Uri(nodes.Url(3), "/health/ready");
        await nodes.Cluster.Kill("node3");
        nodes.Cluster.Clocks[3] = TimeSpan.FromHours(1);
        await nodes.Start(3, MultiHostFixture.ExposedSettings);
        const string reason = "node3's clock is 60 min ahead of most members'.";
        await nodes.Until(nodes.Http, health, static (status, body) => status == HttpStatusCode.ServiceUnavailable && body.Contains(reason, StringComparison.Ordinal));
        await nodes.Until(
            nodes.Http, new Uri(nodes.Url(1), "/metrics"), static (_, body) => body.Contains("dynamo_clock_ahead_seconds{peer=\"node3\"} 3", StringComparison.Ordinal));
        Assert.Contains($"{reason} Synchronize the clocks with NTP", await nodes.Cluster.RunCli(1, "status"));

        await nodes.Cluster.Kill("node3");
        nodes.Cluster.Clocks.Clear();
        await nodes.Start(3, MultiHostFixture.ExposedSettings);
        await nodes.Until(nodes.Http, health, static (status, _) => status == HttpStatusCode.OK);
    }

    [HostsFact]
    public async Task Writes_fail_on_a_rejected_node_and_succeed_on_an_isolated_one()
    {
        await nodes.StartMisconfigured();
        await nodes.AssertRejected(MultiHostFixture.WrongKeyPort, "its dynamo.cluster.key is different");
        await nodes.AssertRejected(MultiHostFixture.DuplicateNamePort, "another process has its name");
        // A duplicate sends a hello only every 30 s, and is not listed for one that arrives while the holder is late.
        await nodes.Until(
            nodes.Http, new Uri(nodes.Url(1), "/admin/node"),
            static (_, body) => body.Contains("another process has its name", StringComparison.Ordinal));
        var status = await nodes.Cluster.RunCli(1, "status");
        Assert.Contains("claims to be node3 and is rejected: it belongs to another cluster", status);
        Assert.Contains("claims to be node2 and is rejected: another process has its name and that address.", status);

        // An isolated node keeps serving requests.
        nodes.Cluster.Network.SetConnected(1, isConnected: false);
        using var localHttp = HostSockets.Http(nodes.Cluster.Network.NameOf(1));
        var own = new Uri("http://127.0.0.1:8098");
        await nodes.Until(localHttp, new Uri(own, "/metrics"), static (_, body) => body.Contains("dynamo_node_reachable{peer=\"node2\"} 0", StringComparison.Ordinal));
        await nodes.Until(localHttp, new Uri(own, "/health/ready"), static (status, _) => status == HttpStatusCode.OK);
        using var value = new StringContent("kept");
        Assert.Equal(HttpStatusCode.NoContent, (await localHttp.PutAsync(new Uri(own, "/buckets/b/keys/alone?w=1"), value)).StatusCode);
    }
}
