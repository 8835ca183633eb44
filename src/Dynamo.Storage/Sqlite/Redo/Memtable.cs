using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>A sorted in-memory index of the records that are in the redo log but not yet in the database.</summary>
/// <remarks>
/// Readers check the <see cref="Overlay"/> first, the memtable second and the database last, and a record moves in
/// that direction by being added before it is removed. Only the writer thread changes the memtable, so the members that
/// it alone calls read without the lock. Other threads read the log's files under the lock, which keeps a file from
/// being reused meanwhile. Changes also lock the partition's table, so that a key listing can hold that lock alone and
/// does not delay the commits and reads of other partitions.
/// </remarks>
internal sealed class Memtable
{
    // Commits need the lock, so a scan releases it after reading this many records.
    private const int RecordsPerLock = 32;

    private readonly Lock _lock = new();
    private readonly Dictionary<PartitionId, SortedKeyTable<Entry>> _partitions = [];
    private readonly MemoryIndex _index = new();
    private readonly List<Snapshot> _snapshots = [];

    /// <summary>Returns a row's entry, or null if it has none. For the writer thread.</summary>
    public LoggedRow? Find(RecordRow id) => EntryOf(id)?.Row;

    /// <summary>Returns the entries in key order after a row, or all for null. For the writer thread.</summary>
    public IEnumerable<(RecordRow Id, LoggedRow Row)> After(RecordRow? after)
    {
        var first = after?.Partition.Index ?? int.MinValue;
        foreach (var partition in _partitions.Keys.Where(partition => partition.Index >= first).Order())
        {
            var range = new KeyRange(null, partition.Index == first ? after?.Key : null);
            foreach (var (key, entry) in _partitions[partition].In(range))
                yield return (new RecordRow(partition, key), entry.Row);
        }
    }

    /// <summary>Adds or replaces a row's entry.</summary>
    /// <param name="id">The row.</param>
    /// <param name="row">The record's location in the log.</param>
    /// <param name="terms">The record's index terms.</param>
    /// <param name="body">The encoded record, which is not kept.</param>
    public void Put(RecordRow id, LoggedRow row, IReadOnlyList<IndexedTerm> terms, ReadOnlySpan<byte> body)
    {
        var versions = terms.Count > 0 ? IndexRows.VersionsOf(body) : 0;
        lock (_lock)
        {
            if (!_partitions.TryGetValue(id.Partition, out var table)) _partitions[id.Partition] = table = new();
            if (table.TryGet(id.Key, out var entry)) entry.CountInSegment(-1);
            else foreach (var snapshot in _snapshots) snapshot.Changing(id, hasEntry: false);

            var before = entry?.Terms ?? [];
            if (before.Count + terms.Count > 0) _index.Change(id.Partition, id.Key, before, terms);
            lock (table)
            {
                if (entry is null) table.Put(id.Key, entry = new Entry());
                (entry.Row, entry.Terms, entry.Versions) = (row, terms, versions);
            }

            entry.CountInSegment(1);
        }
    }

    /// <summary>Removes a row's entry, if it has one.</summary>
    public void Remove(RecordRow id)
    {
        lock (_lock)
        {
            if (!_partitions.TryGetValue(id.Partition, out var table) || !table.TryGet(id.Key, out var entry)) return;
            lock (table) table.Remove(id.Key);
            foreach (var snapshot in _snapshots) snapshot.Changing(id, hasEntry: true);
            if (table.Count == 0) _partitions.Remove(id.Partition);
            if (entry.Terms.Count > 0) _index.Change(id.Partition, id.Key, entry.Terms, []);
            entry.CountInSegment(-1);
        }
    }

    /// <summary>Reads a record; null if the row has no entry.</summary>
    /// <exception cref="SqliteFailure">The log cannot be read.</exception>
    public StoreRead? Read(RecordRow id)
    {
        lock (_lock)
        {
            if (EntryOf(id) is not { } entry) return null;
            return entry.Row.Read() is { } stored
                ? new StoreRead(StoreReadStatus.Found, stored)
                : new StoreRead(StoreReadStatus.Corrupt);
        }
    }

    /// <summary>Returns the partitions that have entries.</summary>
    public List<PartitionId> Partitions()
    {
        lock (_lock) return [.. _partitions.Keys];
    }

    /// <summary>Returns the first keys of a range, and whether they are deleted.</summary>
    public List<(Key Key, bool IsDeleted)> Keys(PartitionId partition, KeyRange range, long limit) =>
        Keys(partition, table => table.In(range), limit);

    /// <summary>Returns the keys that precede a key in its bucket, in descending order.</summary>
    public List<(Key Key, bool IsDeleted)> KeysBefore(PartitionId partition, Key before, long limit) =>
        Keys(partition, table => table.Before(before), limit);

