using System.Runtime.CompilerServices;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Typed calls, which read and write objects and throw <see cref="DynamoException"/> on failure.</content>
/// <remarks>
/// They are hidden from IntelliSense, because the methods of <see cref="IDynamoClient"/> do the same, with the same
/// rules for quorums and retries.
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
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<T?> Read<T>(string bucket, string key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        await Read<T>(Key.Of(bucket, key), options, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc cref="Read{T}(string,string,GetOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<T?> Read<T>(string bucket, string key, CancellationToken cancellationToken) => Read<T>(bucket, key, null, cancellationToken);

    /// <inheritdoc cref="Read{T}(string,string,GetOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<T?> Read<T>(Key key, CancellationToken cancellationToken = default) => Read<T>(key, null, cancellationToken);

    /// <summary>Writes an object, replacing the key's current value.</summary>
    /// <remarks>It reads the key first to obtain the causal context. A concurrent write becomes a sibling.</remarks>
    /// <param name="bucket">The bucket, 1..255 bytes.</param>
    /// <param name="key">The key, 1..4096 bytes.</param>
    /// <param name="item">The object.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Cancels the wait. The write may still take effect.</param>
    /// <exception cref="DynamoException">The write failed.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task Write<T>(string bucket, string key, T item, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        await Write<T>(Key.Of(bucket, key), item, options, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc cref="Write{T}(string,string,T,PutOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task Write<T>(string bucket, string key, T item, CancellationToken cancellationToken) => Write(bucket, key, item, null, cancellationToken);

    /// <summary>Reads, modifies and writes an object, merging concurrent updates instead of losing them.</summary>
    /// <remarks>
    /// Siblings are merged before the change, and again afterwards if other clients wrote concurrently, so the bucket
    /// needs a merge function (<see cref="Merging.Merge{T}(DynamoClientOptions,string,Func{T,T,T})"/>). With
    /// <c>KeepLatest</c>, or in a last-write-wins bucket, concurrent updates can be lost. The object keeps its
    /// metadata, the index fields that other clients set, and an expiry time of its own unless the options have a TTL.
    /// In a consistent bucket, the call is a compare-and-set loop and needs no merge function.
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
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<T?> Update<T>(
        string bucket, string key, Func<T?, T?> change, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        await Update<T>(Key.Of(bucket, key), change, options, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc cref="Update{T}(string,string,Func{T,T},PutOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<T?> Update<T>(string bucket, string key, Func<T?, T?> change, CancellationToken cancellationToken) =>
        Update(bucket, key, change, null, cancellationToken);

    // The same calls for raw values.

    /// <summary>The default timeout of a call; see <see cref="DynamoClientOptions.Timeout"/>.</summary>
    public TimeSpan Timeout { get; }

    private protected override TimeSpan DefaultTimeout => Timeout;

    /// <summary>Reads a value, resolving its siblings. Returns null if the key is not found.</summary>
    /// <inheritdoc cref="Read{T}(string,string,GetOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<Value?> Read(Key key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ValueOf(await ReadOrThrow(
            key, options ?? GetOptions.None, new Call(options?.Timeout ?? Timeout, Time), cancellationToken)
            .ConfigureAwait(false));

    /// <summary>Writes a value, replacing the key's current value.</summary>
    /// <inheritdoc cref="Write{T}(string,string,T,PutOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task Write(Key key, Value value, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        var rules = WriteRules.Of(options);
        return Overwrite(key, WithIndexTerms(key, value), rules, CallFor(rules), cancellationToken);
    }

    /// <summary>
    /// Reads, modifies and writes a value, merging concurrent updates instead of losing them. If the function returns
    /// the instance that it was given, nothing is written, unless there are siblings to replace.
    /// </summary>
    /// <inheritdoc cref="Update{T}(string,string,Func{T,T},PutOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<Value?> Update(Key key, Func<Value?, Value?> change, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        UpdateValue(key, change, WriteRules.Of(options), cancellationToken);

    /// <summary>Reads, modifies and writes a value, with options that depend on it, such as its TTL.</summary>
    /// <remarks>The options alone determine the TTL: the current expiry time is not kept.</remarks>
    /// <param name="key">The key.</param>
    /// <param name="change">A function from the current value to the new one. Null means no value.</param>
    /// <param name="optionsOf">Returns the options for writing a changed or merged value (null for a delete).</param>
    /// <param name="cancellationToken">Cancels the wait. The update may still take effect.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<Value?> Update(
        Key key, Func<Value?, Value?> change, Func<Value?, PutOptions?> optionsOf, CancellationToken cancellationToken = default) =>
        Update(key, change, optionsOf, Timeout, cancellationToken);

    /// <summary>Reads, modifies and writes a value within a timeout, with options that depend on the value.</summary>
    /// <remarks>The options alone determine the TTL: the current expiry time is not kept.</remarks>
    /// <param name="key">The key.</param>
    /// <param name="change">A function from the current value to the new one. Null means no value.</param>
    /// <param name="optionsOf">Returns the options for writing a changed or merged value (null for a delete).</param>
    /// <param name="timeout">The time limit for the whole update, 1 ms..1 h.</param>
    /// <param name="cancellationToken">Cancels the wait. The update may still take effect.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<Value?> Update(
        Key key, Func<Value?, Value?> change, Func<Value?, PutOptions?> optionsOf, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(optionsOf);
        var rules = new WriteRules(optionsOf, timeout) { KeepsExpiry = false };
        return await UpdateValue(key, change, rules, cancellationToken).ConfigureAwait(false);
    }

    private async Task<Value?> UpdateValue(
        Key key, Func<Value?, Value?> change, WriteRules rules, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        return await Change(key, Changed, rules, cancellationToken).ConfigureAwait(false);

        Value? Changed(Value? found)
        {
            var changed = change(found);
            return changed is null || ReferenceEquals(changed, found) ? changed : WithIndexTerms(key, changed);
        }
    }

    // Overloads that take a Key, which can also name a bucket type: Key.Of(type, bucket, key).

    /// <summary>Reads an object. Returns <c>default</c> (null for reference types) if the key is not found.</summary>
    /// <inheritdoc cref="Read{T}(string,string,GetOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<T?> Read<T>(Key key, GetOptions? options, CancellationToken cancellationToken = default)
    {
        var value = await Read(key, options, cancellationToken).ConfigureAwait(false);
        return value is null ? default : _format.Read<T>(key, value);
    }

    /// <summary>Writes an object, replacing the key's current value.</summary>
    /// <inheritdoc cref="Write{T}(string,string,T,PutOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task Write<T>(Key key, T item, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(item);
        var rules = WriteRules.Of(options);
        await Overwrite(key, ToValue(key, item), rules, CallFor(rules), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Reads, modifies and writes an object, merging concurrent updates instead of losing them.</summary>
    /// <inheritdoc cref="Update{T}(string,string,Func{T,T},PutOptions,CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<T?> Update<T>(
        Key key, Func<T?, T?> change, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        UpdateObject(key, change, WriteRules.Of(options), cancellationToken);

    /// <summary>Writes bytes to a key, replacing the versions that the causal context covers.</summary>
    /// <inheritdoc cref="Put(string,string,ReadOnlyMemory{byte},ReadOnlyMemory{byte},PutOptions)"/>
    [OverloadResolutionPriority(-1)]
    public Task<WriteAnswer> Put(Key key, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> context = default, PutOptions? options = null) =>
        Put(key, new Value { Body = body }, context, options);

    // The members on which DataTypeStore builds its CRDT methods.

    private protected override IValueFormat Format => _format;

    private protected override QuorumFallback Fallback { get; }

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
