using System.Text.Json.Nodes;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the global tables in the response of <c>/admin/tables</c>.</summary>
internal static class ReplicaNotes
{
    /// <summary>Returns a line for each replica in another region.</summary>
    public static IEnumerable<string> Lines(JsonArray? tables) =>
        from table in TableNotes.Each(tables)
        from peer in PeersOf(table)
        let copied = (double?)peer["copy_progress"] is { } share ? $", {Math.Floor(100 * share)}% copied" : ""
        select $"{table["name"]} in {peer["region"]}: {$"{peer["status"]}".ToLowerInvariant()}{copied}, "
            + $"outbound lag {Seconds(peer["lag_seconds"])}, inbound lag {Seconds(peer["inbound_lag_seconds"])}";

    private static IEnumerable<JsonObject> PeersOf(JsonNode table) => TableNotes.Each(table["replication"]?["peers"]);

    private static string Seconds(JsonNode? lag) => lag is null ? "unknown" : $"{(double)lag:0.0} s";
}
