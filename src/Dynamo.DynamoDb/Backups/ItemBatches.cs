namespace Dynamo.DynamoDb;

/// <summary>Writes the items of another table to one that does not serve requests yet.</summary>
/// <remarks>
/// It uses transactions, because their tokens settle an unknown outcome. A single write could still take effect after
/// its retry, and so overwrite an undone change or a client's write.
/// </remarks>
/// <param name="store">The store.</param>
/// <param name="table">The target, whose indexes the items get.</param>
/// <param name="persist">Runs a request until it succeeds.</param>
internal sealed class ItemBatches(
    SweepStore store, TableDefinition table, Func<Func<Task<Outcome>>, Task<Outcome>> persist)
{
    private const int MaxItems = 32, MaxBytes = 48 << 10;

    /// <summary>Stores items under their names, or deletes those without a value.</summary>
    public async Task Write(IEnumerable<(Key Key, Value? Value)> items, CancellationToken cancel)
    {
        List<List<TransactionAction>> batches = [];
        var batchBytes = 0L;
        foreach (var (source, value) in items)
        {
            Invariant.Holds(Key.TryIn(table.Bucket, source.Name, out var key), "A key is valid in every table.");
            var stored = StoredItem.WithoutStamp(value) is { } image ? StoredItem.WithTerms(table, image) : null;
            batchBytes += stored?.Body.Length ?? 0;
            if (batches is [] or [.., { Count: MaxItems }] || batchBytes > MaxBytes)
            {
                batches.Add([]);
                batchBytes = stored?.Body.Length ?? 0;
            }

            batches[^1].Add(
                new TransactionAction(key, stored is null ? ActionKind.Delete : ActionKind.Put, Value: stored));
        }

        await SweepStore.ForEach(batches, Commit, cancel).ConfigureAwait(false);
    }

    private Task Commit(List<TransactionAction> actions)
    {
        var token = NewToken();
        return persist(async () =>
        {
            var request = new CommitRequest([.. actions])
            {
                Token = token,
                Timeout = SweepStore.Timeout,
                MayWriteTables = true,
            };
            var outcome = await store.Execute(request).ConfigureAwait(false);
            if (outcome is not Canceled) return outcome as Committed ?? throw ApiException.From(outcome);
            token = NewToken();
            throw ApiException.TransactionConflict();
        });
    }

    private static TransactionToken NewToken() => new(TableRuntime.NewId());
}
