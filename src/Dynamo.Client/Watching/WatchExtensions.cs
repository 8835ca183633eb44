using System.Runtime.CompilerServices;
using System.Text.Unicode;

namespace Dynamo.Client;

/// <summary>Watches that read each changed key from a majority of its owners, retrying until that succeeds.</summary>
/// <remarks>
/// Keys are read one at a time, so the last value that is delivered for a key is its current one. Keys that are not
/// valid UTF-8 are skipped, because <see cref="IDynamoClient"/> cannot read them.
/// </remarks>
public static class WatchExtensions
{
    private const int MinRetryDelayMs = 25, MaxRetryDelayMs = 1_000;
    private static readonly ReadOptions Majority = new() { R = QuorumLevel.Majority, PR = QuorumLevel.Majority };

    /// <summary>Streams the objects that change in a bucket, until it is cancelled.</summary>
    /// <remarks>See <see cref="IDynamoClient.WatchAsync"/> for the events, the parameters and the exceptions.</remarks>
    /// <exception cref="FormatException">A stored value cannot be deserialized as this type.</exception>
    public static IAsyncEnumerable<WatchedValue<T>> WatchValuesAsync<T>(
        this IDynamoClient client, string bucket, string? prefix = null, string? cursor = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return ReadEach<T>(
            client, client.WatchAsync(bucket, prefix, cursor, cancellationToken), Read, cancellationToken);

        async Task<WatchedValue<T>> Read(WatchEvent change, CancellationToken token)
        {
            var entry = await client.ReadEntryAsync<T>(bucket, change.Key, Majority, token).ConfigureAwait(false);
            return new(change.Kind, change.Key, entry.Value, change.Cursor) { Exists = entry.Exists };
        }
    }

    /// <summary>Streams the values that change in a bucket, reading them with a function, as CRDTs require.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket, whose <c>watch</c> property must be true.</param>
    /// <param name="read">
    /// Reads a key with the given options. It is retried after a <see cref="DynamoException.IsTransient"/> failure, and
    /// any other exception ends the stream.
    /// </param>
    /// <param name="prefix">The prefix of the keys to report, or null for all keys.</param>
    /// <param name="cursor">The cursor to resume from, or null to start now.</param>
    /// <param name="cancellationToken">Ends the stream with an <see cref="OperationCanceledException"/>.</param>
    public static IAsyncEnumerable<WatchedValue<T>> WatchWithAsync<T>(
        this IDynamoClient client, string bucket, Func<string, ReadOptions, CancellationToken, Task<T>> read,
        string? prefix = null, string? cursor = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(read);
        return ReadEach<T>(
            client, client.WatchAsync(bucket, prefix, cursor, cancellationToken), Read, cancellationToken);

        async Task<WatchedValue<T>> Read(WatchEvent change, CancellationToken token) =>
            new(change.Kind, change.Key, await read(change.Key, Majority, token).ConfigureAwait(false), change.Cursor);
    }

    private static async IAsyncEnumerable<WatchedValue<T>> ReadEach<T>(
        IDynamoClient client, IAsyncEnumerable<WatchEvent> changes,
        Func<WatchEvent, CancellationToken, Task<WatchedValue<T>>> read,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var time = (client as DynamoClient)?.Time ?? TimeProvider.System;
        await foreach (var change in changes.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (change.Kind != WatchEventKind.Changed)
                yield return new WatchedValue<T>(change.Kind, "", default, change.Cursor) { Exists = false };
            else if (Utf8.IsValid(change.KeyBytes.Span))
                yield return await Retry(() => read(change, cancellationToken), time, cancellationToken)
                    .ConfigureAwait(false);
        }
    }

    private static async Task<T> Retry<T>(Func<Task<T>> read, TimeProvider time, CancellationToken cancellationToken)
    {
        for (var delay = MinRetryDelayMs; ; delay = Math.Min(2 * delay, MaxRetryDelayMs))
        {
            try
            {
                return await read().ConfigureAwait(false);
            }
            catch (DynamoException failure) when (failure.IsTransient)
            {
                ObjectDisposedException.ThrowIf(
                    ReferenceEquals(failure.Outcome, RequestRouter.Stopped), typeof(DynamoClient));
            }

            await Task.Delay(TimeSpan.FromMilliseconds(delay), time, cancellationToken).ConfigureAwait(false);
        }
    }
}
