namespace Dynamo.Chaos;

/// <summary>Clients that send requests until they are stopped.</summary>
internal abstract class ClientGroup : IDisposable
{
    private readonly CancellationTokenSource _stop = new();

    protected List<Task> Running { get; } = [];

    protected CancellationToken Stopping => _stop.Token;

    /// <summary>Stops the clients and waits for requests in flight.</summary>
    public virtual async Task Stop()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(Running);
    }

    // The source is not disposed, because a client that is still running reads its token.
    public virtual void Dispose() => _stop.Cancel();
}
