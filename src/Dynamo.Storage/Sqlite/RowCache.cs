using System.Numerics;
using System.Runtime.InteropServices;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>A cache of recently committed or read records, stored as bytes.</summary>
/// <remarks>
/// SQLite readers drop their page cache at every commit. This cache is never older than the database: the writer adds
/// committed rows before they leave the overlay, and a reader adds a row only if nothing committed during its read.
/// The cache is cleared after a failure, when the database's state is uncertain.
/// </remarks>
internal sealed class RowCache
{
    // Sharding reduces lock contention.
    private const long ShardBytes = 4 << 20, MaxShards = 16;

    // A row may take at most an eighth of a page; a larger one would evict too many others.
    private const int MinRowsPerPage = 8;

    // A random multiplier prevents clients from choosing keys that collide.
    private readonly ulong _secret = (ulong)Random.Shared.NextInt64() | 1;
    private readonly Shard[] _shards;
    private long _commits;

    /// <param name="maxBytes">The approximate capacity; 0 disables the cache.</param>
    public RowCache(long maxBytes)
    {
        _shards = new Shard[BitOperations.RoundUpToPowerOf2((ulong)Math.Clamp(maxBytes / ShardBytes, 1, MaxShards))];
        var slabBytes = (int)Math.Min(maxBytes / _shards.Length / 2, Array.MaxLength);
        for (var i = 0; i < _shards.Length; i++) _shards[i] = new Shard(this, slabBytes);
        MaxBodyBytes = (Math.Min(slabBytes, RowSlab.PageBytes) / MinRowsPerPage) - RowSlab.HeadBytes;
    }

    /// <summary>The maximum size of a cached body in bytes; negative if the cache is disabled.</summary>
    public long MaxBodyBytes { get; }

    /// <summary>A number that changes with each commit, for <see cref="AddRead"/>.</summary>
    public long Commits => Volatile.Read(ref _commits);

    /// <summary>The hit count, miss count and approximate size in bytes.</summary>
    public (long Hits, long Misses, long Bytes) Measures
    {
        get
        {
            var (hits, misses, bytes) = (0L, 0L, 0L);
            foreach (var shard in _shards)
            {
                var own = shard.Measures;
                (hits, misses, bytes) = (hits + own.Hits, misses + own.Misses, bytes + own.Bytes);
            }

            return (hits, misses, bytes);
        }
    }

    /// <summary>Returns a copy of a row, or null if it is not cached. Counts a hit or miss.</summary>
    public PackedRow? Read(RecordRow where) => ShardOf(where, out var hash).Read(hash, where);

    /// <summary>Returns the summary of a row, or null if it is not cached.</summary>
    public RowSummary? Peek(RecordRow where) => ShardOf(where, out var hash).Peek(hash, where);

    /// <summary>Applies a committed transaction. A null row was deleted or is too large to cache.</summary>
    public void Commit(IReadOnlyList<(RecordRow Where, PackedRow? Row)> rows)
    {
        // Increment first: a row from an earlier read is then either rejected or replaced below.
        Interlocked.Increment(ref _commits);
        foreach (var (where, row) in rows) ShardOf(where, out var hash).Set(hash, where, row);
    }

    /// <summary>Caches a row unless <see cref="Commits"/> has changed from its value before the read.</summary>
    public void AddRead(RecordRow where, PackedRow row, long commits) =>
        ShardOf(where, out var hash).AddRead(hash, where, row, commits);

    public void Clear()
    {
        Interlocked.Increment(ref _commits);
        foreach (var shard in _shards) shard.Clear();
    }

    private Shard ShardOf(RecordRow where, out uint hash)
    {
        var mixed = (where.Key.Spread ^ (ulong)where.Partition.Index) * _secret;
        hash = (uint)(mixed >> 32);
        return _shards[(mixed >> 16) & (ulong)(_shards.Length - 1)];
    }

    /// <summary>A shard with two generations. A hit in the old slab promotes the row to the young one.</summary>
    /// <remarks>When the young slab is full, the old one is cleared and the two are swapped.</remarks>
    private sealed class Shard(RowCache cache, int slabBytes)
    {
        private readonly Lock _lock = new();
        private RowSlab _young = new(slabBytes), _old = new(slabBytes);
        private long _hits, _misses;

        public (long Hits, long Misses, long Bytes) Measures
        {
            get
            {
                lock (_lock) return (_hits, _misses, _young.LiveBytes + _old.LiveBytes);
            }
        }

