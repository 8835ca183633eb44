using Dynamo.Core;

namespace Dynamo.Testing;

// Nodes whose clocks differ.
public sealed partial class VirtualCluster
{
    private Instant _now = new(1_000_000_000_000_000);
    private TimeSpan _ahead;

    /// <summary>The virtual time or, while a node is executing, that node's clock.</summary>
    public Instant Now => _now + _ahead;

    /// <summary>Each node's clock offset. Set it only while the node is stopped.</summary>
    public Dictionary<NodeId, TimeSpan> Clocks { get; } = [];
}
