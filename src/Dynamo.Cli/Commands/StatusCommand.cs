using System.CommandLine;
using System.Text.Json.Nodes;
using Dynamo.Cli.Diagnosis;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

internal static class StatusCommand
{
    private const string Summary = "Show the nodes, any problems, and the actions to take.";

    private const string Details = """
        The output ends with a list of actions, most urgent first, or "Nothing to do.". It includes consistent types that
        have lost their majority, nodes that lack data, stalled transactions, streams that lag by over 30 seconds, mixed
        versions or protocol levels, and certificates that expire within 21 days. The command waits up to five seconds
        for nodes that are catching up.

        Reachability is the view of the node at --url; each node reports its other columns itself. Hints are writes
        stored for nodes that were unreachable. The tables of the DynamoDB API are listed below the nodes, with
        their unavailable share, their delayed streams and the progress of their background tasks.

        Examples:
          dynamo status
          dynamo status --url http://127.0.0.1:8099 --json

        Exit codes:
          0  nothing to do
          1  there are problems; see the list of actions
          3  no node responded at the address
        """;

    // An unresponsive node must not hold up the table.
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(5);

    public static Command Create(Session session)
    {
        var command = new DocumentedCommand("status", Summary, Details);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var cluster = await node.Json<ClusterResponse>("/admin/cluster", cancel);
            var pendingTables = TableNotes.Read(node, cancel);
            var safety = new SafetyClient(node, session.Access(parse));
            var problems = await safety.Problems(cancel);
            // Joining nodes are not members yet, but are listed too.
            var joining = cluster.Membership?.Nodes.Where(row => row.IsJoining && cluster.Members.All(m => m.Name != row.Name)) ?? [];
            var members = new MemberConnector(node, cluster.Self, cluster.Id, session.Access(parse));
            var rows = await Task.WhenAll(cluster.Members
                .Concat(joining.Select(static row => new MemberResponse(row.Name, row.WeightNext, row.Zone, 0, row.Reachable, row.Url, row.RoundTripMs)))
                .Select(m => Query(m, members, cancel)));
            var tables = (await pendingTables).During(safety.TableOutage, isSurveyed: problems is not null
                && !problems.Any(static problem => problem.Is(SafetyProblemKind.Unverified)));
            List<string> actions =
            [
                .. tables.UrgentActions(),
                .. StatusActions.Of(cluster, [.. rows.Select(static r => (r.Member, r.Report, r.Error))], problems),
                .. tables.Actions(),
            ];
            if (session.WantsJson(parse))
            {
                var (nodes, safeToStop) = (rows.Select(Document), problems is null ? (bool?)null : problems.Count == 0);
                session.Terminal.Json(new
                {
                    cluster.Name,
                    cluster.Id,
                    Nodes = nodes,
                    tables.Tables,
                    tables.DeletedTables,
                    tables.Tasks,
                    tables.DamagedBackups,
                    tables.Offsite,
                    safety.TableOutage,
                    SafeToStop = safeToStop,
                    Actions = actions,
                });
            }
            else
            {
                Show(session.Terminal, cluster, rows, actions, problems, tables);
            }

            return actions.Count == 0 ? ExitCode.Success : ExitCode.Failure;
        });
        return command;
    }

    private static async Task<Row> Query(MemberResponse member, MemberConnector members, CancellationToken cancel)
    {
        if (member.Url.Length == 0) return new Row(member, null, null);
        try
        {
            using var client = (await members.Connect(member.Name, member.Url, NodeTimeout, cancel)).Client;
            return new Row(member, await client.Json("/admin/node", cancel), null);
        }
        catch (CommandFailure failure)
        {
            return new Row(member, null, failure.Message);
        }
    }

    private static void Show(
        Terminal terminal, ClusterResponse cluster, IReadOnlyList<Row> rows, List<string> actions,
        IReadOnlyList<SafetyFinding>? problems, TableNotes tables)
    {
        var topology = TopologyColumns.Of([.. rows.Select(static row => (row.Member.Zone, row.Member.RoundTripMs))]);
        var table = new Table().RoundedBorder()
            .AddColumns(["node", "reachable", .. topology.Columns, "url", "runtime", "share", "keys", "tombstones", "hints", "storage"]);
        foreach (var row in rows)
            table.AddRow([
                Markup.Escape(row.Member.Name),
                row.Member.Reachable ? "[green]yes[/]" : "[red]no[/]",
                .. topology.Cells(row.Member.Zone, row.Member.RoundTripMs),
                Markup.Escape(row.Member.Url),
                Cell(row.Report?["runtime"]),
                $"{row.Member.Share}",
                Cell(row.Report?["keys"]),
                Cell(row.Report?["tombstones"]),
                Hints(row.Report?["hints"] as JsonObject),
                Storage(row.Report?["storage"]),
            ]);
        terminal.Text.WriteLine($"cluster {cluster.Name}, id {cluster.Id}");
        if (cluster.Membership?.Absence is { Length: > 0 } absence) terminal.Text.WriteLine($"! {absence}");
        terminal.Pretty.Write(table);
        if (NodeVersions.Summary([.. rows.Select(static row => row.Report)]) is { } version)
            terminal.Text.WriteLine(version);
        // A request to a node that is known to be unreachable is expected to fail.
        foreach (var row in rows.Where(r => r.Error is not null && r.Member.Reachable))
            terminal.Error.WriteLine($"{row.Member.Name}: {row.Error}");
        foreach (var note in StatusActions.Notes(cluster)) terminal.Text.WriteLine(note);
        foreach (var note in TransferNotes.Of(rows.Select(static row => row.Report))) terminal.Text.WriteLine(note);
        foreach (var note in RollbackNotes.Of(rows.Select(static row => row.Report))) terminal.Text.WriteLine(note);
        if (TransactionNotes.Summary([.. rows.Select(static row => row.Report)]) is { } transactions)
            terminal.Text.WriteLine(transactions);
        if (DiskNotes.Reusable(rows.Select(static row => row.Report)) is { } space) terminal.Text.WriteLine(space);
        foreach (var line in tables.Lines()) terminal.Text.WriteLine(line);
        if (EncryptionChecks.OfCluster(rows.Select(static row => (row.Member.Name, row.Report))) is { } encryption)
            terminal.Text.WriteLine($"{encryption.Sentence} {encryption.Advice}".TrimEnd());
        terminal.Text.WriteLine(SafetyActions.Summary(problems));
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
        if (storage is not JsonObject details) return Cell(storage);
        return details["error"]?.ToString() is { Length: > 0 } error
            ? $"[red]{Markup.Escape(error)}[/]"
            : Cell(details["engine"]);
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
        // The node's /admin/node response, unchanged; null if it did not respond.
        Status = row.Report,
        Error = row.Error,
    };

    /// <param name="Member">The member, as the queried node sees it.</param>
    /// <param name="Report">The member's <c>/admin/node</c> response; null if it did not respond.</param>
    /// <param name="Error">The error of that request; null if it succeeded or the member has no address.</param>
    private sealed record Row(MemberResponse Member, JsonNode? Report, string? Error);
}

