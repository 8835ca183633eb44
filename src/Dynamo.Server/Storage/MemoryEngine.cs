using System.Collections.Immutable;
using Dynamo.Core.Consensus;

namespace Dynamo.Storage;

/// <summary>An in-memory store. Writes count as durable at once, and are lost at <see cref="Dispose"/>.</summary>
/// <remarks>
/// One lock guards everything, because operations take under a microsecond. Records are kept as bytes, and small ones
/// are overwritten in place: the garbage collector would move each new long-lived object twice, pausing all threads.
/// </remarks>
internal sealed partial class MemoryEngine : IStorageEngine
{
    private readonly Lock _lock = new();

    // Indexed by partition and grown on demand; null for a partition without records.
    private Partition?[] _records = [];
    private readonly SortedDictionary<NodeId, SortedKeyTable<Hint>> _hints = [];
    private readonly Dictionary<PartitionId, GenerationLease> _leases = [];
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _metadata = new(StringComparer.Ordinal);
    private readonly MemoryIndex _index = new();
    private readonly WireWriter _scratch = new();
    private long _recordCount, _tombstones;

    // The number of owners that have hints. Written under the lock and read without it.
    private int _hintOwners;
    private bool _disposed;

    // A late message may carry a stamp from an earlier run. The time in 100 ns ticks is above all such stamps unless
    // that run issued ten million per second.
    private ulong _lastHintStamp = (ulong)DateTime.UtcNow.Ticks;

    public string Name => "memory";

    string? IStorageEngine.UnsyncedSetting => "the memory engine";

    public string? Error => null;

    public bool IsImmediate => true;

    /// <summary>Always 0, because in-memory transactions cannot fail.</summary>
    public long FailedTransactions => 0;

    public void Enqueue(IReadOnlyList<StoreChange> changes, Action<WriteResult> done, long? asOf = null)
    {
        ArgumentNullException.ThrowIfNull(changes);
        ArgumentNullException.ThrowIfNull(done);
        bool disposed;
        lock (_lock)
        {
            disposed = _disposed;
            if (!disposed)
                foreach (var change in changes) Apply(change);
        }

        // Outside the lock, so that a callback that waits for a reader of this store cannot deadlock.
        done(disposed ? new WriteResult(WriteFailures.StoreClosed) : WriteResult.Durable);
    }

    public StoreRead Read(PartitionId partition, Key key)
    {
        lock (_lock)
        {
            if (_disposed) return new StoreRead(StoreReadStatus.Failed, Error: WriteFailures.StoreClosed);
            return Rows(partition) is { } rows && rows.Table.TryGet(key, out var row)
                ? new StoreRead(StoreReadStatus.Found, row.Stored())
                : new StoreRead(StoreReadStatus.Missing);
        }
    }

    public IReadOnlyList<(Key Key, StoredRecord Stored)> Scan(PartitionId partition, Key? after, int limit)
    {
        lock (_lock)
        {
            return Rows(partition) is { } rows
                ? rows.Table.Page(new KeyRange(null, after), limit).ConvertAll(static item => (item.Key, item.Item.Stored()))
                : [];
        }
    }

    public bool ReadRows(PartitionId partition, Key whole, Key? after, int limit, TakeRow take)
    {
        ArgumentNullException.ThrowIfNull(take);
        lock (_lock)
        {
            if (Rows(partition) is not { } rows) return false;
            var page = rows.Table.Page(KeyRange.OfRows(whole, after), limit);
            foreach (var (key, row) in page) take(key.Name, row.Body);
            return page.Count == limit;
        }
    }

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(
        PartitionId partition, string? bucket, Key? after, int limit) =>
        ScanKeys(partition, bucket, after, limit, now: default);

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeys(
        PartitionId partition, string? bucket, Key? after, int limit, Instant now)
    {
        var range = new KeyRange(bucket, after);
        lock (_lock)
        {
            return Rows(partition) is { } rows
                ? rows.Table.Page(range, limit).ConvertAll(item => (item.Key, item.Item.IsGoneAt(now)))
                : [];
        }
    }

    public IReadOnlyList<(Key Key, bool IsDeleted)> ScanKeysDescending(PartitionId partition, Key before, int limit)
    {
        ArgumentNullException.ThrowIfNull(before);
        lock (_lock)
        {
            return Rows(partition) is { } rows
                ? [.. rows.Table.Before(before).Take(limit).Select(static row => (row.Key, row.Item.IsDeleted))]
                : [];
        }
    }

