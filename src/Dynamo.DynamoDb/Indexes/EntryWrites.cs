namespace Dynamo.DynamoDb;

/// <summary>The entries that one compare-and-set or transaction needs beforehand, and those that it replaces.</summary>
/// <remarks>
/// Every write of an item passes through it. So it also wakes replication and routine passes, and limits a call's
/// writes to the <see cref="Eras"/> that their terms and capture suit.
/// </remarks>
internal sealed class EntryWrites(TableStore store)
{
    private List<(TableDefinition Table, IndexEntry Entry)>? _added;
    private List<(IndexEntry Entry, byte[]? NewTerm)>? _replaced;

    // The definitions of the items that have a last era.
    private TableDefinition? _table;
    private List<TableDefinition>? _otherTables;
    private Catalog? _catalog;

    /// <summary>Replaces an item and its entries in the background. Returns false if the item has changed.</summary>
    /// <remarks>A write that changes attributes needs an era, and fails after it.</remarks>
    public static async Task<bool> Replace(
        TableStore store, TableDefinition table, Key key, ItemRow old, Value? value, Capture? capture = null,
        EraLimit? era = null)
    {
        var entries = new EntryWrites(store);
        value = entries.AddEntries(table, key, old, value);
        await entries.Put(call: null).ConfigureAwait(false);
        var stored = await store.CompareAndSet(key, old.Context, value, ttl: null, capture, era).ConfigureAwait(false);
        await entries.CleanUp(isApplied: stored is not null).ConfigureAwait(false);
        return stored is not null;
    }

    /// <summary>Replaces items of one partition by a bulk swap, and returns its outcome.</summary>
    public static async Task<Outcome> ReplaceAll(
        TableStore store, TableDefinition table, IEnumerable<(Key Key, ItemRow Old, Value Value)> items)
    {
        var entries = new EntryWrites(store);
        var swap = new BulkSwapRequest([.. items.Select(item =>
            (item.Key, item.Old.Version, entries.AddEntries(table, item.Key, item.Old, item.Value)))]);
        await entries.Put(call: null).ConfigureAwait(false);
        var outcome = await store.Execute(swap).ConfigureAwait(false);
        await entries.CleanUp(isApplied: outcome is Stored).ConfigureAwait(false);
        return outcome;
    }

    /// <summary>Notes the change of an item, and returns its new value with the receipts and its era.</summary>
    /// <param name="table">The definition.</param>
    /// <param name="key">The item's key.</param>
    /// <param name="old">The version that the write must replace. It may be null only without builds.</param>
    /// <param name="value">The new value with its terms, or null for a delete.</param>
    public (Value? Value, EraLimit Era) Add(TableDefinition table, Key key, ItemRow? old, Value? value)
    {
        _table ??= table;
        if (!ReferenceEquals(_table, table)
            && _otherTables?.Contains(table, ReferenceEqualityComparer.Instance) != true)
            (_otherTables ??= []).Add(table);
        return (AddEntries(table, key, old, value), new EraLimit(store.EraOf(key), SuitsEra));
    }

    /// <summary>Stores the new entries, for a client's call or, if that is null, in the background.</summary>
    /// <exception cref="ApiException">
    /// An entry may be missing, or a definition <see cref="ApiException.IsOutdated"/>. The items must not be written.
    /// </exception>
    public async ValueTask Put(ApiCall? call)
    {
        _catalog = call?.Catalog;

        // A definition that is valid after an era was read has the indexes of every backfill up to that era.
        await CheckDefinitions().ConfigureAwait(false);
        if (_added is [var only]) await Put(only.Entry, call).ConfigureAwait(false);
        else if (_added is not null) await PutAll(call).ConfigureAwait(false);
    }

    /// <summary>Keeps the definitions cached until the result is disposed.</summary>
    /// <remarks>A slow transaction can then continue in a new era, instead of starting again.</remarks>
    public IDisposable KeepDefinitions() => store.Time.CreateTimer(
        static entries => _ = ((EntryWrites)entries!).RefreshDefinitions(), this,
        CatalogCache.RefreshEvery, CatalogCache.RefreshEvery);

