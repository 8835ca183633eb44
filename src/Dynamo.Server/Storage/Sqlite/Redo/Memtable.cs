using System.Text;

namespace Dynamo.Storage;

/// <summary>A sorted in-memory index of the records that are in the redo log but not yet in the database.</summary>
/// <remarks>
/// Readers check the <see cref="Overlay"/> first, the memtable second and the database last, and a record moves in
/// that direction by being added before it is removed. Only the writer thread changes the memtable, so the members that
/// it alone calls read without the lock. Other threads read the log's files without it too, so that no commit waits
/// for a cold read, and then check that the file has not been reused meanwhile.
/// </remarks>
internal sealed class Memtable
{
    // A long listing releases the lock after this many keys, so that it does not delay commits.
    private const int KeysPerLock = 128;

    private readonly Lock _lock = new();
    private readonly LoggedRowTable _rows = new();
    private readonly Dictionary<PartitionId, int> _rowCounts = [];
    private readonly PackedTermTable _index = new();
    private readonly TermBuffer _oldTerms = new(), _newTerms = new();
    private readonly List<Snapshot> _snapshots = [];

    // Tombstones whose kind is Indexed, because they have pending changes.
    private readonly HashSet<RecordRow> _indexedTombstones = [];

    /// <summary>Returns a row's entry, or null if it has none. For the writer thread.</summary>
    public LoggedRow? Find(RecordRow id) => _rows.Find(id);

    /// <summary>Returns the entries in key order after a row, or all for null. For the writer thread.</summary>
    public IEnumerable<(RecordRow Id, LoggedRow Row)> After(RecordRow? after) =>
        _rows.From(after?.Partition ?? new PartitionId(int.MinValue), after?.Key).SkipWhile(entry => entry.Id == after);

    /// <summary>Adds or replaces a row's entry.</summary>
    public void Put(RecordRow id, LoggedRow row, LoggedTerms terms = default)
    {
        lock (_lock)
        {
            var replaced = _rows.Put(id, row, terms, _oldTerms);
            if (replaced is null)
            {
                _rowCounts[id.Partition] = _rowCounts.GetValueOrDefault(id.Partition) + 1;
                foreach (var snapshot in _snapshots) snapshot.Changing(id, hasEntry: false);
            }

            ChangeTerms(id, terms);
            if (replaced is { } old) old.Segment.RemoveLive(id.Key, old.BodyBytes, _oldTerms.Count);
            row.Segment.AddLive(id.Key, row.BodyBytes, _newTerms.Count);
        }
    }

    /// <summary>Removes a row's entry, if it has one.</summary>
    public void Remove(RecordRow id)
    {
        lock (_lock)
        {
            if (_rows.Remove(id, _oldTerms) is not { } removed) return;
            foreach (var snapshot in _snapshots) snapshot.Changing(id, hasEntry: true);
            if (--_rowCounts[id.Partition] == 0) _rowCounts.Remove(id.Partition);
            ChangeTerms(id, default);
            removed.Segment.RemoveLive(id.Key, removed.BodyBytes, _oldTerms.Count);
        }
    }

    /// <summary>Reads a record; null if the row has no entry.</summary>
    /// <exception cref="SqliteFailure">The log cannot be read.</exception>
    public StoreRead? Read(RecordRow id)
    {
        LoggedRow? found;
        lock (_lock) found = _rows.Find(id);
        if (found is not { } row || !TryRead(id, row, out var stored)) return null;
        return new StoreRead(stored is null ? StoreReadStatus.Corrupt : StoreReadStatus.Found, stored);
    }

    /// <summary>Returns the partitions that have entries.</summary>
    public List<PartitionId> Partitions()
    {
        lock (_lock) return [.. _rowCounts.Keys];
    }

    /// <summary>Returns the first keys of a range, and whether they are deleted or have expired.</summary>
    public List<(Key Key, bool IsDeleted)> Keys(PartitionId partition, KeyRange range, long limit, Instant now) =>
        Keys(partition, range, limit, (id, row) => IsDeleted(id, row) || row.LastExpiry <= now.Microseconds);

    /// <summary>Returns the first keys of a range as the rows of a scan, whose records are yet to be read.</summary>
    public List<(Key Key, StoredRecord? Stored)> UnreadRows(PartitionId partition, KeyRange range, long limit) =>
        Keys(partition, range, limit, static StoredRecord? (_, _) => null);

