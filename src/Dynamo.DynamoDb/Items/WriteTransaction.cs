namespace Dynamo.DynamoDb;

/// <summary>The execution of one <c>TransactWriteItems</c> call.</summary>
/// <remarks>
/// An attempt reads the items, evaluates the actions, and commits on the condition that the versions are unchanged. If
/// one has changed or is locked, nothing was written, and a new attempt follows. An unknown outcome ends the call.
/// </remarks>
/// <param name="call">The call.</param>
/// <param name="writes">The actions, each on a different item.</param>
/// <param name="token">The request's token, or null.</param>
/// <param name="needsOldItems">Whether to read the items of unconditional puts and deletes as well.</param>
internal sealed class WriteTransaction(ApiCall call, ItemWrite[] writes, IdempotencyToken? token, bool needsOldItems)
{
    // The rest of the call's time is left for the last attempt and for recording a cancellation.
    private const double RetryShare = 0.5;
    private const double MaxBackoffShare = 0.1;
    private const int MaxBackoffDoublings = 4;

    private readonly bool[] _isExact = Array.ConvertAll(writes, static write => write.Table.NeedsExactWrites);

    /// <summary>The item of each action as the last attempt read it; null if it was missing or not read.</summary>
    public IReadOnlyList<ItemRow?> ItemsRead { get; private set; } = [];

    /// <summary>Returns the effect of each action, or null if another copy of the request has applied them.</summary>
    public async Task<ItemChange[]?> Run()
    {
        var tokenRead = token?.Read() ?? Task.FromResult<TokenRecord>(default);
        var keys = Array.ConvertAll(writes, static write => write.Key);
        for (var retries = 0; ; retries++)
        {
            var attempt = await call.Items.InTurn(call, keys, () => TryCommit(tokenRead)).ConfigureAwait(false);
            if (attempt is Attempt.Applied applied) return applied.Changes;
            if (attempt is Attempt.Rejected rejected)
                return await Cancel(rejected.Error, tokenRead).ConfigureAwait(false);

            // The token is the last action. Only another copy of the request can have changed or locked it.
            var (canceled, duration) = (Attempt.Lost)attempt;
            var last = canceled.Failures[^1];
            var isOutOfTime = call.Remaining < call.Service.RequestTimeout * RetryShare;
            if (last.Index == writes.Length && (last.Reason != CancelReason.Conflict || isOutOfTime))
            {
                var record = await token!.Read().ConfigureAwait(false);
                return record.IsCommitted ? null : throw IdempotencyToken.InProgress();
            }

            if (isOutOfTime) return await Cancel(Conflict(canceled), tokenRead).ConfigureAwait(false);
            await Task.Delay(Backoff(duration, retries), call.Time).ConfigureAwait(false);
        }
    }

    private async Task<Attempt> TryCommit(Task<TokenRecord> tokenRead)
    {
        var startedAt = call.Time.GetTimestamp();
        List<ItemRow?> old = [];
        foreach (var chunk in Enumerable.Range(0, writes.Length).Chunk(ItemStore.ParallelReads))
            old.AddRange(await Task.WhenAll(chunk.Select(ReadIfNeeded)).ConfigureAwait(false));
        ItemsRead = old;
        var seen = await tokenRead.ConfigureAwait(false);
        if (seen.IsCommitted) return new Attempt.Applied(null);

        var tables = new TableDefinition[writes.Length];
        for (var i = 0; i < writes.Length; i++)
            tables[i] = await call.Catalog.Get(writes[i].Table.Name).ConfigureAwait(false);
        if (tables.Where((table, i) => table.NeedsExactWrites && !_isExact[i]).Any())
        {
            Array.Fill(_isExact, true);
            return await TryCommit(tokenRead).ConfigureAwait(false);
        }

        ItemChange[] changes;
        try
        {
            changes = Cancellation.ForEach(writes.Length, i => writes[i].On(tables[i]).Evaluate(old[i]?.Item) with
            {
                Table = tables[i],
                Stamp = IsCheck(i) ? null : tables[i].NextStamp(old[i]?.Stamp, call.Time),
            });
            TransactionOperations.RejectLarge(changes.Where((_, i) => !IsCheck(i)).Select(static change => change.New));
        }
        catch (ApiException error)
        {
            return new Attempt.Rejected(error);
        }

        var entries = new EntryWrites(call.Store);
        var actions = changes.Select((change, i) => ActionOf(i, old[i], change, entries)).ToList();
        using var definitions = entries.KeepDefinitions();
        await entries.Put(call).ConfigureAwait(false);
        var commit = new CommitRequest([.. token is null ? actions : actions.Append(token.Commit(seen))])
        {
            Timeout = ItemStore.TimeToWrite(call),
            MaxKeys = TransactionOperations.MaxItems + 1,
            MaxBytes = TransactionOperations.MaxStoredBytes,
            MayWriteTables = true,
            RespondsAtDecision = true,
            ReplacedBytes = old.Select(SizeOf).Max(),
        };
        var outcome = await call.Node.Execute(commit).ConfigureAwait(false);
        if (outcome is Committed or Canceled) _ = entries.CleanUp(isApplied: outcome is Committed);
        return outcome switch
        {
            Committed => await OnCommitted(changes).ConfigureAwait(false),
            Canceled canceled => new Attempt.Lost(canceled, call.Time.GetElapsedTime(startedAt)),
            var failure => throw ApiException.From(failure),
        };
    }

