using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Core;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Http;

/// <summary>Calls the DynamoDB API through a node's HTTP port. Errors throw <see cref="CommandFailure"/>.</summary>
internal sealed class TableClient(NodeClient node)
{
    private const string DynamoDbPrefix = "DynamoDB_20120810.";

    // Headers arrive within the client's own timeout, which does not cover the body.
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    private static readonly TransientRetry Retry = new(TimeSpan.FromSeconds(10));

    /// <summary>Returns the names of the tables, in order.</summary>
    public async IAsyncEnumerable<string> Names([EnumeratorCancellation] CancellationToken cancel)
    {
        string? after = null;
        do
        {
            var page = await Send("ListTables", new() { ["ExclusiveStartTableName"] = after }, cancel);
            foreach (var name in page.GetProperty("TableNames").EnumerateArray()) yield return name.GetString()!;
            after = JsonInput.Member(page, "LastEvaluatedTableName")?.GetString();
        }
        while (after is not null);
    }

    /// <summary>Returns the names of a table's key attributes.</summary>
    public async Task<List<string>> Keys(string table, CancellationToken cancel) =>
    [
        .. (await Send("DescribeTable", new() { ["TableName"] = table }, cancel)).GetProperty("Table")
            .GetProperty("KeySchema").EnumerateArray().Select(static key => $"{key.GetProperty("AttributeName")}"),
    ];

    /// <summary>Sends a call that writes. It is never repeated, because its outcome may be unknown.</summary>
    public async Task<JsonElement> Write(string operation, JsonObject request, CancellationToken cancel)
    {
        try
        {
            return await Send(operation, request, cancel);
        }
        catch (CommandFailure failure) when (failure.MayHaveBeenReceived)
        {
            throw ConsistentOutcome.Unknown(failure.Message);
        }
    }

    /// <summary>Sends a call once, and returns its response.</summary>
    public Task<JsonElement> Send(string operation, JsonObject request, CancellationToken cancel) =>
        Send(DynamoDbPrefix, operation, request, cancel);

    /// <summary>Sends a call that DynamoDB's protocol lacks once, and returns its result.</summary>
    public async Task<T?> Administer<T>(string operation, JsonObject request, CancellationToken cancel)
    {
        var result = (await Send(ApiOperation.ReplicationPrefix, operation, request, cancel)).GetProperty("Result");
        return result.ValueKind == JsonValueKind.Null ? default : TableCodec.Deserialize<T>(result);
    }

    /// <summary>Calls an operation on off-site backups. All are idempotent, so brief failures are retried.</summary>
    public Task<T?> Offsite<T>(string operation, CancellationToken cancel, object? request = null)
    {
        var body = new JsonObject { ["Request"] = JsonNode.Parse(TableCodec.Serialize(request)) };
        if (request is OffsiteRestoreRequest restore)
            (body["SourceTableName"], body["TargetTableName"]) = (restore.Table, restore.As);
        return Retry.Try(attempt => Administer<T>(operation, body, attempt), cancel);
    }

    private async Task<JsonElement> Send(string prefix, string operation, JsonObject request, CancellationToken cancel)
    {
        using var response = await node.CallTables(prefix + operation, request, cancel);
        var isFromApi = response.Headers.Contains("x-amzn-RequestId");
        if (!isFromApi && prefix != DynamoDbPrefix) await response.EnsureSuccess(cancel);
        try
        {
            var stream = await response.Content.ReadAsStreamAsync(cancel);
            var body = Encoding.UTF8.GetString((await stream.ReadToEnd(IdleTimeout, TimeProvider.System, cancel)).Span);
            if (!isFromApi)
                throw Failure(response.StatusCode, null, $"Status {(int)response.StatusCode} from {node.Url}: {body}");
            var json = JsonElement.Parse(body, SdkItems.ParseOptions);
            if (response.IsSuccessStatusCode) return json;
            var code = JsonInput.Member(json, "__type")?.ToString().Split('#')[^1];
            var message = JsonInput.Member(json, "message") ?? JsonInput.Member(json, "Message");
            throw Failure(response.StatusCode, code, prefix == DynamoDbPrefix ? $"{code}: {message}" : $"{message}");
        }
        catch (Exception error) when (error is HttpRequestException or JsonException or OperationCanceledException
            or IOException && !cancel.IsCancellationRequested)
        {
            throw new CommandFailure(ExitCode.Unreachable, $"The response from {node.Url} is incomplete.")
            {
                MayHaveBeenReceived = true,
            };
        }
    }

    private static CommandFailure Failure(HttpStatusCode status, string? code, string message)
    {
        var isServerError = status >= HttpStatusCode.InternalServerError;
        var exitCode = code switch
        {
            "ConditionalCheckFailedException" or "DuplicateItemException" => ExitCode.ConditionFailed,
            "ThrottlingException" or "TransactionConflictException" => ExitCode.Unavailable,
            _ => isServerError ? ExitCode.Unavailable : ExitCode.Failure,
        };

        // Only the API's own 503 guarantees that nothing was written. A proxy's does not.
        return new CommandFailure(exitCode, TerminalText.Escape(message.Trim()))
        {
            MayHaveBeenReceived = isServerError && code != "ServiceUnavailable",
            ErrorCode = code,
        };
    }
}
