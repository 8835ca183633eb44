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

    // Nodes older than 0.5.0 report no transactions.
    private static long CountOf(JsonNode? report, string name) =>
        ((report as JsonObject)?["transactions"] as JsonObject)?[name] is JsonValue value
            && value.TryGetValue(out long count)
            ? count
            : 0;
}
