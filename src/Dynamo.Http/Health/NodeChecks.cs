using System.Text.Json.Nodes;
using Dynamo.Telemetry;
using static Dynamo.Core.HealthSeverity;
using static Dynamo.Http.HealthJson;

namespace Dynamo.Http;

/// <summary>The health checks of one node, which are functions of its <c>/admin/node</c> document.</summary>
/// <remarks>A node runs them itself. Commands run them in place of a node before version 0.9.0.</remarks>
internal static class NodeChecks
{
    /// <summary>The size from which the reusable space inside a store is worth mentioning.</summary>
    public const long MinReusableBytes = 16 << 20;

    // The write-ahead log and the redo log cannot use the space inside the database.
    private const long LowBytes = 2L << 30, LogBytes = 256 << 20, NoticeBytes = 5_000_000_000;

    // Publishing takes milliseconds, and a few seconds after a publisher has failed.
    private const double MaxLagSeconds = 30;

    private const double MaxLinkLagSeconds = 60, MaxClockOffsetSeconds = 30;

    // ACME clients renew 30 days ahead, which must not cause a warning.
    private static readonly TimeSpan CertificateWarning = TimeSpan.FromDays(21);

    private static readonly TimeSpan RollbackRetention = TimeSpan.FromDays(7);

    /// <summary>Returns the findings that a document has, or else those that follow from its other fields.</summary>
    public static IEnumerable<HealthFinding> Of(string node, JsonObject report) => Read(report) ??
    [
        .. Serving(node, report),
        .. report["storage"] is JsonObject storage ? Store(node, storage) : [],
        .. Replication(node, report),
        .. Certificates(report, node).Where(static finding => finding.NeedsAction),
    ];

    /// <summary>Returns the space that new data can take, from the free space outside and inside the store.</summary>
    public static long UsableBytes(long free, long reusable) => free < LogBytes ? free : free + reusable;

    /// <summary>Returns the clause that follows the free space, or "" if the store has next to none.</summary>
    public static string AndReusable(long reusable) =>
        reusable < MinReusableBytes ? "" : $", and {reusable >> 20} MiB inside the store can be reused";

    /// <summary>Returns a finding for each certificate, which is a note for a valid one.</summary>
    /// <param name="report">The output of <c>/admin/node</c> or <c>dynamo-node --check --json</c>.</param>
    /// <param name="node">The name of a running node, or "" for a configuration.</param>
    public static IEnumerable<HealthFinding> Certificates(JsonObject report, string node = "")
    {
        const string remedy = "Renew it and replace the node's certificate file (docs/operations/security.md).";
        foreach (var certificate in Each(report["certificates"]))
        {
            if (Time(certificate["not_after"]) is not { } end) continue;
            var listener = Text(certificate["listener"]) == CertificateExpiry.Http ? "HTTPS" : "Akka.Remote";
            var name = $"{(node.Length == 0 ? "" : $"{node}: ")}The {listener} certificate ({certificate["subject"]})";
            var (time, left) = ($"{end:yyyy-MM-dd HH:mm} UTC", end - DateTime.UtcNow);
            var (severity, state) = left <= TimeSpan.Zero ? (Error, $"expired on {time}")
                : left < CertificateWarning ? (Warning, $"expires on {time}, {In(left)}")
                : (Note, $"is valid until {time}");
            yield return new(severity, "certificate", node, $"{name} {state}.", severity == Note ? "" : remedy);
        }

        static string In(TimeSpan left) =>
            left.TotalDays >= 2 ? $"in {left.TotalDays:0} days"
            : left.TotalHours >= 2 ? $"in {left.TotalHours:0} hours"
            : "in less than 2 hours";
    }

