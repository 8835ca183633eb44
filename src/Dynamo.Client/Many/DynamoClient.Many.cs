using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Multi-key calls.</content>
/// <remarks>
/// In a multi-key call, each key has its own result. Concurrency adapts to the cluster's load, and a request that is
/// rejected as overloaded is retried until its timeout.
/// <code>
/// await foreach (var cart in client.ReadMany&lt;Cart&gt;("carts", names)) Console.WriteLine(cart.Value);
/// var failed = (await client.WriteMany("carts", carts)).Where(write => !write.IsSuccess);
/// </code>
/// </remarks>
public sealed partial class DynamoClient
{
    /// <summary>Reads many objects from a bucket concurrently. Each key succeeds or fails separately.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="keys">The keys, 1..4096 bytes each.</param>
    /// <param name="options">Overrides of the bucket's properties, applied to each key.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Results to await as a list in input order, or to enumerate as they arrive.</returns>
    public Answers<ReadItem<T>> ReadMany<T>(
        string bucket, IEnumerable<string> keys, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadMany<T>(keys.Select(key => Key.Of(bucket, key)), options, cancellationToken);

    /// <inheritdoc cref="ReadMany{T}(string,IEnumerable{string},GetOptions,CancellationToken)"/>
    /// <summary>Reads many objects concurrently. Each key succeeds or fails separately.</summary>
    public Answers<ReadItem<T>> ReadMany<T>(
        IEnumerable<Key> keys, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return ExecuteMany(keys, ExecuteOne, static item => IsRejection(item.Error), options?.Timeout, cancellationToken);

        async Task<ReadItem<T>> ExecuteOne(Key key, CancellationToken cancel)
        {
            try
            {
                var read = await ReadOrThrow(key, options ?? GetOptions.None, CallWithoutRetries(options?.Timeout), cancel).ConfigureAwait(false);
                return new ReadItem<T>(key, ValueOf(read) is { } value ? _format.Read<T>(key, value) : default);
            }
            catch (Exception fault) when (fault is DynamoException or FormatException)
            {
                return new ReadItem<T>(key, default, fault);
            }
        }
    }

    /// <summary>Writes many objects to a bucket concurrently, each replacing its key's current value.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="items">The objects by key, such as a dictionary.</param>
    /// <param name="options">Overrides of the bucket's properties, applied to each key.</param>
    /// <param name="cancellationToken">Cancels the call. Writes already sent may still take effect.</param>
    /// <returns>Results to await as a list in input order, or to enumerate as they arrive.</returns>
    public Answers<WriteAnswer> WriteMany<T>(
        string bucket, IEnumerable<KeyValuePair<string, T>> items, PutOptions? options = null,
        CancellationToken cancellationToken = default) =>
        WriteMany(items.Select(item => KeyValuePair.Create(Key.Of(bucket, item.Key), item.Value)), options, cancellationToken);

    /// <inheritdoc cref="WriteMany{T}(string,IEnumerable{KeyValuePair{string,T}},PutOptions,CancellationToken)"/>
    /// <summary>Writes many objects concurrently, each replacing its key's current value.</summary>
    public Answers<WriteAnswer> WriteMany<T>(
        IEnumerable<KeyValuePair<Key, T>> items, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(items);
        return ExecuteMany(items, ExecuteOne, static result => result.Outcome is Overloaded, options?.Timeout, cancellationToken);

        async Task<WriteAnswer> ExecuteOne(KeyValuePair<Key, T> item, CancellationToken cancel)
        {
            ArgumentNullException.ThrowIfNull(item.Value, nameof(items));
            var value = ToValue(item.Key, item.Value);
            try
            {
                var (_, written) = await Replace(item.Key, _ => value, _ => options ?? PutOptions.None, CallWithoutRetries(options?.Timeout), cancel)
                    .ConfigureAwait(false);
                return written!;
            }
            catch (DynamoException fault)
            {
                return new WriteAnswer(item.Key, fault.Outcome);
            }
        }
    }

    /// <summary>Reads the values and causal contexts of many keys in a bucket concurrently.</summary>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="keys">The keys, 1..4096 bytes each.</param>
    /// <param name="options">Overrides of the bucket's properties, applied to each key.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Results to await as a list in input order, or to enumerate as they arrive.</returns>
    public Answers<ReadAnswer> GetMany(
        string bucket, IEnumerable<string> keys, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        GetMany(keys.Select(key => Key.Of(bucket, key)), options, cancellationToken);

    /// <inheritdoc cref="GetMany(string,IEnumerable{string},GetOptions,CancellationToken)"/>
    /// <summary>Reads the values and causal contexts of many keys concurrently.</summary>
    public Answers<ReadAnswer> GetMany(
        IEnumerable<Key> keys, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return ExecuteMany(
            keys, (key, cancel) => Get(key, cancel, options), static result => result.Outcome is Overloaded, options?.Timeout,
            cancellationToken);
    }

    /// <summary>Executes many puts concurrently, each with its own context and options.</summary>
    /// <param name="puts">The puts.</param>
    /// <param name="cancellationToken">Cancels the call. Writes already sent may still take effect.</param>
    /// <returns>Results to await as a list in input order, or to enumerate as they arrive.</returns>
    public Answers<WriteAnswer> PutMany(IEnumerable<Put> puts, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(puts);
        return ExecuteMany(
            puts, (put, cancel) => Put(put.Key, put.Value, put.Context, cancel, put.Options),
            static result => result.Outcome is Overloaded, null, cancellationToken);
    }

    // The concurrency window must see every overload rejection, so the individual calls do not retry.
    private Call CallWithoutRetries(TimeSpan? timeout) => new(timeout ?? Timeout) { RetriesOnOverload = false };

    private static bool IsRejection(Exception? error) => error is DynamoException { Outcome: Overloaded };

    private Answers<TResult> ExecuteMany<TItem, TResult>(
        IEnumerable<TItem> items, Func<TItem, CancellationToken, Task<TResult>> execute, Func<TResult, bool> isRejection,
        TimeSpan? timeout, CancellationToken cancellationToken) =>
        new(
            new MultiKeyExecutor<TItem, TResult>(items, execute, isRejection, timeout ?? Timeout).Execute, cancellationToken);
}
