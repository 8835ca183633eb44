using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb;

/// <summary>The HTTP routes of the <see cref="TestControls"/>, which only <c>dynamo local</c> serves.</summary>
internal static class TestRoutes
{
    private const string Routes =
        "The routes are POST /_local/reset, POST /_local/expire, POST /_local/faults and DELETE /_local/faults.";

    private static readonly string[] TimeFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd"];

    public static bool Includes(HttpRequest request) => request.Path.StartsWithSegments("/_local");

    public static async Task Serve(HttpContext http, DynamoDbService service, TestControls controls)
    {
        try
        {
            if (await Run(http.Request, service, controls).ConfigureAwait(false) is not { } result)
            {
                await HttpResponses.Text(http, 404, Routes).ConfigureAwait(false);
                return;
            }

            http.Response.ContentType = "application/json";
            await http.Response.WriteAsync($"{result.ToJsonString()}\n").ConfigureAwait(false);
        }
        catch (ApiException error)
        {
            await HttpResponses.Text(http, error.Status, error.Message).ConfigureAwait(false);
        }
    }

    private static async Task<JsonObject?> Run(HttpRequest request, DynamoDbService service, TestControls controls)
    {
        switch (request.Method, request.Path.Value!.TrimEnd('/'))
        {
            case ("POST", "/_local/reset"):
                _ = Parameters(request);
                await controls.Reset(service).ConfigureAwait(false);
                return [];
            case ("POST", "/_local/expire"):
                var before = Parameters(request, "before")[0] is { } time ? TimeOf(time) : service.Time.GetUtcNow();
                return new() { ["expired"] = await TestControls.Expire(service, before).ConfigureAwait(false) };
            case ("POST", "/_local/faults"):
                var values = Parameters(request, "fault", "count", "operation", "table");
                controls.Faults.Add(FaultOf(values[0]), CountOf(values[1] ?? "1"), values[2], values[3]);
                return [];
            case ("DELETE", "/_local/faults"):
                _ = Parameters(request);
                return new() { ["unused"] = controls.Faults.Clear() };
            default:
                return null;
        }
    }

    // A parameter that was ignored, such as the name of a table, would widen the request's effect.
    private static string?[] Parameters(HttpRequest request, params string[] names)
    {
        if (request.ContentLength > 2 || request is { Headers.TransferEncoding.Count: > 0, ContentType: not null })
            throw ApiException.Validation("This route takes no body. Put its parameters in the query string.");
        if (request.Query.Any(pair => !names.Contains(pair.Key) || pair.Value.Count > 1))
        {
            throw ApiException.Validation(names is []
                ? "This route takes no parameters."
                : $"This route takes only these parameters, each once: {string.Join(", ", names)}.");
        }

        return [.. names.Select(name => (string?)request.Query[name])];
    }

    private static DynamoDbFault FaultOf(string? name) => name switch
    {
        "throttle" => DynamoDbFault.Throttle,
        "conflict" => DynamoDbFault.Conflict,
        "internal-error" => DynamoDbFault.InternalError,
        "unprocessed" => DynamoDbFault.Unprocessed,
        _ => throw ApiException.Validation("fault must be throttle, conflict, internal-error or unprocessed."),
    };

    private static int CountOf(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out var count)
        ? count
        : throw ApiException.Validation($"count must be an integer from 1 to {int.MaxValue}.");

    private static DateTimeOffset TimeOf(string text)
    {
        var culture = CultureInfo.InvariantCulture;
        if (double.TryParse(text, NumberStyles.AllowDecimalPoint, culture, out var seconds)
            && seconds >= 0 && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds())
            return DateTimeOffset.UnixEpoch.AddSeconds(seconds);

        // The plus sign of an offset arrives as a space unless it was escaped.
        return DateTimeOffset.TryParseExact(
            text.Replace(' ', '+'), TimeFormats, culture, DateTimeStyles.AssumeUniversal, out var time)
            ? time
            : throw ApiException.Validation(
                "before must be in seconds since the Unix epoch (not milliseconds), or like 2030-01-31T12:00:00Z.");
    }
}