    private static IEnumerable<HealthFinding> Serving(string node, JsonObject report)
    {
        foreach (var peer in Each(report["refused"]))
            yield return new(
                Error, "rejected_peer", $"{peer["name"]}",
                $"A process at {peer["address"]} claims to be {peer["name"]} and is rejected: {peer["why"]}.",
                "Correct its settings, or stop it.");

        // Every node that detects clock skew reports the same message.
        var (absence, skew) = (Text(report["absence"]), Text(report["clock_doubt"]));
        if (skew is not null)
            yield return new(
                skew == absence ? Error : Warning, "clock", "", skew,
                "Synchronize the clocks with NTP, then restart the affected nodes.");
        else if ((double?)report["clock_offset_seconds"] > MaxClockOffsetSeconds)
            yield return new(
                Note, "clock", "", $"Clocks differ by over {MaxClockOffsetSeconds} s.", "Synchronize them with NTP.");
        if (absence is not null && absence != skew)
            yield return new(Error, "not_serving", node, $"{node} is not accepting requests: {absence}", "");
        if (Text(report["asking"]) is { } asking)
            yield return new(Warning, "starting", node, asking, "Wait for the other nodes, or start them.");
        if (absence is null && (bool?)report["refilling"] == true)
            yield return new(Warning, "refilling", node, $"{node} is refilling.", "Do not stop another node.");
    }

    private static IEnumerable<HealthFinding> Store(string node, JsonObject storage)
    {
        if (Text(storage["encryption_warning"]) is { } warning)
            yield return new(Error, "encryption", node, $"{node}: {warning}", "");
        if (Text(storage["error"]) is { } error)
            yield return new(
                Error, "storage", node, $"{node} cannot use its storage: {error}",
                "Free up or replace its disk; the other replicas keep the writes that it misses.");

        var reusable = (long?)storage["reusable_bytes"] ?? 0;
        if (storage["reserve_reached"] is not null)
            yield return new(
                Error, "disk", node, $"{node} has reached its disk reserve, so writes that need it are rejected.",
                "Delete data or table history, or enlarge the disk; see docs/operations/disk-space.md.");
        else if ((long?)storage["disk_free_bytes"] is { } free && UsableBytes(free, reusable) < NoticeBytes)
            yield return new(
                UsableBytes(free, reusable) < LowBytes ? Warning : Note, "disk", node,
                $"{node} has {free >> 20} MiB of disk left{AndReusable(reusable)}.",
                "Enlarge the disk, or add a node.");
    }

    private static IEnumerable<HealthFinding> Replication(string node, JsonObject report)
    {
        if ((long?)report["transactions"]?["stalled"] is > 0 and var stalled)
            yield return new(
                Error, "transactions_stalled", node,
                $"Transactions are stalled, and their keys are locked: {stalled} on {node}.",
                "They end automatically once their keys and records have a majority. Start the nodes that are down.");
        if (report["change_log"] is { } log && (double?)log["lag_seconds"] is > MaxLagSeconds and var lag)
            yield return new(
                Warning, "change_log", node,
                "Streams and restore points are behind, because changes are unpublished: "
                    + $"{log["pending_keys"]} {((long?)log["pending_keys"] == 1 ? "key" : "keys")} "
                    + $"for up to {lag:0} s on {node}.",
                "Start the nodes that are down, or check for overload.");
        if (report["invariant_violations"] is not null)
            yield return new(
                Error, "invariant", node,
                $"{node} has violated a consensus invariant, and has stopped voting on the keys concerned.",
                "Save its log (event invariant_violated), report the bug, and restart the node.");
        if (Text(report["link_problem"]) is { } link)
            yield return new(Warning, "link", "", link, "See 'dynamo link' for details.");
        else if ((double?)report["link_lag_seconds"] > MaxLinkLagSeconds)
            yield return new(
                Warning, "link_lag", "", $"The linked cluster is more than {MaxLinkLagSeconds} s behind.",
                "See 'dynamo link' for details.");
        if (Time(report["rolled_back_at"]) is { } at && Time(report["clock"]) - at < RollbackRetention)
            yield return new(
                Note, "rolled_back", node,
                $"{node} detected at {at:u} that its data directory had been rolled back to an earlier copy. "
                    + "Keys that were deleted from ordinary buckets after the copy was taken may have returned.",
                "");
    }
}
