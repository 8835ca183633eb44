using System.Collections.Concurrent;

namespace Dynamo.DynamoDb;

/// <summary>A node's cache of table definitions. It is thread-safe.</summary>
/// <remarks>
/// A call uses a definition only if its read started less than <see cref="Catalog.CacheLifetime"/> before the call did.
/// Counting from the start of the read is what bounds the staleness, however long the response took. Only definitions
/// are cached, never their absence, so a new table is usable through every node at once.
/// </remarks>
/// <param name="clock">The clock.</param>
/// <param name="read">The linearizable read of a definition, which returns null if there is none.</param>
/// <param name="stampOf">Returns a number that changes when a table is invalidated; null if none ever is.</param>
internal sealed class CatalogCache(
    TimeProvider clock, Func<string, Task<TableDefinition?>> read, Func<string, long>? stampOf = null)
{
    // A table in use is read at this interval, even while an earlier read is in flight. Its calls therefore do not wait
    // for the catalog if two reads in a row fail, or if every read waits half a second for an unresponsive voter.
    public static readonly TimeSpan RefreshEvery = Catalog.CacheLifetime / 4;

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    // The latest read of each table that is still in flight.
    private readonly ConcurrentDictionary<string, PendingRead> _pending = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns a recent definition of a table, or null if it does not exist or does not serve requests.
    /// </summary>
    public ValueTask<TableDefinition?> Get(string name)
    {
        var now = Now(name);
        if (!_entries.TryGetValue(name, out var entry) || !IsUsable(entry.ReadAt, now))
            return new(JoinOrReload(name, now));
        if (entry.RefreshedAt is var last && IsRefreshDue(last, now)
            && (!_pending.TryGetValue(name, out var pending) || IsRefreshDue(pending.ReadAt.Timestamp, now))
            && entry.TryBeginRefresh(last, now.Timestamp)) _ = Refresh(name);
        return new(entry.Table);
    }

    /// <inheritdoc cref="Catalog.Peek"/>
    public TableDefinition? Peek(string name) =>
        _entries.TryGetValue(name, out var entry) && IsUsable(entry.ReadAt, Now(name)) ? entry.Table : null;

    /// <summary>Works like <see cref="Get"/>, but always reads the definition.</summary>
    public async Task<TableDefinition?> Reload(string name)
    {
        var readAt = Now(name);
        if (await ReadShared(name, readAt).ConfigureAwait(false) is not { IsServing: true } table)
        {
            Remove(name);
            return null;
        }

        var entry = new Entry(table, readAt);
        _entries.AddOrUpdate(name, entry, (_, known) => known.ReadAt.Timestamp > readAt.Timestamp ? known : entry);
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
            if (!IsUsable(pair.Value.ReadAt, Now(pair.Key))) _entries.TryRemove(pair);
    }

    private Moment Now(string name) => new(clock.GetTimestamp(), clock.GetUtcNow(), stampOf?.Invoke(name) ?? 0);

    // The monotonic clock stops while the machine is suspended, and the wall clock can be set back, so both count.
    private bool IsUsable(Moment readAt, Moment now) => readAt.Stamp == now.Stamp
        && clock.GetElapsedTime(readAt.Timestamp, now.Timestamp) < Catalog.CacheLifetime
        && now.WallTime - readAt.WallTime < Catalog.CacheLifetime;

    private bool IsRefreshDue(long lastRead, Moment now) =>
        clock.GetElapsedTime(lastRead, now.Timestamp) >= RefreshEvery;

    // Once reads take longer than the refresh allows, a read for each call would overload the catalog's one partition.
    // A recent read in flight is as good as a cached one, so it too cannot show that a table is absent.
    private async Task<TableDefinition?> JoinOrReload(string name, Moment now)
    {
        if (_pending.TryGetValue(name, out var pending) && !pending.Response.IsCompleted
            && IsUsable(pending.ReadAt, now)
            && await TableRuntime.Join(pending.Response).ConfigureAwait(false) is { IsServing: true } table)
            return table;
        return await Reload(name).ConfigureAwait(false);
    }

    private async Task<TableDefinition?> ReadShared(string name, Moment readAt)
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
            // If the entry expires, the next call reports the failure of its own read.
        }
    }

    private readonly record struct Moment(long Timestamp, DateTimeOffset WallTime, long Stamp);

    private sealed record PendingRead(Task<TableDefinition?> Response, Moment ReadAt);

    private sealed class Entry(TableDefinition table, Moment readAt)
    {
        private long _refreshedAt = readAt.Timestamp;

        public TableDefinition Table => table;

        public Moment ReadAt { get; } = readAt;

        public long RefreshedAt => Volatile.Read(ref _refreshedAt);

        public bool TryBeginRefresh(long last, long now) =>
            Interlocked.CompareExchange(ref _refreshedAt, now, last) == last;
    }
}
