using Akka.Event;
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
        public async Task<LockState> Read(CancellationToken cancellationToken)
        {
            var options = new GetOptions { R = QuorumSize.Quorum, IncludeAge = true };
            var read = await client.ReadSiblings(key, options, new Call(timeout, client.Time), cancellationToken)
                .ConfigureAwait(false);
            if (!read.IsConsistent)
                throw new DynamoException(key, new BadRequest(
                    "A lock needs a consistent bucket. Use a bucket type that was created with consistent=true, and "
                    + "a client without UseClusterClient."));
            var record = read.Value is { } value ? LockRecord.Parse(key, value) : null;
            var age = (read.Outcome as Found)?.Age ?? TimeSpan.Zero;
            return new LockState(record, ContextString.Write(read.Context), age);
        }

        public Task<ConditionalResult> CompareAndSet(string version, LockRecord? record) => client.CompareAndSet(
            key, record?.ToValue(), capture: null, version, new WriteOptions { Timeout = timeout, Ttl = record?.Ttl },
            CancellationToken.None);

        public void ReportUnreleased(Exception fault) => client._log.Warning(
            "The lock {0} could not be released, so others may have to wait for its duration. {1}", key, fault.Message);
    }
}
