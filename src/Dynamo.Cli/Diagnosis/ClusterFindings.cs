using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Http;
using static Dynamo.Core.HealthSeverity;
using Kind = Dynamo.Core.SafetyProblemKind;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Merges the findings of the nodes, the survey and the tables, and adds those that compare members.</summary>
internal static class ClusterFindings
{
    /// <summary>Returns the findings, most severe first. A cause that several sources report appears once.</summary>
    public static IReadOnlyList<HealthFinding> Of(ClusterHealth health)
    {
        List<HealthFinding> own = [.. health.Rows.SelectMany(row => OfNode(health, row))];
        List<HealthFinding> ofNodes = [.. Reachability(health, own), .. own];
        List<HealthFinding> all =
        [
            .. Outage(health.TableOutage),
            .. OfSurvey(health, ofNodes, static severity => severity == Error),
            .. ofNodes,
            .. OfSurvey(health, ofNodes, static severity => severity is Warning or Unknown),
            .. Comparisons(health),
            .. health.Tables.Error is { } error ? [TableHealth.Unreadable(error)]
                : TableHealth.Of(health.Tables.Listing ?? []),
        ];
        return [.. all.OrderBy(static f => f.Severity).DistinctBy(static f => (f.Check, f.Cause))];
    }

    private static IEnumerable<HealthFinding> Outage(JsonNode? outage) =>
        outage is null ? [] : [new(Error, "table_outage", "", $"{outage["message"]}", $"{outage["remedy"]}")];

    // The survey knows better what a node lacks, but one whose connections are saturated by its copy can miss it.
    private static IEnumerable<HealthFinding> OfNode(ClusterHealth health, MemberReport row)
    {
        var name = row.Member.Name;
        var isSurveyed = health.Problems?.Any(p => p.Node == name && p.Is(Kind.Unresponsive)) == false;
        return NodeChecks.Of(name, row.Report ?? [])
            .Where(finding => !isSurveyed || finding.Check is not ("refilling" or "catching_up"));
    }

    private static IEnumerable<HealthFinding> OfSurvey(
        ClusterHealth health, List<HealthFinding> ofNodes, Func<HealthSeverity, bool> includes)
    {
        var problems = health.Problems ?? [];
        return problems.Where(problem => !IsExplained(problem)).Select(static problem => problem.ToFinding())
            .Where(finding => includes(finding.Severity));

        bool IsExplained(SafetyFinding problem)
        {
            // Data moves during a membership change as a matter of course, and lost groups do not return by waiting.
            if (problem.ToFinding().Severity == Warning && (health.IsRingChanging
                || problems.Any(lost => lost.Is(Kind.MajorityLost) && lost.Type == problem.Type))) return true;
            if (problem.Is(Kind.UnmergedRows)) return ofNodes.Exists(finding => finding.Check == problem.Kind);
            return !problem.Is(Kind.NoContacts) && ofNodes.Exists(finding => finding.Subject == problem.Node
                && (problem.Is(Kind.Damaged) ? finding.Check is "storage" or "corrupt_rows" or "scrub_failed"
                    : finding.Check is "unreachable" or "rejected_peer" or "not_serving" or "refilling"));
        }
    }

    private static IEnumerable<HealthFinding> Reachability(ClusterHealth health, List<HealthFinding> own)
    {
        var (cluster, self) = (health.Cluster, health.Cluster.Self ?? "");
        if (cluster.Membership?.Absence is { Length: > 0 } absence
            && !health.Rows.Any(row => HealthJson.Text(row.Report?["absence"]) == absence))
            yield return new(
                Error, "not_serving", self, absence,
                cluster.Members.Any(member => member.Name == self) ? "" : "Use another node, or join this one again.");

        foreach (var (member, report, error) in health.Rows)
        {
            var name = member.Name;
            if (cluster.Membership?.Nodes.Any(row => row.Name == name && row.IsJoining && row.IsMissing) == true)
                yield return new(
                    Warning, "unreachable", name,
                    $"{name} is joining but was never started, which blocks the membership change.",
                    NodeStepDocument.MissingNodeRemedy(name));
            else if (!member.Reachable && !own.Exists(f => f.Check == "rejected_peer" && f.Subject == name))
                yield return new(
                    Warning, "unreachable", name, $"{name} is unreachable.",
                    $"Restart it, or if it is permanently lost, run 'dynamo cluster replace {name} NEW' or "
                        + $"'dynamo cluster remove {name}', then commit.");
            else if (member.Reachable && report is null)
                yield return new(
                    Unknown, "no_report", name,
                    $"{name} is reachable from the cluster but not from this machine: "
                        + (error ?? "It has announced no HTTP address."),
                    "Check its HTTP port, token and log.");
        }
    }

    private static IEnumerable<HealthFinding> Comparisons(ClusterHealth health)
    {
        var rows = health.Rows;
        var down = rows.Where(static row => !row.Member.Reachable).Select(static row => row.Member.Name).ToList();
        var hints = rows.Sum(static row => (row.Report?["hints"] as JsonObject)?.Sum(static h => (long?)h.Value));
        var tombstones = rows.Sum(static row => (long?)row.Report?["tombstones"]);
        if (down.Count > 0 && hints + tombstones > 0)
            yield return new(
                Warning, "retained", "",
                $"{hints} hints and {tombstones} tombstones are retained while {string.Join(" and ", down)} "
                    + $"{(down.Count == 1 ? "is" : "are")} unreachable; fix that first.",
                "");
        if (NodeVersions.Mixed(health.Reports) is { } mixed)
            yield return new(Warning, "versions", "", mixed, "Finish the rolling upgrade.");

        var settings =
            from row in rows
            from setting in row.Report?["shared_settings"] as JsonObject ?? []
            group (row.Member.Name, Value: $"{setting.Value}") by setting.Key;
        foreach (var setting in settings)
        {
            var values = setting.GroupBy(static node => node.Value, static node => node.Name)
                .Select(static nodes => $"'{nodes.Key}' on {string.Join(", ", nodes)}").ToList();
            if (values.Count > 1)
                yield return new(
                    Warning, "settings_differ", "",
                    $"The nodes disagree on {setting.Key}: {string.Join("; ", values)}.",
                    "Make the files agree, and run 'dynamo reload'.");
        }
    }
}
