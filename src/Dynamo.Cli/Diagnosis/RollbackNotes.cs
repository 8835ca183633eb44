using System.Text.Json.Nodes;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the rollbacks of data directories that nodes have detected recently.</summary>
/// <remarks>A node recovers automatically, so these are notes that expire rather than actions.</remarks>
internal static class RollbackNotes
{
    private static readonly TimeSpan Retention = TimeSpan.FromDays(7);

    /// <summary>Returns a note for each such node, given the nodes' <c>/admin/node</c> responses.</summary>
    public static IEnumerable<string> Of(IEnumerable<JsonNode?> reports) =>
        from report in reports.OfType<JsonObject>()
        let at = TimeOf(report["rolled_back_at"])
        where TimeOf(report["clock"]) - at < Retention
        select $"{report["name"]} detected at {at:u} that its data directory had been rolled back to an earlier copy. "
            + "Keys that were deleted from ordinary buckets after the copy was taken may have returned.";

    private static DateTime? TimeOf(JsonNode? value) =>
        value is JsonValue json && json.TryGetValue(out DateTime time) ? time.ToUniversalTime() : null;
}
