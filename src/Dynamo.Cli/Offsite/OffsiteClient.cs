using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Offsite;

/// <summary>Calls a node's operations on off-site backups. All are idempotent, so brief failures are retried.</summary>
internal static class OffsiteClient
{
    private static readonly TransientRetry Retry = new(TimeSpan.FromSeconds(10));

    public static async Task<T?> CallOffsite<T>(
        this NodeClient node, string operation, CancellationToken cancel, object? request = null)
    {
        var body = new JsonObject { ["Request"] = JsonNode.Parse(TableCodec.Serialize(request)) };
        if (request is OffsiteRestoreRequest restore)
            (body["SourceTableName"], body["TargetTableName"]) = (restore.Table, restore.As);
        var client = new TableClient(node) { TargetPrefix = ApiOperation.ReplicationPrefix };
        var result = (await Retry.Try(attempt => client.Read(operation, body, attempt), cancel)).GetProperty("Result");
        return result.ValueKind == JsonValueKind.Null ? default : TableCodec.Deserialize<T>(result);
    }
}
