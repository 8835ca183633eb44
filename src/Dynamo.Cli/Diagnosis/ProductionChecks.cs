using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The items of the production checklist that would be noise on a development cluster.</summary>
internal static class ProductionChecks
{
    private const int Replicas = 3, PartitionsPerNode = 10, MaxNames = 10;

    /// <summary>Checks the members, given the <c>/admin/node</c> response of each that has responded.</summary>
    public static IEnumerable<Finding> OfNodes(
        IReadOnlyList<MemberResponse> members, IReadOnlyList<(string Name, JsonNode? Report)> reports)
    {
        var zones = members.Select(static member => member.Zone).Where(static zone => zone != "").Distinct().Count();
        var partitions = members.Sum(static member => member.Share);
        yield return Check(
            members.Count >= Replicas, "nodes", $"The cluster has {members.Count}.",
            "Tables need three to survive the failure of one.");
        yield return Check(
            zones is 0 or >= Replicas, "zones",
            zones == 0 ? "None are set, so each node must be a failure domain." : $"The nodes are in {zones}.",
            "Tables need three to survive the loss of one.");
        yield return Check(
            partitions >= PartitionsPerNode * members.Count, "partitions", $"The ring has {partitions}.",
            "With fewer than ten per node, data is spread unevenly. Copy it to a cluster that has more.");

        var engines = reports.ToDictionary(static node => node.Name, static node => node.Report?["storage"]?["engine"]);
        yield return NoneLacks(
            "storage", "a durable engine", "node",
            members.Select(static member => member.Name)
                .Where(name => $"{engines.GetValueOrDefault(name)}" is "" or "memory"),
            "Start the node with a dynamo.storage.engine other than memory.");
    }

    /// <summary>Checks a response of <c>/admin/tables</c>.</summary>
    public static IEnumerable<Finding> OfTables(JsonNode? listing)
    {
        var tables = TableNotes.Each(listing?["tables"]).ToList();
        if (tables.Count == 0) yield break;
        yield return NoneLacks(
            "recovery", "point-in-time recovery", "table", Without("point_in_time_recovery"),
            "Enable it with 'aws dynamodb update-continuous-backups'.");
        yield return NoneLacks(
            "deletion", "deletion protection", "table", Without("deletion_protection"),
            "Enable it with 'aws dynamodb update-table --deletion-protection-enabled'.");

        var offsite = listing!["offsite"];
        var unprotected = offsite?["restore_point"] is null
            ? tables.Select(static table => $"{table["name"]}")
            : (offsite["unprotected"] as JsonArray ?? []).Select(static name => $"{name}");

        // A problem is among the cluster's findings already.
        if (offsite?["problem"] is null)
            yield return NoneLacks(
                "backups", "an off-site backup", "table", unprotected,
                "Set dynamo.offsite.location, and run 'dynamo offsite start' and 'dynamo offsite wait'.");

        IEnumerable<string> Without(string feature) =>
            tables.Where(table => (bool?)table[feature] != true).Select(static table => $"{table["name"]}");
    }

    private static Finding Check(bool holds, string subject, string message, string advice) =>
        holds ? Finding.Ok(subject, message) : Finding.Warn(subject, message, advice);

    private static Finding NoneLacks(
        string subject, string feature, string kind, IEnumerable<string> lacking, string advice)
    {
        var names = lacking.ToList();
        if (names.Count == 0) return Finding.Ok(subject, $"Every {kind} has {feature}.");
        var shown = TerminalText.Escape(string.Join(", ", names.Take(MaxNames)));
        var more = names.Count > MaxNames ? $" and {names.Count - MaxNames} more" : "";
        return Finding.Warn(subject, $"These {kind}s do not report {feature}: {shown}{more}.", advice);
    }
}