    /// <summary>Returns the first keys of a range, with the two numbers of their <see cref="StoredRecord"/>.</summary>
    public List<(Key Key, (ulong Generation, ulong Floor) Numbers)> Numbers(
        PartitionId partition, KeyRange range, long limit) =>
        Keys(partition, range, limit, static (_, row) => (row.Generation, row.Floor));

    /// <summary>Returns the keys that precede a key in its bucket, in descending order.</summary>
    public List<(Key Key, bool IsDeleted)> KeysBefore(PartitionId partition, Key before, long limit) =>
        CollectKeys(limit, last => _rows.Before(partition, last ?? before), IsDeleted);

    /// <summary>Takes a snapshot for an index query. It must be disposed.</summary>
    /// <param name="bucket">The range's bucket, as keys store it.</param>
    /// <param name="range">The range of the query.</param>
    /// <param name="isReplaced">Selects the rows that have queued changes, which are left out.</param>
    /// <param name="limit">The maximum number of index rows.</param>
    /// <param name="withVersions">Whether the rows need more than their places and partitions.</param>
    /// <remarks>
    /// It does not read the log: the query discards the matches beyond the end of its page, which may be most of them.
    /// </remarks>
    public Snapshot ScanIndex(
        byte[] bucket, IndexRange range, Func<RecordRow, bool> isReplaced, int limit, bool withVersions)
    {
        var field = Encoding.UTF8.GetBytes(range.Field);
        lock (_lock)
        {
            var matches = _index.Scan(bucket, field, range).Where(match => !isReplaced(match.Id));
            var snapshot = new Snapshot(this, [.. matches.Take(limit).Select(RowOf)]);
            _snapshots.Add(snapshot);
            return snapshot;
        }

        IndexRow RowOf((RecordRow Id, IndexPlace Place) match)
        {
            if (!withVersions) return new IndexRow(match.Place, match.Id.Partition, 0, long.MaxValue);

            var terms = _rows.TermsOf(match.Id);
            var expiry = terms.ExpiryOf(field, match.Place.Term.Span);
            return new IndexRow(match.Place, match.Id.Partition, terms.Versions, expiry);
        }
    }

    private bool IsDeleted(RecordRow id, LoggedRow row) => row.Size.IsDeleted || _indexedTombstones.Contains(id);

    private List<(Key, T)> Keys<T>(
        PartitionId partition, KeyRange range, long limit, Func<RecordRow, LoggedRow, T> itemOf) =>
        CollectKeys(
            limit, last => _rows.In(partition, last is null ? range : range with { After = last, Start = last }),
            itemOf);

    private List<(Key, T)> CollectKeys<T>(
        long limit, Func<Key?, IEnumerable<(RecordRow Id, LoggedRow Row)>> entriesFollowing,
        Func<RecordRow, LoggedRow, T> itemOf)
    {
        List<(Key Key, T Item)> keys = [];
        for (var end = 0L; keys.Count == end && end < limit;)
        {
            end = Math.Min(limit, end + KeysPerLock);
            lock (_lock)
            {
                foreach (var (id, row) in entriesFollowing(keys.Count == 0 ? null : keys[^1].Key))
                {
                    if (keys.Count == 0) keys.Capacity = (int)Math.Min(limit, MergedPage.FirstCapacity);
                    keys.Add((id.Key, itemOf(id, row)));
                    if (keys.Count == end) break;
                }
            }
        }

        return keys;
    }

    // Returns false if the row has left the log. A file is reused only once its segment has no entries, and a segment
    // is appended to but never overwritten.
    private bool TryRead(RecordRow id, LoggedRow row, out StoredRecord? stored)
    {
        while (true)
        {
            stored = row.Read();
            lock (_lock)
            {
                if (row.Segment.LiveRows > 0) return true;
                if (_rows.Find(id) is not { } current) return false;
                row = current;
            }
        }
    }

    private void ChangeTerms(RecordRow id, LoggedTerms terms)
    {
        if (_oldTerms.Count > 0) _indexedTombstones.Remove(id);
        if (terms.IsOfTombstone) _indexedTombstones.Add(id);
        _index.Change(id, _oldTerms, terms.Decode(_newTerms));
    }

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
            lock (memtable._lock) return _hadEntry.TryGetValue(id, out var had) ? had : memtable.Find(id) is not null;
        }

        public void Dispose()
        {
            lock (memtable._lock) memtable._snapshots.Remove(this);
        }

        internal void Changing(RecordRow id, bool hasEntry) => _hadEntry.TryAdd(id, hasEntry);
    }
}
