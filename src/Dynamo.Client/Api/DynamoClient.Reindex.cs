using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Reindexing, which adds the declared index terms to objects that are already stored.</content>
public sealed partial class DynamoClient
{
    // Well below the 64 requests at which nodes may shed load, so that the application's requests are still served.
    private const int ReindexConcurrency = 16;
    private const int MaxReindexAttempts = 4;

    // No fallback to one replica: an outdated value that is rewritten would become the latest sibling.
    private static readonly GetOptions MajorityRead = new() { R = QuorumSize.Quorum };
    private static readonly PutOptions MajorityWrite = new() { W = QuorumSize.Quorum };

    /// <inheritdoc/>
    public async Task<ReindexProgress> ReindexAsync<T>(
        string bucket, IProgress<ReindexProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        var keys = KeysIn(bucket, cancellationToken);
        if (_indexes.GetValueOrDefault(bucket)?.Type != typeof(T))
            throw new InvalidOperationException(
                $"{TypedBucket.Show(bucket)} has no index on {typeof(T).Name}. Define one in the client's options with "
                + $".Index<{typeof(T).Name}>({BucketArguments(bucket)}, \"field\", x => …).");
        var tally = new ReindexTally(progress);
        var parallel = new ParallelOptions
        {
            MaxDegreeOfParallelism = ReindexConcurrency,
            CancellationToken = cancellationToken,
        };
        await Parallel.ForEachAsync(keys, parallel, async (key, cancel) =>
        {
            var (isRewritten, error) = (false, (Exception?)null);
            try
            {
                isRewritten = await Reindex<T>(key, cancel).ConfigureAwait(false);
            }
            catch (Exception fault) when (!cancel.IsCancellationRequested)
            {
                error = fault;
            }

            tally.Add(isRewritten, error);
        }).ConfigureAwait(false);
        return tally.Complete(bucket);
    }

    // Returns whether the object was rewritten.
    private async Task<bool> Reindex<T>(Key key, CancellationToken cancellationToken)
    {
        var call = new Call(Timeout, Time);
        var canMerge = _resolvers.TryGetValue(key.Bucket, out var resolver) && !Merging.KeepsLatest(resolver);
        using var updateLock = await _updateLocks.Acquire(key, call.Remaining / 2, cancellationToken)
            .ConfigureAwait(false);
        for (var attempt = 0; attempt < MaxReindexAttempts; attempt++)
        {
            var read = await ReadOrThrow(key, MajorityRead, call, cancellationToken).ConfigureAwait(false);
            if (read.IsConsistent)
                return await CompareAndSetLoop(read, Reindexed, call, cancellationToken).ConfigureAwait(false);
            if (ValueOf(read) is not { } current) return false;
            var indexed = WithIndexTerms(key, current, _format.Read<T>(key, current));
            if (read.Siblings.Any(sibling => indexed.Equals(sibling.Value))) return false;
            if (read.Siblings.Length > 1 && resolver is null)
                throw new InvalidOperationException(
                    $"{key} has {read.Siblings.Length} siblings, and rewriting it would discard all but one. "
                    + "Add Merge or KeepLatest for the bucket to the client's options, or write the object again.");

            var rewrite = new PendingWrite(indexed, MajorityWrite, KeptExpiry.Of(read.Outcome));
            var written = await StoreOrThrow(rewrite, read.Context).ConfigureAwait(false);
            if (canMerge) return true;

            // Without a merge function, reads return the latest sibling, so the rewrite could hide a concurrent write.
            // In that case it is deleted again. The write's context covers no other version.
            var after = await ReadSiblings(key, MajorityRead, call, cancellationToken).ConfigureAwait(false);
            if (after.Siblings.All(sibling => indexed.Equals(sibling.Value))
                || !after.Siblings.Any(sibling => indexed.Equals(sibling.Value))) return true;
            await StoreOrThrow(new PendingWrite(null, MajorityWrite), written.Context).ConfigureAwait(false);
        }

        throw new InvalidOperationException($"{key} changed during each of {MaxReindexAttempts} attempts. Try again.");

        PendingWrite? Reindexed(ReadAnswer read) =>
            read.Value is { } stored && WithIndexTerms(key, stored, _format.Read<T>(key, stored)) is var indexed
            && !indexed.Equals(stored)
                ? new PendingWrite(indexed, PutOptions.None, KeptExpiry.Of(read.Outcome))
                : null;

        async Task<WriteAnswer> StoreOrThrow(PendingWrite write, ReadOnlyMemory<byte> context)
        {
            var result = await Store(key, write, context, call, cancellationToken).ConfigureAwait(false);
            return result.IsSuccess ? result : throw new DynamoException(key, result.Outcome);
        }
    }
}
