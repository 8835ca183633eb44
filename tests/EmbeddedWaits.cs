using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Testing;

namespace Dynamo.Tests;

internal static class EmbeddedWaits
{
    /// <summary>Waits until the running nodes agree on the level, and every owner has applied all writes.</summary>
    public static Task WhenReplicated(this EmbeddedCluster cluster) => Eventually(
        "every owner has every write",
        () => Replication.IsComplete(cluster.Nodes.Select(static member => ((EmbeddedNodePort)member.Port).Node)
            .OfType<EmbeddedNode>().Select(static node => (node.View, (INodeStore)node.Store))));

    /// <summary>Waits until every running node has detected that a node is down.</summary>
    public static Task WhenUnreachable(this EmbeddedCluster cluster, string node) => Eventually(
        $"{node} is unreachable", () => !cluster.Nodes.Any(other => other.CanReach(new NodeId(node))));
}
