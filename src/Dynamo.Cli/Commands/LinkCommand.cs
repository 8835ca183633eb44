using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo link</c>: two clusters that share their keys.</summary>
internal static class LinkCommand
{
    private const string Summary = "Links the cluster with another one: what is written in either is soon in both.";

    private const string Lesson = """
        Without a word behind it, it shows how far each cluster is behind the other, and what is to be done.

        Both are asked over HTTP, at the addresses that their nodes tell, and both are changed. Where the other one cannot be
        reached from here, this one is changed alone, and you are told to do the same there.

        Examples:
          dynamo link add frankfurt fra1:8098   link this cluster with that of the node at fra1
          dynamo link                           how far each side is behind
          dynamo link pause frankfurt           let writes wait; deleted keys keep their tombstones meanwhile
          dynamo link resume frankfurt
          dynamo link remove frankfurt          two clusters again, each with what it has

        Exit codes:
          0  done, or the link is well
          1  refused, or something keeps the link from working: the sentence says what
          3  no node answered at the address
          4  the node cannot do it now
        """;

    private const string AddLesson = """
        HOST:PORT is where a node of the other cluster serves HTTP, 8098 unless it was configured otherwise. From there both
        clusters learn where the other one's nodes listen for nodes (dynamo.remote.port, 9001): that port must be open between
        them. With TLS each side must trust the other's certificates, and these bear the same name (docs/operations/cross-cluster-replication.md).

        The clusters must have different names, as many partitions, the same bucket types, and buckets with the same n_val,
        allow_mult and last_write_wins. Both keep what they have: keys that both know are merged.

        Clusters that were linked before are linked again only if you accept, with --force, that what was deleted since on one side
        may return from the other. Let one side begin empty, and nothing can.

        Examples:
          dynamo link add frankfurt fra1:8098
          dynamo link add frankfurt https://fra1:8098 --there-token-file fra.token --there-ca-file fra.crt
          dynamo link add frankfurt fra1:8098 --their-nodes gate.example.org:19001      they are reached elsewhere than they say
        """;

    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(200), HeardWithin = TimeSpan.FromSeconds(15);

    public static Command Create(Session session)
    {
        var there = new AccessOptions(session.Terminal, "--there-", "DYNAMO_THERE_", isRecursive: true);
        var command = new TaughtCommand("link", Summary, Lesson)
        {
            Add(session, there),
            Change(session, there, "pause", "Lets writes wait on both sides until the link goes on.", "has paused"),
            Change(session, there, "resume", "Lets a link go on.", "goes on"),
            Change(session, there, "remove", "Ends a link: two clusters again, each with what it has.", "has ended"),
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
        var name = Name("What the other cluster is called here, 1 to 32 letters, digits, '-' or '_'.");
        var address = new Argument<Uri>("HOST:PORT") { Description = "Where any node of it serves HTTP.", CustomParser = Address };
        var own = new Option<string?>("--as") { Description = "What this cluster is called there; its own name when not given.", HelpName = "NAME" };
        var theirs = new Option<string?>("--their-nodes") { Description = "Where this side reaches the nodes there, separated by commas; where they say when not given.", HelpName = "HOST:PORT" };
        var ours = new Option<string?>("--our-nodes") { Description = "Where the other side reaches the nodes here.", HelpName = "HOST:PORT" };
        var force = new Option<bool>("--force") { Description = "Link clusters that were linked before: what was deleted on one side since may return." };
        var command = new TaughtCommand("add", "Links the cluster with that of another node.", AddLesson) { name, address, own, theirs, ours, force };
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
        var name = Name("What the other cluster is called here.");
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
            while (here.Link is not { Problem: null } || there.Link is not { Problem: null });
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // What is shown next says what is missing.
        }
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
        try
        {
            using var there = await here.Other(access, cancel);
            await there.AskAll(cancel);
            isAsked = true;
            back = there.Link?.Cluster == here.Cluster.Id ? there.Link : null;
            if (back is null) trouble = $"{link.Name} knows nothing of this link, or has ended it: 'dynamo link remove {link.Name}' ends it here as well.";
        }
        catch (CommandFailure failure)
        {
            trouble = failure.Message;
        }

        if (json)
        {
            terminal.Json(new { Cluster = here.Cluster.Name, Link = link, Back = back, Error = trouble.Length == 0 ? null : trouble });
        }
        else
        {
            var table = new Table().RoundedBorder().AddColumns("writes of", "on their way to", "behind", "keys waiting", "partitions to compare");
            Row(here.Cluster.Name, link.Name, link);
            Row(link.Name, here.Cluster.Name, back);
            terminal.Pretty.Write(table);
            if (link.Problem is not null) terminal.Text.WriteLine($"! {here.Cluster.Name}: {link.Problem}");
            if (back?.Problem is not null) terminal.Text.WriteLine($"! {link.Name}: {back.Problem}");
            if (trouble.Length > 0) terminal.Text.WriteLine(isAsked || link.Problem is not null ? $"! {trouble}" : trouble);
            if (!isAsked && link.Problem is not null && !link.Paused)
                terminal.Text.WriteLine($"Both sides serve, and catch up by themselves when they hear each other. If {link.Name} is gone for good: 'dynamo link remove {link.Name}'.");
            if (here.Silent.Count > 0) terminal.Text.WriteLine($"! Not counted, since they do not answer: {string.Join(", ", here.Silent)}.");

            void Row(string from, string to, LinkDocument? of) => table.AddRow(
                Markup.Escape(from), Markup.Escape(to), Behind(of),
                of is null ? "?" : $"{of.BehindKeys}", of is null ? "?" : $"{of.PartitionsToCompare}");
        }

        // Its HTTP port may be closed to this side while the link works.
        return link.Problem is null && (!isAsked || back is { Problem: null }) ? ExitCode.Success : ExitCode.Failure;
    }

    // What partitions that are still to be compared lack, and since when, nobody knows.
    private static string Behind(LinkDocument? link) => link switch
    {
        null or { BehindSeconds: 0, PartitionsToCompare: > 0 } => "?",
        { BehindSeconds: 0 } => "-",
        _ => string.Create(CultureInfo.InvariantCulture, $"{link.BehindSeconds:0.0} s{(link.PartitionsToCompare > 0 ? " or more" : "")}"),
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
}
