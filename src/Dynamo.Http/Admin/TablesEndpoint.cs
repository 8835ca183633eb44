using System.Text.Json;
using Dynamo.Telemetry;

namespace Dynamo.Http;

/// <summary>The tables of the DynamoDB API, whether or not this node has a port for that API.</summary>
internal static class TablesEndpoint
{
    /// <summary>Handles POST /admin/dynamodb. The operation demands any permission beyond reading.</summary>
    public static Task Call(HttpRequestContext ctx) => ctx.Node.TableApi()?.Serve(ctx.Http, ctx.Grant)
        ?? HttpResponses.Failure(ctx, new NotReady($"The DynamoDB API of {ctx.Node.Self} has not started."));

    /// <summary>Handles GET /admin/tables.</summary>
    public static async Task Get(HttpRequestContext ctx)
    {
        var listing = ctx.Node.Telemetry() is { } telemetry
            ? await telemetry.Tables.Read().ConfigureAwait(false)
            : new TableListing([], $"{ctx.Node.Self} is not running.");
        await (listing.Error is { } error ? HttpResponses.Failure(ctx, new NotReady(error)) : Write(ctx, listing))
            .ConfigureAwait(false);
    }

    private static Task Write(HttpRequestContext ctx, TableListing listing) => HttpResponses.JsonObject(ctx, json =>
    {
        json.WriteObjects("tables", listing.Tables, table => WriteTable(json, table, listing.HistoryOf(table)));
        json.WriteObjects("deleted_tables", listing.Deleted, deleted =>
        {
            json.WriteString("name", deleted.Key);
            WriteSizes(json, deleted.Value);
        });
    });

    private static void WriteTable(Utf8JsonWriter json, TableSummary table, HistorySummary? history)
    {
        json.WriteString("name", table.Name);
        json.WriteString("id", table.Id);
        json.WriteString("status", table.Status);
        json.WriteStrings("keys", table.Keys);
        if (table.Items is { } items) json.WriteNumber("items", items);
        if (table.Bytes is { } bytes) json.WriteNumber("bytes", bytes);
        if (history is { } sizes) WriteSizes(json, sizes);
        json.WriteString("ttl_attribute", table.TtlAttribute);
        json.WriteObjects("indexes", table.Indexes, index =>
        {
            json.WriteString("name", index.Name);
            json.WriteBoolean("local", index.IsLocal);
            json.WriteBoolean("backfilling", index.IsBackfilling);
        });
    }

    private static void WriteSizes(Utf8JsonWriter json, HistorySummary history)
    {
        json.WriteNumber("history_bytes", history.HistoryBytes);
        json.WriteNumber("backup_bytes", history.BackupBytes);
    }
}
