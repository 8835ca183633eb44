using System.CommandLine;
using System.Text.Json.Nodes;
using Dynamo.Cli.Diagnosis;
using Dynamo.Cli.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo status</c>.</summary>
internal static class StatusCommand
{
    private const string Summary = "Shows the nodes, what is wrong with them, and what to do about it.";

    private const string Lesson = """
        The output ends with a list of actions, most urgent first, or "Nothing to do.". It includes mixed versions or
        protocol levels, and certificates that expire within 21 days.

        Reachability is the view of the node at --url; each node reports its other columns itself. Hints are writes
        stored for nodes that were unreachable.

        Examples:
          dynamo status
          dynamo status --url http://127.0.0.1:8099 --json

        Exit codes:
          0  nothing to do
          1  something is wrong; the list says what to do
          3  no node answered at the address
        """;

    // A node that hangs must not hold the whole table.
    private static readonly TimeSpan NodeLimit = TimeSpan.FromSeconds(5);

    public static Command Create(Session session)
    {
        var command = new TaughtCommand("status", Summary, Lesson);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var cluster = await node.Json<ClusterAnswer>("/admin/cluster", cancel);
            // Who is on its way in is no member yet, and all the more to be watched.
            var coming = cluster.Membership?.Nodes.Where(row => row.IsJoining && cluster.Members.All(m => m.Name != row.Name)) ?? [];
            var members = new Members(node, cluster.Self, cluster.Id, session.Access(parse));
            var rows = await Task.WhenAll(cluster.Members
                .Concat(coming.Select(static row => new MemberAnswer(row.Name, row.WeightNext, row.Zone, 0, row.Reachable, row.Url, row.RoundTripMs)))
                .Select(m => Ask(m, members, cancel)));
            var actions = StatusActions.Of(cluster, [.. rows.Select(static r => (r.Member, r.Own, r.Trouble))]);
            if (session.WantsJson(parse))
                session.Terminal.Json(new { cluster.Name, cluster.Id, Nodes = rows.Select(Document), Actions = actions });
            else
                Show(session.Terminal, cluster, rows, actions);
            return actions.Count == 0 ? ExitCode.Success : ExitCode.Failure;
        });
        return command;
    }

    private static async Task<Row> Ask(MemberAnswer member, Members members, CancellationToken cancel)
    {
        if (member.Url.Length == 0) return new Row(member, null, null);
        try
        {
            using var client = (await members.Reach(member.Name, member.Url, NodeLimit, cancel)).Client;
            return new Row(member, await client.Json("/admin/node", cancel), null);
        }
        catch (CommandFailure failure)
        {
            return new Row(member, null, failure.Message);
        }
    }

    private static void Show(Terminal terminal, ClusterAnswer cluster, IReadOnlyList<Row> rows, IReadOnlyList<string> actions)
    {
        var places = Places.Of([.. rows.Select(static row => (row.Member.Zone, row.Member.RoundTripMs))]);
        var table = new Table().RoundedBorder()
            .AddColumns(["node", "reachable", .. places.Columns, "url", "runtime", "share", "keys", "tombstones", "hints", "storage"]);
        foreach (var row in rows)
            table.AddRow([
                Markup.Escape(row.Member.Name),
                row.Member.Reachable ? "[green]yes[/]" : "[red]no[/]",
                .. places.Cells(row.Member.Zone, row.Member.RoundTripMs),
                Markup.Escape(row.Member.Url),
                Cell(row.Own?["runtime"]),
                $"{row.Member.Share}",
                Cell(row.Own?["keys"]),
                Cell(row.Own?["tombstones"]),
                Hints(row.Own?["hints"] as JsonObject),
                Storage(row.Own?["storage"]),
            ]);
        terminal.Text.WriteLine($"cluster {cluster.Name}, id {cluster.Id}");
        if (cluster.Membership?.Absence is { Length: > 0 } absence) terminal.Text.WriteLine($"! {absence}");
        terminal.Pretty.Write(table);
        if (NodeVersions.Summary([.. rows.Select(static row => row.Own)]) is { } version)
            terminal.Text.WriteLine(version);
        // That a node which is known to be away does not answer is no news.
        foreach (var row in rows.Where(r => r.Trouble is not null && r.Member.Reachable))
            terminal.Error.WriteLine($"{row.Member.Name}: {row.Trouble}");
        foreach (var note in StatusActions.Notes(cluster)) terminal.Text.WriteLine(note);
        if (actions.Count == 0) terminal.Text.WriteLine("Nothing to do.");
        for (var i = 0; i < actions.Count; i++) terminal.Text.WriteLine($"{i + 1}. {actions[i]}");
    }

    private static string Cell(JsonNode? value) => Markup.Escape(value?.ToString() ?? "-");

    private static string Hints(JsonObject? byOwner)
    {
        if (byOwner is null) return "-";
        var waiting = byOwner
            .Where(h => h.Value is not null && h.Value.ToString() != "0")
            .Select(h => $"{h.Value} for {h.Key}")
            .ToList();
        return waiting.Count == 0 ? "0" : Markup.Escape(string.Join(", ", waiting));
    }

    private static string Storage(JsonNode? storage)
    {
        if (storage is not JsonObject about) return Cell(storage);
        return about["error"]?.ToString() is { Length: > 0 } error
            ? $"[red]{Markup.Escape(error)}[/]"
            : Cell(about["engine"]);
    }

    private static object Document(Row row) => new
    {
        row.Member.Name,
        row.Member.Weight,
        row.Member.Zone,
        row.Member.Share,
        row.Member.Reachable,
        row.Member.RoundTripMs,
        row.Member.Url,
        // The node's own account, as it gave it; null when it gave none.
        Status = row.Own,
        Error = row.Trouble,
    };

    /// <param name="Member">The member, as the asked node sees it.</param>
    /// <param name="Own">The member's own account; null when it did not answer.</param>
    /// <param name="Trouble">Why it did not answer; null when it did or has no address.</param>
    private sealed record Row(MemberAnswer Member, JsonNode? Own, string? Trouble);
}

