using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Http;

namespace Dynamo.Cli.Http;

/// <summary>A node's barrier status, or null and the reason why the node did not return one.</summary>
internal sealed record NodeBarrier(string Name, BarrierDocument? Barrier, string? Error = null);

/// <summary>A client for one of two linked clusters, which aggregates the link status of its nodes.</summary>
internal sealed class LinkedClusterClient(NodeClient node, NodeAccess? access) : IDisposable
{
    /// <summary>The path of the link API.</summary>
    public const string Path = "/admin/link";

    // An unresponsive node must not hold up the other results.
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan SettingsPoll = TimeSpan.FromMilliseconds(100);

    /// <summary>The latest response of the queried node.</summary>
    public LinkStatusResponse Cluster { get; private set; } = null!;

    /// <summary>The link's maximum lag, total backlog and first problem over all nodes; null if unlinked.</summary>
    public LinkDocument? Link { get; private set; }

    /// <summary>The nodes that did not report their progress, or that the queried node cannot reach.</summary>
    public IReadOnlyList<string> Unresponsive { get; private set; } = [];

    /// <summary>Queries a single node.</summary>
    /// <exception cref="CommandFailure">It does not respond, or does not support links.</exception>
    public Task<LinkStatusResponse> Query(CancellationToken cancel) => Query(isRemote: false, cancel);

    /// <summary>Queries a single node of the remote cluster, whose token is set by a different option.</summary>
    public Task<LinkStatusResponse> QueryAsRemote(CancellationToken cancel) => Query(isRemote: true, cancel);

    private async Task<LinkStatusResponse> Query(bool isRemote, CancellationToken cancel)
    {
        using var response = await node.SendUnchecked(HttpMethod.Get, Path, cancel);
        if (isRemote && response.StatusCode == System.Net.HttpStatusCode.Unauthorized)
            throw Failure(
                $"The node at {node.Url.Authority} requires a token of its cluster. Pass it with --remote-token-file.");
        if (response.StatusCode == System.Net.HttpStatusCode.NotFound)
            throw Failure($"The node at {node.Url.Authority} runs a version without cross-cluster replication. "
                + "Upgrade its cluster first.");
        await response.EnsureSuccess(cancel);
        return Cluster = node.Deserialize<LinkStatusResponse>(JsonNode.Parse(await response.Content.ReadAsStringAsync(cancel))!, Path);
    }

    /// <summary>Queries every member, and updates <see cref="Link"/> and <see cref="Unresponsive"/>.</summary>
    /// <exception cref="CommandFailure">The first node does not respond, or does not support links.</exception>
    public async Task QueryAll(CancellationToken cancel)
    {
        Link = (await Query(cancel)).Link;
        if (Link is null) return;
        var cluster = await node.Json<ClusterResponse>(NodeClient.ClusterPath, cancel);
        var members = new MemberConnector(node, cluster.Self, cluster.Id, access);
        var reports = await Task.WhenAll(cluster.Members.Select(async member => (member.Name, member.Reachable, Link: await Query(members, member, cancel))));
        List<LinkDocument> all = [.. reports.Select(static report => report.Link).OfType<LinkDocument>()];
        Unresponsive = [.. reports.Where(static report => report.Link is null || !report.Reachable).Select(static report => report.Name)];
        if (all.Count > 0) Link = Link with
        {
            Problem = all.Select(static link => link.Problem).FirstOrDefault(static problem => problem is not null),
            BehindSeconds = all.Max(static link => link.BehindSeconds),
            BehindKeys = all.Sum(static link => link.BehindKeys),
            PartitionsToCompare = all.Sum(static link => link.PartitionsToCompare),
            RemoteUnreachable = [.. all.SelectMany(static link => link.RemoteUnreachable).Distinct()],
        };
    }

    /// <summary>Reads (GET) or starts (POST) the replication barrier of every member.</summary>
    /// <exception cref="CommandFailure">The queried node does not respond, or a node rejects the request.</exception>
    public async Task<List<NodeBarrier>> Barriers(HttpMethod method, CancellationToken cancel)
    {
        var cluster = await node.Json<ClusterResponse>(NodeClient.ClusterPath, cancel);
        var members = new MemberConnector(node, cluster.Self, cluster.Id, access);
        return [.. await Task.WhenAll(cluster.Members.Select(member => Barrier(members, member, method, cancel)))];
    }

