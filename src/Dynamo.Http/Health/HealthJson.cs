using System.Text.Json;
using System.Text.Json.Nodes;

namespace Dynamo.Http;

/// <summary>The JSON form of findings, and tolerant access to the status documents of any release.</summary>
internal static class HealthJson
{
    public const string Field = "findings";

    /// <summary>Returns the object with the given properties.</summary>
    public static JsonObject Document(Action<Utf8JsonWriter> write) => JsonNode.Parse(HttpResponses.JsonBytes(json =>
    {
        json.WriteStartObject();
        write(json);
        json.WriteEndObject();
    }).Span)!.AsObject();

    /// <summary>Responds with a document and its findings.</summary>
    public static Task Respond(HttpRequestContext ctx, JsonObject document, IEnumerable<HealthFinding> findings)
    {
        document[Field] = Write(findings);
        return HttpResponses.Json(ctx, json => document.WriteTo(json));
    }

    public static JsonArray Write(IEnumerable<HealthFinding> findings) => new(
    [
        .. findings.OrderBy(static finding => finding.Severity).Select(static finding => new JsonObject
        {
            ["severity"] = finding.SeverityName,
            ["check"] = finding.Check,
            ["subject"] = finding.Subject,
            ["cause"] = finding.Cause,
            ["remedy"] = finding.Remedy,
        }),
    ]);

    /// <summary>Returns a document's findings, or null if it is from a release that reports none.</summary>
    public static IEnumerable<HealthFinding>? Read(JsonObject document) => document[Field] is not JsonArray all ? null
        : Each(all).Select(static finding => new HealthFinding(
            Enum.TryParse(Text(finding["severity"]), ignoreCase: true, out HealthSeverity severity)
                ? severity
                : HealthSeverity.Unknown,
            $"{finding["check"]}", $"{finding["subject"]}", $"{finding["cause"]}", $"{finding["remedy"]}"));

    /// <summary>Returns the objects of an array that older nodes omit.</summary>
    public static IEnumerable<JsonObject> Each(JsonNode? array) => (array as JsonArray ?? []).OfType<JsonObject>();

    /// <summary>Returns a string, or null if it is missing or empty.</summary>
    public static string? Text(JsonNode? value) =>
        value is JsonValue json && json.TryGetValue(out string? text) && text.Length > 0 ? text : null;

    /// <summary>Returns a time in UTC, or null if it is missing.</summary>
    public static DateTime? Time(JsonNode? value) =>
        value is JsonValue json && json.TryGetValue(out DateTimeOffset time) ? time.UtcDateTime : null;
}
