using System.Text.Json.Nodes;
using Dynamo.Cli.Copy;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the unpublished changes in the nodes' <c>/admin/node</c> responses.</summary>
internal static class ChangeLogNotes
{
    // Publishing takes milliseconds, and a few seconds after a publisher has failed.
    private const double MaxLagSeconds = 30;

    /// <summary>Returns the action for publishing that lags, or null if it keeps up.</summary>
    /// <remarks>Every owner of a key counts it, so the numbers are not added. Nodes before 0.6.0 report none.</remarks>
    public static string? Lagging(IEnumerable<JsonNode?> reports)
    {
        var nodes = (
            from report in reports.OfType<JsonObject>()
            let log = report["change_log"] as JsonObject
            let lag = (double?)log?["lag_seconds"]
            where lag > MaxLagSeconds
            let keys = CopyReport.Count((long?)log["pending_keys"] ?? 0, "key")
            select $"{keys} for up to {lag:0} s on {report["name"]}").ToList();
        return nodes.Count == 0 ? null
            : $"Streams and restore points are behind, because changes are unpublished: {string.Join(", ", nodes)}. "
            + "Start the nodes that are down, or check for overload.";
    }
}