    /// <summary>Reads the bucket types of a cluster that has been queried, to compare it with another one.</summary>
    /// <param name="command">The start of a command line that reaches the cluster.</param>
    /// <param name="cancel">Cancels the request.</param>
    public async Task<LinkSide> ReadSide(string command, CancellationToken cancel)
    {
        var types = (await node.Json("/admin/types", cancel))["types"]!.AsArray();
        return new LinkSide(Cluster.Buckets, PropertiesOf, command);

        BucketProperties PropertiesOf(string name)
        {
            var type = JsonSerializer.SerializeToUtf8Bytes(types.FirstOrDefault(type => (string?)type!["name"] == name));
            return PropertiesEndpoint.ParseUpdate(type, BucketProperties.Standard, out var properties) is null ? properties
                : throw Failure($"The properties of the bucket type {name} at {node.Url} cannot be read.");
        }
    }

    /// <summary>Reads the cluster's <c>plus_in_keys</c>, and waits briefly for a new cluster to agree on it.</summary>
    /// <exception cref="CommandFailure">The cluster has not agreed.</exception>
    public async Task<string> ReadPlusInKeys(CancellationToken cancel)
    {
        for (var began = Time.GetTimestamp(); Time.GetElapsedTime(began) < RequestTimeout;)
        {
            var settings = await node.Json("/admin/settings", cancel);
            if ((string?)settings["plus_in_keys"] is { } plus and not "undecided") return plus;
            await Task.Delay(SettingsPoll, Time, cancel);
        }

        throw Failure($"The cluster at {node.Url} has not agreed on its settings yet. "
            + "Start all of its initial members, and repeat the command.");
    }

    /// <summary>Lists the data that a link does not replicate from a cluster that has been queried.</summary>
    public Task<UnreplicatedData> ReadUnreplicated(CancellationToken cancel) =>
        UnreplicatedData.Read(node, Cluster, cancel);

    /// <summary>Changes the link in this cluster.</summary>
    public Task Change(string verb, JsonObject body, CancellationToken cancel) => node.Send(HttpMethod.Post, $"{Path}/{verb}", body, cancel);

    /// <summary>Connects to the remote cluster at the first HTTP address in the link that works.</summary>
    /// <exception cref="CommandFailure">No address leads to that cluster.</exception>
    public async Task<LinkedClusterClient> ConnectToRemote(NodeAccess remoteAccess, CancellationToken cancel)
    {
        var link = Cluster.Link!;
        var error = "its HTTP addresses are unknown.";
        foreach (var address in link.Address.Split(','))
        {
            if (!Uri.TryCreate(address, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https")) continue;
            var side = new LinkedClusterClient(new NodeClient(url, remoteAccess, RequestTimeout) { Advice = "" }, remoteAccess);
            try
            {
                if ((await side.QueryAsRemote(cancel)).Id == link.Cluster) return side;
                error = $"{address} belongs to another cluster, {side.Cluster.Name}.";
            }
            catch (CommandFailure failure)
            {
                error = failure.Message.Trim();
            }

            side.Dispose();
        }

        throw new CommandFailure(ExitCode.Unreachable, $"{link.Name} could not be queried: {error}");
    }

    public void Dispose() => node.Dispose();

    private static async Task<NodeBarrier> Barrier(
        MemberConnector members, MemberResponse member, HttpMethod method, CancellationToken cancel)
    {
        const string BarrierPath = $"{Path}/barrier";
        var isPermanent = false;
        try
        {
            using var client = (await members.Connect(member.Name, member.Url, RequestTimeout, cancel)).Client;
            using var response = await client.SendUnchecked(method, BarrierPath, cancel);
            // Waiting does not help with a missing route or a rejected token.
            isPermanent = (int)response.StatusCode is 401 or 403 or 404;
            if (response.StatusCode == System.Net.HttpStatusCode.NotFound)
                throw Failure($"{member.Name} runs a version without 'dynamo link wait'. Upgrade it first.");
            await response.EnsureSuccess(cancel);
            var document = JsonNode.Parse(await response.Content.ReadAsStringAsync(cancel))!;
            return new NodeBarrier(member.Name, client.Deserialize<BarrierDocument>(document, BarrierPath));
        }
        catch (CommandFailure failure) when (!isPermanent)
        {
            return new NodeBarrier(member.Name, null, $"Its status is unavailable. {failure.Message.Trim()}");
        }
    }

    private static async Task<LinkDocument?> Query(MemberConnector members, MemberResponse member, CancellationToken cancel)
    {
        try
        {
            using var client = (await members.Connect(member.Name, member.Url, RequestTimeout, cancel)).Client;
            return (await client.Json<LinkStatusResponse>(Path, cancel)).Link;
        }
        catch (CommandFailure)
        {
            return null;
        }
    }
}
