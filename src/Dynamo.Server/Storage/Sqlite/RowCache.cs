using System.Numerics;
using Dynamo.Core.Consensus;

namespace Dynamo.Storage;

/// <summary>A cache of recently committed or read records, stored as bytes.</summary>
/// <remarks>
/// SQLite readers drop their page cache at every commit. This cache is never older than the database: the writer adds
/// committed rows before they leave the overlay, and a reader adds a row only if it has not changed during the read.
/// The cache is cleared after a failure, when the database's state is uncertain.
/// </remarks>
internal sealed class RowCache
{
    // Sharding reduces lock contention.
    private const long ShardBytes = 4 << 20, MaxShards = 16;

    // A row may take at most an eighth of a page; a larger one would evict too many others.
    private const int MinRowsPerPage = 8;

    // Bodies that do not fit in a page get an eighth of the capacity, so that they cannot evict the other rows.
    private const int LargeShareDivisor = 8;

    // A random multiplier prevents clients from choosing keys that collide.
    private readonly ulong _multiplier = (ulong)Random.Shared.NextInt64() | 1;
    private readonly Shard[] _shards;
    private long _commits;

    /// <param name="maxBytes">The approximate capacity; 0 disables the cache.</param>
    public RowCache(long maxBytes)
    {
        var largeBytes = maxBytes / LargeShareDivisor;
        _shards = new Shard[BitOperations.RoundUpToPowerOf2((ulong)Math.Clamp(maxBytes / ShardBytes, 1, MaxShards))];
        var slabBytes = (int)Math.Min((maxBytes - largeBytes) / _shards.Length / 2, Array.MaxLength);
        for (var i = 0; i < _shards.Length; i++) _shards[i] = new Shard(this, slabBytes);
        MaxBodyBytes = (Math.Min(slabBytes, RowSlab.PageBytes) / MinRowsPerPage) - RowSlab.HeaderBytes;
        Large = new LargeBodyCache(largeBytes, minBodyBytes: MaxBodyBytes + 1);
    }

    /// <summary>The cache of the bodies above <see cref="MaxBodyBytes"/>.</summary>
    public LargeBodyCache Large { get; }

    /// <summary>The maximum size of a cached body in bytes; negative if the cache is disabled.</summary>
    public long MaxBodyBytes { get; }

    /// <summary>A number that changes with each commit, for <see cref="AddRead"/>.</summary>
    public long Commits => Volatile.Read(ref _commits);

    /// <summary>The hit count, miss count and approximate size in bytes.</summary>
    public (long Hits, long Misses, long Bytes) Measures
    {
        get
        {
            var (hits, misses, bytes) = (0L, 0L, Large.Bytes);
            foreach (var shard in _shards)
            {
                var own = shard.Measures;
                (hits, misses, bytes) = (hits + own.Hits, misses + own.Misses, bytes + own.Bytes);
            }

            return (hits, misses, bytes);
        }
    }

    /// <summary>Returns a copy of a row, or null if it is not cached. Counts a hit or miss.</summary>
    /// <param name="id">The row.</param>
    /// <param name="mayOmitValue">Whether the version metadata of a consistent row is enough.</param>
    public PackedRow? Read(RecordRow id, bool mayOmitValue = false) =>
        ShardOf(id, out var hash).Read(hash, id, mayOmitValue);

    /// <summary>Implements <see cref="IRowCache.TryCopy"/>. A miss is counted by the read after it.</summary>
    public (ulong, ulong)? CopyTo(RecordRow id, WireWriter? to) => ShardOf(id, out var hash).CopyTo(hash, id, to);

    /// <summary>Adds a row of a sorted bucket to a page, and returns false if it is not cached.</summary>
    public bool TryPack(RowName row, RowPacker to) => ShardOf(SpreadOf(row), out var hash).TryPack(hash, row, to);

    /// <summary>Returns the summary of a row, or null if it is not cached.</summary>
    public RowSummary? Peek(RecordRow id) => ShardOf(id, out var hash).Peek(hash, id);

    /// <summary>Applies a committed transaction. A null row was deleted or is too large to cache.</summary>
    public void Commit(IReadOnlyList<(RecordRow Id, PackedRow? Row)> rows)
    {
        // Increment first: a row from an earlier read is then either rejected or replaced below.
        Interlocked.Increment(ref _commits);
        foreach (var (id, row) in rows) ShardOf(id, out var hash).Set(hash, id, row);
    }

    /// <summary>Caches a row unless it may have changed since <see cref="Commits"/> had the given value.</summary>
    public void AddRead(RecordRow id, PackedRow row, long commits) =>
        ShardOf(id, out var hash).AddRead(hash, id, row, commits);

    public void Clear()
    {
        Interlocked.Increment(ref _commits);
        foreach (var shard in _shards) shard.Clear();
        Large.Clear();
    }

