using System.Text.Json.Nodes;

namespace Dynamo.Cli.Http;

/// <summary><c>/admin/link</c>: a cluster as one of its nodes sees it, and its link with another one.</summary>
/// <param name="Self">The node.</param>
/// <param name="Name">The cluster's name.</param>
/// <param name="Id">Its id.</param>
/// <param name="Partitions">How many it has.</param>
/// <param name="Addresses">Where its nodes listen for others.</param>
/// <param name="Urls">Where they serve HTTP.</param>
/// <param name="Buckets">What must agree of types, and of buckets that are not as their type.</param>
/// <param name="Link">The link; null when there is none.</param>
internal sealed record LinkAnswer(
    string Self, string Name, string Id, int Partitions, IReadOnlyList<string> Addresses, IReadOnlyList<string> Urls,
    IReadOnlyDictionary<string, string> Buckets, LinkDocument? Link);

/// <summary>A link as a node sees it, and how far the other cluster is behind for what that node is to bring.</summary>
internal sealed record LinkDocument(
    string Name, string Cluster, string Address, bool Paused, string? Problem, double BehindSeconds, long BehindKeys, int PartitionsToCompare)
{
    /// <summary>The nodes that the remote cluster reports as unreachable.</summary>
    public IReadOnlyList<string> RemoteUnreachable { get; init; } = [];
}

/// <summary><c>/admin/link/barrier</c>: the status of a node's replication barrier.</summary>
internal sealed record BarrierDocument(string State, string? Problem, long Hints, int PartitionsToCompare, long BehindKeys)
{
    public bool IsComplete => State == "complete";

    public bool IsStarted => IsComplete || State == "running";
}

/// <summary>A node's barrier status, or null and the reason why the node did not return one.</summary>
internal sealed record NodeBarrier(string Name, BarrierDocument? Barrier, string Error = "");

/// <summary>One of two linked clusters: what its nodes say together.</summary>
internal sealed class LinkedSide(NodeClient node, NodeAccess? access) : IDisposable
{
    /// <summary>Where nodes tell of links.</summary>
    public const string Path = "/admin/link";

    // A node that hangs must not hold the others' results.
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(5);

    /// <summary>What the asked node says of its cluster.</summary>
    public LinkAnswer Cluster { get; private set; } = null!;

    /// <summary>The link with what all nodes say of it: the longest time, all keys and partitions, and the first problem; null when there is none.</summary>
    public LinkDocument? Link { get; private set; }

    /// <summary>The nodes that did not report their progress, or that the queried node cannot reach.</summary>
    public IReadOnlyList<string> Unresponsive { get; private set; } = [];

    /// <summary>Asks a node alone.</summary>
    /// <exception cref="CommandFailure">It does not answer, or knows no links.</exception>
    public Task<LinkAnswer> Ask(CancellationToken cancel) => Ask(isOther: false, cancel);

    /// <summary>The same of the other cluster, for which the token has another option.</summary>
    public Task<LinkAnswer> AskAsOther(CancellationToken cancel) => Ask(isOther: true, cancel);

    private async Task<LinkAnswer> Ask(bool isOther, CancellationToken cancel)
    {
        using var answer = await node.Ask(HttpMethod.Get, Path, "", cancel);
        if (isOther && answer.StatusCode == System.Net.HttpStatusCode.Unauthorized)
            throw new CommandFailure(ExitCode.Failure, $"The node at {node.Url.Authority} asks for a token of its cluster: give it with --there-token-file.");
        if (answer.StatusCode == System.Net.HttpStatusCode.NotFound)
            throw new CommandFailure(ExitCode.Failure, $"The node at {node.Url.Authority} has a version that knows no links: upgrade its cluster first.");
        await answer.Check(cancel);
        return Cluster = node.Shape<LinkAnswer>(JsonNode.Parse(await answer.Content.ReadAsStringAsync(cancel))!, Path);
    }