    IReadOnlyList<IndexRow> INodeStore.ScanIndexDescending(IndexRange range, int limit) => ScanIndex(range, limit);

    public IReadOnlyList<IndexRow> ScanIndex(IndexRange range, int limit)
    {
        ArgumentNullException.ThrowIfNull(range);
        lock (_lock) return [.. _index.Scan(range).Take(limit).Select(RowOf)];

        IndexRow RowOf(MemoryIndex.Entry entry)
        {
            var record = Rows(entry.Partition)!.Table.TryGet(entry.Key, out var row) ? row.Body : default;
            return IndexRows.At(record, range.Field, entry.Place, entry.Partition)!.Value;
        }
    }

    public IReadOnlyList<PartitionId> Partitions()
    {
        lock (_lock) return [.. NonEmptyPartitions().Select(static p => p.Id)];
    }

    public ImmutableSortedDictionary<PartitionId, PartitionSize> Sizes()
    {
        lock (_lock) return NonEmptyPartitions().ToImmutableSortedDictionary(static p => p.Id, static p => p.Rows.Size);
    }

    public GenerationLease? Lease(PartitionId partition)
    {
        lock (_lock) return _leases.GetValueOrDefault(partition);
    }

    public Hint? ReadHint(NodeId owner, Key key)
    {
        lock (_lock) return _hints.TryGetValue(owner, out var table) && table.TryGet(key, out var hint) ? hint : null;
    }

    public IReadOnlyList<Hint> HintsFor(Key key)
    {
        // Every get calls this and there are usually no hints, so avoid the lock.
        if (Volatile.Read(ref _hintOwners) == 0) return [];
        lock (_lock)
        {
            var found = new List<Hint>();
            foreach (var table in _hints.Values)
                if (table.TryGet(key, out var hint)) found.Add(hint);
            return found;
        }
    }

    public IReadOnlyList<Hint> ScanHints(NodeId owner, Key? after, int limit)
    {
        lock (_lock)
        {
            return _hints.TryGetValue(owner, out var table)
                ? table.Page(new KeyRange(null, after), limit).ConvertAll(item => item.Item)
                : [];
        }
    }

    public IReadOnlyList<Hint> ScanHintsOf(Key whole, NodeId owner, Key after, int limit)
    {
        lock (_lock)
        {
            return _hints.TryGetValue(owner, out var table)
                ? table.Page(KeyRange.OfRows(whole, after), limit).ConvertAll(item => item.Item)
                : [];
        }
    }

    public long HintCount(NodeId owner)
    {
        lock (_lock) return _hints.TryGetValue(owner, out var table) ? table.Count : 0;
    }

    public IReadOnlyList<NodeId> HintOwners()
    {
        if (Volatile.Read(ref _hintOwners) == 0) return [];
        lock (_lock) return [.. _hints.Keys];
    }

    public ulong NextHintStamp() => Interlocked.Increment(ref _lastHintStamp);

    public ReadOnlyMemory<byte>? MetadataEntry(string name)
    {
        // A plain null would be converted implicitly, through byte[], to an empty ReadOnlyMemory.
        lock (_lock) return _metadata.TryGetValue(name, out var bytes) ? bytes : new ReadOnlyMemory<byte>?();
    }

