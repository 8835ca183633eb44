using System.Text.Json.Nodes;
using Dynamo.Cli.Copy;
using Dynamo.Core;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the background tasks in the response of <c>/admin/tables</c>.</summary>
internal static class TaskNotes
{
    public static string Line(JsonNode task) => $"{Name(task)}: {string.Join(", ", Describe(task))}";

    private static IEnumerable<string> Describe(JsonNode task)
    {
        if ((double?)task["progress"] is { } progress) yield return $"{Math.Floor(100 * progress)}% done";
        yield return CopyReport.Count((long?)task["items"] ?? 0, "item");
        if ((double?)task["items_per_second"] is { } rate) yield return $"{rate:N0} items/s";
        if (task["estimated_end"] is { } end) yield return $"ends at about {Time(end)}";
        if (task["last_error"] is not null) yield return $"last error: {Error(task)}";
    }

    private static string Name(JsonNode task) => $"{task["kind"]} of {task["table"]}";

    // An error can quote an item's key.
    private static string Error(JsonNode task) => TerminalText.Escape($"{task["last_error"]}");

    private static string Time(JsonNode time) => $"{((DateTimeOffset)time).UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC";
}
