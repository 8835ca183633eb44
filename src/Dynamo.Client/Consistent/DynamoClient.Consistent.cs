using System.Collections.Concurrent;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Writes to consistent buckets, which are never sent again once they may have begun.</content>
public sealed partial class DynamoClient
{
    private static readonly TimeSpan MaxTimeReserve = TimeSpan.FromSeconds(1);

    // The bucket types that a read has reported as consistent. A type never becomes ordinary again.
    private readonly ConcurrentDictionary<string, bool> _consistentTypes = new(StringComparer.Ordinal);

    /// <inheritdoc/>
    public async Task<ConditionalResult> TryCreateAsync<T>(
        string bucket, string key, T value, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        await TryReplaceAsync(bucket, key, value, version: "", options, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc/>
    public async Task<ConditionalResult> TryReplaceAsync<T>(
        string bucket, string key, T value, string version, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        var id = KeyIn(bucket, key);
        var capture = (value as RawBytes)?.Capture;
        return await CompareAndSet(id, ToValue(id, value), capture, version, options, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async Task<ConditionalResult> TryDeleteAsync(
        string bucket, string key, string version, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        await CompareAndSet(KeyIn(bucket, key), null, capture: null, version, options, cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Writes or deletes a key of a consistent bucket if a condition holds.</summary>
    /// <param name="key">The key, in a consistent bucket type.</param>
    /// <param name="value">The value, or null to delete the key.</param>
    /// <param name="condition">The state in which the key must be.</param>
    /// <param name="context">The context of a read or write, for <see cref="WriteCondition.Unchanged"/>.</param>
    /// <param name="options">The TTL, the timeout and <c>ReturnBody</c>. The quorums are ignored.</param>
    /// <param name="cancellationToken">Cancels the wait. The write may still take effect.</param>
    /// <returns>One of the outcomes that <see cref="ConsistentWriteRequest"/> describes.</returns>
    public async Task<WriteAnswer> WriteIf(
        Key key, Value? value, WriteCondition condition, ReadOnlyMemory<byte> context = default,
        PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        var request = new ConsistentWriteRequest(key, value, condition, options ?? PutOptions.None)
        {
            Context = context,
        };
        return new WriteAnswer(key, await Send(request, cancellationToken).ConfigureAwait(false));
    }

    private Task<Outcome> Send(ConsistentWriteRequest write, CancellationToken cancellationToken) =>
        Send(write.Value is null ? "delete" : "put", write.Key, new AsyncRequest(write), cancellationToken);

    private bool IsKnownConsistent(Key key) => key.IsSorted
        || (TypedBucket.IsTyped(key.Bucket) && _consistentTypes.ContainsKey(TypedBucket.TypeOf(key.Bucket)));

    private void RememberIfConsistent(ReadAnswer read)
    {
        if (read.IsConsistent) _consistentTypes.TryAdd(TypedBucket.TypeOf(read.Key.Bucket), true);
    }

    private async Task<ConditionalResult> CompareAndSet(
        Key key, Value? value, Capture? capture, string version, WriteOptions? options,
        CancellationToken cancellationToken)
    {
        var context = ContextString.Read(ContextString.Validate(version));
        var rules = WriteRules.Of(options);
        var write = rules.Overwrite(value) with { Capture = capture };
        var written = await StoreIf(key, write, WriteCondition.Unchanged, context, CallFor(rules), cancellationToken)
            .ConfigureAwait(false);
        return written.Outcome is Stored stored
            ? new ConditionalResult(ContextString.Write(stored.Context), stored.Version)
            : new ConditionalResult(null, 0);
    }

    // Repeats a read and a conditional write until no other write comes between them. Returns false if `prepare`
    // returned no write.
    private async Task<bool> CompareAndSetLoop(
        ReadAnswer read, Func<ReadAnswer, PendingWrite?> prepare, Call call, CancellationToken cancellationToken)
    {
        // A write that is sent just before the deadline would turn a definite failure into an unknown outcome.
        var reserve = call.Remaining / 4 < MaxTimeReserve ? call.Remaining / 4 : MaxTimeReserve;
        var key = read.Key;
        while (true)
        {
            if (prepare(read) is not { } write || (write.Value is null && read.Siblings.IsEmpty)) return false;
            var written = await StoreIf(key, write, WriteCondition.Unchanged, read.Context, call, cancellationToken)
                .ConfigureAwait(false);
            if (written.IsSuccess) return true;
            if (!await call.BackOff(cancellationToken).ConfigureAwait(false) || call.Remaining < reserve)
                throw new DynamoException(key, written.Outcome);
            read = await ReadSiblings(key, GetOptions.None, call, cancellationToken).ConfigureAwait(false);
        }
    }

    // Returns Stored or ConditionFailed, and throws otherwise. Only load shedding is retried, as it has no effect.
    private async Task<WriteAnswer> StoreIf(
        Key key, PendingWrite write, WriteCondition condition, ReadOnlyMemory<byte> context, Call call,
        CancellationToken cancellationToken)
    {
        var outcome = await call.Send(Attempt, sendWithQuorumOfOne: null, static _ => false, cancellationToken)
            .ConfigureAwait(false);
        return outcome is Stored or ConditionFailed
            ? new WriteAnswer(key, outcome)
            : throw new DynamoException(key, outcome);

        Task<Outcome> Attempt(TimeSpan timeout)
        {
            var options = write.WithExpiry(new PutOptions { Timeout = timeout }, Time.GetUtcNow());
            var request = new ConsistentWriteRequest(key, write.Value, condition, options)
            {
                Context = context,
                Capture = write.Capture,
            };
            return Send(request, cancellationToken);
        }
    }
}
