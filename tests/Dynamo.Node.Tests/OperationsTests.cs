using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Dynamo.Prerequisites;
using Dynamo.Storage;
using Dynamo.Testing;
using Xunit.Abstractions;

namespace Dynamo.Node.Tests;

/// <summary>Graceful shutdown, backup and restore with three node processes under load.</summary>
public sealed class OperationsTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly NodeProcesses _nodes = new(output, 3, 0, "dynamo.tombstones.reap-every=1s", "dynamo.tombstones.reap-after=1s", "dynamo.tombstones.fence-every=50ms");
    private readonly string _backups = Directory.CreateTempSubdirectory("dynamo-backups").FullName;

    public async Task InitializeAsync()
    {
        for (var i = 0; i < 3; i++) _nodes.Start(i);
        await _nodes.WhenSettled();
    }

    public async Task DisposeAsync()
    {
        await _nodes.DisposeAsync();
        Directory.Delete(_backups, recursive: true);
    }

    [UnixFact]
    public async Task A_graceful_shutdown_completes_requests_in_flight_rejects_new_ones_and_exits_with_0()
    {
        using var http = new HttpClient();
        var health = new Uri(_nodes.Url(1) + "/health/ready");
        await Eventually("the node is ready", async () => (await http.GetAsync(health)).IsSuccessStatusCode);
        var (acknowledged, incomplete, statuses) = (new ConcurrentBag<string>(), new ConcurrentBag<string>(), new ConcurrentBag<int>());
        using var stop = new CancellationTokenSource();
        var clients = Enumerable.Range(0, 16).Select(client => Task.Run(async () =>
        {
            for (var i = 0; !stop.IsCancellationRequested; i++)
            {
                var key = $"c{client}-{i}";
                HttpResponseMessage? response = null;
                try
                {
                    using var request = new HttpRequestMessage(HttpMethod.Put, $"{_nodes.Url(1)}/buckets/stop/keys/{key}?returnbody=true")
                    {
                        Content = new StringContent(new string('x', 2000), Encoding.UTF8, "text/plain"),
                    };
                    response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
                    var body = await response.Content.ReadAsStringAsync();
                    statuses.Add((int)response.StatusCode);
                    if (response.StatusCode == HttpStatusCode.OK && body.Length == 2000) acknowledged.Add(key);
                    else if (response.StatusCode != HttpStatusCode.ServiceUnavailable) incomplete.Add($"{response.StatusCode} {body.Length}");
                }
                catch (Exception fault) when (fault is HttpRequestException or IOException or SocketException)
                {
                    // A refused connection is expected, but a response that has started must be complete.
                    if (response is not null) incomplete.Add(fault.Message);
                }
                finally
                {
                    response?.Dispose();
                }
            }
        })).ToArray();
        await Eventually(() => acknowledged.Count > 300);
        Assert.Equal(0, await _nodes.Terminate(1));
        await stop.CancelAsync();
        await Task.WhenAll(clients);
        output.WriteLine($"{acknowledged.Count} acknowledged, {statuses.Count(static s => s == 503)} rejected with 503");
        Assert.Empty(incomplete);
        foreach (var key in acknowledged)
            Assert.Equal(HttpStatusCode.OK, (await http.GetAsync(new Uri($"{_nodes.Url(0)}/buckets/stop/keys/{key}"))).StatusCode);
    }

    [UnixFact]
    public async Task A_node_is_backed_up_under_load_loses_its_disk_and_is_restored()
    {
        using var http = new HttpClient();
        await using var load = new HttpLoad("kept", 300, _nodes.Urls([0, 2]));
        load.Start(workers: 8);
        await Eventually(() => load.KeysWritten > 150);
        // These keys are in the backup, but are deleted and reaped on every node before the restore.
        for (var i = 0; i < 30; i++) (await http.PutAsync(new Uri($"{_nodes.Url(0)}/buckets/gone/keys/k{i}"), new StringContent("v"))).EnsureSuccessStatusCode();
        var folder = Path.Combine(_backups, "node2");
        using var backupRequest = new StringContent($$"""{"folder":"{{folder}}"}""", Encoding.UTF8, "application/json");
        Assert.Equal(HttpStatusCode.Accepted, (await http.PostAsync(new Uri(_nodes.Url(1) + "/admin/backup"), backupRequest)).StatusCode);
        await Eventually(async () =>
            await _nodes.Admin(1, "/admin/backup") is { } seen && !seen.GetProperty("backup").GetProperty("running").GetBoolean());
        Assert.Null((await _nodes.Admin(1, "/admin/backup"))!.Value.GetProperty("backup").GetProperty("error").GetString());
        for (var i = 0; i < 30; i++) (await http.DeleteAsync(new Uri($"{_nodes.Url(0)}/buckets/gone/keys/k{i}"))).EnsureSuccessStatusCode();
        await Eventually(async () =>
        {
            for (var node = 0; node < 3; node++)
                if (await _nodes.Admin(node, "/admin/node") is not { } seen || seen.GetProperty("tombstones").GetInt64() > 0) return false;
            return true;
        });

        await _nodes.Kill(1);
        Directory.Delete(_nodes.Folder(1), recursive: true);
        Assert.Equal("node2", RestoredFolder.Write(folder, _nodes.Folder(1), wholeCluster: false).Node);
        _nodes.Start(1);
        await _nodes.WhenSettled();
        await Eventually(async () =>
            await _nodes.Admin(1, "/admin/backup") is { } seen && (seen.GetProperty("restore").ValueKind == System.Text.Json.JsonValueKind.Null
                || seen.GetProperty("restore").GetProperty("over").GetBoolean()));
        output.WriteLine($"{(await _nodes.Admin(1, "/admin/backup"))!.Value}");
        await Eventually(() => !Directory.Exists(Path.Combine(_nodes.Folder(1), "restored")));
        await load.Stop();
        foreach (var key in load.Keys.Where(key => load.Acknowledged(key) > 0))
            Assert.True((await load.Read(_nodes.Url(1), key, "?r=3")).Numbers.DefaultIfEmpty().Max() >= load.Acknowledged(key), key);
        for (var i = 0; i < 30; i++)
            Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync(new Uri($"{_nodes.Url(1)}/buckets/gone/keys/k{i}?r=3"))).StatusCode);
    }
}
