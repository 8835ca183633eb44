using System.CommandLine;
using System.Text.Json.Nodes;
using Dynamo.Cli.Diagnosis;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

internal static class StatusCommand
{
    private const string Summary = "Show the nodes, any problems, and the actions to take.";

    private const string Details = """
        The output ends with a list of actions, most urgent first, or "Nothing to do.". They are the findings of the
        health checks (docs/reference/health.md), including checks that could not run. The command waits up to five
        seconds for nodes that are catching up.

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

    private const int MaxPerCheck = 20;

    public static Command Create(Session session)
    {
        var command = new DocumentedCommand("status", Summary, Details);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var health = await ClusterHealth.Read(node, session.Access(parse), cancel);
            var (cluster, rows, problems, tables, _) = health;
            var findings = ClusterFindings.Of(health);
            List<string> actions = [.. ActionsOf(findings)];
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
                    health.TableOutage,
                    SafeToStop = safeToStop,
                    Actions = actions,
                    Findings = HealthJson.Write(findings),
                });
            }
            else
            {
                Show(session.Terminal, health, findings, actions);
            }

            return actions.Count == 0 ? ExitCode.Success : ExitCode.Failure;
        });
        return command;
    }

    private static IEnumerable<string> ActionsOf(IEnumerable<HealthFinding> findings) => findings
        .Where(static finding => finding.NeedsAction).GroupBy(static finding => (finding.Severity, finding.Check))
        .SelectMany(static alike => alike.Take(MaxPerCheck)).Select(static finding => finding.ToString());

    private static void Show(
        Terminal terminal, ClusterHealth health, IEnumerable<HealthFinding> findings, List<string> actions)
    {
        var (cluster, rows, problems, tables, _) = health;
        var topology = TopologyColumns.Of([.. rows.Select(static row => (row.Member.Zone, row.Member.RoundTripMs))]);
        var table = new Table().RoundedBorder()
            .AddColumns(["node", "reachable", .. topology.Columns, "url", "runtime", "share", "keys", "tombstones", "hints", "storage"]);
        foreach (var row in rows)
            table.AddRow([
                Markup.Escape(row.Member.Name),
                row.Member.Reachable ? "[green]yes[/]" : "[red]no[/]",
                .. topology.Cells(row.Member.Zone, row.Member.RoundTripMs),
                Markup.Escape(row.Member.Url),
                Runtime(row.Report),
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
        foreach (var note in MembershipNotes(cluster)) terminal.Text.WriteLine(note);
        foreach (var note in TransferNotes.Of(rows.Select(static row => row.Report))) terminal.Text.WriteLine(note);
        foreach (var note in findings.Where(static finding => !finding.NeedsAction)) terminal.Text.WriteLine(note);
        if (TransactionNotes.Summary([.. rows.Select(static row => row.Report)]) is { } transactions)
            terminal.Text.WriteLine(transactions);
        if (DiskNotes.Reusable(rows.Select(static row => row.Report)) is { } space) terminal.Text.WriteLine(space);
        foreach (var line in tables.Lines()) terminal.Text.WriteLine(line);
        if (EncryptionChecks.OfCluster(health.Reports) is { } encryption)
            terminal.Text.WriteLine($"{encryption.Sentence} {encryption.Advice}".TrimEnd());
        terminal.Text.WriteLine($"{SafetySummary(problems)} {TerminalText.Escape(health.Caution ?? "")}".TrimEnd());
        if (actions.Count == 0)
            terminal.Text.WriteLine(health.IsRingChanging ? "Wait for the membership change." : "Nothing to do.");
        for (var i = 0; i < actions.Count; i++) terminal.Text.WriteLine($"{i + 1}. {actions[i]}");
    }

    private static string Runtime(JsonNode? report) => Cell(report?["runtime"]) switch
    {
        "akka" when report?["build"] is { } build => $"akka, {Cell(build)}",
        var runtime => runtime,
    };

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

    private static object Document(MemberReport row) => new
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

    private static string SafetySummary(IReadOnlyList<SafetyFinding>? problems) => problems switch
    {
        null => "Safe to stop a node: unknown, because no node runs version 0.5.0 or later.",
        [] => "Safe to stop a node: yes.",
        [{ } first, ..] when first.Is(SafetyProblemKind.NoRedundancy) => $"Safe to stop a node: no. {first.Message}",
        _ => "Safe to stop a node: no.",
    };

    private static IEnumerable<string> MembershipNotes(ClusterResponse cluster)
    {
        if (cluster.Membership is not { } membership) yield break;
        if (membership.Next is not null) yield return "The ring is changing; 'dynamo cluster status' shows each node's progress.";
        else if (membership.TransfersLeft > 0) yield return $"{membership.TransfersLeft} transfers are left on this node.";
        if (membership.Staged.Count > 0) yield return $"{membership.Staged.Count} changes are staged at this node: 'dynamo cluster plan', then commit or clear.";
    }
}
