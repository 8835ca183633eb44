using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>The typed views of keys that were read together.</content>
public sealed partial class DynamoClient
{
    private class KeysRead(DynamoClient client, Dictionary<Key, ReadAnswer> reads) : IDynamoSnapshot
    {
        protected DynamoClient Client { get; } = client;

        protected Dictionary<Key, ReadAnswer> Reads { get; } = reads;

        public T? Read<T>(string bucket, string key) => ReadEntry<T>(bucket, key).Value;

        public virtual DynamoEntry<T> ReadEntry<T>(string bucket, string key) =>
            Client.ToEntry<T>(ReadOf(KeyIn(bucket, key)));

        protected ReadAnswer ReadOf(Key key) => Reads.GetValueOrDefault(key)
            ?? throw new KeyNotFoundException($"{key} was not read. Add it to the keys of the call.");
    }

    private sealed class TransactionContext(
        DynamoClient client, Dictionary<Key, ReadAnswer> reads, TimeSpan? defaultTtl)
        : KeysRead(client, reads), ITransactionContext
    {
        private readonly Dictionary<Key, (Value? Value, TimeSpan? Ttl, long ExpiresAt)> _changes = [];
        private bool _isComplete;

        public override DynamoEntry<T> ReadEntry<T>(string bucket, string key)
        {
            var id = KeyIn(bucket, key);
            var read = ReadOf(id);
            if (!_changes.TryGetValue(id, out var change)) return Client.ToEntry<T>(read);
            return new DynamoEntry<T>(key, change.Value is null ? default : Client._format.Read<T>(id, change.Value))
            {
                Exists = change.Value is not null,
                Version = ContextString.Write(read.Context),
                ExpiresAt = PendingWrite.ExpiryOf(read.Siblings),
            };
        }

        public void Write<T>(string bucket, string key, T value, TimeSpan? ttl = null)
        {
            ArgumentNullException.ThrowIfNull(value);
            var id = KeyIn(bucket, key);
            // A key that the function has deleted starts afresh.
            var read = _changes.TryGetValue(id, out var earlier) && earlier.Value is null ? null
                : Reads.GetValueOrDefault(id);
            var kept = read is null || (ttl ?? defaultTtl) is not null ? null : KeptExpiry.Of(read.Outcome);
            var updated = Client.ToUpdatedValue(id, value, read is null ? null : ValueOf(read));
            Change(id, updated, ttl ?? defaultTtl ?? kept?.TtlAt(Client.Time.GetUtcNow()), kept?.Microseconds ?? 0);
        }

        public void Delete(string bucket, string key) => Change(KeyIn(bucket, key), null, null, expiresAt: 0);

        /// <summary>Returns an action for every key that was read or changed, or none if nothing was changed.</summary>
        /// <remarks>Keys that were only read are checked too, because the changes may depend on them.</remarks>
        public ImmutableArray<TransactionAction> Complete()
        {
            _isComplete = true;
            return _changes.Count == 0 ? [] : [.. Reads.Keys.Union(_changes.Keys).Select(ActionOf)];
        }

        private void Change(Key key, Value? value, TimeSpan? ttl, long expiresAt)
        {
            if (_isComplete)
                throw new InvalidOperationException($"{key} cannot be changed after the function has returned.");
            _changes[key] = (value, ttl, expiresAt);
        }

        private TransactionAction ActionOf(Key key)
        {
            var kind = !_changes.TryGetValue(key, out var change) ? ActionKind.Check
                : change.Value is null ? ActionKind.Delete
                : ActionKind.Put;
            var read = Reads.GetValueOrDefault(key);
            var condition = read is null ? WriteCondition.None : WriteCondition.Unchanged;
            return new TransactionAction(key, kind, condition, change.Value)
            {
                Context = read?.Context ?? default,
                Ttl = change.Ttl,
                ExpiresAt = change.ExpiresAt,
            };
        }
    }
}
