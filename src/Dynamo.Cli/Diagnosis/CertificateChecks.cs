using System.Text.Json.Nodes;
using Dynamo.Telemetry;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Checks the expiry of the certificates that a configuration or a running node reports.</summary>
internal static class CertificateChecks
{
    // Matches the DynamoCertificateExpiring alert. ACME clients renew 30 days ahead, which must not cause a warning.
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromDays(21);

    private const string Remedy = "Renew it and replace the node's certificate file (docs/operations/security.md).";

    /// <summary>Returns one finding for each certificate.</summary>
    /// <param name="report">The output of <c>/admin/node</c> or <c>dynamo-node --check --json</c>.</param>
    /// <param name="node">The name of a running node, to start each message with; null for a configuration.</param>
    public static IEnumerable<Finding> Of(JsonNode? report, string? node = null)
    {
        foreach (var certificate in ((report as JsonObject)?["certificates"] as JsonArray ?? []).OfType<JsonObject>())
        {
            if (certificate["not_after"] is not JsonValue value || !value.TryGetValue(out DateTimeOffset end)) continue;
            var listener = certificate["listener"]?.ToString() == CertificateExpiry.Http ? "HTTPS" : "Akka.Remote";
            var name = $"{(node is null ? "" : $"{node}: ")}The {listener} certificate ({certificate["subject"]})";
            var (time, left) = ($"{end.UtcDateTime:yyyy-MM-dd HH:mm} UTC", end - DateTimeOffset.UtcNow);
            yield return left <= TimeSpan.Zero ? Finding.Fail("certificate", $"{name} expired on {time}.", Remedy)
                : left < WarningPeriod ? Finding.Warn("certificate", $"{name} expires on {time}, {In(left)}.", Remedy)
                : Finding.Ok("certificate", $"{name} is valid until {time}.");
        }
    }

    private static string In(TimeSpan left) =>
        left.TotalDays >= 2 ? $"in {left.TotalDays:0} days"
        : left.TotalHours >= 2 ? $"in {left.TotalHours:0} hours"
        : "in less than 2 hours";
}
