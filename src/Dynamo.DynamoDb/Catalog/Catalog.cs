using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>The table definitions of the cluster, as one node reads and changes them. It is thread-safe.</summary>
/// <remarks>
/// Each definition is a consistent key, and changes by compare-and-set. Only the <c>Get</c> methods, which serve the
/// operations on items, use a cache. Every failure is thrown as an <see cref="ApiException"/>.
/// </remarks>
internal sealed partial class Catalog
{
    /// <summary>The time for which a definition may be used, from the start of its read.</summary>
    public static readonly TimeSpan CacheLifetime = TimeSpan.FromSeconds(1);

    /// <summary>The time after a definition was written or read at which no cache has an earlier one.</summary>
    /// <remarks>The margin allows for clocks that run at different rates. Their offsets do not matter.</remarks>
    public static readonly TimeSpan SettleTime = CacheLifetime * 1.25;

    private const int MaxTypePolls = 100;
    private static readonly TimeSpan TypePollInterval = TimeSpan.FromMilliseconds(20);

    private readonly INodePort _node;
    private readonly TimeProvider _clock;
    private readonly CatalogCache _cache;
    private readonly CatalogRenewal _renewal;

    public Catalog(INodePort node, TimeProvider clock)
    {
        _node = node;
        _clock = clock;
        Store = new TableStore(node, clock);
        Losses = new AcceptedLosses(node);
        _cache = new CatalogCache(clock, ReadForCache, InvalidationsOf);
        _renewal = new CatalogRenewal(clock, ReadStamp, Preload, InvalidationsOf);
    }

    /// <inheritdoc cref="TableDefinition.Region"/>
    public string Region { get; init; } = TableDefinition.DefaultRegion;

    /// <summary>The store that all users of this catalog share, with its limits.</summary>
    public TableStore Store { get; }

    public AcceptedLosses Losses { get; }

    private bool HasType => _node.BucketTypes.GetValueOrDefault(TableType.Name) is { IsActive: true };

    /// <summary>Returns a table's cached definition; throws if it does not exist or is being deleted.</summary>
    public async ValueTask<TableDefinition> Get(string name)
    {
        var table = await TryGet(name).ConfigureAwait(false);
        // DescribeTable may already have reported the replica as active.
        if (table is { IsIncompleteReplica: true }) table = await _cache.Reload(name).ConfigureAwait(false);
        if (table is { Replicas.Detached: not null, IsIncompleteReplica: true })
            throw ApiException.ResourceNotFound(table.WhyReadOnly()!);
        return table is { IsIncompleteReplica: false } ? table : throw ApiException.ResourceNotFound();
    }

    /// <summary>
    /// Works like <see cref="Get(string)"/>, but returns null instead of throwing if there is no such table.
    /// </summary>
    public ValueTask<TableDefinition?> TryGet(string name) =>
        _renewal.Get(name) is { } renewed ? new(renewed) : _cache.Get(name);

    /// <summary>Returns a table's cached definition, or null if none is valid. It starts no read.</summary>
    public TableDefinition? Peek(string name) => _renewal.Peek(name) ?? _cache.Peek(name);

    /// <summary>Returns a table and one of its indexes; throws unless the index can be read.</summary>
    public async ValueTask<(TableDefinition Table, IndexDefinition Index)> Get(
        string name, string indexName, bool errorNamesIndex = true)
    {
        var table = await Get(name).ConfigureAwait(false);
        // DescribeTable may already have reported the index as active.
        if (table.FindIndex(indexName) is not { IsBackfilling: false })
            table = await _cache.Reload(name).ConfigureAwait(false) ?? throw ApiException.ResourceNotFound();
        return table.FindIndex(indexName) switch
        {
            null => throw ApiException.Validation(
                $"The table does not have the specified index{(errorNamesIndex ? $": {indexName}" : "")}"),
            { IsBackfilling: true, Vector: not null } =>
                throw ApiException.Validation($"Cannot search backfilling vector index: {indexName}"),
            { IsBackfilling: true } =>
                throw ApiException.Validation($"Cannot read from backfilling global secondary index: {indexName}"),
            var index => (table, index),
        };
    }

    /// <summary>Returns a table's current definition, even if it is being deleted, or null if there is none.</summary>
    public Task<TableDefinition?> Read(string name) => Read(TableType.CatalogKey(name));