    /// <summary>Deletes the entries that a write with a known outcome has left stale. It throws nothing.</summary>
    /// <remarks>The winner of a conflict may have the same term and base, so a loser's entries are checked.</remarks>
    public async Task CleanUp(bool isApplied)
    {
        var work = isApplied && _replaced is not null ? TableStore.ForEach(_replaced, Delete, default)
            : !isApplied && _added is not null ? TableStore.ForEach(_added, Collect, default)
            : Task.CompletedTask;
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static void CheckCurrent(TableDefinition used, TableDefinition? current)
    {
        if (current?.Id == used.Id && !used.HasTermsOf(current)) throw ApiException.Outdated();
    }

    private async ValueTask CheckDefinitions()
    {
        if (_table is not null) CheckCurrent(_table, await _catalog!.TryGet(_table.Name).ConfigureAwait(false));
        for (var i = 0; i < _otherTables?.Count; i++)
            CheckCurrent(_otherTables[i], await _catalog!.TryGet(_otherTables[i].Name).ConfigureAwait(false));
    }

    private async Task RefreshDefinitions() =>
        await CheckDefinitions().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    // The coordinator calls this, so it cannot wait for a definition that has expired.
    private bool SuitsEra(Key key, long era)
    {
        store.Learn(key, era);
        return IsCurrent(_table!) && _otherTables?.TrueForAll(IsCurrent) != false;

        bool IsCurrent(TableDefinition used) =>
            _catalog?.Peek(used.Name) is { } current && current.Id == used.Id && used.HasTermsOf(current);
    }

    private Value? AddEntries(TableDefinition table, Key key, ItemRow? old, Value? value)
    {
        store.WrittenAt[table.Id] = store.Time.GetTimestamp();
        store.Signals.Send(table, ReplicaSignal.Written);
        if (!table.HasBuilds) return value;
        Invariant.Holds(old is { Version: not 0 }, "A write with entries replaces a known version.");
        var before = old!.Value is null ? [] : IndexedValue.TermsOf(old.Value);
        var terms = value is null ? [] : IndexedValue.TermsOf(value);
        foreach (var index in table.Indexes.Where(static index => index.Build is not null))
        {
            // A term without a receipt may come from a write that has escaped the backfill.
            var (entry, term) = (IndexEntry.Of(index, key.Name, before), IndexTerms.Find(index, terms));
            if (entry is not null && !entry.Place.Term.Span.SequenceEqual(term))
            {
                (_replaced ??= []).Add((entry, term));
                entry = null;
            }

            if (term is null) continue;
            if (entry is null)
                (_added ??= []).Add((table, entry = new(index, new IndexPlace(term, key.Name.ToArray()), old.Version)));
            terms.Add(index.Build!.Receipt(entry.Base));
        }

        return value is null ? null : IndexedValue.Create(terms, IndexedValue.PayloadOf(value).Span);
    }

    private Task PutAll(ApiCall? call) => TableStore.ForEach(_added!, added => Put(added.Entry, call), default);

    private async Task Delete((IndexEntry Entry, byte[]? NewTerm) replaced) => await StaleEntries
        .Delete(store, replaced.Entry, replaced.NewTerm).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private Task Collect((TableDefinition Table, IndexEntry Entry) added) =>
        StaleEntries.Collect(store, added.Table, added.Entry, fences: false);

    private async Task Put(IndexEntry entry, ApiCall? call)
    {
        while (true)
        {
            var request = entry.Request(isPut: true, call is null ? TableStore.Timeout : ItemStore.TimeToWrite(call));
            var outcome = await store.Execute(request).ConfigureAwait(false);
            if (outcome is Stored) return;

            // The entry's voter has failed, and another may succeed.
            if (outcome is Unavailable { MayTakeEffect: true } && call is not null) continue;
            var error = ApiException.From(outcome);
            throw error.Status < 500 || outcome is NotReady ? error : ApiException.Unavailable(
                $"Nothing was written, because the partition of the index {entry.Index.Name} for this item "
                + "has no majority or is too slow. Retry later.");
        }
    }
}
