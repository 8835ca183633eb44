using System.Text.Json.Nodes;
using Dynamo.Telemetry;
using static Dynamo.Core.HealthSeverity;
using static Dynamo.Http.HealthJson;

namespace Dynamo.Http;

/// <summary>The health checks of tables and their jobs, which are functions of <c>/admin/tables</c>.</summary>
/// <inheritdoc cref="NodeChecks" path="/remarks"/>
internal static class TableHealth
{
    private const double MaxLagSeconds = 60;

    public static IEnumerable<HealthFinding> Of(TableListing listing) =>
        listing.Error is { } error ? [Unreadable(error)] : Of(TablesEndpoint.Describe(listing, view: null));

    /// <inheritdoc cref="NodeChecks.Of"/>
    public static IEnumerable<HealthFinding> Of(JsonObject listing) =>
        Read(listing) ?? [.. Replicas(listing), .. Jobs(listing), .. TriggerHealth.Of(listing)];

    public static HealthFinding Unreadable(string error) => new(
        Unknown, "tables", "", $"Tables, their tasks and their backups cannot be checked: {error}", "");

    // A problem often concerns all tables.
    private static IEnumerable<HealthFinding> Replicas(JsonObject listing) =>
        from table in Each(listing["tables"])
        let local = table["replication"]
        from problem in Each(local?["peers"]).Select(ProblemOf).Prepend((Check: "replica", Cause: Text(local?["error"])))
            .Distinct()
        where problem.Cause is not null
        group $"{table["name"]}" by problem into names
        let others = names.Count() - 1
        select new HealthFinding(
            Warning, names.Key.Check, others > 0 ? "" : names.First(),
            $"Global table {names.First()}{(others > 0 ? $" and {others} more" : "")}: {Sentence(names.Key.Cause)}",
            "See 'dynamo replica'.");

    private static IEnumerable<HealthFinding> Jobs(JsonObject listing)
    {
        var offsite = listing["offsite"];
        var image = Text(offsite?["image_problem"]);
        if (Text(offsite?["problem"]) is { } problem && problem != image)
            yield return new(offsite?["error"] is null ? Warning : Error, "offsite", "", Sentence(problem), "");
        if (image is not null) yield return new(Warning, "offsite_image", "", image, "");
        if (Text(offsite?["verification_problem"]) is { } unverified)
            yield return new(Warning, "offsite_unverified", "", unverified, "See 'dynamo offsite'.");
        foreach (var task in Each(listing["tasks"]))
        {
            if (Text(task["kind"]) == "unknown") yield return Unreadable(Sentence(Text(task["last_error"])));
            if (Time(task["failing_since"]) is not { } since || IsReported(task, listing)) continue;
            yield return new(
                Warning, "task_failing", $"{task["table"]}",
                $"The {task["kind"]} task of {task["table"]} has been failing since {since:yyyy-MM-dd HH:mm:ss} UTC: "
                    + Sentence(Text(task["last_error"])),
                "Fix the cause; see docs/operations/table-status.md.");
        }

        foreach (var backup in Each(listing["damaged_backups"]))
            yield return new(
                Error, "backup_damaged", $"{backup["table"]}",
                $"The backup {backup["name"]} of {backup["table"]} is damaged: {backup["damage"]}.",
                $"Take a new one, salvage what you need, and delete {backup["arn"]}; "
                    + "see docs/operations/table-backups.md.");
    }

    // Off-site backups and global tables report the errors of their jobs themselves.
    private static bool IsReported(JsonNode task, JsonObject listing) => Text(task["kind"]) switch
    {
        "offsite-changes" or "offsite-bases" or "offsite-verification" => Text(task["last_error"]) is { } error
            && Text(listing["offsite"]?["error"])?.Contains(error, StringComparison.Ordinal) == true,
        "replication" => Each(listing["tables"]).Where(table => Text(table["name"]) == Text(task["table"]))
            .Select(static table => table["replication"]).Any(static local =>
                local?["error"] is not null || Each(local?["peers"]).Any(static peer => peer["error"] is not null)),
        _ => false,
    };

    private static (string Check, string? Cause) ProblemOf(JsonNode peer) =>
        Text(peer["error"]) is { } error ? ("replica", error)
        : ("replica_lag", (double?)peer["lag_seconds"] > MaxLagSeconds && peer["copy_progress"] is null
            ? $"{peer["region"]} is more than {MaxLagSeconds} s behind"
            : null);

    // An error can quote an item's key.
    private static string Sentence(string? error) => $"{TerminalText.Escape(error ?? "").TrimEnd('.')}.";
}
