using Dynamo.Cli.Http;
using Dynamo.Http;

namespace Dynamo.Cli.Up;

/// <summary>Polls a starting cluster until it is ready.</summary>
/// <param name="nodes">The names and addresses of the nodes being started.</param>
/// <param name="newcomers">The nodes that are not members yet, which only have to respond.</param>
internal sealed class Readiness(IReadOnlyList<(string Name, Uri Url)> nodes, IReadOnlyList<string> newcomers)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private const string NoResponse = "no response yet";
    private readonly string?[] _missing = [.. nodes.Select(static _ => NoResponse)];
    private readonly bool[] _hasResponded = new bool[nodes.Count];

    /// <summary>The endpoint of each node that serves the DynamoDB API, by name.</summary>
    public IReadOnlyDictionary<string, Uri> DynamoDb { get; init; } = new Dictionary<string, Uri>();

    /// <summary>Whether the nodes must be healthy, as opposed to just responding.</summary>
    /// <remarks>An existing cluster may have a member elsewhere that keeps the protocol level too low.</remarks>
    public bool IsNewCluster { get; init; }

    /// <summary>A short description of the conditions that are not met yet.</summary>
    public string Missing => string.Join("; ", nodes.Zip(_missing).Where(static node => node.Second is not null)
        .GroupBy(static node => node.Second, static node => node.First.Name).Select(static same => $"{string.Join(", ", same)}: {same.Key}"));

    /// <summary>The nodes that have not responded yet.</summary>
    public IReadOnlyList<string> Unresponsive => [.. nodes.Where((_, i) => !_hasResponded[i]).Select(static node => node.Name)];

    /// <summary>Waits until every node responds and every member can reach all the other local members.</summary>
    public async Task Wait(CancellationToken cancel) =>
        await Task.WhenAll(Enumerable.Range(0, nodes.Count).Select(i => WaitFor(i, cancel)));

    private async Task WaitFor(int index, CancellationToken cancel)
    {
        using var client = new NodeClient(nodes[index].Url, timeout: TimeSpan.FromSeconds(5));
        while ((_missing[index] = await UnmetCondition(client, index, cancel)) is not null)
            await Task.Delay(PollInterval, Time, cancel);
    }

    private async Task<string?> UnmetCondition(NodeClient client, int index, CancellationToken cancel)
    {
        _hasResponded[index] = await client.Ping(cancel);
        if (!_hasResponded[index]) return NoResponse;
        if (newcomers.Contains(nodes[index].Name)) return null;
        try
        {
            var cluster = await client.Json<ClusterResponse>("/admin/cluster", cancel);
            var reached = cluster.Members.Where(static member => member.Reachable).Select(static member => member.Name);
            List<string> unreachable = [.. nodes.Select(static node => node.Name).Except(newcomers).Except(reached).Except(JoiningOrLeaving(cluster))];
            if (unreachable.Count > 0) return $"cannot reach {string.Join(" and ", unreachable)} yet";
            return await (DynamoDb.TryGetValue(nodes[index].Name, out var url)
                ? CheckHealth("DynamoDB", url, cancel)
                : CheckHealth("HTTP", new Uri(nodes[index].Url, "/health/ready"), cancel));
        }
        catch (CommandFailure failure)
        {
            return failure.Message;
        }
    }

    private async Task<string?> CheckHealth(string api, Uri url, CancellationToken cancel)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false };
        using var http = new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(5) };
        try
        {
            using var response = await http.GetAsync(url, cancel);
            return response.IsSuccessStatusCode || !IsNewCluster ? null : $"the {api} API is not ready yet";
        }
        catch (Exception fault) when (fault is HttpRequestException or TaskCanceledException)
        {
            return $"no response from the {api} API yet";
        }
    }

    // Joining and leaving nodes are not in the settled ring, so the member list does not report their reachability.
    private static IEnumerable<string> JoiningOrLeaving(ClusterResponse cluster) =>
        cluster.Membership?.Nodes.Where(row => cluster.Members.All(member => member.Name != row.Name)).Select(static row => row.Name) ?? [];
}

/// <summary>Detects a stalled startup, regardless of how slow the machine is.</summary>
/// <remarks>
/// On a busy machine a node may take minutes to respond. A slow node keeps using CPU time; a hung one does not.
/// </remarks>
/// <param name="limit">The maximum time without progress.</param>
internal sealed class StartupStallDetector(TimeSpan limit)
{
    // The CPU share below which a process counts as idle: even a blocked one wakes up occasionally.
    private const double IdleCpuShare = 0.002;
    private string _missing = "";
    private TimeSpan _sampledAt, _changedAt, _cpuTime;

    /// <summary>Records a sample, and returns whether there has been no progress for too long.</summary>
    /// <param name="now">The time since the start.</param>
    /// <param name="missing">The conditions that are not met yet. Any change counts as progress.</param>
    /// <param name="cpuTime">The total CPU time of the nodes that have not responded yet.</param>
    public bool IsStalled(TimeSpan now, string missing, TimeSpan cpuTime)
    {
        if (missing != _missing || cpuTime - _cpuTime > (now - _sampledAt) * IdleCpuShare) _changedAt = now;
        (_missing, _cpuTime, _sampledAt) = (missing, cpuTime, now);
        return now - _changedAt >= limit;
    }
}
