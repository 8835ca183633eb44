namespace Dynamo.DynamoDb;

/// <summary>Corrects the index terms of items that were encoded with an earlier definition of their table.</summary>
internal static class Reindexing
{
    // A concurrent write normally has the right terms already, so a second conflict is rare.
    private const int MaxAttempts = 8;

    /// <summary>Indexes an item that a call has just written, if its table has gained an index meanwhile.</summary>
    /// <remarks>
    /// A slow write can take effect behind the backfill. If a definition that is still valid after the write lacks an
    /// index, that index's backfill has not begun, and will see the write. This throws nothing and ends by the call's
    /// deadline, because the write has been applied. The next pass over the table makes up for a failure.
    /// </remarks>
    public static async Task AfterWrite(ApiCall call, Key key, ItemChange change)
    {
        if (change.New is null) return;
        await CorrectIfOutdated(call, key, change.Table).WaitAsync(call.Remaining, call.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Rewrites an item unless it has the terms that a definition gives.</summary>
    /// <remarks>It replaces only the version that was read, so it never undoes a client's write or delete.</remarks>
    public static async Task Correct(SweepStore store, TableDefinition table, KeyedValue item)
    {
        var found = item.Found;
        for (var attempt = 0; found is not null && Reindexed(table, found.Siblings[0].Value!) is { } value; attempt++)
        {
            if (attempt == MaxAttempts) throw ApiException.Unavailable($"{item.Key} changes too often to be indexed.");
            if (await store.CompareAndSet(item.Key, found.Context, value).ConfigureAwait(false) is not null) return;
            found = await store.Read(item.Key).ConfigureAwait(false);
        }
    }

    private static async Task CorrectIfOutdated(ApiCall call, Key key, TableDefinition used)
    {
        var current = await call.Catalog.Get(used.Name).ConfigureAwait(false);
        if (current.LastIndexId <= used.LastIndexId || current.Id != used.Id) return;
        var store = new SweepStore(call.Node);
        if (await store.Read(key).ConfigureAwait(false) is { } found)
            await Correct(store, current, new KeyedValue(key, found)).ConfigureAwait(false);
    }

    // Returns the value with the right terms, or null if it has them.
    private static Value? Reindexed(TableDefinition table, Value value)
    {
        if (StoredItem.Decode(value) is not { } item) return null;
        var stored = IndexedValue.TermsOf(value);
        var terms = IndexTerms.Of(table, item);

        // This node's definition may be outdated, so it must not remove the terms of an index that it does not know.
        var newer = stored.Where(term => IndexTerms.IdOf(term) > table.LastIndexId);
        terms.AddRange(newer.Take(IndexedValue.MaxTerms - terms.Count));
        var isSame = terms.Count == stored.Count
            && terms.Zip(stored).All(static pair => pair.First.AsSpan().SequenceEqual(pair.Second));
        return isSame ? null : IndexedValue.Create(terms, IndexedValue.PayloadOf(value).Span);
    }
}
