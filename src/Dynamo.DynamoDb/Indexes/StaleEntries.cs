namespace Dynamo.DynamoDb;

/// <summary>Deletes the entries that no item has and no write can use.</summary>
internal static class StaleEntries
{
    /// <summary>The time in which a read of entries finds even the items that move within their index key.</summary>
    public static readonly TimeSpan MoveWindow = TimeSpan.FromMilliseconds(400);

    /// <summary>Returns whether an entry's write has had time to arrive. A wrong clock only costs it a retry.</summary>
    public static bool IsOld(Found entry, JobLimits limits, TimeProvider time) =>
        (time.GetUtcNow() - DateTimeOffset.UnixEpoch - TimeSpan.FromMicroseconds(entry.Siblings[0].Timestamp))
        .Duration() >= limits.FenceAfter;

    /// <summary>Deletes an entry if its item has passed the base version without it.</summary>
    /// <param name="store">The store.</param>
    /// <param name="table">The table.</param>
    /// <param name="entry">The entry.</param>
    /// <param name="fences">Whether to rewrite an item that still has the base, so that the write must fail.</param>
    /// <param name="onStale">An action to run if the entry is stale.</param>
    public static async Task Collect(
        TableStore store, TableDefinition table, IndexEntry entry, bool fences, Action? onStale = null)
    {
        // A missing row proves nothing: a voter that has missed the reaping can bring the base tombstone back.
        var key = Candidates.KeyOf(table, entry.Place);
        var read = new GetRequest(key, new GetOptions { Timeout = TableStore.Timeout }) { NamesTombstone = true };
        var row = ItemRow.Of(await store.Execute(read).ConfigureAwait(false));
        if (row.Version == entry.Base && fences)
        {
            await store.CompareAndSet(key, row.Context, row.Value).ConfigureAwait(false);
            row = ItemRow.Of(await store.Execute(read).ConfigureAwait(false));
        }

        var current = row.Value is null ? null : IndexEntry.Of(entry.Index, key.Name, IndexedValue.TermsOf(row.Value));
        if (row.Version <= entry.Base || (current?.Base == entry.Base && current.Place.Equals(entry.Place))) return;
        onStale?.Invoke();
        await Delete(store, entry, current?.Place.Term ?? default).ConfigureAwait(false);
    }

    /// <summary>Deletes a stale entry, whose item now has the given term, or none if that is empty.</summary>
    /// <remarks>
    /// A query may already have passed the item's new position, so after a move within one index key the entry is
    /// deleted later, in the background.
    /// </remarks>
    public static Task Delete(TableStore store, IndexEntry entry, ReadOnlyMemory<byte> term)
    {
        var old = entry.Place.Term.Span;
        if (!term.Span.StartsWith(IndexTerms.PartitionPrefixOf(entry.Index, old))) return DeleteNow(store, entry);
        _ = DeleteLater(store, entry);
        return Task.CompletedTask;
    }

    // The margin allows for clocks that run at different rates.
    private static async Task DeleteLater(TableStore store, IndexEntry entry)
    {
        await Task.Delay(MoveWindow * 1.25, store.Time).ConfigureAwait(false);
        await DeleteNow(store, entry).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static async Task DeleteNow(TableStore store, IndexEntry entry)
    {
        var request = entry.Request(isPut: false, TableStore.Timeout);
        var outcome = await store.Execute(request).ConfigureAwait(false);
        if (outcome is Stored) return;
        store.FailedDeletes.TryAdd(request.Key, request);
        throw ApiException.From(outcome);
    }
}
