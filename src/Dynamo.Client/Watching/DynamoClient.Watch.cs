using System.Runtime.CompilerServices;

namespace Dynamo.Client;

/// <content>Watches.</content>
public sealed partial class DynamoClient
{
    /// <inheritdoc/>
    public async IAsyncEnumerable<WatchEvent> WatchAsync(
        string bucket, string? prefix = null, string? cursor = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var poller = WatchPoller.Of(Actor, _asyncRequests, _status, _log);
        var changes = WatchStream.ReadAsync(poller.Poll, bucket, prefix, cursor, cancellationToken);
        await foreach (var change in changes.ConfigureAwait(false))
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return change;
        }
    }
}
