using System.Text.Json.Nodes;
using Dynamo.Telemetry;

namespace Dynamo.Http;

/// <summary>Collects the findings of a running node.</summary>
internal static class NodeHealth
{
    /// <summary>Returns the findings in the node's document, and those that its components have registered.</summary>
    public static IEnumerable<HealthFinding> Of(INodePort node, JsonObject document) =>
        [.. NodeChecks.Of(node.Self.Name, document), .. node.Telemetry()?.Health.Read() ?? []];

    /// <summary>Makes a node's metrics report its findings, and those of the tables as last read.</summary>
    public static void Attach(NodeTelemetry telemetry, INodePort node) => telemetry.HealthGauge.Source = async () =>
    {
        var document = await AdminEndpoints.Describe(node).ConfigureAwait(false);
        var tables = telemetry.Tables.Latest() ?? new TableListing([], "They have not been read yet.");
        return [.. Of(node, document), .. TableHealth.Of(tables)];
    };
}