/// <summary>What is wrong in a cluster and what to do about it, out of what its nodes say.</summary>
internal static class StatusActions
{
    private const long LittleDisk = 2L << 30;

    /// <summary>One sentence or two for each thing to do, the worst first; empty when there is nothing.</summary>
    /// <param name="cluster">The cluster as one node sees it.</param>
    /// <param name="rows">Each member, its own account (null without an answer) and why there is none.</param>
    public static IReadOnlyList<string> Of(
        ClusterAnswer cluster, IReadOnlyList<(MemberAnswer Member, JsonNode? Own, string? Trouble)> rows)
    {
        var actions = new List<string>();
        List<string> away = [.. rows.Where(static r => !r.Member.Reachable).Select(static r => r.Member.Name)];
        if (cluster.Membership?.Absence is { Length: > 0 } absence)
            actions.Add($"{absence} Ask another node, or join this one again.");
        List<StandingDocument> coming = [.. cluster.Membership?.Nodes.Where(static row => row.IsJoining) ?? []];
        foreach (var missing in coming.Where(static row => row.IsMissing))
            actions.Add($"{missing.Name} is to join and was never started; the ring waits for it. {StandingDocument.ToStart(missing.Name)}");
        // Whoever runs and is refused need not be started.
        List<JsonNode> refused = [.. rows.SelectMany(static r => r.Own?["refused"] as JsonArray ?? []).OfType<JsonNode>()
            .DistinctBy(static r => (Text(r["name"]), Text(r["address"])))];
        foreach (var stranger in refused)
            actions.Add($"A process at {Text(stranger["address"])} says that it is {Text(stranger["name"])}, and is refused: {Text(stranger["why"])}. Correct its settings, or stop it.");
        foreach (var name in away.Except(refused.Select(static r => Text(r["name"]))).Except(coming.Where(static row => row.IsMissing).Select(static row => row.Name)))
            actions.Add($"{name} is not reached. Start it again; if it is gone for good: 'dynamo cluster replace {name} NEW' or 'remove {name}', then commit.");
        foreach (var (member, _, trouble) in rows.Where(static r => r.Member.Reachable && r.Trouble is not null))
            actions.Add($"{member.Name} is reached by the nodes and does not answer here: {trouble} Look at its HTTP port, token and log.");
        // All nodes that notice it say it in the same words.
        List<string> doubts = [.. rows.Select(static r => Text(r.Own?["clock_doubt"])).OfType<string>().Distinct()];
        actions.AddRange(doubts.Select(static doubt => $"{doubt} Have a time service set the clocks, then start the nodes again that were off."));
        foreach (var (member, own, _) in rows)
        {
            if (own is not JsonObject) continue;
            if (own["storage"] is JsonObject storage)
            {
                if (Text(storage["error"]) is { Length: > 0 } error)
                    actions.Add($"{member.Name} cannot use its storage: {error} Free or replace its disk; the other owners keep what it misses.");
                if (Number(storage["disk_free_bytes"]) is { } free && free < LittleDisk)
                    actions.Add($"{member.Name} has {free >> 20} MiB of disk left. Enlarge the disk, or add a node to take a share.");
            }

            if (Text(own["absence"]) is { Length: > 0 } reason && reason != cluster.Membership?.Absence && !doubts.Contains(reason))
                actions.Add($"{member.Name} takes no requests: {reason}");
            if (Text(own["asking"]) is { Length: > 0 } asking) actions.Add($"{asking} Wait for the other nodes, or start them.");
        }

        if (rows.Select(static r => Text(r.Own?["link_problem"])).OfType<string>().FirstOrDefault() is { } link)
            actions.Add($"{link} 'dynamo link' says more.");
        var hints = rows.Sum(static r => (r.Own?["hints"] as JsonObject)?.Sum(static h => Number(h.Value) ?? 0) ?? 0);
        var tombstones = rows.Sum(static r => Number(r.Own?["tombstones"]) ?? 0);
        if (away.Count > 0 && hints + tombstones > 0)
            actions.Add($"{hints} hints and {tombstones} tombstones are kept as long as {string.Join(" and ", away)} {(away.Count == 1 ? "is" : "are")} away: see to that first.");
        actions.AddRange(rows.SelectMany(static r => CertificateChecks.Of(r.Own, r.Member.Name))
            .Where(static finding => finding.Level != "ok")
            .Select(static finding => $"{finding.Sentence} {finding.Advice}"));
        if (NodeVersions.Mixed(rows.Select(static r => (r.Member.Name, r.Own))) is { } mixed)
            actions.Add($"{mixed} Finish the rolling upgrade.");
        return actions;
    }

    /// <summary>What goes on by itself; sentences that ask for nothing.</summary>
    public static IEnumerable<string> Notes(ClusterAnswer cluster)
    {
        if (cluster.Membership is not { } membership) yield break;
        if (membership.Next is not null) yield return "The ring is changing; 'dynamo cluster status' shows how far each node is.";
        else if (membership.TransfersLeft > 0) yield return $"{membership.TransfersLeft} transfers are left here.";
        if (membership.Staged.Count > 0) yield return $"{membership.Staged.Count} changes are staged at this node: 'dynamo cluster plan', then commit or clear.";
    }

    private static string? Text(JsonNode? value) => value is JsonValue v && v.TryGetValue(out string? text) ? text : null;

    private static long? Number(JsonNode? value) => value is JsonValue v && v.TryGetValue(out long number) ? number : null;
}
