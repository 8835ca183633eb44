using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;
using Dynamo.Prerequisites;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Dynamo.Hosts.Tests;

/// <summary>
/// Three SQLite nodes with a low open file limit. Host 4 has an HTTP client and two misconfigured nodes that the
/// cluster must reject.
/// </summary>
public sealed class MultiHostFixture : IAsyncLifetime
{
    internal const int Files = 1024;

    /// <summary>The settings that expose a node to other machines.</summary>
    internal static readonly string[] ExposedSettings = ["dynamo.http.host=\"*\"", "dynamo.riak.port=8087"];

    /// <summary>The HTTP ports of a second node2 with the same advertised address, and of a node3 with the wrong key.</summary>
    internal const int DuplicateNamePort = 8098, WrongKeyPort = 8099;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    internal Cluster Cluster { get; private set; } = null!;

    internal string Folder { get; } = Directory.CreateTempSubdirectory("dynamo-hosts").FullName;

    internal HttpClient Http { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        if (new HostsFactAttribute().Skip is not null) return;
        Cluster = new Cluster { Files = Files };
        Http = HostSockets.Http(Cluster.Network.NameOf(Cluster.ClientHost));
        Cluster.WriteHostsFiles();
        // node2 serves HTTP on loopback only, so on any other host its advertised URL reaches that host's own node.
        await Task.WhenAll(Start(1, ExposedSettings), Start(2), Start(3, ExposedSettings));
        foreach (var node in (int[])[1, 3]) await Until(Http, new Uri(Url(node), "/health/ready"), static (status, _) => status == HttpStatusCode.OK);
    }

    /// <summary>Starts the misconfigured nodes, once node1 and node3 are in contact with all members.</summary>
    /// <remarks>A duplicate takes over the name of a member that a peer has lost, as under a flood of connections.</remarks>
    internal async Task StartMisconfigured()
    {
        foreach (var node in (int[])[1, 3])
        {
            await Until(Http, new Uri(Url(node), "/metrics"), static (_, body) =>
                Regex.Count(body, @"dynamo_node_reachable\{peer=""\w+""\} 1") == 2);
        }

        await Task.WhenAll(
            Cluster.Start("namesake", Cluster.ClientHost, 2, "dynamo.http.host=\"*\"", "dynamo.remote.bind-host=0.0.0.0"),
            Cluster.Start(
                "other key", Cluster.ClientHost, 3, "dynamo.http.host=\"*\"", $"dynamo.http.port={WrongKeyPort}", "dynamo.cluster.key=wrong",
                $"dynamo.remote.host={Cluster.Network[Cluster.ClientHost]}", "dynamo.remote.port=9002"));
    }

    public Task DisposeAsync()
    {
        Http?.Dispose();
        Cluster?.Dispose();
        Directory.Delete(Folder, recursive: true);
        return Task.CompletedTask;
    }

    internal Task Start(int node, params string[] more) => Cluster.Start(
        $"node{node}", node, node, ["dynamo.storage.engine=sqlite", $"dynamo.storage.folder=\"{Path.Combine(Folder, $"node{node}")}\"", .. more]);

    /// <summary>Asserts that the node on a port reports why it is not ready, and rejects writes.</summary>
    internal async Task AssertRejected(int port, string reason)
    {
        await Until(
            Http, new Uri(Url(Cluster.ClientHost, port), "/health/ready"),
            (status, body) => status == HttpStatusCode.ServiceUnavailable && body.Contains(reason, StringComparison.Ordinal));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await Put(Cluster.ClientHost, "lost", port));
    }

    internal async Task<HttpStatusCode> Put(int host, string key, int port = 8098)
    {
        using var value = new StringContent("value");
        using var response = await Http.PutAsync(new Uri(Url(host, port), $"/buckets/b/keys/{key}?w=1"), value);
        return response.StatusCode;
    }

    internal Uri Url(int host, int port = 8098) => new($"http://{Cluster.Network[host]}:{port}");

    internal async Task Until(HttpClient http, Uri url, Func<HttpStatusCode, string, bool> condition)
    {
        var last = "";
        for (var waited = Stopwatch.StartNew(); waited.Elapsed < Timeout; await Task.Delay(50))
        {
            using var response = await http.GetAsync(url);
            last = await response.Content.ReadAsStringAsync();
            if (condition(response.StatusCode, last)) return;
        }

        Assert.Fail($"{url}: {last}\n{Cluster.Log}");
    }
}

/// <summary>Runs tests in name order, so that the one that leaves a node isolated is the last.</summary>
public sealed class ByName : ITestCaseOrderer
{
    /// <inheritdoc/>
    public IEnumerable<TTestCase> OrderTestCases<TTestCase>(IEnumerable<TTestCase> testCases)
        where TTestCase : ITestCase => testCases.OrderBy(static test => test.TestMethod.Method.Name, StringComparer.Ordinal);
}