    public StoreCounts Counts()
    {
        lock (_lock) return new StoreCounts(_recordCount, _tombstones, NonEmptyPartitions().Count());
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _disposed = true;
            _records = [];
            _hints.Clear();
            _hintOwners = 0;
            _leases.Clear();
            _metadata.Clear();
            _index.Clear();
            (_recordCount, _tombstones) = (0, 0);
        }
    }

    private void Apply(StoreChange change)
    {
        switch (change)
        {
            case StoreChange.PutRecord put:
                if (put.Partition.Index >= _records.Length) Array.Resize(ref _records, Math.Max(put.Partition.Index + 1, _records.Length * 2));
                var rows = _records[put.Partition.Index] ??= new Partition();
                if (rows.Table.TryGet(put.Key, out var row)) Count(rows, put.Key, row, -1);
                else rows.Table.Put(put.Key, row = new Row());
                var (before, body) = (row.Terms(), RecordCodec.ToBytes(put.Stored.Record, _scratch));
                var after = IndexRows.TermsOf(body);
                row.Set(put.Stored, body, after.Count > 0);
                _index.Change(put.Partition, put.Key, before, after);
                Count(rows, put.Key, row, +1);
                break;
            case StoreChange.RemoveRecord remove when Rows(remove.Partition) is { } held:
                var removed = held.Table.Remove(remove.Key);
                Count(held, remove.Key, removed, -1);
                if (removed is not null) _index.Change(remove.Partition, remove.Key, removed.Terms(), []);
                if (held.Table.Count == 0) _records[remove.Partition.Index] = null;
                break;
            case StoreChange.RemoveRecord:
                break;
            case StoreChange.PutHint { Hint: var hint }:
                if (!_hints.TryGetValue(hint.Owner, out var hints)) _hints.Add(hint.Owner, hints = new SortedKeyTable<Hint>());
                _estimatedBytes += EstimateOf(hint) - EstimateOf(hints.TryGet(hint.Key, out var replaced) ? replaced : null);
                hints.Put(hint.Key, hint);
                Volatile.Write(ref _hintOwners, _hints.Count);
                break;
            case StoreChange.RemoveHint remove:
                if (!_hints.TryGetValue(remove.Owner, out var waiting) || !waiting.TryGet(remove.Key, out var old) || old.Stamp != remove.Stamp) break;
                waiting.Remove(remove.Key);
                _estimatedBytes -= EstimateOf(old);
                if (waiting.Count == 0) _hints.Remove(remove.Owner);
                Volatile.Write(ref _hintOwners, _hints.Count);
                break;
            case StoreChange.PutLease put:
                _leases[put.Partition] = put.Lease;
                break;
            case StoreChange.PutMetadata put:
                _metadata[put.Name] = put.Bytes;
                break;
            default:
                throw new System.Diagnostics.UnreachableException($"Unknown change {change.GetType().Name}.");
        }
    }

    private Partition? Rows(PartitionId partition) => partition.Index < _records.Length ? _records[partition.Index] : null;

    private IEnumerable<(PartitionId Id, Partition Rows)> NonEmptyPartitions() =>
        _records.Index().Where(static p => p.Item is not null).Select(static p => (new PartitionId(p.Index), p.Item!));

    private void Count(Partition rows, Key key, Row? row, int sign)
    {
        if (row is null) return;
        _recordCount += sign;
        _estimatedBytes += sign * EstimateOf(key, row.Length, row.Terms());
        if (row.IsDeleted) _tombstones += sign;
        rows.Size += new PartitionSize(sign, sign * (key.BucketUtf8.Length + key.Name.Length + row.Length));
    }

    private sealed class Partition
    {
        public SortedKeyTable<Row> Table { get; } = new();

        public PartitionSize Size { get; set; }
    }

    // Changed and read under the lock.
    private sealed class Row
    {
        // Larger bodies are shared with callers' records, because copying them costs more than it saves.
        private const int MaxCopiedBytes = 1024;

        private byte[] _body = [];
        private ulong _generation, _floor;
        private bool _isIndexed;

        public int Length { get; private set; }

        public bool IsDeleted { get; private set; }

        public ReadOnlySpan<byte> Body => _body.AsSpan(0, Length);

        public bool IsGoneAt(Instant now) =>
            IsDeleted || (now != default && RecordCodec.LastExpiryOf(Body) <= now.Microseconds);

        /// <summary>Returns the record's index terms.</summary>
        public IReadOnlyList<IndexedTerm> Terms() => _isIndexed ? IndexRows.TermsOf(Body) : [];

        public void Set(StoredRecord stored, byte[] body, bool isIndexed)
        {
            _isIndexed = isIndexed;
            (_generation, _floor) = (stored.Generation, stored.Floor);
            (Length, IsDeleted) = (body.Length, stored.Record.IsDeleted);
            if (body.Length > MaxCopiedBytes)
            {
                _body = body;
                return;
            }

            // Leave slack, since the next version may have a larger counter or another node in its vector clock.
            if (_body.Length < body.Length || _body.Length > MaxCopiedBytes) _body = new byte[(body.Length + 63) & ~31];
            body.CopyTo(_body, 0);
        }

        public StoredRecord Stored() => new(
            RecordCodec.OfBytes(Length > MaxCopiedBytes ? _body : _body.AsSpan(0, Length).ToArray()), _generation, _floor);
    }
}