        public PackedRow? Read(uint hash, RecordRow where)
        {
            lock (_lock)
            {
                var offset = _young.Find(hash, where);
                if (offset >= 0)
                {
                    _hits++;
                    return _young.Read(offset);
                }

                offset = _old.Find(hash, where);
                if (offset < 0)
                {
                    _misses++;
                    return null;
                }

                _hits++;
                var row = _old.Read(offset);
                _old.Remove(hash, where);
                Put(hash, where, row);
                return row;
            }
        }

        public RowSummary? Peek(uint hash, RecordRow where)
        {
            lock (_lock)
            {
                var offset = _young.Find(hash, where);
                if (offset >= 0) return _young.Peek(offset);
                offset = _old.Find(hash, where);
                return offset >= 0 ? _old.Peek(offset) : null;
            }
        }

        public void Set(uint hash, RecordRow where, PackedRow? row)
        {
            lock (_lock)
            {
                _old.Remove(hash, where);
                if (row is null) _young.Remove(hash, where);
                else Put(hash, where, row);
            }
        }

        // What is here already is as new as the database or newer.
        public void AddRead(uint hash, RecordRow where, PackedRow row, long commits)
        {
            lock (_lock)
            {
                if (commits == cache.Commits && _young.Find(hash, where) < 0 && _old.Find(hash, where) < 0) Put(hash, where, row);
            }
        }

        public void Clear()
        {
            lock (_lock)
            {
                _young.Clear();
                _old.Clear();
            }
        }

        // The old slab has no row with this key.
        private void Put(uint hash, RecordRow where, PackedRow row)
        {
            if (_young.TryPut(hash, where, row) || !_young.HasRoomFor(where.Key, row)) return;
            (_young, _old) = (_old, _young);
            _young.Clear();
            _young.TryPut(hash, where, row);
        }
    }
}

/// <summary>The facts about a row that the writer needs in order to replace it.</summary>
/// <param name="Kind">What kind of row it is.</param>
/// <param name="BodyBytes">The length of its body.</param>
/// <param name="Indexed">A copy of the body where it has terms in the index; else null.</param>
internal readonly record struct RowSummary(RowKind Kind, int BodyBytes, byte[]? Indexed);

/// <summary>A hash table of rows packed into byte pages. It grows until full and is cleared as a whole.</summary>
/// <remarks>
/// <code>
///   buckets:  [.., offset + 1, ..]     by the hash's lowest bits; 0 for none
///   pages:    head, bucket, key, body, padding | head, ...
///              head.Next: offset + 1 of the next row of the same bucket
/// </code>
/// Offsets run across all pages, and no row spans two. Rows are not objects, because the garbage collector would copy
/// tens of thousands of them in each pause. Not thread-safe.
/// </remarks>
/// <param name="capacity">How many bytes the rows may take.</param>
internal sealed class RowSlab(int capacity)
{
    private const int PageBits = 20;

    // Aligns the integers in row headers.
    private const int Alignment = 8;

    // About the size of a row with a small value, which keeps hash chains short.
    private const int BytesPerBucket = 256;

    // Allocated on first use and then reused.
    private int[] _buckets = [];
    private byte[][] _pages = [];
    private int _end;

    /// <summary>The size of a page in bytes; the last one may be smaller.</summary>
    public static int PageBytes => 1 << PageBits;

    /// <summary>The size of a row header in bytes.</summary>
    public static int HeadBytes { get; } = Marshal.SizeOf<Head>();

    /// <summary>Bytes of the rows that are in it.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>Returns whether a row would fit into an empty slab.</summary>
    public bool HasRoomFor(Key key, PackedRow row) => SizeOf(key, row) <= Math.Min(capacity, PageBytes);

    /// <summary>Returns the offset of a row, valid until the next change, or -1 if it is absent.</summary>
    public int Find(uint hash, RecordRow where)
    {
        if (_buckets.Length == 0) return -1;
        for (var next = _buckets[Bucket(hash)]; next > 0; next = At(next - 1).Next)
            if (Matches(next - 1, hash, where)) return next - 1;
        return -1;
    }

    /// <summary>Returns a copy of the row at an offset.</summary>
    public PackedRow Read(int offset)
    {
        ref readonly var head = ref At(offset);
        return new PackedRow(BytesAt(BodyAt(offset), head.BodyBytes).ToArray(), head.Generation, head.Floor, (RowKind)head.Kind);
    }

    /// <summary>Returns the summary of the row at an offset.</summary>
    public RowSummary Peek(int offset)
    {
        ref readonly var head = ref At(offset);
        var kind = (RowKind)head.Kind;
        return new RowSummary(kind, head.BodyBytes, kind == RowKind.Indexed ? BytesAt(BodyAt(offset), head.BodyBytes).ToArray() : null);
    }

