using Dynamo.Core;

namespace Dynamo.Testing;

public sealed partial class VirtualCluster
{
    /// <summary>Returns a result to report instead of storing a node's write, or null to store it.</summary>
    public Func<NodeId, IReadOnlyList<StoreChange>, WriteResult?> InterceptWrite { get; set; } = static (_, _) => null;

    private void Enqueue(NodeId node, IReadOnlyList<StoreChange> changes, Action<WriteResult> done)
    {
        if (InterceptWrite(node, changes) is { } result) done(result);
        else Store(node).Enqueue(changes, done);
    }
}
