using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The state that the client's actor publishes to other threads.</summary>
internal sealed class ClientStatus
{
    private volatile int _clusterSwitches;

    /// <summary>The number of switches to and from the fallback cluster.</summary>
    public int ClusterSwitches => _clusterSwitches;

    /// <summary>The members that were unreachable for the node that sent the ring last.</summary>
    /// <remarks>The client's own connections would mislead: behind a load balancer it reaches only one node.</remarks>
    public IReadOnlyList<NodeId> UnreachableMembers
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = [];

    /// <summary>Whether any node of the primary cluster is healthy.</summary>
    public bool IsAvailable
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc cref="RequestRouter.ContactErrors"/>
    public string ContactErrors
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = "";

    /// <inheritdoc cref="DynamoClient.IsUsingFallback"/>
    public bool IsUsingFallback
    {
        get => _clusterSwitches % 2 == 1;
        set
        {
            if (value != IsUsingFallback) Interlocked.Increment(ref _clusterSwitches);
        }
    }
}