    /// <summary>Attempts to add or replace a row. If there is no space, any previous row is removed.</summary>
    public bool TryPut(uint hash, RecordRow where, PackedRow row)
    {
        var offset = Find(hash, where);
        if (offset >= 0 && row.Body.Length <= At(offset).Capacity)
        {
            LiveBytes += row.Body.Length - At(offset).BodyBytes;
            Write(offset, row);
            return true;
        }

        if (offset >= 0) Remove(hash, where);
        return TryAppend(hash, where, row);
    }

    /// <summary>Removes a row if present. Its space is reclaimed only by <see cref="Clear"/>.</summary>
    public void Remove(uint hash, RecordRow where)
    {
        if (_buckets.Length == 0) return;
        for (ref var next = ref _buckets[Bucket(hash)]; next > 0; next = ref At(next - 1).Next)
        {
            var offset = next - 1;
            if (!Matches(offset, hash, where)) continue;
            next = At(offset).Next;
            LiveBytes -= BodyAt(offset) - offset + At(offset).BodyBytes;
            return;
        }
    }

    public void Clear()
    {
        Array.Clear(_buckets);
        (_end, LiveBytes) = (0, 0);
    }

    private static int SizeOf(Key key, PackedRow row) =>
        (HeadBytes + key.BucketUtf8.Length + key.Name.Length + row.Body.Length + Alignment - 1) / Alignment * Alignment;

    private bool TryAppend(uint hash, RecordRow where, PackedRow row)
    {
        var (size, key) = (SizeOf(where.Key, row), where.Key);
        if (Allocate(size) is not { } offset) return false;
        if (_buckets.Length == 0) _buckets = new int[(int)BitOperations.RoundUpToPowerOf2((uint)(capacity / BytesPerBucket) + 1)];
        _end = offset + size;
        ref var head = ref At(offset);
        head = new Head
        {
            Hash = hash, Partition = where.Partition.Index, BucketBytes = (byte)key.BucketUtf8.Length, NameBytes = (ushort)key.Name.Length,
            Next = _buckets[Bucket(hash)],
        };
        _buckets[Bucket(hash)] = offset + 1;
        var name = BytesAt(offset + HeadBytes, head.BucketBytes + head.NameBytes);
        key.BucketUtf8.CopyTo(name);
        key.Name.CopyTo(name[head.BucketBytes..]);
        var body = BodyAt(offset);
        head.Capacity = _end - body;
        LiveBytes += body - offset + row.Body.Length;
        Write(offset, row);
        return true;
    }

    private void Write(int offset, PackedRow row)
    {
        ref var head = ref At(offset);
        (head.Generation, head.Floor, head.BodyBytes, head.Kind) = (row.Generation, row.Floor, row.Body.Length, (byte)row.Kind);
        row.Body.CopyTo(BytesAt(BodyAt(offset), row.Body.Length));
    }

    private bool Matches(int offset, uint hash, RecordRow where)
    {
        ref readonly var head = ref At(offset);
        if (head.Hash != hash || head.Partition != where.Partition.Index) return false;
        var key = BytesAt(offset + HeadBytes, head.BucketBytes + head.NameBytes);
        return key[..head.BucketBytes].SequenceEqual(where.Key.BucketUtf8) && key[head.BucketBytes..].SequenceEqual(where.Key.Name);
    }

    private uint Bucket(uint hash) => hash & (uint)(_buckets.Length - 1);

    // Returns the offset after the last row or at the start of the next page, allocating that page if needed.
    private int? Allocate(int size)
    {
        var (page, at) = (_end >> PageBits, _end & (PageBytes - 1));
        if (at + size > PageBytes) (page, at) = (page + 1, 0);
        var offset = ((long)page << PageBits) + at;
        if (offset + size > capacity) return null;
        if (page == _pages.Length) _pages = [.. _pages, GC.AllocateUninitializedArray<byte>(Math.Min(PageBytes, capacity - (int)offset))];
        return (int)offset;
    }

    private Span<byte> BytesAt(int offset, int length) => _pages[offset >> PageBits].AsSpan(offset & (PageBytes - 1), length);

    private ref Head At(int offset) => ref MemoryMarshal.AsRef<Head>(BytesAt(offset, HeadBytes));

    private int BodyAt(int offset) => offset + HeadBytes + At(offset).BucketBytes + At(offset).NameBytes;

    /// <summary>The row header.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Head
    {
        public ulong Generation, Floor;
        public uint Hash;
        public int Partition, Next, BodyBytes, Capacity;
        public ushort NameBytes;
        public byte BucketBytes, Kind;
    }
}
