using System.Runtime.CompilerServices;
using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Typed calls, which read and write objects and throw <see cref="DynamoException"/> on failure.</content>
/// <remarks>
/// Typed calls try the bucket's quorum first, and fall back to a single replica if it cannot be met. Set R and W in the
/// options to fail instead. Requests that are rejected as overloaded are retried with backoff until the timeout.
/// </remarks>
public sealed partial class DynamoClient
{
    /// <summary>Reads an object. Returns <c>default</c> (null for reference types) if the key is not found.</summary>
    /// <remarks>
    /// Siblings are merged by the bucket's merge function (<see cref="Merging"/>). Without one, the most recently
    /// written sibling is returned, and the others remain stored.
    /// </remarks>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Cancels the wait for the result.</param>
    /// <exception cref="DynamoException">The read failed.</exception>
    /// <exception cref="FormatException">The stored value cannot be deserialized as this type.</exception>
    public async Task<T?> Read<T>(string bucket, string key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        await Read<T>(Key.Of(bucket, key), options, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc cref="Read{T}(string,string,GetOptions,CancellationToken)"/>
    public Task<T?> Read<T>(string bucket, string key, CancellationToken cancellationToken) => Read<T>(bucket, key, null, cancellationToken);

    /// <inheritdoc cref="Read{T}(string,string,GetOptions,CancellationToken)"/>
    public Task<T?> Read<T>(Key key, CancellationToken cancellationToken = default) => Read<T>(key, null, cancellationToken);

    /// <summary>Writes an object, replacing the key's current value.</summary>
    /// <remarks>It reads the key first to obtain the causal context. A concurrent write becomes a sibling.</remarks>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="item">The object.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Cancels the wait. The write may still take effect.</param>
    /// <exception cref="DynamoException">The write failed.</exception>
    public async Task Write<T>(string bucket, string key, T item, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        await Write<T>(Key.Of(bucket, key), item, options, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc cref="Write{T}(string,string,T,PutOptions,CancellationToken)"/>
    public Task Write<T>(string bucket, string key, T item, CancellationToken cancellationToken) => Write(bucket, key, item, null, cancellationToken);

    /// <summary>Reads, modifies and writes an object, merging concurrent updates instead of losing them.</summary>
    /// <remarks>
    /// Siblings are merged before the change, and again afterwards if other clients wrote concurrently, so the bucket
    /// needs a merge function (<see cref="Merging.Merge{T}(DynamoClientOptions,string,Func{T,T,T})"/>). With
    /// <c>KeepLatest</c>, or in a last-write-wins bucket, concurrent updates can be lost.
    /// <code>
    /// await client.Update&lt;Cart&gt;("carts", "alice", cart => (cart ?? Cart.Empty).Add("milk"));
    /// </code>
    /// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.4.
    /// </remarks>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="change">
    /// A function from the current object (<c>default</c> if there is none) to the new one, or to null to delete the
    /// key. It may be called more than once under contention, so it must have no side effects.
    /// </param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Cancels the wait. The update may still take effect.</param>
    /// <returns>The stored object, including any concurrent changes that were merged into it.</returns>
    /// <exception cref="DynamoException">The read or the write failed.</exception>
    /// <exception cref="InvalidOperationException">The bucket has no merge function.</exception>
    public async Task<T?> Update<T>(
        string bucket, string key, Func<T?, T?> change, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        await Update<T>(Key.Of(bucket, key), change, options, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc cref="Update{T}(string,string,Func{T,T},PutOptions,CancellationToken)"/>
    public Task<T?> Update<T>(string bucket, string key, Func<T?, T?> change, CancellationToken cancellationToken) =>
        Update(bucket, key, change, null, cancellationToken);

    // The same calls for raw values, on which the typed calls are built.

    // Concurrent writers merge too, so fewer rounds usually suffice. The next writer merges any remaining siblings.
    private const int MaxMerges = 8;

    // Above this many siblings, other writers are merging them too, so it pays to back off and read again.
    private const int ContendedSiblingCount = 4;

    /// <summary>The default timeout of a call; see <see cref="DynamoClientOptions.Timeout"/>.</summary>
    public TimeSpan Timeout { get; }

    private protected override TimeSpan DefaultTimeout => Timeout;

    /// <summary>Reads a value, resolving its siblings. Returns null if the key is not found.</summary>
    /// <inheritdoc cref="Read{T}(string,string,GetOptions,CancellationToken)"/>
    public async Task<Value?> Read(Key key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ValueOf(await ReadOrThrow(key, options ?? GetOptions.None, new Call(options?.Timeout ?? Timeout), cancellationToken).ConfigureAwait(false));

    /// <summary>Writes a value, replacing the key's current value.</summary>
    /// <inheritdoc cref="Write{T}(string,string,T,PutOptions,CancellationToken)"/>
    public Task Write(Key key, Value value, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        return Replace(key, WithIndexTerms(key, value), options, cancellationToken);
    }

    /// <summary>
    /// Reads, modifies and writes a value, merging concurrent updates instead of losing them. If the function returns
    /// the instance that it was given, nothing is written, unless there are siblings to replace.
    /// </summary>
    /// <inheritdoc cref="Update{T}(string,string,Func{T,T},PutOptions,CancellationToken)"/>
    public Task<Value?> Update(Key key, Func<Value?, Value?> change, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Update(key, change, _ => options, options?.Timeout ?? Timeout, cancellationToken);

    /// <summary>Reads, modifies and writes a value, with options that depend on it, such as its TTL.</summary>
    /// <param name="key">The key.</param>
    /// <param name="change">A function from the current value to the new one. Null means no value.</param>
    /// <param name="optionsOf">Returns the options for writing a changed or merged value (null for a delete).</param>
    /// <param name="cancellationToken">Cancels the wait. The update may still take effect.</param>
    public Task<Value?> Update(
        Key key, Func<Value?, Value?> change, Func<Value?, PutOptions?> optionsOf, CancellationToken cancellationToken = default) =>
        Update(key, change, optionsOf, Timeout, cancellationToken);

    /// <summary>Reads, modifies and writes a value within a timeout, with options that depend on the value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="change">A function from the current value to the new one. Null means no value.</param>
    /// <param name="optionsOf">Returns the options for writing a changed or merged value (null for a delete).</param>
    /// <param name="timeout">The time limit for the whole update, 1 ms..1 h.</param>
    /// <param name="cancellationToken">Cancels the wait. The update may still take effect.</param>
    public async Task<Value?> Update(
        Key key, Func<Value?, Value?> change, Func<Value?, PutOptions?> optionsOf, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        return await Change(key, Changed, optionsOf, timeout, cancellationToken).ConfigureAwait(false);

        Value? Changed(Value? found)
        {
            var changed = change(found);
            return changed is null || ReferenceEquals(changed, found) ? changed : WithIndexTerms(key, changed);
        }
    }

    // The value that `change` returns must already contain its index terms.
    private async Task<Value?> Change(
        Key key, Func<Value?, Value?> change, Func<Value?, PutOptions?> optionsOf, TimeSpan timeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(optionsOf);
        ArgumentNullException.ThrowIfNull(key);
        // Fail on the first update, instead of on the first conflict in production.
        if (!_resolvers.TryGetValue(key.Bucket, out var resolver))
            throw new InvalidOperationException(
                $"Update needs a merge function for {TypedBucket.Show(key.Bucket)}. Add one to the client's options with "
                + $".Merge<T>({BucketArguments(key.Bucket)}, (a, b) => …), or store the objects as maps, which merge automatically.");
        if (Merging.KeepsLatest(resolver) && _bucketsWarnedAbout.TryAdd(key.Bucket, true))
            _log.Warning(
                "{0}", $"Update in {TypedBucket.Show(key.Bucket)} may lose changes: KeepLatest keeps only one of several concurrent updates. "
                + $"Use .Merge<T>({BucketArguments(key.Bucket)}, (a, b) => …) in the client's options instead, or store the objects as maps.");
        var call = new Call(timeout);
        using var updateLock = await _updateLocks.Acquire(key, call.Remaining / 2, cancellationToken).ConfigureAwait(false);
        var (value, written) = await Replace(key, change, OptionsWithReturnBody, call, cancellationToken)
            .ConfigureAwait(false);
        // The change is now stored. If merging fails, the siblings remain for the next writer to merge.
        for (var i = 0; i < MaxMerges && written is { IsSuccess: true, Siblings.Length: > 1 } && call.HasTime; i++)
        {
            var (siblings, context) = (written.Siblings, written.Context);
            value = WithIndexTerms(key, resolver(key, siblings));
            if (siblings.Length > ContendedSiblingCount && await call.BackOff(cancellationToken).ConfigureAwait(false))
            {
                var read = await Get(key, cancellationToken, new GetOptions { Timeout = call.Remaining }).ConfigureAwait(false);
                if (!read.IsSuccess || read.Siblings.IsEmpty) break;
                value = ValueOf(read)!;
                if (read.Siblings.Length == 1) break;
                value = WithIndexTerms(key, value);
                (siblings, context) = (read.Siblings, read.Context);
            }

            if (siblings.All(sibling => value.Equals(sibling.Value))) break;
            written = await Put(key, value, context, OptionsWithReturnBody(value) with { Timeout = call.Remaining }).ConfigureAwait(false);
        }

        return value;

        PutOptions OptionsWithReturnBody(Value? toWrite) =>
            (optionsOf(toWrite) ?? PutOptions.None) with { ReturnBody = toWrite is not null };
    }

    // Formats a bucket as C# arguments, for the sample code in error messages.
    private static string BucketArguments(string bucket) =>
        TypedBucket.IsTyped(bucket) ? $"\"{TypedBucket.TypeOf(bucket)}\", \"{TypedBucket.BucketOf(bucket)}\"" : $"\"{bucket}\"";

    private static Value? ValueOf(ReadAnswer read) => read.Siblings.IsEmpty ? null : read.Merged ?? Merging.Latest(read.Siblings);

    private Task<(Value? Value, WriteAnswer? Written)> Replace(Key key, Value value, PutOptions? options, CancellationToken cancellationToken) =>
        Replace(key, _ => value, _ => options ?? PutOptions.None, new Call(options?.Timeout ?? Timeout), cancellationToken);

    // Reads the key and writes the changed value, or deletes it for null. Written is null if no write was needed.
    private async Task<(Value? Value, WriteAnswer? Written)> Replace(
        Key key, Func<Value?, Value?> change, Func<Value?, PutOptions> optionsOf, Call call, CancellationToken cancellationToken)
    {
        var read = await ReadOrThrow(key, GetOptions.None, call, cancellationToken).ConfigureAwait(false);
        while (true)
        {
            var found = ValueOf(read);
            var value = change(found);
            var isUnchanged = value is null ? read.Siblings.IsEmpty : ReferenceEquals(value, found) && read.Siblings.Length == 1;
            if (isUnchanged) return (value, null);
            // The value is unchanged, but is written anyway to replace the siblings that it was merged from.
            if (value is not null && ReferenceEquals(value, found)) value = WithIndexTerms(key, value);
            var written = await Store(key, value, read.Context, optionsOf(value), call, cancellationToken).ConfigureAwait(false);
            if (written.IsSuccess) return (value, written);
            // TooLarge may mean that concurrent writes have reached the sibling limit. A fresh context replaces them.
            var before = read;
            if (written.Outcome is not TooLarge || !await call.BackOff(cancellationToken).ConfigureAwait(false))
                throw new DynamoException(key, written.Outcome);
            read = await ReadOrThrow(key, GetOptions.None, call, cancellationToken).ConfigureAwait(false);
            if (read.Siblings.Select(static s => s.Dot).SequenceEqual(before.Siblings.Select(static s => s.Dot)))
                throw new DynamoException(key, written.Outcome);
        }
    }

    private async Task<ReadAnswer> ReadOrThrow(
        Key key, GetOptions options, Call call, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        var outcome = await call.Read(
            options, attemptOptions => Send("get", key, new AsyncRequest(new GetRequest(key, attemptOptions)), cancellationToken), cancellationToken).ConfigureAwait(false);
        return outcome.IsSuccess ? new ReadAnswer(key, outcome, MergeSiblings(key, outcome)) : throw new DynamoException(key, outcome);
    }

    // A null value deletes the key.
    private async Task<WriteAnswer> Store(
        Key key, Value? value, ReadOnlyMemory<byte> context, PutOptions options, Call call, CancellationToken cancellationToken)
    {
        // If a retried write had taken effect after all, the result is two identical siblings, which merge cleanly.
        return new WriteAnswer(key, await call.Write(
            options,
            attemptOptions => value is null
                ? Send("delete", key, new AsyncRequest(new DeleteRequest(key, context, attemptOptions with { Ttl = null }, GetOptions.None)), cancellationToken)
                : Send("put", key, new AsyncRequest(new PutRequest(key, context, value, attemptOptions)), cancellationToken),
            static outcome => outcome is Unavailable { Kind: QuorumKind.W or QuorumKind.DW } or TimedOut { Kind: QuorumKind.W or QuorumKind.DW },
            cancellationToken).ConfigureAwait(false));
    }

    private Value? MergeSiblings(Key key, Outcome outcome) =>
        outcome is Found { Siblings.Length: > 1 } found && _resolvers.TryGetValue(key.Bucket, out var resolver) ? resolver(key, found.Siblings) : null;

    // Overloads that take a Key, which can also name a bucket type: Key.Of(type, bucket, key).

    /// <summary>Reads an object. Returns <c>default</c> (null for reference types) if the key is not found.</summary>
    /// <inheritdoc cref="Read{T}(string,string,GetOptions,CancellationToken)"/>
    public async Task<T?> Read<T>(Key key, GetOptions? options, CancellationToken cancellationToken = default)
    {
        var value = await Read(key, options, cancellationToken).ConfigureAwait(false);
        return value is null ? default : _format.Read<T>(key, value);
    }

    /// <summary>Writes an object, replacing the key's current value.</summary>
    /// <inheritdoc cref="Write{T}(string,string,T,PutOptions,CancellationToken)"/>
    public async Task Write<T>(Key key, T item, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(item);
        await Replace(key, ToValue(key, item), options, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Reads, modifies and writes an object, merging concurrent updates instead of losing them.</summary>
    /// <inheritdoc cref="Update{T}(string,string,Func{T,T},PutOptions,CancellationToken)"/>
    public async Task<T?> Update<T>(Key key, Func<T?, T?> change, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        var stored = await Change(
            key,
            value => change(value is null ? default : _format.Read<T>(key, value)) is { } changed ? ToValue(key, changed) : null,
            _ => options,
            options?.Timeout ?? Timeout,
            cancellationToken).ConfigureAwait(false);
        return stored is null ? default : _format.Read<T>(key, stored);
    }

    /// <summary>Writes bytes to a key, replacing the versions that the causal context covers.</summary>
    /// <inheritdoc cref="Put(string,string,ReadOnlyMemory{byte},ReadOnlyMemory{byte},PutOptions)"/>
    [OverloadResolutionPriority(-1)]
    public Task<WriteAnswer> Put(Key key, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Put(key, new Value { Body = body }, context, options);

    // The members on which DataTypeStore builds its CRDT methods.

    private protected override IValueFormat Format => _format;

    private protected override Task<Outcome> Execute(ClientRequest request, CancellationToken cancellationToken) =>
        request switch
        {
            GetRequest get => Send("get", get.Key, new AsyncRequest(get), cancellationToken),
            PutRequest put => Send("update", put.Key, new AsyncRequest(put), cancellationToken),
            IncrementRequest add => Send("increment", add.Key, new AsyncRequest(add), cancellationToken),
            FindRequest find => Send("find", RequestRouter.KeyOf(find.Range.Bucket), new AsyncRequest(find), cancellationToken),
            _ => throw new System.Diagnostics.UnreachableException(),
        };
}
