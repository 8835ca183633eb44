using System.Text.Json.Nodes;

namespace Dynamo.Cli.Diagnosis;

/// <summary>Describes the violated invariants in the nodes' <c>/admin/node</c> responses.</summary>
internal static class InvariantNotes
{
    /// <summary>Returns an action for each node that has quarantined keys.</summary>
    public static IEnumerable<string> Actions(IEnumerable<JsonNode?> reports) => reports.OfType<JsonObject>()
        .Where(static report => report["invariant_violations"] is not null)
        .Select(static report => $"{report["name"]} has violated a consensus invariant, and has stopped voting on the "
            + "keys concerned. Save its log (event invariant_violated), report the bug, and restart the node.");
}
