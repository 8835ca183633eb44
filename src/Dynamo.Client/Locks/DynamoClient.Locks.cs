using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Distributed locks.</content>
public sealed partial class DynamoClient
{
    /// <inheritdoc/>
    public DistributedLock CreateLock(string bucket, string name, LockOptions? options = null)
    {
        options ??= new LockOptions();
        LockOptions.Validate(options);
        var timeout = options.RequestTimeout < Timeout ? options.RequestTimeout : Timeout;
        return new DistributedLock(new LockStore(this, KeyIn(bucket, name), timeout), options);
    }

    private sealed class LockStore(DynamoClient client, Key key, TimeSpan timeout) : ILockStore
    {
        // The TTL only removes abandoned locks. The margin is far above the clock skew that a cluster tolerates, so
        // that no node expires a lock whose holder still relies on it.
        private static readonly TimeSpan TtlMargin = TimeSpan.FromMinutes(5);

        public async Task<DynamoEntry<LockRecord>> Read(CancellationToken cancellationToken)
        {
            var options = new GetOptions { R = QuorumSize.Quorum };
            var read = await client.ReadSiblings(key, options, new Call(timeout), cancellationToken)
                .ConfigureAwait(false);
            if (!read.IsConsistent)
                throw new DynamoException(key, new BadRequest(
                    "A lock needs a consistent bucket. Use a bucket type that was created with consistent=true, and "
                    + "a client without UseClusterClient."));
            var record = read.Value is { } value ? JsonFormat.Web.Read<LockRecord>(key, value) : null;
            if (read.Value is not null && (record is null || record.Id == Guid.Empty))
                throw new FormatException($"{key} holds a value that is not a lock. Keep locks in their own bucket.");
            return new DynamoEntry<LockRecord>(key.NameText, record) { Version = ContextString.Write(read.Context) };
        }

        public Task<ConditionalResult> CompareAndSet(
            string version, LockRecord? record, CancellationToken cancellationToken) => client.CompareAndSet(
            key, record is null ? null : JsonFormat.Web.Write(record), version,
            new WriteOptions { Timeout = timeout, Ttl = record?.Duration + TtlMargin }, cancellationToken);
    }
}
