using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Telemetry;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Http;

/// <summary>The tables of the DynamoDB API, whether or not this node has a port for that API.</summary>
internal static class TablesEndpoint
{
    /// <summary>Handles POST /admin/dynamodb. The operation demands any permission beyond reading.</summary>
    public static Task Call(HttpRequestContext ctx) => ctx.Node.TableApi()?.Serve(ctx.Http, ctx.Grant)
        ?? HttpResponses.Failure(ctx, new NotReady($"The DynamoDB API of {ctx.Node.Self} has not started."));

    /// <summary>Returns whether a request comes from an AWS SDK or the AWS CLI.</summary>
    public static bool IsCall(HttpRequest request) =>
        request.Method == "POST" && request.Headers.ContainsKey("X-Amz-Target");

    /// <summary>Points such a client to the DynamoDB port, in the only error format that it displays.</summary>
    public static Task RejectWrongPort(HttpContext http) =>
        HttpResponses.Bytes(http, 400, "application/x-amz-json-1.0", HttpResponses.JsonBytes(static json =>
        {
            json.WriteStartObject();
            json.WriteString("__type", "com.amazonaws.dynamodb.v20120810#WrongPortException");
            json.WriteString(
                "message",
                "This is the node's HTTP port. Set the endpoint to its DynamoDB port, dynamo.dynamodb.port, "
                + "which is 8000 for the first node of 'dynamo up'.");
            json.WriteEndObject();
        }));

    /// <summary>Handles GET /admin/tables.</summary>
    public static async Task Get(HttpRequestContext ctx)
    {
        var listing = ctx.Node.Telemetry() is { } telemetry
            ? await telemetry.Tables.Read().ConfigureAwait(false)
            : new TableListing([], $"{ctx.Node.Self} is not running.");
        await (listing.Error is { } error ? HttpResponses.Failure(ctx, new NotReady(error)) : Write(ctx, listing))
            .ConfigureAwait(false);
    }

    private static Task Write(HttpRequestContext ctx, TableListing listing)
    {
        var document = Describe(listing, ctx.Node.View());
        return HealthJson.Respond(ctx, document, TableHealth.Of(document));
    }

    /// <summary>Returns the document of <c>/admin/tables</c>, without its findings.</summary>
    public static JsonObject Describe(TableListing listing, ClusterView? view) => HealthJson.Document(json =>
    {
        json.WriteObjects("tables", listing.Tables, table => WriteTable(json, table, listing.HistoryOf(table)));
        json.WriteObjects("deleted_tables", listing.Deleted, deleted =>
        {
            json.WriteString("name", deleted.Key);
            WriteSizes(json, deleted.Value);
        });

        // Commands show only the first tasks, and routine ones are many.
        var tasks = listing.Tasks.OrderBy(static task => (task.LastError is null, task.Kind == "check"));
        json.WriteObjects("tasks", tasks, task => WriteTask(json, task));
        json.WriteObjects("damaged_backups", listing.DamagedBackups, backup =>
        {
            json.WriteString("table", backup.Table);
            json.WriteString("name", backup.Name);
            json.WriteString("arn", backup.Arn);
            json.WriteString("damage", backup.Damage);
        });
        if (!listing.Triggers.IsEmpty)
        {
            json.WritePropertyName("triggers");
            JsonSerializer.Serialize(json, listing.Triggers, AdminJsonContext.Default.ImmutableArrayTriggerSummary);
        }

        if (listing.Offsite is { } offsite)
        {
            json.WritePropertyName("offsite");
            JsonSerializer.Serialize(json, offsite, AdminJsonContext.Default.OffsiteSummary);
        }

        if (view is not { FormatLevel: >= GroupOwners.Level }) return;
        var owners = GroupOwners.Of(view, TableType.CatalogKey("any"));
        json.WriteStrings("catalog_owners", owners.Select(static owner => owner.Name));
    });

    private static void WriteTask(Utf8JsonWriter json, TaskSummary task)
    {
        json.WriteString("kind", task.Kind);
        json.WriteString("table", task.Table);
        json.WriteNumber("items", task.Items);
        if (task.Progress is { } progress) json.WriteNumber("progress", progress);
        if (task.ItemsPerSecond is { } rate) json.WriteNumber("items_per_second", rate);
        if (task.EstimatedEnd is { } end) json.WriteString("estimated_end", end.UtcDateTime);
        if (task.LastError is { } error) json.WriteString("last_error", error);
        if (task.FailingSince is { } since) json.WriteString("failing_since", since.UtcDateTime);
    }

    private static void WriteTable(Utf8JsonWriter json, TableSummary table, HistorySummary? history)
    {
        json.WriteString("name", table.Name);
        json.WriteString("id", table.Id);
        json.WriteString("arn", table.Arn);
        json.WriteString("kms_key", table.KmsKey);
        json.WriteBoolean("stream", table.HasStream);
        json.WriteBoolean("point_in_time_recovery", table.HasRecovery);
        json.WriteBoolean("deletion_protection", table.IsDeletionProtected);
        json.WriteString("status", table.Status);
        json.WriteStrings("keys", table.Keys);
        if (table.Items is { } items) json.WriteNumber("items", items);
        if (table.Bytes is { } bytes) json.WriteNumber("bytes", bytes);
        if (history is { } sizes) WriteSizes(json, sizes);
        if (table.Replication is { } replication) WriteReplication(json, replication);
        json.WriteString("ttl_attribute", table.TtlAttribute);
        json.WriteObjects("indexes", table.Indexes, index =>
        {
            json.WriteString("name", index.Name);
            json.WriteBoolean("local", index.IsLocal);
            json.WriteBoolean("backfilling", index.IsBackfilling);
            if (index is { IsLocal: false, Kind: { } kind }) json.WriteString("kind", kind);
            if (index is { IsLocal: false, HotKeyShare: { } share }) json.WriteNumber("hot_key_share", share);
        });
    }

    private static void WriteReplication(Utf8JsonWriter json, ReplicationSummary local)
    {
        json.WriteStartObject("replication");
        json.WriteString("region", local.Region);
        json.WriteString("status", local.Status);
        json.WriteNumber("markers", local.Markers);
        json.WriteString("error", local.Error);
        json.WriteObjects("peers", local.Peers, peer =>
        {
            json.WriteString("region", peer.Region);
            json.WriteString("status", peer.Status);
            if (peer.LagSeconds is { } lag) json.WriteNumber("lag_seconds", lag);
            if (peer.InboundLagSeconds is { } inbound) json.WriteNumber("inbound_lag_seconds", inbound);
            if (peer.BytesBehind is { } bytes) json.WriteNumber("bytes_behind", bytes);
            if (peer.CopyProgress is { } progress) json.WriteNumber("copy_progress", progress);
            if (peer.LastContact is { } contact) json.WriteString("last_contact", contact.UtcDateTime);
            json.WriteString("error", peer.Error);
        });
        json.WriteEndObject();
    }

    private static void WriteSizes(Utf8JsonWriter json, HistorySummary history)
    {
        json.WriteNumber("history_bytes", history.HistoryBytes);
        json.WriteNumber("backup_bytes", history.BackupBytes);
    }
}
