using System.Text.Json.Nodes;
using Dynamo.Core;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the global tables in the response of <c>/admin/tables</c>.</summary>
internal static class ReplicaNotes
{
    private const double MaxLagSeconds = 60;

    /// <summary>Returns a line for each replica in another region.</summary>
    public static IEnumerable<string> Lines(JsonArray? tables) =>
        from table in TableNotes.Each(tables)
        from peer in PeersOf(table)
        let copied = (double?)peer["copy_progress"] is { } share ? $", {Math.Floor(100 * share)}% copied" : ""
        select $"{table["name"]} in {peer["region"]}: {$"{peer["status"]}".ToLowerInvariant()}{copied}, "
            + $"outbound lag {Seconds(peer["lag_seconds"])}, inbound lag {Seconds(peer["inbound_lag_seconds"])}";

    /// <summary>Returns an action for each distinct problem, which often concerns all tables.</summary>
    public static IEnumerable<string> Actions(JsonArray? tables) =>
        from table in TableNotes.Each(tables)
        from problem in PeersOf(table).Select(ProblemOf).Prepend((string?)table["replication"]?["error"]).Distinct()
        where problem is not null
        group table["name"] by problem into names
        let others = names.Count() - 1
        select $"Global table {names.First()}{(others > 0 ? $" and {others} more" : "")}: "
            + $"{TerminalText.Escape(names.Key!).TrimEnd('.')}. See 'dynamo replica'.";

    private static IEnumerable<JsonObject> PeersOf(JsonNode table) => TableNotes.Each(table["replication"]?["peers"]);

    private static string? ProblemOf(JsonNode peer) => (string?)peer["error"]
        ?? ((double?)peer["lag_seconds"] > MaxLagSeconds && peer["copy_progress"] is null
            ? $"{peer["region"]} is more than {MaxLagSeconds} s behind"
            : null);

    private static string Seconds(JsonNode? lag) => lag is null ? "unknown" : $"{(double)lag:0.0} s";
}
