namespace Dynamo.Client;

/// <content>Watches.</content>
public sealed partial class DynamoClient
{
    private readonly SharedPolls _sharedPolls = new();

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchEvent> WatchAsync(
        string bucket, string? prefix = null, string? cursor = null, CancellationToken cancellationToken = default) =>
        WatchStream.ReadAsync(
            () => WatchPoller.Of(Actor, _asyncRequests, _sharedPolls, _status, _log).Poll,
            bucket, prefix, cursor, Time, cancellationToken);
}
