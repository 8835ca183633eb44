namespace Dynamo.Core.Contracts;

/// <summary>The meaning of a cluster's active protocol level for its operator.</summary>
internal static class Upgrades
{
    /// <summary>The remedy for a feature that waits for finalization.</summary>
    public const string Advice = "Once every member runs the new version, run 'dynamo upgrade finalize --confirm'.";

    // The release whose highest level is the floor.
    private const string PreviousRelease = "0.10.0";

    // The features of the levels above the floor.
    private static readonly string[] Features =
    [
        "Resending the .NET client's writes when a node stops responding",
        "ReindexAsync in ordinary buckets",
        "Updates of the .NET client that keep an expiry time exactly",
        "Backups that restore a whole cluster without accept-loss",
        "Restores that keep deleted consistent keys deleted if one of their owners survives",
        "Indexes that include the writes in flight during their backfill",
        "Backfills that do not store the items again, and cheaper writes to indexed tables",
        "Rollback detection for ordinary buckets",
        "Transactions that send one message to each node for all their keys",
        "Transactional reads of missing keys that write nothing",
        "Consistent queries of a local index that do not read the whole item collection",
        "Keeping a copy of a cluster's disks away from its peer regions and its linked cluster",
        "Traces that continue from the .NET client to the node",
    ];

    /// <summary>Returns whether only a finalization can raise the given level to this release's.</summary>
    public static bool IsPending(int active) => active is >= FormatLevel.Floor and < FormatLevel.Newest;

    /// <summary>Returns the release to which a node can return, or null.</summary>
    public static string? RollbackTarget(int active) => IsPending(active) ? PreviousRelease : null;

    public static IEnumerable<string> WaitingFeatures(int active) => IsPending(active) ? Features : [];

    public static IEnumerable<HealthFinding> Findings(int active) => !IsPending(active) ? [] :
    [
        new(HealthSeverity.Note, "upgrade_pending", "",
            "The upgrade is not finalized; 'dynamo upgrade status' shows whether it can be rolled back.", Advice),
    ];

    /// <summary>Returns the message of a node that <see cref="RingState.IsBelowFloor"/>.</summary>
    public static string BelowFloorReason(NodeId self, IReadOnlyList<NodeId> awaited) => awaited.Count == 0
        ? $"{self} is opening the data of an older release."
        : $"{self} is waiting for {string.Join(", ", awaited)} to run this version, because a rolling upgrade must "
            + $"start from {PreviousRelease}, finalized. Stop every member and start it with this version, or see "
            + "'Older releases' in docs/operations/upgrade.md for a way back. List members that cannot start in "
            + "dynamo.upgrade.stopped-members.";
}