/// <summary>Derives problems and their remedies from the nodes' status reports.</summary>
internal static class StatusActions
{
    /// <summary>Returns the actions to take, most urgent first; empty if the cluster is healthy.</summary>
    /// <param name="cluster">The cluster as one node sees it.</param>
    /// <param name="rows">Each member, with its status report or the error that prevented one.</param>
    /// <param name="problems">The findings of the safety survey; null if no member can run it.</param>
    public static IReadOnlyList<string> Of(
        ClusterResponse cluster, IReadOnlyList<(MemberResponse Member, JsonNode? Report, string? Error)> rows,
        IReadOnlyList<SafetyFinding>? problems = null)
    {
        List<string> actions = [.. SafetyActions.Urgent(problems)];
        actions.AddRange(EncryptionChecks.KeyFileProblems(rows.Select(static r => (r.Member.Name, r.Report))));
        List<string> unreachable = [.. rows.Where(static r => !r.Member.Reachable).Select(static r => r.Member.Name)];
        if (cluster.Membership?.Absence is { Length: > 0 } absence)
            actions.Add(cluster.Members.Any(member => member.Name == cluster.Self) ? absence
                : $"{absence} Use another node, or join this one again.");
        List<NodeStepDocument> joining = [.. cluster.Membership?.Nodes.Where(static row => row.IsJoining) ?? []];
        foreach (var missing in joining.Where(static row => row.IsMissing))
            actions.Add($"{missing.Name} is joining but was never started, which blocks the membership change. {NodeStepDocument.MissingNodeRemedy(missing.Name)}");
        // A rejected node is already running, so it is not reported as down.
        List<JsonNode> rejected = [.. rows.SelectMany(static r => r.Report?["refused"] as JsonArray ?? []).OfType<JsonNode>()
            .DistinctBy(static r => (Text(r["name"]), Text(r["address"])))];
        foreach (var peer in rejected)
            actions.Add($"A process at {Text(peer["address"])} claims to be {Text(peer["name"])} and is rejected: {Text(peer["why"])}. Correct its settings, or stop it.");
        foreach (var name in unreachable.Except(rejected.Select(static r => Text(r["name"]))).Except(joining.Where(static row => row.IsMissing).Select(static row => row.Name)))
            actions.Add($"{name} is unreachable. Restart it, or if it is permanently lost, run 'dynamo cluster replace {name} NEW' or 'dynamo cluster remove {name}', then commit.");
        foreach (var (member, _, failure) in rows.Where(static r => r.Member.Reachable && r.Error is not null))
            actions.Add($"{member.Name} is reachable from the cluster but not from this machine: {failure} Check its HTTP port, token and log.");
        // Every node that detects clock skew reports the same message.
        List<string> skewWarnings = [.. rows.Select(static r => Text(r.Report?["clock_doubt"])).OfType<string>().Distinct()];
        actions.AddRange(skewWarnings.Select(static warning => $"{warning} Synchronize the clocks with NTP, then restart the affected nodes."));
        foreach (var (member, report, _) in rows)
        {
            if (report is not JsonObject) continue;
            if (report["storage"] is JsonObject storage)
            {
                if (Text(storage["error"]) is { Length: > 0 } error)
                    actions.Add($"{member.Name} cannot use its storage: {error} Free up or replace its disk; the other replicas keep the writes that it misses.");
                if (DiskNotes.Action(member.Name, storage) is { } disk) actions.Add(disk);
            }

            if (Text(report["absence"]) is { Length: > 0 } reason && reason != cluster.Membership?.Absence && !skewWarnings.Contains(reason))
                actions.Add($"{member.Name} is not accepting requests: {reason}");
            if (Text(report["asking"]) is { Length: > 0 } asking) actions.Add($"{asking} Wait for the other nodes, or start them.");
        }

        var explained = rows.Where(static r => !r.Member.Reachable || r.Report?["serving"]?.ToString() != "true")
            .Select(static r => r.Member.Name);
        var refilling = rows.Where(static r => r.Report?["refilling"]?.ToString() == "true").Select(static r => r.Member.Name);
        actions.AddRange(SafetyActions.Remaining(problems, [.. explained], refilling));
        if (TransactionNotes.Stalled(rows.Select(static r => r.Report)) is { } stalled) actions.Add(stalled);
        if (ChangeLogNotes.Lagging(rows.Select(static r => r.Report)) is { } lagging) actions.Add(lagging);
        actions.AddRange(InvariantNotes.Actions(rows.Select(static r => r.Report)));
        if (rows.Select(static r => Text(r.Report?["link_problem"])).OfType<string>().FirstOrDefault() is { } link)
            actions.Add($"{link} See 'dynamo link' for details.");
        var hints = rows.Sum(static r => (r.Report?["hints"] as JsonObject)?.Sum(static h => Number(h.Value) ?? 0) ?? 0);
        var tombstones = rows.Sum(static r => Number(r.Report?["tombstones"]) ?? 0);
        if (unreachable.Count > 0 && hints + tombstones > 0)
            actions.Add($"{hints} hints and {tombstones} tombstones are retained while {string.Join(" and ", unreachable)} {(unreachable.Count == 1 ? "is" : "are")} unreachable; fix that first.");
        actions.AddRange(rows.SelectMany(static r => CertificateChecks.Of(r.Report, r.Member.Name))
            .Where(static finding => finding.Level != "ok")
            .Select(static finding => $"{finding.Sentence} {finding.Advice}"));
        if (NodeVersions.Mixed(rows.Select(static r => (r.Member.Name, r.Report))) is { } mixed)
            actions.Add($"{mixed} Finish the rolling upgrade.");
        return actions;
    }

    /// <summary>Returns informational messages about membership changes, which need no action.</summary>
    public static IEnumerable<string> Notes(ClusterResponse cluster)
    {
        if (cluster.Membership is not { } membership) yield break;
        if (membership.Next is not null) yield return "The ring is changing; 'dynamo cluster status' shows each node's progress.";
        else if (membership.TransfersLeft > 0) yield return $"{membership.TransfersLeft} transfers are left on this node.";
        if (membership.Staged.Count > 0) yield return $"{membership.Staged.Count} changes are staged at this node: 'dynamo cluster plan', then commit or clear.";
    }

    private static string? Text(JsonNode? value) => value is JsonValue v && v.TryGetValue(out string? text) ? text : null;

    private static long? Number(JsonNode? value) => value is JsonValue v && v.TryGetValue(out long number) ? number : null;
}
