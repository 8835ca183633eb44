using System.Text.Json.Nodes;

namespace Dynamo.Cli.Diagnosis;

/// <summary>The software versions and protocol levels that nodes report at <c>/admin/node</c>.</summary>
internal static class NodeVersions
{
    /// <summary>Returns a description such as "0.4.0 (protocol level 6)"; null if no version is reported.</summary>
    public static string? Describe(JsonNode? report)
    {
        if (report is not JsonObject fields || fields["version"]?.ToString() is not { } version) return null;
        if (fields["protocol_level"] is { } level) return $"{version} (protocol level {level})";
        // Three releases are numbered 0.1.0 and report no level. Only the one at level 5 has the field clock_doubt.
        return version != "0.1.0" ? version
            : $"{version} (protocol level {(fields.ContainsKey("clock_doubt") ? "5" : "2 or lower")})";
    }

    /// <summary>Returns a message that lists the nodes of each version; null if all run the same one.</summary>
    public static string? Mixed(IEnumerable<(string Node, JsonNode? Report)> nodes)
    {
        var groups = nodes.GroupBy(static node => Describe(node.Report), static node => node.Node)
            .Where(static group => group.Key is not null).OrderBy(static group => group.Key, StringComparer.Ordinal)
            .Select(static group => $"{group.Key} on {string.Join(", ", group)}").ToList();
        return groups.Count > 1 ? $"Nodes run different versions: {string.Join("; ", groups)}." : null;
    }

    /// <summary>Returns a line with the common version and the level in use; null if there is no common one.</summary>
    public static string? Summary(IReadOnlyList<JsonNode?> reports)
    {
        if (reports.Select(Describe).OfType<string>().Distinct().ToList() is not [var version]) return null;
        // The level in use lags behind the supported one while a member is down, since it may not be upgraded yet.
        var inUse = reports.Min(static report =>
            (report as JsonObject)?["protocol_level_in_use"] is JsonValue value && value.TryGetValue(out int level)
                ? level
                : (int?)null);
        return inUse is null ? $"Version {version}." : $"Version {version}; the cluster uses level {inUse}.";
    }
}
