using System.Diagnostics.CodeAnalysis;

namespace Dynamo.DynamoDb;

/// <summary>Corrects the index terms of items that were encoded with an earlier definition of their table.</summary>
internal static class Reindexing
{
    // A concurrent write normally has the right terms already, so a second conflict is rare.
    private const int MaxAttempts = 8;

    // Only a swap keeps the stored payloads, so it pays for even one item of this size.
    private const int MinSwapBytes = 32 << 10;

    /// <summary>Indexes an item that a call has just written, if its table has gained an index meanwhile.</summary>
    /// <remarks>
    /// A slow write can take effect behind a backfill that is not conclusive. If a definition that is still valid after
    /// the write lacks an index, that index's backfill has not begun, and will see the write. This ends by the call's
    /// deadline. The next pass makes up for a failure, but an index in use must not lack an acknowledged item.
    /// </remarks>
    /// <exception cref="ApiException">The write has been applied, but may lack an entry.</exception>
    public static Task AfterWrite(ApiCall call, Key key, ItemChange change)
    {
        if (change.New is null || change.Table.ConclusiveAfter is not null) return Task.CompletedTask;
        var used = change.Table;
        var lookup = call.Catalog.TryGet(used.Name).Preserve();
        return lookup.IsCompletedSuccessfully && !IsOutdated(used, lookup.Result)
            ? Task.CompletedTask
            : CorrectInTime(call, key, used, lookup.AsTask());
    }

    private static bool IsOutdated(TableDefinition used, [NotNullWhen(true)] TableDefinition? current) =>
        current?.Id == used.Id && current.LastIndexId > used.LastIndexId;

    private static async Task CorrectInTime(ApiCall call, Key key, TableDefinition used, Task<TableDefinition?> lookup)
    {
        TableDefinition? current = null;
        var correction = CorrectIfOutdated().WaitAsync(call.Remaining, call.Time);
        await correction.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!correction.IsCompletedSuccessfully
            && (current?.HasBuilds ?? used.Indexes.Any(static index => !index.IsLocal)))
            throw ApiException.Internal("The item was written, but a global index may not show it yet.");

        async Task CorrectIfOutdated()
        {
            current = await lookup.ConfigureAwait(false);
            if (!IsOutdated(used, current)) return;
            if (await call.Store.Read(key).ConfigureAwait(false) is { } found)
                await Correct(call.Store, current, new KeyedValue(key, found)).ConfigureAwait(false);
        }
    }

    /// <summary>Rewrites an item unless it has the terms that a definition gives.</summary>
    /// <remarks>It replaces only the version that was read, so it never undoes a client's write or delete.</remarks>
    public static async Task Correct(TableStore store, TableDefinition table, KeyedValue item)
    {
        var found = item.Found;
        for (var attempt = 0; found is not null && Reindexed(table, found.Siblings[0].Value!) is { } value; attempt++)
        {
            if (attempt == MaxAttempts) throw ApiException.Unavailable("An item changes too often to be indexed.");
            if (await EntryWrites.Replace(store, table, item.Key, ItemRow.Of(found), value).ConfigureAwait(false))
                return;
            found = await store.Read(item.Key).ConfigureAwait(false);
        }
    }

    /// <summary>Works like <see cref="Correct"/> for a page, whose items share rounds where possible.</summary>
    public static Task CorrectAll(
        TableStore store, TableDefinition table, List<KeyedValue> items, CancellationToken cancel)
    {
        var old = items.ToDictionary(static item => item.Key);
        var outdated = items.Select(item => (item.Key, Value: Reindexed(table, item.Found.Siblings[0].Value!)))
            .Where(static row => row.Value is not null);

        // The votes for clients wait behind a swap. Entries are put first, which gives items more time to change.
        var maxRows = table.HasBuilds ? BulkWriteRequest.MaxRows
            : BulkSwapRequest.MaxRows / (store.AreClientsActive ? 2 : 1);
        return TableStore.ForEach(ItemBatches.ForBulk(store.Node.Ring, outdated, maxRows), CorrectBatch, cancel);

        async Task CorrectBatch(List<(Key Key, Value? Value)> batch)
        {
            Outcome? outcome = null;
            var rows = batch.Select(row => (row.Key, ItemRow.Of(old[row.Key].Found), row.Value!));
            if (batch.Count >= store.Limits.MinSwapItems || batch.Sum(SizeOf) >= MinSwapBytes)
                await store.Swaps.Run(Swap, cancel).ConfigureAwait(false);
            if (outcome is Stored) return;

            // One changed item fails a swap, normally before any row is written. Only entries make a retry costly.
            var half = batch.Count / 2;
            var rest = outcome is ConditionFailed && half >= store.Limits.MinSwapItems && !table.HasBuilds
                ? TableStore.ForEach([batch[..half], batch[half..]], CorrectBatch, cancel)
                : store.Change(batch, row => Correct(store, table, old[row.Key]), cancel);
            await rest.ConfigureAwait(false);

            async Task Swap() => outcome = await EntryWrites.ReplaceAll(store, table, rows).ConfigureAwait(false);
        }
    }

    private static int SizeOf((Key Key, Value? Value) row) => row.Value!.Body.Length;

    // Returns the value with the right terms but no known receipts, or null if it has both.
    private static Value? Reindexed(TableDefinition table, Value value)
    {
        if (StoredItem.Decode(value) is not { } item) return null;
        var stored = IndexedValue.TermsOf(value);
        var terms = IndexTerms.Of(table, item);

        // This node's definition may be outdated, so it must not remove the terms of an index that it does not know.
        var newer = stored.Where(term => IndexTerms.IdOf(term) > table.LastIndexId);
        terms.AddRange(newer.Take(IndexedValue.MaxTerms - terms.Count - table.Builds.Count()));
        var receipts = table.Indexes
            .Where(index => index.Build is not null && IndexTerms.Find(index, terms) is not null)
            .Select(index => index.Build!.BaseIn(stored)).ToList();
        var isSame = terms.Count + receipts.Count == stored.Count && !receipts.Contains(null)
            && terms.TrueForAll(term => IndexedValue.Has(value, term));
        return isSame ? null : IndexedValue.Create(terms, IndexedValue.PayloadOf(value).Span);
    }
}
