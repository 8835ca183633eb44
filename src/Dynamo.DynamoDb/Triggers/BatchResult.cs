using System.Text.Json;
using System.Text.RegularExpressions;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>The meaning of a handler's response.</summary>
/// <param name="Acknowledged">The number of records at the start of the batch that are done.</param>
/// <param name="Fault">The reason why the others are not.</param>
/// <param name="Error">The message of a fault. It never quotes the response, which can contain items.</param>
internal sealed partial record BatchResult(int Acknowledged, BatchFault Fault = BatchFault.None, string? Error = null)
{
    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromMinutes(5);

    /// <summary>The time for which the handler must not be called, or zero.</summary>
    public TimeSpan RetryAfter { get; private init; }

    public static BatchResult Of(string url, HandlerResponse response, List<TriggerRecord> batch)
    {
        var result = Classify(url, response, batch);
        if (result.Error is null || response.RetryAfter <= TimeSpan.Zero) return result;
        var delay = response.RetryAfter < MaxRetryAfter ? response.RetryAfter : MaxRetryAfter;
        return result with { RetryAfter = delay, Error = $"{result.Error} Retry-After is {delay.TotalSeconds:0} s." };
    }

    public static BatchResult Ambiguous(string error) => new(0, BatchFault.Ambiguous, error);

    private static BatchResult Outage(string error) => new(0, BatchFault.Outage, error);

    private static BatchResult Classify(string url, HandlerResponse response, List<TriggerRecord> batch)
    {
        var (status, isLambda) = ($"{url} has responded with status {response.Status}.", InvokeRoute().IsMatch(url));
        return response switch
        {
            { Status: 401 or 403 } => Outage($"{status} Check the token-file in {TriggerTarget.Setting}."),
            { Status: 404 or 405 } => Outage($"{status} Check the URL, which must accept POST."),
            { Status: 421 } => Outage($"{status} Check that the URL is not a node's own port."),
            { Status: >= 300 and < 400 } => Outage($"{status} Redirects are not followed, so use the final URL."),
            { Status: < 200 or 429 or 503 } => Outage(status),
            { Status: 408 or 502 or 504 } => Ambiguous(status),

            // Lambda reports a function's errors with 200. The emulator responds with 400 while it is busy.
            { Status: 400 } when isLambda => Outage($"{status} Check the function's name, and try --concurrency 1."),
            { Status: not 200 } when isLambda => Ambiguous(status),
            { Status: >= 400 } => new(0, BatchFault.Handler, status),
            { Body: { } body } when isLambda => ReadLambda(url, body, response.HasErrorHeader, batch),
            { HasErrorHeader: true } => FunctionError(url),
            { Body: { } body } => Read(url, body, batch),
            _ => Ambiguous($"The response of {url} exceeds {HandlerResponse.MaxBytes >> 10} KiB."),
        };
    }

    // The emulator reports a timeout as text with 200. SAM sends an empty 200 if the container does not respond.
    private static BatchResult ReadLambda(string url, string body, bool hasErrorHeader, List<TriggerRecord> batch)
    {
        try
        {
            var json = JsonElement.Parse(body.AsSpan().TrimStart('\uFEFF'));

            // Such an error can also mean that the function cannot start.
            if (json.ValueKind == JsonValueKind.Object
                && $"{Member(json, "errorType")}".Split('.') is ["Runtime" or "Sandbox" or "Extension", _, ..])
                return Ambiguous($"The runtime of {url} has failed. See the handler's log.");
            return hasErrorHeader ? FunctionError(url) : Read(url, body, batch);
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return Ambiguous($"{url} has returned no JSON. The function has timed out, or must return a value.");
        }
    }

    private static BatchResult Read(string url, ReadOnlySpan<char> body, List<TriggerRecord> batch)
    {
        body = body.TrimStart("\uFEFF \t\r\n");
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

    // A proxy can add a prefix, and the name of a function in one of SAM's nested stacks has slashes.
    [GeneratedRegex("/2015-03-31/functions/.+/invocations/?$")]
    private static partial Regex InvokeRoute();
}

internal enum BatchFault
{
    None,

    /// <summary>The handler was not reached, or has declined the call. The same batch is retried.</summary>
    Outage,

    /// <summary>A timeout or a crash. The batch is halved, and a record is blamed only if others succeed.</summary>
    Ambiguous,

    /// <summary>The handler has failed. The batch is halved, and for a single record it counts as an attempt.</summary>
    Handler,
}
