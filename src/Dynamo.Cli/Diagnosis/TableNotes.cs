using System.Text.Json.Nodes;
using Dynamo.Cli.Copy;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The DynamoDB tables in <c>dynamo status</c>.</summary>
/// <param name="Tables">The tables of <c>/admin/tables</c>; null if the node cannot list them.</param>
/// <param name="Error">The reason why the catalog cannot be read, or null.</param>
internal sealed record TableNotes(JsonArray? Tables, string? Error)
{
    private const int MaxShown = 20;

    /// <summary>The deleted tables that still have history or backups; null if the node does not list them.</summary>
    public JsonArray? DeletedTables { get; init; }

    /// <summary>Requests the tables. A node before version 0.5.0 has none, and no endpoint for them.</summary>
    public static async Task<TableNotes> Read(NodeClient node, CancellationToken cancel)
    {
        try
        {
            var listing = await node.JsonIfFound(HttpMethod.Get, "/admin/tables", cancel);
            return new(listing?["tables"] as JsonArray, null)
            {
                DeletedTables = listing?["deleted_tables"] as JsonArray,
            };
        }
        catch (CommandFailure failure)
        {
            // The status command reports the cause, such as a lost majority, among its actions.
            return new(null, failure.ExitCode == ExitCode.Unavailable ? failure.Message : null);
        }
    }

    /// <summary>Returns the lines to print, which are none for a cluster without tables.</summary>
    public IEnumerable<string> Lines()
    {
        if (Error is not null) yield return $"DynamoDB tables cannot be listed: {Error}";
        foreach (var line in Lines("DynamoDB tables", Tables).Concat(Lines("Deleted tables", DeletedTables)))
            yield return line;
    }

    private static IEnumerable<string> Lines(string title, JsonArray? tables)
    {
        if (tables is not { Count: > 0 }) yield break;
        yield return $"{title}: {tables.Count}";
        foreach (var table in tables.Take(MaxShown).OfType<JsonNode>())
            yield return $"  {table["name"]}: {string.Join(", ", Describe(table))}";
        if (tables.Count > MaxShown) yield return $"  and {tables.Count - MaxShown} more; --json lists all of them";
    }

    private static IEnumerable<string> Describe(JsonNode table)
    {
        if (table["status"] is { } status) yield return $"{status}".ToLowerInvariant();
        if ((long?)table["items"] is { } items) yield return CopyReport.Count(items, "item");
        if ((long?)table["bytes"] is { } bytes) yield return CopyReport.Count(bytes, "byte");
        if ((long?)table["history_bytes"] is > 0 and var history)
            yield return $"{CopyReport.Count(history, "byte")} of history";
        if ((long?)table["backup_bytes"] is > 0 and var backups)
            yield return $"{CopyReport.Count(backups, "byte")} of backups";
        foreach (var index in (table["indexes"] as JsonArray ?? []).OfType<JsonNode>())
            yield return $"index {index["name"]}{((bool?)index["backfilling"] == true ? " (backfilling)" : "")}";
        if (table["ttl_attribute"] is not null) yield return "TTL enabled";
    }
}
