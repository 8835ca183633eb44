using System.Text.Json;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>The meaning of a handler's response.</summary>
/// <param name="Acknowledged">The number of records at the start of the batch that are done.</param>
/// <param name="Fault">The reason why the others are not.</param>
/// <param name="Error">The message of a fault. It never quotes the response, which can contain items.</param>
internal sealed record BatchResult(int Acknowledged, BatchFault Fault = BatchFault.None, string? Error = null)
{
    public static BatchResult Of(string url, HandlerResponse response, List<TriggerRecord> batch)
    {
        var status = $"{url} has responded with status {response.Status}.";
        return response switch
        {
            { Status: 401 or 403 } => Outage($"{status} Check the token-file in {TriggerTarget.Setting}."),
            { Status: 404 or 405 } => Outage($"{status} Check the URL, which must accept POST."),
            { Status: 421 } => Outage($"{status} Check that the URL is not a node's own port."),
            { Status: >= 300 and < 400 } => Outage($"{status} Redirects are not followed, so use the final URL."),
            { Status: < 200 or 429 or 502 or 503 } => Outage(status),
            { Status: 408 or 504 } => new(0, BatchFault.Overrun, status),
            { Status: >= 400 } => new(0, BatchFault.Handler, status),
            { HasErrorHeader: true } => FunctionError(url),
            { Body: { } body } => Read(url, body.AsSpan().TrimStart("\uFEFF \t\r\n"), batch),
            _ => new(0, BatchFault.Overrun, $"The response of {url} exceeds {HandlerResponse.MaxBytes >> 10} KiB."),
        };
    }

    public static BatchResult Outage(string error) => new(0, BatchFault.Outage, error);

    private static BatchResult Read(string url, ReadOnlySpan<char> body, List<TriggerRecord> batch)
    {
        if (body is not ['{', ..]) return new(batch.Count);
        try
        {
            var json = JsonElement.Parse(body);
            if ((Member(json, "errorType") ?? Member(json, "errorMessage")) is not null) return FunctionError(url);
            if (Member(json, "batchItemFailures") is not { } failures || failures.GetArrayLength() == 0)
                return new(batch.Count);
            var first = failures.EnumerateArray().Select(static failure => $"{Member(failure, "itemIdentifier")}")
                .Min(number => batch.FindIndex(record => record.SequenceNumber == number));
            var what = first < 0 ? "an unknown sequence number" : "the record";
            return new(Math.Max(0, first), BatchFault.Handler, $"{url} has listed {what} in batchItemFailures.");
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return new(0, BatchFault.Handler, $"The response of {url} has malformed JSON or batchItemFailures.");
        }
    }

    private static BatchResult FunctionError(string url) =>
        new(0, BatchFault.Handler, $"{url} has reported a function error. See the handler's log.");

    // A serializer that capitalizes names must not turn a failure into an acknowledgement.
    private static JsonElement? Member(JsonElement json, string name) => json.EnumerateObject()
        .Where(member => member.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
        .Select(static member => (JsonElement?)member.Value)
        .FirstOrDefault(static value => value?.ValueKind != JsonValueKind.Null);
}

internal enum BatchFault
{
    None,

    /// <summary>The handler was not reached. The same batch is retried.</summary>
    Outage,

    /// <summary>The response was too slow or too large. The batch is halved, but no record is blamed.</summary>
    Overrun,

    /// <summary>The handler has failed. The batch is halved, and for a single record it counts as an attempt.</summary>
    Handler,
}
