using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo link</c>: manages cross-cluster replication.</summary>
internal static class LinkCommand
{
    private const string Summary = "Manage asynchronous, two-way replication with a remote cluster.";

    private const string Lesson = """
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

    private const string AddLesson = """
        HOST:PORT is the HTTP address of any node of the remote cluster (port 8098 by default). Through it, the clusters
        learn each other's node-to-node addresses (dynamo.remote.port, 9001 by default); that port must be open between
        them. With TLS, each cluster must trust the other's certificates, and all certificates must have the same first
        DNS name. See docs/operations/cross-cluster-replication.md.

        The clusters must have different names, the same number of partitions and the same bucket types, and each bucket
        must have the same n_val, allow_mult and last_write_wins. Both keep their data; keys in both are merged.

        Linking clusters that were linked before requires --force, because keys deleted in one cluster since then may
        return from the other. To rule that out, start one of them empty.

        Examples:
          dynamo link add frankfurt fra1:8098
          dynamo link add frankfurt https://fra1:8098 --there-token-file fra.token --there-ca-file fra.crt
          dynamo link add frankfurt fra1:8098 --their-nodes gate.example.org:19001      connect through a gateway
        """;

    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(200), HeardWithin = TimeSpan.FromSeconds(15);

    public static Command Create(Session session)
    {
        var there = new AccessOptions(session.Terminal, "--there-", "DYNAMO_THERE_", isRecursive: true);
        var command = new TaughtCommand("link", Summary, Lesson)
        {
            Add(session, there),
            LinkWaitCommand.Create(session),
            Change(session, there, "pause", "Suspend replication in both directions until it is resumed.", "has paused"),
            Change(session, there, "resume", "Resume replication.", "goes on"),
            Change(session, there, "remove", "End replication. Both clusters keep their data.", "has ended"),
        };
        foreach (var option in there.All) command.Options.Add(option);
        session.Bind(command, async (parse, node, cancel) =>
        {
            using var here = new LinkedSide(node, session.Access(parse));
            await here.AskAll(cancel);
            return await Show(session, parse, here, there.Read(parse), cancel);
        });
        return command;
    }

    private static TaughtCommand Add(Session session, AccessOptions thereAccess)
    {
        var name = Name("The local name for the remote cluster: 1 to 32 letters, digits, '-' or '_'.");
        var address = new Argument<Uri>("HOST:PORT") { Description = "The HTTP address of any node of the remote cluster.", CustomParser = Address };
        var own = new Option<string?>("--as") { Description = "The remote cluster's name for this cluster. Default: this cluster's own name.", HelpName = "NAME" };
        var theirs = new Option<string?>("--their-nodes") { Description = "Comma-separated addresses at which this cluster reaches the remote nodes. Default: their advertised addresses.", HelpName = "HOST:PORT" };
        var ours = new Option<string?>("--our-nodes") { Description = "Comma-separated addresses at which the remote cluster reaches this cluster's nodes.", HelpName = "HOST:PORT" };
        var force = new Option<bool>("--force") { Description = "Link clusters that were linked before. Keys deleted since then may return." };
        var command = new TaughtCommand("add", "Link this cluster with a remote cluster.", AddLesson) { name, address, own, theirs, ours, force };
        session.Bind(command, async (parse, node, cancel) =>
        {
            var access = thereAccess.Read(parse);
            using var here = new LinkedSide(node, session.Access(parse));
            using var there = new LinkedSide(
                new NodeClient(parse.GetValue(address)!, access) { Advice = "It should be where a node of the other cluster serves HTTP, 8098 unless it was configured otherwise." }, access);
            var (near, far) = (await here.Ask(cancel), await there.AskAsOther(cancel));
            var called = parse.GetValue(name)!;
            if (near.Id == far.Id)
                throw new CommandFailure(ExitCode.Failure, $"Both addresses are of the cluster {near.Name}, or both clusters were founded with the same configuration and cannot be told apart.");
            if (Agreement.ComparePartitions(near.Partitions, called, far.Partitions) is { Length: > 0 } differ)
                throw new CommandFailure(ExitCode.Failure, differ);
            if (Agreement.Differences(near.Buckets, called, far.Buckets).ToList() is { Count: > 0 } differences)
                throw new CommandFailure(ExitCode.Failure, string.Join('\n', differences));

            var id = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8));
            // Both are asked first: one that was linked for a moment would count as linked before.
            foreach (var verb in (string[])["check", "add"])
            {
                await there.Change(verb, Body(parse.GetValue(own) ?? ClusterLink.NameFor(near.Name), near, parse.GetValue(ours)), cancel);
                await here.Change(verb, Body(called, far, parse.GetValue(theirs)), cancel);
            }

            await Heard(here, there, cancel);
            return await Show(session, parse, here, access, cancel);

            JsonObject Body(string what, LinkAnswer cluster, string? nodes) => new()
            {
                ["name"] = what,
                ["cluster"] = cluster.Id,
                ["id"] = id,
                ["address"] = Addresses(cluster, nodes),
                ["force"] = parse.GetValue(force),
                ["by"] = Environment.UserName,
            };
        });
        return command;
    }

    private static Command Change(Session session, AccessOptions thereAccess, string verb, string summary, string done)
    {
        var name = Name("The local name of the remote cluster.");
        var command = new Command(verb, summary) { name };
        session.Bind(command, async (parse, node, cancel) =>
        {
            using var here = new LinkedSide(node, session.Access(parse));
            var near = await here.Ask(cancel);
            var called = parse.GetValue(name)!;
            if (near.Link?.Name != called)
                throw new CommandFailure(ExitCode.Failure, $"The cluster is not linked with {called}{(near.Link is { } other ? $", but with {other.Name}" : "")}.");
            var trouble = "";
            try
            {
                // Found before this side forgets where it is.
                using var there = await here.Other(thereAccess.Read(parse), cancel);
                if (there.Cluster.Link is { } back && back.Cluster == near.Id) await there.Change(verb, By(back.Name), cancel);
            }
            catch (CommandFailure failure)
            {
                trouble = failure.Message;
            }

            await here.Change(verb, By(called), cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(new { Name = called, Both = trouble.Length == 0, Error = trouble.Length == 0 ? null : trouble });
            else session.Terminal.Text.WriteLine($"The link with {called} {done}{(trouble.Length == 0 ? "" : " on this side")}.");
            if (trouble.Length > 0) session.Terminal.Error.WriteLine($"{trouble} Do the same there: 'dynamo link {verb} {ClusterLink.NameFor(near.Name)}', or what this cluster is called there.");
            return ExitCode.Success;
        });
        return command;

        static JsonObject By(string name) => new() { ["name"] = name, ["by"] = Environment.UserName };
    }

    // The runtime reads the first ones, and this command those for HTTP; as many as there is room for.
    private static string Addresses(LinkAnswer cluster, string? nodes)
    {
        var kept = "";
        foreach (var address in (nodes?.Split(',', StringSplitOptions.TrimEntries) ?? cluster.Addresses).Take(16).Concat(cluster.Urls))
            if (kept.Length + address.Length < ClusterLink.MaxAddressBytes) kept += kept.Length == 0 ? address : $",{address}";
        return kept;
    }

    // Both have to tell their members first.
    private static async Task Heard(LinkedSide here, LinkedSide there, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(HeardWithin);
        try
        {
            do
            {
                await Task.Delay(CheckEvery, limit.Token);
                await here.AskAll(limit.Token);
                await there.AskAll(limit.Token);
            }
            while (!IsHealthy(here) || !IsHealthy(there));
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // What is shown next says what is missing.
        }

        static bool IsHealthy(LinkedSide side) => side is { Link: { Problem: null, RemoteUnreachable: [] }, Unresponsive: [] };
    }

    private static async Task<int> Show(Session session, ParseResult parse, LinkedSide here, NodeAccess access, CancellationToken cancel)
    {
        var (terminal, json) = (session.Terminal, session.WantsJson(parse));
        if (here.Link is not { } link)
        {
            if (json) terminal.Json(new { Link = (object?)null });
            else terminal.Text.WriteLine($"The cluster {here.Cluster.Name} is not linked with another one. 'dynamo link add --help' says how to.");
            return ExitCode.Success;
        }

        var (trouble, isAsked) = ("", false);
        LinkDocument? back = null;
        IEnumerable<string> downHere = here.Unresponsive, downThere = link.RemoteUnreachable;
        try
        {
            using var there = await here.Other(access, cancel);
            await there.AskAll(cancel);
            isAsked = true;
            back = there.Link?.Cluster == here.Cluster.Id ? there.Link : null;
            downHere = downHere.Union(back?.RemoteUnreachable ?? []);
            downThere = downThere.Union(back is null ? [] : there.Unresponsive);
            if (back is null) trouble = $"{link.Name} knows nothing of this link, or has ended it: 'dynamo link remove {link.Name}' ends it here as well.";
        }
        catch (CommandFailure failure)
        {
            trouble = failure.Message;
        }

        List<UnresponsiveNode> unresponsive =
        [
            .. downHere.Order(StringComparer.Ordinal).Select(node => new UnresponsiveNode(here.Cluster.Name, node)),
            .. downThere.Order(StringComparer.Ordinal).Select(node => new UnresponsiveNode(link.Name, node)),
        ];
        if (json)
        {
            var error = trouble.Length == 0 ? null : trouble;
            terminal.Json(new { Cluster = here.Cluster.Name, Link = link, Back = back, Unresponsive = unresponsive, Error = error });
        }
        else
        {
            var table = new Table().RoundedBorder().AddColumns("writes of", "on their way to", "behind", "keys waiting", "partitions to compare");
            Row(here.Cluster.Name, link.Name, link, isPartial: downHere.Any());
            Row(link.Name, here.Cluster.Name, back, isPartial: downThere.Any());
            terminal.Pretty.Write(table);
            if (link.Problem is not null) terminal.Text.WriteLine($"! {here.Cluster.Name}: {link.Problem}");
            if (back?.Problem is not null) terminal.Text.WriteLine($"! {link.Name}: {back.Problem}");
            if (trouble.Length > 0) terminal.Text.WriteLine(isAsked || link.Problem is not null ? $"! {trouble}" : trouble);
            if (!isAsked && link.Problem is not null && !link.Paused)
                terminal.Text.WriteLine($"Both sides serve, and catch up by themselves when they hear each other. If {link.Name} is gone for good: 'dynamo link remove {link.Name}'.");
            foreach (var (cluster, node) in unresponsive)
                terminal.Text.WriteLine($"! {cluster}: {node} is unresponsive and may hold writes that have not been replicated.");

            void Row(string from, string to, LinkDocument? of, bool isPartial) => table.AddRow(
                Markup.Escape(from), Markup.Escape(to), Behind(of, isPartial || of?.PartitionsToCompare > 0),
                of is null ? "?" : $"{of.BehindKeys}", of is null ? "?" : $"{of.PartitionsToCompare}");
        }

        // Its HTTP port may be closed to this side while the link works.
        var isHealthy = link.Problem is null && unresponsive.Count == 0 && (!isAsked || back is { Problem: null });
        return isHealthy ? ExitCode.Success : ExitCode.Failure;
    }

    // The lag of unresponsive nodes and of partitions that have not been compared is unknown.
    private static string Behind(LinkDocument? link, bool isLowerBound) => link switch
    {
        null => "?",
        { BehindSeconds: 0 } => isLowerBound ? "?" : "-",
        _ => string.Create(CultureInfo.InvariantCulture, $"{link.BehindSeconds:0.0} s{(isLowerBound ? " or more" : "")}"),
    };

    private static Argument<string> Name(string description)
    {
        var name = new Argument<string>("NAME") { Description = description };
        name.Validators.Add(static result =>
        {
            foreach (var token in result.Tokens)
                if (ClusterLink.CheckName(token.Value) is { Length: > 0 } wrong) result.AddError(wrong);
        });
        return name;
    }

    // Without a scheme as well: HOST:PORT is what people know.
    private static Uri Address(ArgumentResult result)
    {
        var text = Files.Tidy(result.Tokens[0].Value);
        if (Uri.TryCreate(text.Contains("://", StringComparison.Ordinal) ? text : $"http://{text}", UriKind.Absolute, out var url) && url.Scheme is "http" or "https") return url;
        result.AddError($"'{text}' is not where a node serves HTTP, such as fra1:8098.");
        return null!;
    }

    private sealed record UnresponsiveNode(string Cluster, string Node);
}
