using System.Text.Json.Nodes;
using Dynamo.Http;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the disk space in the nodes' <c>/admin/node</c> responses.</summary>
internal static class DiskNotes
{
    /// <summary>Returns a line about the stores of which at least a tenth is free, or null.</summary>
    public static string? Reusable(IEnumerable<JsonNode?> reports)
    {
        var stores = (
            from report in reports.OfType<JsonObject>()
            let storage = report["storage"] as JsonObject
            let reusable = (long?)storage?["reusable_bytes"] ?? 0
            let size = (long?)storage?["disk_bytes"] ?? 0
            where reusable >= Math.Max(NodeChecks.MinReusableBytes, size / 10)
            select $"{reusable >> 20} of {size >> 20} MiB on {report["name"]}").ToList();
        return stores.Count == 0 ? null
            : $"Reusable space inside the stores: {string.Join(", ", stores)}. "
            + "New data fills it first; 'dynamo compact' returns it to the file system.";
    }
}
