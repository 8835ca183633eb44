using Dynamo.Core.Consensus;

namespace Dynamo.DynamoDb;

/// <summary>Keeps many definitions usable by reading the <see cref="CatalogStamp"/>. It is thread-safe.</summary>
/// <remarks>
/// A stamp that does not list a definition shows that it was current when the stamp's read began, so the bound of
/// <see cref="Catalog.CacheLifetime"/> holds as in <see cref="CatalogCache"/>, which serves every miss.
/// </remarks>
/// <param name="clock">The clock.</param>
/// <param name="readStamp">The linearizable read of the stamp, which returns null if it cannot be used.</param>
/// <param name="preload">Reads all definitions, and passes them to <see cref="Add"/>.</param>
/// <param name="invalidationsOf">Returns a number that changes when a table is invalidated.</param>
internal sealed class CatalogRenewal(
    TimeProvider clock, Func<Task<CatalogStamp?>> readStamp, Func<Task> preload, Func<string, long> invalidationsOf)
{
    /// <summary>The time after which a definition is dropped, however often it has been renewed.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(10);

    private const int MissesPerPreload = 64;

    private static readonly TimeSpan RefreshEvery = Catalog.CacheLifetime / 4, PreloadEvery = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private volatile Reading? _latest;
    private (string? Table, long At) _lastCall;
    private long? _refreshedAt, _preloadedAt;
    private long _readsStarted, _misses;

    /// <summary>The latest stamp that has been read, or null.</summary>
    public CatalogStamp? Stamp => _latest?.Stamp;

    /// <summary>Returns a table's definition if a recent stamp confirms it, otherwise null.</summary>
    public TableDefinition? Get(string name)
    {
        TableDefinition? table;
        var (now, read) = (clock.GetTimestamp(), 0L);
        lock (_lock)
        {
            table = Confirm(name, now);

            // For a single table or rare calls, the stamp would only be an additional read.
            var savesReads = table is not null
                || (_lastCall.Table is { } last && last != name && !HasPassed(RefreshEvery, _lastCall.At, now));
            _lastCall = (name, now);
            if (savesReads && HasPassed(RefreshEvery, _refreshedAt, now))
            {
                _refreshedAt = now;
                read = ++_readsStarted;
            }
        }

        if (read != 0) _ = Refresh(read, now, clock.GetUtcNow());
        return table;
    }

    /// <inheritdoc cref="Catalog.Peek"/>
    public TableDefinition? Peek(string name)
    {
        lock (_lock) return Confirm(name, clock.GetTimestamp());
    }

    /// <summary>Remembers a definition that has just been read.</summary>
    /// <param name="table">The definition.</param>
    /// <param name="version">Its version.</param>
    /// <param name="before">The value of <see cref="Stamp"/> before that read began.</param>
    public void Add(TableDefinition table, long version, CatalogStamp? before)
    {
        lock (_lock)
        {
            var (invalidations, now) = (invalidationsOf(table.Name), clock.GetTimestamp());
            var isKnown = _entries.Remove(table.Name, out var known)
                && (known.Version, known.Invalidations) == (version, invalidations);
            if (before is null || !table.IsServing || before.Lists(table.Name, version)) return;
            if (!isKnown) _misses++;

            // An invalidation may have overtaken the definition's read, so only a later stamp can confirm it.
            var firstRead = isKnown ? known!.FirstRead : _readsStarted + 1;
            _entries[table.Name] = new Entry(table, version, invalidations, now, firstRead) { Checked = before };
        }
    }

    public void Remove(string name)
    {
        lock (_lock) _entries.Remove(name);
    }

    /// <summary>Drops the definitions that are older than <see cref="MaxAge"/>.</summary>
    public void RemoveExpired()
    {
        var now = clock.GetTimestamp();
        lock (_lock)
        {
            foreach (var (name, entry) in _entries)
                if (HasPassed(MaxAge, entry.AddedAt, now)) _entries.Remove(name);
        }
    }

    private bool HasPassed(TimeSpan interval, long? since, long now) =>
        since is not { } start || clock.GetElapsedTime(start, now) >= interval;

    private TableDefinition? Confirm(string name, long now)
    {
        if (_latest is not { Stamp: var stamp } latest || HasPassed(Catalog.CacheLifetime, latest.Timestamp, now)
            || clock.GetUtcNow() - latest.WallTime >= Catalog.CacheLifetime
            || !_entries.TryGetValue(name, out var entry) || latest.Number < entry.FirstRead) return null;
        var isCurrent = ReferenceEquals(stamp, entry.Checked)
            || (stamp.Continues(entry.Checked) && !stamp.Lists(name, entry.Version));
        if (!isCurrent || entry.Invalidations != invalidationsOf(name) || HasPassed(MaxAge, entry.AddedAt, now))
        {
            _entries.Remove(name);
            return null;
        }

        entry.Checked = stamp;
        return entry.Table;
    }

    private async Task Refresh(long number, long timestamp, DateTimeOffset wallTime)
    {
        if (await readStamp().ConfigureAwait(false) is not { } stamp) return;
        lock (_lock)
        {
            if (number > (_latest?.Number ?? 0)) _latest = new Reading(stamp, number, timestamp, wallTime);

            // A node that has met many tables will probably meet the others too, and a range read fetches hundreds.
            if (_misses < MissesPerPreload || !HasPassed(PreloadEvery, _preloadedAt, timestamp)) return;
            _preloadedAt = timestamp;
        }

        await preload().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock) _misses = 0;
        RemoveExpired();
    }

    private sealed record Reading(CatalogStamp Stamp, long Number, long Timestamp, DateTimeOffset WallTime);

    private sealed record Entry(TableDefinition Table, long Version, long Invalidations, long AddedAt, long FirstRead)
    {
        /// <summary>The latest stamp up to which no entry has listed the definition.</summary>
        public required CatalogStamp Checked { get; set; }
    }
}
