using Dynamo.Core;

namespace Dynamo.Testing;

// The nodes' monotonic counters, which follow virtual time whatever a node's clock shows.
public sealed partial class VirtualCluster
{
    /// <summary>The rate of each node's monotonic counter, by default 1, applied at its next start.</summary>
    public Dictionary<NodeId, double> CounterRates { get; } = [];

    private Func<TimeSpan> MonotonicCounterOf(NodeId node)
    {
        var (started, rate) = (_now, CounterRates.GetValueOrDefault(node, 1));
        return () => (_now - started) * rate;
    }
}
