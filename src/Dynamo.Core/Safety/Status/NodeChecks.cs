using static Dynamo.Core.Kernel.HealthSeverity;

namespace Dynamo.Core.Safety;

/// <summary>The health checks of one node, which are functions of its <see cref="NodeReport"/>.</summary>
internal static class NodeChecks
{
    /// <summary>The check of a rollback that has not been acknowledged.</summary>
    public const string RollbackCheck = "rolled_back";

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

    /// <summary>Returns the findings that a report has, or else those that follow from its other properties.</summary>
    public static IEnumerable<HealthFinding> Of(string node, NodeReport report) => report.Findings ??
    [
        .. Serving(node, report),
        .. report.Storage is { } storage ? Store(node, storage) : [],
        .. Replication(node, report),
        .. Certificates(node, report.Certificates, report.Clock ?? default).Where(static found => found.NeedsAction),
    ];

    /// <summary>Returns the space that new data can take, from the free space outside and inside the store.</summary>
    public static long UsableBytes(long free, long reusable) => free < LogBytes ? free : free + reusable;

    /// <summary>Returns the clause that follows the free space, or "" if the store has next to none.</summary>
    public static string AndReusable(long reusable) =>
        reusable < MinReusableBytes ? "" : $", and {reusable >> 20} MiB inside the store can be reused";

    /// <summary>Returns a finding for each certificate, which is a note for a valid one.</summary>
    /// <remarks>The node's name is "" for a configuration.</remarks>
    public static IEnumerable<HealthFinding> Certificates(string node, IEnumerable<CertificateReport> all, Instant now)
    {
        const string remedy = "Renew it and replace the node's certificate file (docs/operations/security.md).";
        foreach (var certificate in all)
        {
            var listener = certificate.Listener == "http" ? "HTTPS" : "Akka.Remote";
            var name = $"{(node.Length == 0 ? "" : $"{node}: ")}The {listener} certificate ({certificate.Subject})";
            var (time, left) = (TimeText.Of(certificate.NotAfter), certificate.NotAfter - now);
            var (severity, state) = left <= TimeSpan.Zero ? (Error, $"expired on {time}")
                : left < CertificateWarning ? (Warning, $"expires on {time}, in {TimeText.Of(left)}")
                : (Note, $"is valid until {time}");
            yield return new(severity, "certificate", node, $"{name} {state}.", severity == Note ? "" : remedy);
        }
    }

    private static IEnumerable<HealthFinding> Serving(string node, NodeReport report)
    {
        foreach (var peer in report.Refused)
            yield return new(
                Error, "rejected_peer", peer.Name,
                $"A process at {peer.Address} claims to be {peer.Name} and is rejected: {peer.Why}.",
                "Correct its settings, or stop it.");

        // Every node that detects clock skew reports the same message.
        var isRejected = report.ClockRejected == true;
        if (report.ClockDoubt is { } skew)
            yield return new(
                isRejected ? Error : Warning, "clock", "", skew,
                "Synchronize the clocks with NTP, then restart the affected nodes.");
        else if (report.ClockOffsetSeconds > MaxClockOffsetSeconds)
            yield return new(
                Note, "clock", "", $"Clocks differ by over {MaxClockOffsetSeconds} s.", "Synchronize them with NTP.");
        if (!report.Serving && !isRejected)
            yield return new(Error, "not_serving", node, $"{node} is not accepting requests: {report.NotServingReason}",
                "");
        if (report.Asking is { } asking)
            yield return new(Warning, "starting", node, asking, "Wait for the other nodes, or start them.");
        // A store that cannot be read counts as refilling, and has a finding of its own.
        if (report is { Serving: true, Refilling: true, Storage: not { Error: not null } })
            yield return new(Warning, "refilling", node, $"{node} is refilling.", "Do not stop another node.");
    }

    private static IEnumerable<HealthFinding> Store(string node, StorageReport storage)
    {
        if (storage.EncryptionWarning is { } warning)
            yield return new(Error, "encryption", node, $"{node}: {warning}", "");
        if (storage.Error is { } error)
            yield return new(
                Error, "storage", node, $"{node} cannot use its storage: {error}",
                "Free space, or check the disk; the node recovers when its disk does. Replace its data only if the "
                + "error persists. The other replicas keep the writes that it misses.");

        var reusable = storage.ReusableBytes ?? 0;
        if (storage.ReserveReached == true)
            yield return new(
                Error, "disk", node, $"{node} has reached its disk reserve, so writes that need it are rejected.",
                "Delete data or table history, or enlarge the disk; see docs/operations/disk-space.md.");
        else if (storage.DiskFreeBytes is { } free && UsableBytes(free, reusable) < NoticeBytes)
            yield return new(
                UsableBytes(free, reusable) < LowBytes ? Warning : Note, "disk", node,
                $"{node} has {free >> 20} MiB of disk left{AndReusable(reusable)}.",
                "Enlarge the disk, or add a node.");
    }

    private static IEnumerable<HealthFinding> Replication(string node, NodeReport report)
    {
        if (report.Transactions.Stalled > 0)
            yield return new(
                Error, "transactions_stalled", node,
                $"Transactions are stalled, and their keys are locked: {report.Transactions.Stalled} on {node}.",
                "They end automatically once their keys and records have a majority. Start the nodes that are down.");
        if (report.ChangeLog is { LagSeconds: > MaxLagSeconds and var lag, PendingKeys: var keys })
            yield return new(
                Warning, "change_log", node,
                "Streams and restore points are behind, because changes are unpublished: "
                    + $"{keys} {(keys == 1 ? "key" : "keys")} for up to {lag:0} s on {node}.",
                "Start the nodes that are down, or check for overload.");
        if (report.InvariantViolations > 0)
            yield return new(
                Error, "invariant", node,
                $"{node} has violated a consensus invariant, and has stopped voting on the keys concerned.",
                "Save its log (event invariant_violated), report the bug, and restart the node.");
        if (report.LinkProblem is { } link)
            yield return new(Warning, "link", "", link, "See 'dynamo link' for details.");
        else if (report.LinkLagSeconds > MaxLinkLagSeconds)
            yield return new(
                Warning, "link_lag", "", $"The linked cluster is more than {MaxLinkLagSeconds} s behind.",
                "See 'dynamo link' for details.");
        if (report.RolledBackAt is { } at && report.Clock - at < RollbackRetention)
            yield return new(
                Warning, RollbackCheck, node,
                $"{node} detected at {TimeText.Of(at)} that its data directory had been rolled back to an earlier "
                    + $"copy. Values that the other owners lacked are in buckets named {SetAsideBucket.Prefix}*.",
                "Most were deleted since. Deleted keys may have returned where no other owner had its data. "
                    + "Check the data (docs/operations/backup-restore.md#snapshots-and-file-copies), then run "
                    + "'dynamo restore acknowledge'.");
    }
}