    /// <summary>Works like <see cref="Read(string)"/>, but throws if there is no definition.</summary>
    public async Task<TableDefinition> Describe(string name) =>
        await Read(name).ConfigureAwait(false) ?? throw TableNotFound(name);

    /// <summary>Returns the current definitions by name, including those of tables that are being deleted.</summary>
    /// <param name="after">The name after which to start, or null to start with the first table.</param>
    /// <param name="limit">The most tables to return.</param>
    public async Task<IReadOnlyList<TableDefinition>> List(string? after = null, int limit = int.MaxValue)
    {
        _cache.RemoveExpired();
        _renewal.RemoveExpired();
        var range = after is null ? SortRange.All : SortRange.All.After(Encoding.UTF8.GetBytes(after));
        var rows = await ReadRange(TableType.CatalogKey(""), range, limit).ConfigureAwait(false);
        return [.. rows.Select(row => Decode(row.Found).Table)];
    }

    /// <summary>Adds a table. The tables' bucket type must exist; see <see cref="TryCreateType"/>.</summary>
    public async Task Create(TableDefinition table)
    {
        if (!await TryCreate(table).ConfigureAwait(false))
            throw ApiException.ResourceInUse($"Table already exists: {table.Name}");
    }

    /// <summary>Works like <see cref="Create"/>, but returns false if the name is taken.</summary>
    public async Task<bool> TryCreate(TableDefinition table)
    {
        table = VectorDefinition.WithNumberTerms(table);
        table = table with
        {
            IndexedIn = await Losses.TryGetGeneration().ConfigureAwait(false),

            // Every write knows the indexes with which its table was created.
            ConclusiveAfter = _node.View()?.FormatLevel >= Eras.Level ? table.LastIndexId : null,
        };
        while (!await TryWrite(TableType.CatalogKey(table.Name), null, TableCodec.Encode(table)).ConfigureAwait(false))
        {
            // Each repetition follows the deletion of another table with this name.
            var existing = await Read(table.Name).ConfigureAwait(false);
            if (existing is { IsDeleting: false }) return false;
            if (existing is not null) await FinishDeletion(existing).ConfigureAwait(false);
        }

        Forget(table.Name);
        return true;
    }

    /// <summary>Creates the tables' bucket type unless it exists. Returns null, or the outcome of a failure.</summary>
    /// <remarks>
    /// Any number of nodes may do this at once: the membership history keeps the first commit and ignores the others,
    /// which request the same properties. The commit leaves an operator's staged changes as they are.
    /// </remarks>
    public async Task<Outcome?> TryCreateType() =>
        !HasType && await _node.Execute(TableType.Creation).ConfigureAwait(false) is { IsSuccess: false } failure
            ? failure
            : null;

    /// <summary>Changes a table's definition atomically, and returns the result.</summary>
    /// <param name="name">The table's name.</param>
    /// <param name="change">The change, which may throw. It is called again after a concurrent change.</param>
    public async Task<TableDefinition> Update(string name, Func<TableDefinition, TableDefinition> change) =>
        await TryUpdate(TableType.CatalogKey(name), table => table.IsServing
            ? change(table)
            : throw ApiException.ResourceInUse(
                "Attempt to change a resource which is still in use: "
                + $"Table is being {(table.IsDeleting ? "deleted" : "created")}: {name}")).ConfigureAwait(false)
        ?? throw TableNotFound(name);

    /// <summary>Makes a backfilled index readable. Does nothing if it is gone, or was reset after a loss.</summary>
    public Task ActivateIndex(TableDefinition table, int indexId) => TryChange(table, current =>
        current.IndexedIn == table.IndexedIn
        && current.Indexes.FirstOrDefault(index => index.Id == indexId) is { } backfilled
            ? current.WithChanged(backfilled with { IsBackfilling = false })
            : current);

    /// <summary>Waits until no node's cache has a definition older than the last one written or read here.</summary>
    /// <remarks>It takes one round trip if every node responds, and otherwise <see cref="SettleTime"/>.</remarks>
    /// <param name="name">The table's name, or "" for all tables.</param>
    public async Task Settle(string name = "")
    {
        var expiry = Task.Delay(SettleTime, _clock);
        await (_node.TableMailbox()?.Invalidate(name, _node.View(), expiry) ?? expiry).ConfigureAwait(false);
        await TableRuntime.Yield();
    }

    public static ApiException TableNotFound(string name) =>
        ApiException.ResourceNotFound($"Requested resource not found: Table: {name} not found");

