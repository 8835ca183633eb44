using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>A node's cache of table definitions. It is thread-safe.</summary>
/// <remarks>
/// A call uses a definition only if its read started less than <see cref="Catalog.CacheLifetime"/> before the call did.
/// Counting from the start of the read is what bounds the staleness, however long the response took. Only definitions
/// are cached, never their absence, so a new table is usable through every node at once.
/// </remarks>
/// <param name="clock">The monotonic clock.</param>
/// <param name="read">The linearizable read of a definition, which returns null if there is none.</param>
internal sealed class CatalogCache(TimeProvider clock, Func<string, Task<TableDefinition?>> read)
{
    // A table in use is read again from this age on, so that its calls never have to wait for the catalog.
    private static readonly TimeSpan RefreshAge = Catalog.CacheLifetime / 2;

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    // The latest read of each table that is still in flight.
    private readonly ConcurrentDictionary<string, PendingRead> _pending = new(StringComparer.Ordinal);

    /// <summary>Returns a recent definition of a table, or null if it does not exist or is being deleted.</summary>
    public ValueTask<TableDefinition?> Get(string name)
    {
        var now = clock.GetTimestamp();
        if (!_entries.TryGetValue(name, out var entry)
            || clock.GetElapsedTime(entry.ReadAt, now) >= Catalog.CacheLifetime)
            return new(JoinOrReload(name, now));
        if (clock.GetElapsedTime(entry.ReadAt, now) >= RefreshAge && entry.TryBeginRefresh()) _ = Refresh(name);
        return new(entry.Table);
    }

    /// <summary>Works like <see cref="Get"/>, but always reads the definition.</summary>
    public async Task<TableDefinition?> Reload(string name)
    {
        var readAt = clock.GetTimestamp();
        if (await ReadShared(name, readAt).ConfigureAwait(false) is not { IsDeleting: false } table)
        {
            Remove(name);
            return null;
        }

        var entry = new Entry(table, readAt);
        _entries.AddOrUpdate(name, entry, (_, known) => known.ReadAt > readAt ? known : entry);
        return table;
    }

    /// <summary>Drops a definition, so that the next call reads it.</summary>
    public void Remove(string name)
    {
        _entries.TryRemove(name, out _);
        _pending.TryRemove(name, out _);
    }

    /// <summary>Drops the expired definitions, such as those of tables that were deleted through other nodes.</summary>
    public void RemoveExpired()
    {
        foreach (var pair in _entries)
            if (clock.GetElapsedTime(pair.Value.ReadAt) >= Catalog.CacheLifetime) _entries.TryRemove(pair);
    }

    // Once reads take longer than the refresh allows, a read for each call would overload the catalog's one partition.
    // A recent read in flight is as good as a cached one, so it too cannot show that a table is absent.
    private async Task<TableDefinition?> JoinOrReload(string name, long now)
    {
        if (_pending.TryGetValue(name, out var pending) && !pending.Response.IsCompleted
            && clock.GetElapsedTime(pending.ReadAt, now) < Catalog.CacheLifetime
            && await pending.Response.ConfigureAwait(false) is { IsDeleting: false } table) return table;
        return await Reload(name).ConfigureAwait(false);
    }

    private async Task<TableDefinition?> ReadShared(string name, long readAt)
    {
        var pending = new PendingRead(read(name), readAt);
        _pending[name] = pending;
        try
        {
            return await pending.Response.ConfigureAwait(false);
        }
        finally
        {
            _pending.TryRemove(KeyValuePair.Create(name, pending));
        }
    }

    private async Task Refresh(string name)
    {
        try
        {
            await Reload(name).ConfigureAwait(false);
        }
        catch (ApiException)
        {
            // The entry expires, and the next call then reports the failure of its own read.
        }
    }

    private sealed record PendingRead(Task<TableDefinition?> Response, long ReadAt);

    private sealed class Entry(TableDefinition table, long readAt)
    {
        private int _isRefreshing;

        public TableDefinition Table => table;

        public long ReadAt => readAt;

        public bool TryBeginRefresh() => Interlocked.Exchange(ref _isRefreshing, 1) == 0;
    }
}
