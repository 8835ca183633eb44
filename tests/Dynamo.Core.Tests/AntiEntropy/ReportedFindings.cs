using Dynamo.Testing;

namespace Dynamo.Core.Tests;

internal static class ReportedFindings
{
    /// <summary>Returns the latest findings of one of a node's components.</summary>
    public static IEnumerable<HealthFinding> Findings(this VirtualCluster cluster, NodeId node, string component) =>
        cluster.Observations.Where(seen => seen.Node == node).Select(static seen => seen.Observation)
            .OfType<Observation.HealthReported>().Last(report => report.Component == component).Findings;
}
