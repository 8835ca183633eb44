using System.Text.Json.Nodes;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the transactions in the nodes' <c>/admin/node</c> responses.</summary>
internal static class TransactionNotes
{
    /// <summary>Returns the nodes' totals, or null if none has coordinated a transaction since it started.</summary>
    public static string? Summary(IReadOnlyList<JsonNode?> reports)
    {
        var (open, committed, conflicts) = (Total("open"), Total("committed"), Total("conflicts"));
        return open + committed + conflicts == 0 ? null
            : $"Transactions: {open} open; {committed} committed and {conflicts} conflicts since the nodes started.";

        long Total(string name) => reports.Sum(report => CountOf(report, name));
    }

    /// <summary>Returns the action for stalled transactions, or null if there are none.</summary>
    /// <remarks>Every owner of a locked key counts its transaction, so the numbers are not added.</remarks>
    public static string? Stalled(IEnumerable<JsonNode?> reports)
    {
        var nodes = reports.Where(static report => CountOf(report, "stalled") > 0)
            .Select(static report => $"{CountOf(report, "stalled")} on {report!["name"]}").ToList();
        return nodes.Count == 0 ? null
            : $"Transactions are stalled, and their keys are locked: {string.Join(", ", nodes)}. They end "
            + "automatically once their keys and records have a majority. Start the nodes that are down.";
    }

    // Nodes older than 0.5.0 report no transactions.
    private static long CountOf(JsonNode? report, string name) =>
        ((report as JsonObject)?["transactions"] as JsonObject)?[name] is JsonValue value
            && value.TryGetValue(out long count)
            ? count
            : 0;
}
