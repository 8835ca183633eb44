using Dynamo.Core.Safety;
using Dynamo.Http;
using Dynamo.Telemetry;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The items of the production checklist that would be noise on a development cluster.</summary>
internal static class ProductionChecks
{
    private const int Replicas = 3, PartitionsPerNode = 10, MaxNames = 10;

    /// <summary>Checks the members, given the report of each that has responded.</summary>
    public static IEnumerable<Finding> OfNodes(IReadOnlyList<MemberResponse> members, IEnumerable<NodeReport> reports)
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

        var engines = members.ToLookup(
            member => reports.FirstOrDefault(node => node.Name == member.Name)?.Storage?.Engine, static m => m.Name);
        var unsynced = reports.Where(static node => node.Storage is { Unsynced: not false })
            .ToLookup(static node => node.Storage!.Unsynced, static node => node.Name!);
        if (unsynced.Count > 0 && !engines.Contains("memory"))
        {
            yield return unsynced.Contains(true)
                ? NoneLacks(
                    "storage", "syncing to disk", "node", unsynced[true],
                    "A power failure can lose acknowledged writes. Remove dynamo.storage.sync = process.")
                : NoneLacks(
                    "storage", "whether they sync to disk", "node", unsynced[null], "Upgrade them, and check again.");
            yield break;
        }

        yield return engines.Contains(null) && !engines.Contains("memory")
            ? Finding.Warn(
                "storage", $"These nodes have not reported their engine: {string.Join(", ", engines[null])}.",
                "Check again once they respond.")
            : NoneLacks(
                "storage", "a durable engine", "node", engines["memory"],
                "Start the node with a dynamo.storage.engine other than memory.");
    }

    public static IEnumerable<Finding> OfTables(TableListing listing)
    {
        // Without tables, all data is in buckets and journals. A problem is among the cluster's findings already.
        if ((listing.Tables.IsEmpty || listing.Offsite is { LacksImage: true }) && listing.Offsite?.Problem is null)
        {
            var hasImage = listing.Offsite?.Image is not null;
            yield return Check(
                hasImage, "backups", $"The buckets and journals have {(hasImage ? "an" : "no")} off-site image.",
                "Set dynamo.offsite.location, run 'dynamo offsite start', and schedule "
                    + "'dynamo backup' with --all and --offsite.");
        }

        if (listing.Tables.IsEmpty) yield break;
        yield return NoneLacks(
            "recovery", "point-in-time recovery", "table", Without(static table => table.HasRecovery),
            "Enable it with 'aws dynamodb update-continuous-backups'.");
        yield return NoneLacks(
            "deletion", "deletion protection", "table", Without(static table => table.IsDeletionProtected),
            "Enable it with 'aws dynamodb update-table --deletion-protection-enabled'.");

        if (listing.Offsite?.Problem is null)
            yield return NoneLacks(
                "backups", "an off-site backup", "table",
                listing.Offsite?.RestorePoint is null ? Without(static _ => false) : listing.Offsite.Unprotected,
                "Set dynamo.offsite.location, and run 'dynamo offsite start' and 'dynamo offsite wait'.");

        IEnumerable<string> Without(Func<TableSummary, bool> hasFeature) =>
            listing.Tables.Where(table => !hasFeature(table)).Select(static table => table.Name);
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
