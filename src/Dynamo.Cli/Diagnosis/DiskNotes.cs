using System.Text.Json.Nodes;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the disk space in the nodes' <c>/admin/node</c> responses.</summary>
internal static class DiskNotes
{
    private const long LowBytes = 2L << 30;

    // The write-ahead log and the redo log cannot use the space inside the database.
    private const long LogBytes = 256 << 20;

    private const long MinReportedBytes = 16 << 20;

    /// <summary>Returns the space that new data can take, from the free space outside and inside the store.</summary>
    public static long Usable(long free, long reusable) => free < LogBytes ? free : free + reusable;

    /// <summary>Returns the clause that follows the free space, or "" if the store has next to none.</summary>
    public static string AndReusable(long reusable) =>
        reusable < MinReportedBytes ? "" : $", and {reusable >> 20} MiB inside the store can be reused";

    /// <summary>Returns the action for a node whose disk is low, or null.</summary>
    public static string? Action(string node, JsonObject storage)
    {
        if (storage["reserve_reached"] is not null)
            return $"{node} has reached its disk reserve, so writes that need it are rejected. "
                + "Delete data or table history, or enlarge the disk; see docs/operations/disk-space.md.";
        var reusable = (long?)storage["reusable_bytes"] ?? 0;
        return (long?)storage["disk_free_bytes"] is { } free && Usable(free, reusable) < LowBytes
            ? $"{node} has {free >> 20} MiB of disk left{AndReusable(reusable)}. Enlarge the disk, or add a node."
            : null;
    }

    /// <summary>Returns a line about the stores of which at least a tenth is free, or null.</summary>
    public static string? Reusable(IEnumerable<JsonNode?> reports)
    {
        var stores = (
            from report in reports.OfType<JsonObject>()
            let storage = report["storage"] as JsonObject
            let reusable = (long?)storage?["reusable_bytes"] ?? 0
            let size = (long?)storage?["disk_bytes"] ?? 0
            where reusable >= Math.Max(MinReportedBytes, size / 10)
            select $"{reusable >> 20} of {size >> 20} MiB on {report["name"]}").ToList();
        return stores.Count == 0 ? null
            : $"Reusable space inside the stores: {string.Join(", ", stores)}. "
            + "New data fills it first; 'dynamo compact' returns it to the file system.";
    }
}