    private static void AssertSuccessor(TableDefinition old, TableDefinition next)
    {
        Invariant.Holds(next.Name == old.Name && next.Keys.SequenceEqual(old.Keys), "A table keeps its name and keys.");
        Invariant.Holds(next.Id == old.Id || old.Filling is not null, "A table that has served keeps its bucket.");
        Invariant.Holds(next.IsDeleting || !old.IsDeleting, "A deletion is final.");
        Invariant.Holds(next.LastIndexId >= old.LastIndexId, "The id of an index is never reused.");
        Invariant.Holds(!(next.History?.Epoch < old.History?.Epoch), "A log's epoch never falls.");
        Invariant.Holds(!(next.Replicas?.Floor < old.Replicas?.Floor), "A replica's floor never falls.");
    }

    // Every failed attempt means that another change has succeeded.
    private async Task<TableDefinition?> TryUpdate(Key key, Func<TableDefinition, TableDefinition> change)
    {
        while (await ReadEntry(key).ConfigureAwait(false) is { } entry)
        {
            var changed = change(entry.Table).Following(entry.Table, _clock.GetUtcNow());
            if (_node.View()?.FormatLevel >= Eras.Level) changed = changed.EndingWritesOf(entry.Table);
            AssertSuccessor(entry.Table, changed);
            var value = TableCodec.Encode(changed);
            var keepsCaches = KeepsCaches(entry.Table, changed);
            if (!value.Equals(entry.Found.Siblings[0].Value)
                && !await TryWrite(key, entry.Found, value, keepsCaches).ConfigureAwait(false)) continue;
            Forget(changed.Name);
            return changed;
        }

        return null;
    }

    private async Task<Entry?> ReadEntry(Key key)
    {
        if (!await MayHaveTables().ConfigureAwait(false)) return null;
        var request = new GetRequest(key, GetOptions.None);
        return await _node.Execute(request).ConfigureAwait(false) switch
        {
            Found found => Decode(found),
            NotFound => null,
            var failure => throw ApiException.From(failure),
        };
    }

    // Any node that sees a deletion completes it, in case the node that began it has died.
    private Entry Decode(Found found)
    {
        var table = TableCodec.Decode(found.Siblings[0].Value!) with { Region = Region };
        if (table.IsDeleting) FinishDeletionInBackground(table);
        return new Entry(table, found);
    }

    private async Task<List<KeyedValue>> ReadRange(Key partition, SortRange range, int limit)
    {
        List<KeyedValue> rows = [];
        if (!await MayHaveTables().ConfigureAwait(false)) return rows;
        while (rows.Count < limit)
        {
            var request = new RangeReadRequest(
                partition, range, Math.Min(limit - rows.Count, RangeReadRequest.MaxLimit));
            var outcome = await _node.Execute(request).ConfigureAwait(false);
            if (outcome is not RangePage page) throw ApiException.From(outcome);
            rows.AddRange(page.Items);
            if (page.ContinueAfter is not { } last) break;
            range = range.After(last.Span);
        }

        return rows;
    }

    // A null expected state means that the key must be absent, and a null value deletes it.
    private async Task<bool> TryWrite(Key key, Found? expected, Value? value, bool keepsCaches = false)
    {
        var request = new ConsistentWriteRequest(key, value, WriteCondition.Unchanged, PutOptions.None)
        {
            Context = expected?.Context ?? default,
            MayWriteTables = true,
            KeepsCaches = keepsCaches,
        };
        var isStamped = expected is not null && !keepsCaches && key.Bucket == TableType.CatalogBucket;
        return await (isStamped ? ExecuteInTurn(request) : _node.Execute(request)).ConfigureAwait(false) switch
        {
            Stored => true,
            ConditionFailed => false,
            var failure => throw ApiException.From(failure),
        };
    }

    // No node can use the type before every member has received its commit, so a node without the commit knows that
    // there are no tables. One that has it waits for the type; if that takes too long, its request is rejected.
    private async ValueTask<bool> MayHaveTables()
    {
        for (var polls = 0; !HasType && polls < MaxTypePolls; polls++)
        {
            if (!_node.MayLackType(TableType.Name)) return false;
            await Task.Delay(TypePollInterval, _clock).ConfigureAwait(false);
        }

        return true;
    }

    private sealed record Entry(TableDefinition Table, Found Found);
}