    /// <summary>Asks all nodes.</summary>
    /// <exception cref="CommandFailure">The first one does not answer, or knows no links.</exception>
    public async Task AskAll(CancellationToken cancel)
    {
        Link = (await Ask(cancel)).Link;
        if (Link is null) return;
        var cluster = await node.Json<ClusterAnswer>(NodeClient.ClusterPath, cancel);
        var members = new Members(node, cluster.Self, cluster.Id, access);
        var said = await Task.WhenAll(cluster.Members.Select(async member => (member.Name, member.Reachable, Link: await Ask(members, member, cancel))));
        List<LinkDocument> all = [.. said.Select(static one => one.Link).OfType<LinkDocument>()];
        Unresponsive = [.. said.Where(static one => one.Link is null || !one.Reachable).Select(static one => one.Name)];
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
        var cluster = await node.Json<ClusterAnswer>(NodeClient.ClusterPath, cancel);
        var members = new Members(node, cluster.Self, cluster.Id, access);
        return [.. await Task.WhenAll(cluster.Members.Select(member => Barrier(members, member, method, cancel)))];
    }

    /// <summary>Changes the link on this side.</summary>
    public Task Change(string verb, JsonObject body, CancellationToken cancel) => node.Send(HttpMethod.Post, $"{Path}/{verb}", body, cancel);

    /// <summary>The other side, at one of the addresses that this one has of it.</summary>
    /// <param name="there">How its nodes let one in.</param>
    /// <param name="cancel">Ends the asking.</param>
    /// <exception cref="CommandFailure">None of them answers as that cluster.</exception>
    public async Task<LinkedSide> Other(NodeAccess there, CancellationToken cancel)
    {
        var link = Cluster.Link!;
        var trouble = "it is not known where its nodes serve HTTP.";
        foreach (var address in link.Address.Split(','))
        {
            if (!Uri.TryCreate(address, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https")) continue;
            var side = new LinkedSide(new NodeClient(url, there, AnswerLimit) { Advice = "" }, there);
            try
            {
                if ((await side.AskAsOther(cancel)).Id == link.Cluster) return side;
                trouble = $"{address} is answered by another cluster, {side.Cluster.Name}.";
            }
            catch (CommandFailure failure)
            {
                trouble = failure.Message.Trim();
            }

            side.Dispose();
        }

        throw new CommandFailure(ExitCode.Unreachable, $"{link.Name} could not be asked: {trouble}");
    }

    public void Dispose() => node.Dispose();

    private static async Task<NodeBarrier> Barrier(
        Members members, MemberAnswer member, HttpMethod method, CancellationToken cancel)
    {
        const string BarrierPath = $"{Path}/barrier";
        var isPermanent = false;
        try
        {
            using var client = (await members.Reach(member.Name, member.Url, AnswerLimit, cancel)).Client;
            using var response = await client.Ask(method, BarrierPath, "", cancel);
            // Waiting does not help with a missing route or a rejected token.
            isPermanent = (int)response.StatusCode is 401 or 403 or 404;
            if (response.StatusCode == System.Net.HttpStatusCode.NotFound)
                throw new CommandFailure(
                    ExitCode.Failure, $"{member.Name} runs a version without 'dynamo link wait'. Upgrade it first.");
            await response.Check(cancel);
            var document = JsonNode.Parse(await response.Content.ReadAsStringAsync(cancel))!;
            return new NodeBarrier(member.Name, client.Shape<BarrierDocument>(document, BarrierPath));
        }
        catch (CommandFailure failure) when (!isPermanent)
        {
            return new NodeBarrier(member.Name, null, $"Its status is unavailable. {failure.Message.Trim()}");
        }
    }

    private static async Task<LinkDocument?> Ask(Members members, MemberAnswer member, CancellationToken cancel)
    {
        try
        {
            using var reached = (await members.Reach(member.Name, member.Url, AnswerLimit, cancel)).Client;
            return (await reached.Json<LinkAnswer>(Path, cancel)).Link;
        }
        catch (CommandFailure)
        {
            return null;
        }
    }
}
