using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo link</c>: manages cross-cluster replication.</summary>
internal static class LinkCommand
{
    private const string Summary = "Manage asynchronous, two-way replication with a remote cluster.";

    private const string Details = """
        Without a subcommand, show the replication lag in both directions and any problems. The figures are a recent
        sample; use 'dynamo link wait' to verify that the remote cluster has caught up.

        The command contacts both clusters over HTTP, at the addresses that their nodes advertise, and applies changes
        to both. If the remote cluster is unreachable, it changes only this one and prints the command to run there.

        Examples:
          dynamo link add frankfurt fra1:8098   link this cluster with the cluster of the node at fra1
          dynamo link                           show the lag in both directions
          dynamo link wait                      wait until frankfurt has every write acknowledged so far
          dynamo link pause frankfurt           suspend replication; tombstones are kept meanwhile
          dynamo link resume frankfurt
          dynamo link remove frankfurt          end replication; both clusters keep their data

        Exit codes:
          0  the change was made, or the link is healthy
          1  the change was rejected, replication is held up, or a node of either cluster is unresponsive
          3  no node responded at the address
          4  the node is temporarily unable to handle the request
        """;

    private const string AddDetails = """
        HOST:PORT is the HTTP address of any node of the remote cluster (port 8098 by default). Through it, the clusters
        learn each other's node-to-node addresses (dynamo.remote.port, 9001 by default); that port must be open between
        them. With TLS, each cluster must trust the other's certificates, and all certificates must have the same first
        DNS name. See docs/operations/cross-cluster-replication.md.

        The clusters must have different names, and the same number of partitions, bucket types and plus_in_keys. Each
        bucket must have the same n_val, allow_mult and last_write_wins. Both keep their data; keys in both are merged.

        DynamoDB tables, consistent bucket types and buckets with replicate=false are not replicated. The command lists
        those of both clusters.

        Linking clusters that were linked before requires --force, because keys deleted in one cluster since then may
        return from the other. To rule that out, start one of them empty.

        Examples:
          dynamo link add frankfurt fra1:8098
          dynamo link add frankfurt https://fra1:8098 --remote-token-file fra.token --remote-ca-file fra.crt
          dynamo link add frankfurt fra1:8098 --remote-nodes gate.example.org:19001      connect through a gateway
        """;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200), ConnectTimeout = TimeSpan.FromSeconds(15);

    public static Command Create(Session session)
    {
        var remote = new AccessOptions(session.Terminal, "--remote-", "DYNAMO_THERE_", isRecursive: true);
        var command = new DocumentedCommand("link", Summary, Details)
        {
            Add(session, remote),
            LinkWaitCommand.Create(session),
            Change(session, remote, "pause", "Suspend replication in both directions until it is resumed.", "has paused"),
            Change(session, remote, "resume", "Resume replication.", "has resumed"),
            Change(session, remote, "remove", "End replication. Both clusters keep their data.", "has ended"),
        };
        foreach (var option in remote.All) command.Options.Add(option);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            using var local = new LinkedClusterClient(node, session.Access(parse));
            await local.QueryAll(cancel);
            return await Show(session, parse, local, remote.Read(parse), null, cancel);
        });
    }

    private static DocumentedCommand Add(Session session, AccessOptions remoteAccess)
    {
        var name = Name("The local name for the remote cluster: 1 to 32 letters, digits, '-' or '_'.");
        var address = new Argument<Uri>("HOST:PORT") { Description = "The HTTP address of any node of the remote cluster.", CustomParser = Address };
        var localName = Valued<string?>(
            "--as", "NAME", "The remote cluster's name for this cluster. Default: this cluster's own name.");
        var remoteNodes = Valued<string?>(
            "--remote-nodes", "HOST:PORT",
            "Comma-separated addresses at which this cluster reaches the remote nodes. "
            + "Default: their advertised addresses.");
        var localNodes = Valued<string?>(
            "--local-nodes", "HOST:PORT",
            "Comma-separated addresses at which the remote cluster reaches this cluster's nodes.");
        var force = Flag("--force", "Link clusters that were linked before. Keys deleted since then may return.");
        var command = new DocumentedCommand("add", "Link this cluster with a remote cluster.", AddDetails) { name, address, localName, remoteNodes, localNodes, force };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var access = remoteAccess.Read(parse);
            using var local = new LinkedClusterClient(node, session.Access(parse));
            using var remote = new LinkedClusterClient(
                new NodeClient(parse.GetValue(address)!, access) { Advice = "Specify the HTTP address of a node of the remote cluster (port 8098 by default)." }, access);
            var (localCluster, remoteCluster) = (await local.Query(cancel), await remote.QueryAsRemote(cancel));
            var linkName = parse.GetValue(name)!;
            if (localCluster.Id == remoteCluster.Id)
                throw Failure($"Both addresses belong to the cluster {localCluster.Name}, "
                    + "or both clusters were created with the same configuration and have the same id.");
            if (LinkCompatibility.CheckPartitions(localCluster.Partitions, linkName, remoteCluster.Partitions) is { } mismatch)
                throw Failure(mismatch.Message);

            // A new cluster agrees on its bucket defaults together with this setting, so they are queried again.
            var (here, there) = (await local.ReadPlusInKeys(cancel), await remote.ReadPlusInKeys(cancel));
            (localCluster, remoteCluster) = (await local.Query(cancel), await remote.QueryAsRemote(cancel));
            var localSide = await local.ReadSide(session.CommandPrefix(parse), cancel);
            var remoteSide = await remote.ReadSide(remoteAccess.CommandPrefix(parse, parse.GetValue(address)), cancel);
            if (LinkCompatibility.Differences(localSide, linkName, remoteSide).ToList() is { Count: > 0 } differences)
                throw Failure(string.Join('\n', differences));
            if (here != there)
                throw Failure($"plus_in_keys is {here} here and {there} in {linkName}, so a + in a URL would name "
                    + "different keys. Make them the same with 'dynamo settings set'.");

            var unreplicated = (await local.ReadUnreplicated(cancel), await remote.ReadUnreplicated(cancel));
            var id = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8));
            // Validate on both sides first: a cluster that was linked even briefly needs --force to link again.
            foreach (var verb in (string[])["check", "add"])
            {
                await remote.Change(verb, Body(parse.GetValue(localName) ?? ClusterLink.NameFor(localCluster.Name), localCluster, parse.GetValue(localNodes)), cancel);
                await local.Change(verb, Body(linkName, remoteCluster, parse.GetValue(remoteNodes)), cancel);
            }

            await WaitUntilConnected(local, remote, new WaitProgress(session.Terminal.Error), cancel);
            return await Show(session, parse, local, access, unreplicated, cancel);

            JsonObject Body(string peerName, LinkStatusResponse cluster, string? nodes) => new()
            {
                ["name"] = peerName,
                ["cluster"] = cluster.Id,
                ["id"] = id,
                ["address"] = Addresses(cluster, nodes),
                ["force"] = parse.GetValue(force),
                ["by"] = Environment.UserName,
            };
        });
    }

    private static Command Change(Session session, AccessOptions remoteAccess, string verb, string summary, string done)
    {
        var name = Name("The local name of the remote cluster.");
        var command = new Command(verb, summary) { name };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            using var local = new LinkedClusterClient(node, session.Access(parse));
            var localCluster = await local.Query(cancel);
            var linkName = parse.GetValue(name)!;
            if (localCluster.Link?.Name != linkName)
                throw Failure($"The cluster is not linked with {linkName}"
                    + (localCluster.Link is { } other ? $", but with {other.Name}." : "."));

            // In a copy, the remote side of the link belongs to the original. A resume declares that this is no copy.
            var isLocalOnly = localCluster.Link.MayBeCopy && verb != "resume";
            var remoteError = isLocalOnly ? $"{DiskCopy.Reason} {linkName} was not changed." : null;
            try
            {
                // Contact the remote cluster first: removing the link locally discards its addresses.
                using var remote = isLocalOnly ? null : await local.ConnectToRemote(remoteAccess.Read(parse), cancel);
                if (remote?.Cluster.Link is { } reverse && reverse.Cluster == localCluster.Id)
                    await remote.Change(verb, RequestBody(reverse.Name), cancel);
            }
            catch (CommandFailure failure)
            {
                remoteError = failure.Message;
            }

            await local.Change(verb, RequestBody(linkName), cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Name = linkName, Both = remoteError is null, Error = remoteError });
            else session.Terminal.Text.WriteLine($"The link with {linkName} {done}{(remoteError is null ? "" : " on this side")}.");
            if (remoteError is null) return ExitCode.Success;
            session.Terminal.Error.WriteLine(
                $"{remoteError} {(isLocalOnly ? "Unless this is a copy, run" : "Run")} 'dynamo link {verb} "
                + $"{ClusterLink.NameFor(localCluster.Name)}' on the remote cluster too, using its name for this "
                + "cluster.");
            return ExitCode.Success;
        });

        static JsonObject RequestBody(string name) => new() { ["name"] = name, ["by"] = Environment.UserName };
    }

    // Node-to-node addresses come first, for replication. HTTP URLs, for this command, fill the remaining space.
    private static string Addresses(LinkStatusResponse cluster, string? nodes)
    {
        var joined = "";
        foreach (var address in (nodes?.Split(',', StringSplitOptions.TrimEntries) ?? cluster.Addresses).Take(16).Concat(cluster.Urls))
            if (joined.Length + address.Length < ClusterLink.MaxAddressBytes) joined += joined.Length == 0 ? address : $",{address}";
        return joined;
    }

    // Waits until the link has been gossiped to all members of both clusters.
    private static async Task WaitUntilConnected(
        LinkedClusterClient local, LinkedClusterClient remote, WaitProgress progress, CancellationToken cancel)
    {
        using var limit = TimeoutAfter(ConnectTimeout, cancel);
        try
        {
            do
            {
                progress.Report("Not all members of both clusters are connected yet.");
                await Task.Delay(PollInterval, Time, limit.Token);
                await local.QueryAll(limit.Token);
                await remote.QueryAll(limit.Token);
            }
            while (!IsHealthy(local) || !IsHealthy(remote));
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // The status that is printed next reports what is still missing.
        }

        static bool IsHealthy(LinkedClusterClient side) => side is { Link: { Problem: null, RemoteUnreachable: [] }, Unresponsive: [] };
    }

    private static async Task<int> Show(
        Session session, ParseResult parse, LinkedClusterClient local, NodeAccess access,
        (UnreplicatedData Local, UnreplicatedData Remote)? unreplicated, CancellationToken cancel)
    {
        var (terminal, json) = (session.Terminal, session.WantsJson(parse));
        if (local.Link is not { } link)
        {
            if (json) terminal.Json(new { Link = (object?)null });
            else terminal.Text.WriteLine($"The cluster {local.Cluster.Name} is not linked with another one. See 'dynamo link add --help'.");
            return ExitCode.Success;
        }

        (string? remoteError, var isRemoteQueried) = (null, false);
        LinkDocument? reverse = null;
        IEnumerable<string> localDown = local.Unresponsive, remoteDown = link.RemoteUnreachable;
        try
        {
            using var remote = await local.ConnectToRemote(access, cancel);
            await remote.QueryAll(cancel);
            isRemoteQueried = true;
            reverse = remote.Link?.Cluster == local.Cluster.Id ? remote.Link : null;
            localDown = localDown.Union(reverse?.RemoteUnreachable ?? []);
            remoteDown = remoteDown.Union(reverse is null ? [] : remote.Unresponsive);
            if (reverse is null) remoteError = $"{link.Name} does not have this link, or has removed it. Run 'dynamo link remove {link.Name}' to remove it here too.";
        }
        catch (CommandFailure failure)
        {
            remoteError = failure.Message;
        }

        List<UnresponsiveNode> unresponsive =
        [
            .. localDown.Order(StringComparer.Ordinal).Select(node => new UnresponsiveNode(local.Cluster.Name, node)),
            .. remoteDown.Order(StringComparer.Ordinal).Select(node => new UnresponsiveNode(link.Name, node)),
        ];
        if (json)
        {
            terminal.Json(new
            {
                Cluster = local.Cluster.Name,
                Link = link,
                Back = reverse,
                Unresponsive = unresponsive,
                Error = remoteError,
                Unreplicated = unreplicated?.Local,
                RemoteUnreplicated = unreplicated?.Remote,
            });
        }
        else
        {
            var table = new Table().RoundedBorder().AddColumns("from", "to", "behind", "keys waiting", "partitions to compare");
            Row(local.Cluster.Name, link.Name, link, isPartial: localDown.Any());
            Row(link.Name, local.Cluster.Name, reverse, isPartial: remoteDown.Any());
            terminal.Pretty.Write(table);
            if (link.Problem is not null) terminal.Text.WriteLine($"! {local.Cluster.Name}: {link.Problem}");
            if (reverse?.Problem is not null) terminal.Text.WriteLine($"! {link.Name}: {reverse.Problem}");
            if (remoteError is not null) terminal.Text.WriteLine(isRemoteQueried || link.Problem is not null ? $"! {remoteError}" : remoteError);
            if (!isRemoteQueried && link is { Problem: not null, Paused: false, MayBeCopy: false })
                terminal.Text.WriteLine($"Both clusters keep serving requests, and catch up when they reconnect. If {link.Name} is permanently lost, run 'dynamo link remove {link.Name}'.");
            foreach (var (cluster, node) in unresponsive)
                terminal.Text.WriteLine($"! {cluster}: {node} is unresponsive and may hold writes that have not been replicated.");
            unreplicated?.Local.Print(terminal.Text, local.Cluster.Name);
            unreplicated?.Remote.Print(terminal.Text, link.Name);

            void Row(string from, string to, LinkDocument? of, bool isPartial) => table.AddRow(
                Markup.Escape(from), Markup.Escape(to), FormatLag(of, isPartial || of?.PartitionsToCompare > 0),
                of is null ? "?" : $"{of.BehindKeys}", of is null ? "?" : $"{of.PartitionsToCompare}");
        }

        // The link can be healthy even if the remote HTTP port is unreachable from here.
        var isHealthy = link.Problem is null && unresponsive.Count == 0 && (!isRemoteQueried || reverse is { Problem: null });
        return isHealthy ? ExitCode.Success : ExitCode.Failure;
    }

    // The lag of unresponsive nodes and of partitions that have not been compared is unknown.
    private static string FormatLag(LinkDocument? link, bool isLowerBound) => link switch
    {
        null => "?",
        { BehindSeconds: 0 } => isLowerBound ? "?" : "-",
        _ => string.Create(CultureInfo.InvariantCulture, $"{link.BehindSeconds:0.0} s{(isLowerBound ? " or more" : "")}"),
    };

    private static Argument<string> Name(string description) =>
        new Argument<string>("NAME") { Description = description }
            .Checked(static text => ClusterLink.ValidateName(text)?.Message);

    // The scheme is optional.
    private static Uri Address(ArgumentResult result)
    {
        var text = Files.Trim(result.Tokens[0].Value);
        if (Uri.TryCreate(text.Contains("://", StringComparison.Ordinal) ? text : $"http://{text}", UriKind.Absolute, out var url) && url.Scheme is "http" or "https") return url;
        result.AddError($"'{text}' is not an HTTP address such as fra1:8098.");
        return null!;
    }

    private sealed record UnresponsiveNode(string Cluster, string Node);
}
