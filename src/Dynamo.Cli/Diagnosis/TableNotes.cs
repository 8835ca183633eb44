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

    /// <summary>Requests the tables. A node before version 0.5.0 has none, and no endpoint for them.</summary>
    public static async Task<TableNotes> Read(NodeClient node, CancellationToken cancel)
    {
        try
        {
            return new((await node.JsonIfFound(HttpMethod.Get, "/admin/tables", cancel))?["tables"] as JsonArray, null);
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
        if (Tables is not { Count: > 0 }) yield break;
        yield return $"DynamoDB tables: {Tables.Count}";
        foreach (var table in Tables.Take(MaxShown).OfType<JsonNode>())
            yield return $"  {table["name"]}: {string.Join(", ", Describe(table))}";
        if (Tables.Count > MaxShown) yield return $"  and {Tables.Count - MaxShown} more; --json lists all of them";
    }

    private static IEnumerable<string> Describe(JsonNode table)
    {
        yield return $"{table["status"]}".ToLowerInvariant();
        if ((long?)table["items"] is { } items) yield return CopyReport.Count(items, "item");
        if ((long?)table["bytes"] is { } bytes) yield return CopyReport.Count(bytes, "byte");
        foreach (var index in (table["indexes"] as JsonArray ?? []).OfType<JsonNode>())
            yield return $"index {index["name"]}{((bool?)index["backfilling"] == true ? " (backfilling)" : "")}";
        if (table["ttl_attribute"] is not null) yield return "TTL enabled";
    }
}
