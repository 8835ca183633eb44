namespace Dynamo.Client;

/// <summary>The state that the client's actor publishes to other threads.</summary>
internal sealed class ClientStatus
{
    private volatile int _clusterSwitches;

    /// <summary>The number of switches to and from the fallback cluster.</summary>
    public int ClusterSwitches => _clusterSwitches;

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
