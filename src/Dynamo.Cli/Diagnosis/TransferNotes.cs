using System.Text.Json.Nodes;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the transfers in the nodes' <c>/admin/node</c> responses.</summary>
internal static class TransferNotes
{
    /// <summary>Returns one line for each transfer.</summary>
    public static IEnumerable<string> Of(IEnumerable<JsonNode?> reports) =>
        from report in reports.OfType<JsonObject>()
        from transfer in (report["transfers"] as JsonArray ?? []).OfType<JsonObject>()
        select $"{report["name"]} is receiving {Subject(transfer)}: {Size((long?)transfer["bytes"] ?? 0)}"
            + ((long?)transfer["total_bytes"] is { } total ? $" of about {Size(total)}" : "")
            + $" at {Size((long?)transfer["bytes_per_second"] ?? 0)}/s"
            + ((long?)transfer["seconds_left"] is { } seconds ? $", about {Duration(seconds)} left." : ".");

    private static string Subject(JsonObject transfer) => (string?)transfer["kind"] switch
    {
        "consistent" => "tables and consistent buckets",
        "buckets" => "ordinary buckets",
        "missed_writes" => "missed writes",
        _ => "data",
    };

    private static string Size(long bytes) => bytes switch
    {
        >= 1 << 30 => $"{bytes / (double)(1 << 30):0.0} GiB",
        >= 1 << 20 => $"{bytes / (double)(1 << 20):0.0} MiB",
        _ => $"{bytes / 1024.0:0.0} KiB",
    };

    private static string Duration(long seconds) => seconds switch
    {
        >= 7200 => $"{seconds / 3600.0:0.0} h",
        >= 120 => $"{seconds / 60.0:0} min",
        _ => $"{seconds} s",
    };
}