    private async Task<Attempt> OnCommitted(ItemChange[] changes)
    {
        foreach (var change in changes.Where(static change => change.Stamp is not null))
            await ItemStore.ConfirmReplica(call, change.Table).ConfigureAwait(false);
        var corrections = Enumerable.Range(0, writes.Length).Where(i => !IsCheck(i))
            .Select(i => Reindexing.AfterWrite(call, writes[i].Key, changes[i]));
        await Task.WhenAll(corrections).ConfigureAwait(false);
        return new Attempt.Applied(changes);
    }

    // A condition may have failed on the writes of another copy of this request. The token's key then shows that copy,
    // because it changed in the same transaction.
    private async Task<ItemChange[]?> Cancel(ApiException error, Task<TokenRecord> tokenRead) =>
        token is null || await token.TryCancel(await tokenRead.ConfigureAwait(false)).ConfigureAwait(false)
            ? throw error
            : null;

    private bool IsCheck(int index) => writes[index].Parameters.Kind == WriteKind.ConditionCheck;

    private int SizeOf(ItemRow? old, int index) =>
        old is null ? call.Items.Sizes.Largest(writes[index].Key.Bucket) : old.Value?.Body.Length ?? 0;

    private async Task<ItemRow?> ReadIfNeeded(int index) => needsOldItems || _isExact[index] || !writes[index].IsBlind
        ? await call.Items.ReadRow(writes[index].Key, call.Remaining, _isExact[index]).ConfigureAwait(false)
        : null;

    private TransactionAction ActionOf(int index, ItemRow? old, ItemChange change, EntryWrites entries)
    {
        var (value, era) =
            IsCheck(index) ? default : entries.Add(change.Table, writes[index].Key, old, change.Encode());
        var kind = IsCheck(index) ? ActionKind.Check : value is null ? ActionKind.Delete : ActionKind.Put;
        var condition = old is null ? WriteCondition.None : WriteCondition.Unchanged;
        return new TransactionAction(writes[index].Key, kind, condition, value)
        {
            Context = old?.Context ?? default,
            Log = change.Table.Capture?.Log,
            Era = era,
        };
    }

    private ApiException Conflict(Canceled canceled)
    {
        var errors = new ApiException?[writes.Length];
        foreach (var failure in canceled.Failures) errors[failure.Index] = ApiException.TransactionConflict();
        return Cancellation.Of(errors);
    }

    // Two transactions that cancel each other must drift apart by the length of an attempt, which depends on the load.
    private TimeSpan Backoff(TimeSpan attempt, int retries)
    {
        var limit = attempt * (1 << Math.Min(retries, MaxBackoffDoublings));
        var maxLimit = call.Service.RequestTimeout * MaxBackoffShare;
        return (limit < maxLimit ? limit : maxLimit) * TableRuntime.NextDouble();
    }

    private abstract record Attempt
    {
        /// <summary>The actions were applied by this attempt, or by another copy if there are no changes.</summary>
        public sealed record Applied(ItemChange[]? Changes) : Attempt;

        /// <summary>The actions cannot be applied to the items that were read.</summary>
        public sealed record Rejected(ApiException Error) : Attempt;

        /// <summary>An item or the token had changed or was locked.</summary>
        public sealed record Lost(Canceled Canceled, TimeSpan Duration) : Attempt;
    }
}