    /// <summary>Returns the first records of a range: a full page and one more. A corrupt record is null.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="range">The range.</param>
    /// <param name="replaced">Keys that have queued changes. They are left out, and do not fill the page.</param>
    /// <param name="limit">The page's maximum number of records.</param>
    /// <param name="maxBytes">The size at which the page ends.</param>
    /// <exception cref="SqliteFailure">The log cannot be read.</exception>
    public List<(Key Key, StoredRecord? Stored)> Records(
        PartitionId partition, KeyRange range, IEnumerable<Key> replaced, int limit, long maxBytes)
    {
        var page = new List<(Key Key, StoredRecord? Stored)>();
        var (skipped, count, bytes) = (replaced.ToHashSet(), 0, 0L);
        while (true)
        {
            lock (_lock)
            {
                if (!_partitions.TryGetValue(partition, out var table)) return page;
                var start = page.Count;
                foreach (var (key, entry) in table.In(range).Where(row => !skipped.Contains(row.Key)).Take(RecordsPerLock))
                {
                    var stored = entry.Row.Read();
                    page.Add((key, stored));
                    if (count >= limit || bytes >= maxBytes) return page;
                    if (stored is not null) (count, bytes) = (count + 1, bytes + entry.Row.BodyBytes);
                }

                if (page.Count - start < RecordsPerLock) return page;
                range = range with { After = page[^1].Key, Start = page[^1].Key };
            }
        }
    }

    /// <summary>Takes a snapshot for an index query. It must be disposed.</summary>
    /// <param name="range">The range of the query.</param>
    /// <param name="isReplaced">Selects the rows that have queued changes, which are left out.</param>
    /// <param name="limit">The maximum number of index rows.</param>
    /// <remarks>
    /// It does not read the log: the query discards the matches beyond the end of its page, which may be most of them.
    /// </remarks>
    public Snapshot ScanIndex(IndexRange range, Func<RecordRow, bool> isReplaced, int limit)
    {
        lock (_lock)
        {
            var matches = _index.Scan(range).Where(match => !isReplaced(new RecordRow(match.Partition, match.Key)));
            var snapshot = new Snapshot(this, [.. matches.Take(limit).Select(RowOf)]);
            _snapshots.Add(snapshot);
            return snapshot;
        }

        IndexRow RowOf(MemoryIndex.Entry match)
        {
            var entry = EntryOf(new RecordRow(match.Partition, match.Key))!;
            var expiry = entry.ExpiryOf(range.Field, match.Place.Term.Span);
            return new IndexRow(match.Place, match.Partition, entry.Versions, expiry);
        }
    }

    private List<(Key Key, bool IsDeleted)> Keys(
        PartitionId partition, Func<SortedKeyTable<Entry>, IEnumerable<(Key Key, Entry Item)>> select, long limit)
    {
        SortedKeyTable<Entry>? table;
        lock (_lock) table = _partitions.GetValueOrDefault(partition);
        if (table is null) return [];
        // A table that has been dropped meanwhile is empty, as its partition was at that moment.
        lock (table)
        {
            var entries = select(table).Take((int)Math.Min(limit, int.MaxValue));
            return [.. entries.Select(static entry => (entry.Key, entry.Item.Row.Size.IsDeleted))];
        }
    }

    private Entry? EntryOf(RecordRow id) =>
        _partitions.TryGetValue(id.Partition, out var table) && table.TryGet(id.Key, out var entry) ? entry : null;

    /// <summary>The memtable's matches for an index query, and the set of rows that it had at the same time.</summary>
    /// <remarks>
    /// The query must ignore the database's index rows for exactly that set. With the current set instead, a record that
    /// is written or flushed during the query would be missing from the result or appear twice.
    /// </remarks>
    internal sealed class Snapshot(Memtable memtable, List<IndexRow> matches) : IDisposable
    {
        private readonly Dictionary<RecordRow, bool> _hadEntry = [];

        public List<IndexRow> Matches => matches;

        public bool Contains(RecordRow id)
        {
            lock (memtable._lock) return _hadEntry.TryGetValue(id, out var had) ? had : memtable.EntryOf(id) is not null;
        }

        public void Dispose()
        {
            lock (memtable._lock) memtable._snapshots.Remove(this);
        }

        internal void Changing(RecordRow id, bool hasEntry) => _hadEntry.TryAdd(id, hasEntry);
    }

    // An overwrite changes the entry in place, so a hot key creates no long-lived garbage.
    private sealed class Entry
    {
        public LoggedRow Row { get; set; }

        public IReadOnlyList<IndexedTerm> Terms { get; set; } = [];

        /// <summary>The <see cref="IndexRow.Versions"/> of the record, if it has terms.</summary>
        public ulong Versions { get; set; }

        /// <summary>Adds the entry to its segment's counts for 1, or subtracts it for -1.</summary>
        public void CountInSegment(int sign)
        {
            Row.Segment.LiveRows += sign;
            Row.Segment.LiveTerms += sign * Terms.Count;
        }

        /// <summary>Returns the expiry of one of the record's terms.</summary>
        public long ExpiryOf(string field, ReadOnlySpan<byte> term)
        {
            var i = 0;
            while (Terms[i].Field != field || !term.SequenceEqual(Terms[i].Term)) i++;
            return Terms[i].Ends;
        }
    }
}
