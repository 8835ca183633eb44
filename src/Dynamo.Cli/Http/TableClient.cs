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
    // Headers arrive within the client's own timeout, which does not cover the body.
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    public string TargetPrefix { get; init; } = "DynamoDB_20120810.";

    /// <summary>Returns the names of the tables, in order.</summary>
    public async IAsyncEnumerable<string> Names([EnumeratorCancellation] CancellationToken cancel)
    {
        string? after = null;
        do
        {
            var page = await Read("ListTables", new() { ["ExclusiveStartTableName"] = after }, cancel);
            foreach (var name in page.GetProperty("TableNames").EnumerateArray()) yield return name.GetString()!;
            after = JsonInput.Member(page, "LastEvaluatedTableName")?.GetString();
        }
        while (after is not null);
    }

    /// <summary>Returns the names of a table's key attributes.</summary>
    public async Task<List<string>> Keys(string table, CancellationToken cancel) =>
    [
        .. (await Read("DescribeTable", new() { ["TableName"] = table }, cancel)).GetProperty("Table")
            .GetProperty("KeySchema").EnumerateArray().Select(static key => $"{key.GetProperty("AttributeName")}"),
    ];

    /// <summary>Sends a call that writes. It is never repeated, because its outcome may be unknown.</summary>
    public async Task<JsonElement> Write(string operation, JsonObject request, CancellationToken cancel)
    {
        try
        {
            return await Read(operation, request, cancel);
        }
        catch (CommandFailure failure) when (failure.MayHaveBeenReceived)
        {
            throw ConsistentOutcome.Unknown(failure.Message);
        }
    }

    /// <summary>Sends a call once, and returns its response.</summary>
    public async Task<JsonElement> Read(string operation, JsonObject request, CancellationToken cancel)
    {
        using var response = await node.CallTables(TargetPrefix + operation, request, cancel);
        try
        {
            var stream = await response.Content.ReadAsStreamAsync(cancel);
            var body = Encoding.UTF8.GetString((await stream.ReadToEnd(IdleTimeout, TimeProvider.System, cancel)).Span);
            if (!response.Headers.Contains("x-amzn-RequestId"))
                throw Failure(response.StatusCode, null, $"Status {(int)response.StatusCode} from {node.Url}: {body}");
            var json = JsonElement.Parse(body, SdkItems.ParseOptions);
            if (response.IsSuccessStatusCode) return json;
            var code = JsonInput.Member(json, "__type")?.ToString().Split('#')[^1];
            var message = JsonInput.Member(json, "message") ?? JsonInput.Member(json, "Message");
            throw Failure(response.StatusCode, code, $"{code}: {message}");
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
        };
    }
}
