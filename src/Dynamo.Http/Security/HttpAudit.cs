using System.Text.Json;
using Dynamo.Telemetry;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Http;

/// <summary>Writes the HTTP port's administrative and rejected requests to the audit log.</summary>
internal static class HttpAudit
{
    private const string RequestIdHeader = "X-Dynamo-Request-Id";

    // Only these are logged, because other members and parameters can hold secrets or values.
    private static readonly string[] Members = ["node", "old", "new", "name", "type", "folder"];
    private static readonly string[] Parameters = ["type", "step", "id", "snapshot", "level"];

    /// <summary>Runs a request that requires the administer permission, and logs it however it ends.</summary>
    public static async Task Run(HttpRequestContext ctx, Route route, Func<HttpRequestContext, Route, Task> run)
    {
        var path = string.Join('/', ctx.Target.Segments);
        if (ctx.Target is { Type: { } type, Segments: ["buckets", ..] }) path = $"types/{type}/{path}";
        var entry = Begin(ctx.Http, ctx.Grant, path, "unknown");
        try
        {
            await run(ctx, route).ConfigureAwait(false);
            entry = entry with { Outcome = ctx.Response.StatusCode < 400 ? "ok" : $"{ctx.Response.StatusCode}" };
        }
        finally
        {
            var audit = ctx.Node.Telemetry()?.Audit;
            if (route.IsRepeated) audit?.RepeatedAction(entry);
            else audit?.Action(entry with { Target = TargetOf(ctx) });
        }
    }

    /// <summary>Logs a request whose token is invalid or lacks the permission. Call it before responding.</summary>
    public static void Denied(HttpContext http, INodePort node, RequestTarget target, Grant grant, int status)
    {
        // The rest of a path can hold a key or an index term.
        var path = string.Join('/', target.Segments.Take(target.Segments is ["admin", ..] ? 3 : 2));
        node.Telemetry()?.Audit.Denied(Begin(http, grant, path, $"{status}"));
    }

    /// <summary>Returns the values of those members of a request that are strings, separated by commas.</summary>
    public static string TargetIn(JsonElement body, string[] members) => body.ValueKind != JsonValueKind.Object ? ""
        : string.Join(',', members.Select(name => body.TryGetProperty(name, out var value) ? value : default)
            .Where(static value => value.ValueKind == JsonValueKind.String).Select(TextOf));

    private static string TextOf(JsonElement value)
    {
        try
        {
            return ShownText.Of(value.GetString()!);
        }
        catch (InvalidOperationException)
        {
            // It has an escape for half of a surrogate pair.
            return ShownText.Of(value.GetRawText());
        }
    }

    private static AuditEntry Begin(HttpContext http, Grant grant, string path, string outcome)
    {
        var id = AuditEntry.NewRequestId();
        http.Response.Headers[RequestIdHeader] = id;
        return new AuditEntry(
            "http", grant.Caller, AuditEntry.AddressOf(http.Connection.RemoteIpAddress), id,
            ShownText.Of($"{http.Request.Method} /{path}"), "", outcome);
    }

    private static string TargetOf(HttpRequestContext ctx)
    {
        if (ctx.Bucket is { Length: > 0 } bucket) return ShownText.OfBucket(bucket);
        if (ctx.Target.Segments is ["types", var type, ..]) return ShownText.Of(Uri.UnescapeDataString(type));
        try
        {
            using var json = ctx.Body.IsEmpty ? null : BodyReader.ParseJson(ctx.Body);
            if (json is not null) return TargetIn(json.RootElement, Members);
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            // The body is binary, or the endpoint has rejected it.
        }

        return string.Join(',', Parameters.Select(ctx.Target.Query).OfType<string>().Select(ShownText.Of));
    }
}
