using System.Collections.Concurrent;
using System.Text.Json;

namespace Dynamo.Testing;

/// <summary>Starts, stops and queries the node processes of a test, a benchmark or a chaos run.</summary>
/// <param name="hosts">The addresses of the nodes.</param>
/// <param name="launch">Starts a node's command, and decides where its output goes.</param>
/// <param name="httpTimeout">The timeout of each HTTP request.</param>
public sealed class NodeLauncher(NodeHosts hosts, Func<int, string[], LaunchedProcess> launch, TimeSpan httpTimeout)
    : IDisposable
{
    private readonly ConcurrentDictionary<int, LaunchedProcess> _processes = new();

    /// <summary>A client that connects from the clients' network.</summary>
    public HttpClient Http { get; } = new(hosts.HttpHandler()) { Timeout = httpTimeout };

    /// <summary>The latest process of each node that has been started.</summary>
    public IEnumerable<LaunchedProcess> Processes => _processes.Values;

    /// <summary>The latest process of a node.</summary>
    public LaunchedProcess this[int node] => _processes[node];

    /// <summary>Returns whether a node's process exists, even if it is paused.</summary>
    public bool IsAlive(int node) => _processes.GetValueOrDefault(node) is { HasExited: false };

    /// <summary>Starts a node, after killing its process if that is still running.</summary>
    /// <param name="node">Its number.</param>
    /// <param name="members">The initial members of its cluster. Any other node waits to be joined.</param>
    /// <param name="program">The command that the settings follow.</param>
    /// <param name="settings">Its other settings, <c>key=value</c> each.</param>
    public void Start(int node, IEnumerable<int> members, string[] program, IEnumerable<string> settings)
    {
        var arguments = LaunchedProcess.NodeArguments(
        [
            $"dynamo.node.name={NodeHosts.NameOf(node)}",
            $"dynamo.http.port={hosts.HttpPort(node)}",
            $"dynamo.cluster.members=[{string.Join(',', members.Select(MemberOf))}]",
            .. members.Contains(node) ? (string[])[] : [$"dynamo.node.address={hosts.RemoteAddress(node)}"],
            .. settings,
        ]);
        _processes.GetValueOrDefault(node)?.Dispose();
        _processes[node] = launch(node, hosts.Command(node, [.. program, .. arguments]));
    }

    /// <summary>Kills a node with SIGKILL, if it is running.</summary>
    public Task Kill(int node) => _processes.GetValueOrDefault(node)?.Kill() ?? Task.CompletedTask;

    /// <summary>Returns whether each of the first nodes reaches at least that many members.</summary>
    public async Task<bool> AreConnected(int nodes, CancellationToken cancel = default)
    {
        for (var node = 0; node < nodes; node++)
        {
            if (await Get(node, "/admin/cluster", cancel) is not { } cluster) return false;
            var members = cluster.GetProperty("members").EnumerateArray();
            if (members.Count(static member => member.GetProperty("reachable").GetBoolean()) < nodes) return false;
        }

        return true;
    }

    /// <summary>Sends a GET and returns the JSON response, or null if the request fails.</summary>
    public async Task<JsonElement?> Get(int node, string path, CancellationToken cancel = default) =>
        await Send(HttpMethod.Get, node, path, cancel: cancel) is ( >= 200 and < 300, var body) ? JsonOf(body) : null;

    /// <summary>Sends a request with an optional body.</summary>
    /// <returns>The status code and the body, or 0 and the error if there was no response.</returns>
    public async Task<(int Status, string Body)> Send(
        HttpMethod method, int node, string path, HttpContent? body = null, CancellationToken cancel = default)
    {
        try
        {
            using var request = new HttpRequestMessage(method, hosts.Url(node) + path) { Content = body };
            using var response = await Http.SendAsync(request, cancel);
            return ((int)response.StatusCode, await response.Content.ReadAsStringAsync(cancel));
        }
        catch (Exception fault) when (fault is HttpRequestException or TaskCanceledException or IOException)
        {
            cancel.ThrowIfCancellationRequested();
            return (0, fault.Message);
        }
    }

    /// <summary>Parses a response body, or returns null if it is not JSON.</summary>
    public static JsonElement? JsonOf(string body)
    {
        try
        {
            return JsonElement.Parse(body);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Kills the remaining processes.</summary>
    public void Dispose()
    {
        foreach (var process in Processes) process.Dispose();
        Http.Dispose();
    }

    private string MemberOf(int node) => $"\"{NodeHosts.NameOf(node)}@{hosts.Host(node)}:{hosts.RemotePort(node)}\"";
}