    // A scan has no keys, and the position of each would cost an MD5 hash.
    private ulong SpreadOf(RowName row) =>
        VersionsHash.Mix(StableHash.Of(row.Name, QuickHash.Of(row.Bucket, _multiplier))) ^ (ulong)row.Partition.Index;

    private Shard ShardOf(RecordRow id, out uint hash) =>
        ShardOf(id.Key.IsSorted ? SpreadOf(id) : id.Key.Spread ^ (ulong)id.Partition.Index, out hash);

    private Shard ShardOf(ulong spread, out uint hash)
    {
        var mixed = spread * _multiplier;
        hash = (uint)(mixed >> 32);
        return _shards[(mixed >> 16) & (ulong)(_shards.Length - 1)];
    }

    /// <summary>A shard with two generations. A hit in the old slab promotes the row to the young one.</summary>
    /// <remarks>When the young slab is full, the old one is cleared and the two are swapped.</remarks>
    private sealed class Shard(RowCache cache, int slabBytes)
    {
        private readonly Lock _lock = new();
        private readonly WireWriter _scratch = new();
        private RowSlab _young = new(slabBytes), _old = new(slabBytes);

        // The latest commit of any row with the same hash bits. A cold read outlasts several commits of other rows.
        private readonly long[] _changedAt = new long[1024];
        private long _hits, _misses;

        public (long Hits, long Misses, long Bytes) Measures
        {
            get
            {
                lock (_lock) return (_hits, _misses, _young.LiveBytes + _old.LiveBytes);
            }
        }

        public PackedRow? Read(uint hash, RowName id, bool mayOmitValue)
        {
            lock (_lock)
            {
                if (Use(hash, id) is not { } row)
                {
                    _misses++;
                    return null;
                }

                var outline = mayOmitValue && row.Body.Length > LargeBodies.MaxInlineBytes
                    ? RecordCodec.MetadataOfConsistent(row.Body, _scratch) : null;
                return row with
                {
                    Owned = outline ?? row.ToArray(),
                    Borrowed = null,
                    IsMetadataOnly = outline is not null,
                };
            }
        }

        public (ulong, ulong)? CopyTo(uint hash, RowName id, WireWriter? to)
        {
            lock (_lock)
            {
                if (Use(hash, id) is not { } row) return null;
                to?.Raw(row.Body);
                return (row.Generation, row.Floor);
            }
        }

        public bool TryPack(uint hash, RowName id, RowPacker to)
        {
            lock (_lock)
            {
                if (Use(hash, id) is not { } row)
                {
                    _misses++;
                    return false;
                }

                to.Add(id.Name, row.Generation, row.Floor, row.Body);
                return true;
            }
        }

        public RowSummary? Peek(uint hash, RowName id)
        {
            lock (_lock)
            {
                var offset = _young.Find(hash, id);
                if (offset >= 0) return _young.Peek(offset);
                offset = _old.Find(hash, id);
                return offset >= 0 ? _old.Peek(offset) : null;
            }
        }

        public void Set(uint hash, RowName id, PackedRow? row)
        {
            lock (_lock)
            {
                _changedAt[hash % _changedAt.Length] = cache.Commits;
                _old.Remove(hash, id);
                if (row is { } current) Put(hash, id, current);
                else _young.Remove(hash, id);
            }
        }

        // A cached row is at least as new as the database, so it is never replaced here.
        public void AddRead(uint hash, RowName id, PackedRow row, long commits)
        {
            lock (_lock)
            {
                if (commits < _changedAt[hash % _changedAt.Length]) return;
                if (_young.Find(hash, id) < 0 && _old.Find(hash, id) < 0) Put(hash, id, row);
            }
        }

        public void Clear()
        {
            lock (_lock)
            {
                _young.Clear();
                _old.Clear();
                Array.Fill(_changedAt, cache.Commits);
            }
        }

        // Counts a hit, and borrows the row from the young slab, which is valid only under the lock.
        private PackedRow? Use(uint hash, RowName id)
        {
            var offset = _young.Find(hash, id);
            if (offset < 0 && _old.Find(hash, id) is >= 0 and var oldOffset)
            {
                // Making room can clear the old slab, so the row cannot move directly.
                _scratch.Clear();
                var row = _old.Read(oldOffset);
                _scratch.Raw(row.Body);
                _old.Remove(hash, id);
                Put(hash, id, row with { Borrowed = _scratch.WrittenMemory });
                offset = _young.Find(hash, id);
            }

            if (offset < 0) return null;
            _hits++;
            return _young.Read(offset);
        }

        // The caller has ensured that the old slab has no row with this key.
        private void Put(uint hash, RowName id, PackedRow row)
        {
            if (_young.TryPut(hash, id, row) || !_young.HasRoomFor(id, row)) return;
            (_young, _old) = (_old, _young);
            _young.Clear();
            _young.TryPut(hash, id, row);
        }
    }
}
