using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Multi-key transactions.</content>
public sealed partial class DynamoClient
{
    private readonly CommitSessions _sessions;

    /// <inheritdoc/>
    public async Task<IDynamoSnapshot> ReadTogetherAsync(
        IEnumerable<(string Bucket, string Key)> keys, ReadOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        var reads = await ReadTogether(DistinctKeys(keys), options?.Timeout ?? Timeout, cancellationToken)
            .ConfigureAwait(false);
        return new KeysRead(this, reads);
    }

    /// <inheritdoc/>
    public async Task<TransactionResult> TryCommitAsync(
        DynamoTransaction transaction, WriteOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        var items = transaction.Items.ToList();
        if (items.Count == 0) throw new ArgumentException("The transaction has no keys.", nameof(transaction));
        ImmutableArray<TransactionAction> actions = [.. items.Select(item => ToAction(item, options?.Ttl))];
        var call = TransactionCallFor(actions[0].Key, options);
        using var tokens = transaction.Token is { } token ? new DerivedTokens(token) : RentSession(actions[0].Key);
        while (true)
        {
            call.BeginAttempt();
            var outcome = await call.Commit(actions, tokens, cancellationToken).ConfigureAwait(false);
            if (outcome is Committed) return new TransactionResult([]);
            if (outcome is not Canceled canceled) throw new DynamoException(actions[0].Key, outcome);
            var failed = canceled.Failures.Where(static failure => failure.Reason != CancelReason.Conflict)
                .Select(failure => new FailedKey(items[failure.Index].Bucket, items[failure.Index].Key)).ToList();
            if (failed.Count > 0) return new TransactionResult(failed);
            if (!await call.BackOff(cancellationToken).ConfigureAwait(false)) throw Failure(actions, canceled);
        }
    }

    /// <inheritdoc/>
    public async Task TransactAsync(
        IEnumerable<(string Bucket, string Key)> keys, Action<ITransactionContext> body, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(body);
        await TransactAsync(keys, Run, options, cancellationToken).ConfigureAwait(false);

        bool Run(ITransactionContext context)
        {
            body(context);
            return true;
        }
    }

    /// <inheritdoc/>
    public async Task<TResult> TransactAsync<TResult>(
        IEnumerable<(string Bucket, string Key)> keys, Func<ITransactionContext, TResult> body,
        WriteOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(body);
        if (IsAwaitable(typeof(TResult)))
            throw new ArgumentException(
                "The function must not be async, because its changes are committed when it returns.", nameof(body));
        var ids = DistinctKeys(keys);
        var call = TransactionCallFor(ids[0], options);
        var locks = new List<IDisposable>(ids.Length);
        try
        {
            // This client's transactions on a key take turns instead of cancelling each other. The common order avoids
            // deadlocks, and the locks are only an optimization, so the wait for them is limited.
            var reserve = call.Remaining / 2;
            foreach (var key in ids.Order())
            {
                var wait = call.Remaining > reserve ? call.Remaining - reserve : TimeSpan.Zero;
                locks.Add(await _updateLocks.Acquire(key, wait, cancellationToken).ConfigureAwait(false));
            }

            return await RunUntilCommitted(ids, body, options?.Ttl, call, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            foreach (var held in locks) held.Dispose();
        }
    }

    private async Task<TResult> RunUntilCommitted<TResult>(
        ImmutableArray<Key> keys, Func<ITransactionContext, TResult> body, TimeSpan? ttl, TransactionCall call,
        CancellationToken cancellationToken)
    {
        using var tokens = RentSession(keys[0]);
        while (true)
        {
            call.BeginAttempt();
            var reads = await ReadTogether(keys, call.Remaining, cancellationToken).ConfigureAwait(false);
            var context = new TransactionContext(this, reads, ttl);
            var result = body(context);
            // Without changes, the transaction took effect at the instant of the read.
            if (context.Complete() is not { IsEmpty: false } actions) return result;
            var outcome = await call.Commit(actions, tokens, cancellationToken).ConfigureAwait(false);
            if (outcome is Committed) return result;
            // Only a cancellation proves that no copy of these changes will commit, so that the function may run again.
            if (outcome is not Canceled canceled) throw new DynamoException(actions[0].Key, outcome);
            if (!await call.BackOff(cancellationToken).ConfigureAwait(false)) throw Failure(actions, canceled);
        }
    }

    private async Task<Dictionary<Key, ReadAnswer>> ReadTogether(
        ImmutableArray<Key> keys, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var outcome = await new Call(timeout, Time)
            .Send(Attempt, sendWithQuorumOfOne: null, static _ => false, cancellationToken).ConfigureAwait(false);
        if (outcome is not KeySnapshot snapshot) throw new DynamoException(keys[0], outcome);
        return keys.Zip(snapshot.Values, static (key, value) => new ReadAnswer(key, value))
            .ToDictionary(static read => read.Key);

        Task<Outcome> Attempt(TimeSpan time) => Send(
            "read_together", keys[0], new AsyncRequest(new ReadTogetherRequest(keys) { Timeout = time }),
            cancellationToken);
    }

    private TransactionCall TransactionCallFor(Key key, WriteOptions? options)
    {
        var timeout = options?.Timeout ?? Timeout;
        if (timeout < CallPlan.MinTimeout || timeout > TimeSpan.FromHours(1))
            throw new DynamoException(key, new BadRequest("The timeout must be 1 millisecond to 1 hour."));
        return new TransactionCall(
            timeout, (request, cancel) => Send("commit", key, new AsyncRequest(request), cancel), Time);
    }

    private ICommitTokens RentSession(Key key) => _sessions.Rent(TypedBucket.TypeOf(key.Bucket));

    private TransactionAction ToAction(TransactionItem item, TimeSpan? defaultTtl)
    {
        var key = KeyIn(item.Bucket, item.Key);
        var value = item.Serialize is { } serialize ? WithIndexTerms(key, serialize(_format), item.Value) : null;
        var kind = value is not null ? ActionKind.Put : item.IsDelete ? ActionKind.Delete : ActionKind.Check;
        var condition = item.Version is null ? WriteCondition.None : WriteCondition.Unchanged;
        return new TransactionAction(key, kind, condition, value)
        {
            Context = ContextString.Read(ContextString.Validate(item.Version ?? "")),
            Ttl = value is null ? null : item.Ttl ?? defaultTtl,
        };
    }

    private static ImmutableArray<Key> DistinctKeys(IEnumerable<(string Bucket, string Key)> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ImmutableArray<Key> ids = [.. keys.Select(static key => KeyIn(key.Bucket, key.Key)).Distinct()];
        return ids.IsEmpty ? throw new ArgumentException("Specify at least one key to read.", nameof(keys)) : ids;
    }

    private static DynamoException Failure(ImmutableArray<TransactionAction> actions, Canceled canceled) =>
        new(canceled.Failures is [var first, ..] ? first.Key : actions[0].Key, canceled);

    private static bool IsAwaitable(Type type) => typeof(Task).IsAssignableFrom(type) || type == typeof(ValueTask)
        || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ValueTask<>));
}
