using System.Text.Json.Nodes;
using Dynamo.Cli.Copy;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Http;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The DynamoDB tables in <c>dynamo status</c>.</summary>
/// <param name="Tables">The tables of <c>/admin/tables</c>; null if the node cannot list them.</param>
/// <param name="Error">The reason why the catalog cannot be read, or null.</param>
internal sealed record TableNotes(JsonArray? Tables, string? Error)
{
    private const int MaxShown = 20;

    /// <summary>The deleted tables that still have history or backups; null if the node does not list them.</summary>
    public JsonArray? DeletedTables { get; init; }

    /// <summary>The background tasks; null if the node does not list them.</summary>
    public JsonArray? Tasks { get; init; }

    /// <summary>The backups in which a restore has found damage; null if the node does not list them.</summary>
    public JsonArray? DamagedBackups { get; init; }

    /// <summary>The status of off-site backups; null if they are not configured.</summary>
    public JsonNode? Offsite { get; init; }

    /// <summary>The whole response; null if there is none.</summary>
    public JsonObject? Listing { get; init; }

    /// <summary>Returns the objects of an array that older nodes omit.</summary>
    public static IEnumerable<JsonObject> Each(JsonNode? array) => HealthJson.Each(array);

    /// <summary>Requests the tables. A node before version 0.5.0 has none, and no endpoint for them.</summary>
    public static async Task<TableNotes> Read(NodeClient node, CancellationToken cancel)
    {
        try
        {
            var listing = await node.JsonIfFound(HttpMethod.Get, "/admin/tables", cancel);
            return new(listing?["tables"] as JsonArray, null)
            {
                Listing = listing as JsonObject,
                DeletedTables = listing?["deleted_tables"] as JsonArray,
                Tasks = listing?["tasks"] as JsonArray,
                Offsite = listing?["offsite"],
                DamagedBackups = listing?["damaged_backups"] as JsonArray,
            };
        }
        catch (CommandFailure failure)
        {
            return new(null, failure.Message);
        }
    }

    /// <summary>Returns the notes with each table's part in the safety survey's outage, which may be null.</summary>
    public TableNotes During(JsonNode? outage, bool isSurveyed)
    {
        var tables = Tables?.DeepClone().AsArray();

        // A node that does not report streams does not report outages either.
        foreach (var table in Each(tables).Where(table => isSurveyed && table["stream"] is not null))
        {
            table["unavailable_share"] = (double?)outage?["unavailable_share"] ?? 0;
            table["stream_delayed"] = outage is not null && (bool)table["stream"]!;
        }

        return this with { Tables = tables };
    }

    /// <summary>Returns the lines to print, which are none for a cluster without tables.</summary>
    public IEnumerable<string> Lines()
    {
        var tables = Each(Tables).OrderByDescending(static table => (bool?)table["stream_delayed"]);
        foreach (var line in Section("DynamoDB tables", [.. tables.Select(Line)])
            .Concat(Section("Deleted tables", [.. Each(DeletedTables).Select(Line)]))
            .Concat(Section("Replicas in other regions", [.. ReplicaNotes.Lines(Tables)]))
            .Concat(Section("Background tasks", [.. Each(Tasks).Select(TaskNotes.Line)])))
            yield return line;
        foreach (var line in Offsite?["lines"] as JsonArray ?? []) yield return TerminalText.Escape($"{line}");
    }

    private static IEnumerable<string> Section(string title, List<string> lines)
    {
        if (lines.Count == 0) yield break;
        yield return $"{title}: {lines.Count}";
        foreach (var line in lines.Take(MaxShown)) yield return $"  {line}";
        if (lines.Count > MaxShown) yield return $"  and {lines.Count - MaxShown} more; --json lists all of them";
    }

    private static string Line(JsonNode table) => $"{table["name"]}: {string.Join(", ", Describe(table))}";

    private static IEnumerable<string> Describe(JsonNode table)
    {
        if (table["status"] is { } status) yield return $"{status}".ToLowerInvariant();
        if ((double?)table["unavailable_share"] is > 0 and var share)
            yield return $"{Math.Max(0.1, 100 * share):0.#}% unavailable";
        if ((bool?)table["stream_delayed"] == true) yield return "stream delayed";

        // The first sweep usually finds a new table still empty, so zero does not mean that it is.
        if ((long?)table["items"] is { } items)
            yield return items == 0 ? "no items counted yet" : CopyReport.Count(items, "item");
        if ((long?)table["bytes"] is > 0 and var bytes) yield return CopyReport.Count(bytes, "byte");
        if ((long?)table["history_bytes"] is > 0 and var history)
            yield return $"{CopyReport.Count(history, "byte")} of history";
        if ((long?)table["backup_bytes"] is > 0 and var backups)
            yield return $"{CopyReport.Count(backups, "byte")} of backups";
        foreach (var index in Each(table["indexes"]))
        {
            var kind = (string?)index["kind"] is { } name and not "colocated" ? $"{name} " : "";
            yield return $"{kind}index {index["name"]}{((bool?)index["backfilling"] == true ? " (backfilling)" : "")}";
        }

        if (table["ttl_attribute"] is not null) yield return "TTL enabled";
    }
}
