namespace Dynamo.Client;

public partial interface IDynamoClient
{
    /// <summary>Streams the keys that change in a bucket, until it is cancelled.</summary>
    /// <remarks>
    /// Each change is reported at least once, without its value. Read the key with <see cref="ReadOptions.PR"/> set to
    /// <see cref="QuorumLevel.Majority"/>, as <see cref="WatchExtensions"/> does. Load your state after
    /// <see cref="WatchEventKind.Started"/>, and again after each <see cref="WatchEventKind.Reset"/>.
    /// <para>The stream reconnects automatically, and waits for as long as the cluster is unavailable. A switch to or
    /// from the fallback cluster causes a reset.</para>
    /// </remarks>
    /// <param name="bucket">The bucket, whose <c>watch</c> property must be true.</param>
    /// <param name="prefix">The prefix of the keys to report, or null for all keys.</param>
    /// <param name="cursor">The <see cref="WatchEvent.Cursor"/> to resume from, or null to start now.</param>
    /// <param name="cancellationToken">Ends the stream with an <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="DynamoException">The bucket cannot be watched, or the cursor is invalid.</exception>
    /// <exception cref="ObjectDisposedException">The client has stopped.</exception>
    IAsyncEnumerable<WatchEvent> WatchAsync(
        string bucket, string? prefix = null, string? cursor = null, CancellationToken cancellationToken = default);
}
