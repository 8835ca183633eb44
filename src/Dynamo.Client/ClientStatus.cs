namespace Dynamo.Client;

/// <summary>The state that the client's actor publishes to other threads.</summary>
internal sealed class ClientStatus
{
    private volatile bool _isUsingFallback;

    /// <inheritdoc cref="DynamoClient.IsUsingFallback"/>
    public bool IsUsingFallback
    {
        get => _isUsingFallback;
        set => _isUsingFallback = value;
    }
}
