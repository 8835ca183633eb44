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
    private readonly ulong _multiplier = (ulong)Random.Shared.NextInt64() | 1;
    private readonly Shard[] _shards;
    private long _commits;

    /// <param name="maxBytes">The approximate capacity; 0 disables the cache.</param>
    public RowCache(long maxBytes)
    {
        _shards = new Shard[BitOperations.RoundUpToPowerOf2((ulong)Math.Clamp(maxBytes / ShardBytes, 1, MaxShards))];
        var slabBytes = (int)Math.Min(maxBytes / _shards.Length / 2, Array.MaxLength);
        for (var i = 0; i < _shards.Length; i++) _shards[i] = new Shard(this, slabBytes);
        MaxBodyBytes = (Math.Min(slabBytes, RowSlab.PageBytes) / MinRowsPerPage) - RowSlab.HeaderBytes;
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
    public PackedRow? Read(RecordRow id) => ShardOf(id, out var hash).Read(hash, id);

    /// <summary>Returns the summary of a row, or null if it is not cached.</summary>
    public RowSummary? Peek(RecordRow id) => ShardOf(id, out var hash).Peek(hash, id);

    /// <summary>Applies a committed transaction. A null row was deleted or is too large to cache.</summary>
    public void Commit(IReadOnlyList<(RecordRow Id, PackedRow? Row)> rows)
    {
        // Increment first: a row from an earlier read is then either rejected or replaced below.
        Interlocked.Increment(ref _commits);
        foreach (var (id, row) in rows) ShardOf(id, out var hash).Set(hash, id, row);
    }

    /// <summary>Caches a row unless <see cref="Commits"/> has changed from its value before the read.</summary>
    public void AddRead(RecordRow id, PackedRow row, long commits) =>
        ShardOf(id, out var hash).AddRead(hash, id, row, commits);

    public void Clear()
    {
        Interlocked.Increment(ref _commits);
        foreach (var shard in _shards) shard.Clear();
    }

    private Shard ShardOf(RecordRow id, out uint hash)
    {
        var mixed = (id.Key.Spread ^ (ulong)id.Partition.Index) * _multiplier;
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

        public PackedRow? Read(uint hash, RecordRow id)
        {
            lock (_lock)
            {
                var offset = _young.Find(hash, id);
                if (offset >= 0)
                {
                    _hits++;
                    return _young.Read(offset);
                }

                offset = _old.Find(hash, id);
                if (offset < 0)
                {
                    _misses++;
                    return null;
                }

                _hits++;
                var row = _old.Read(offset);
                _old.Remove(hash, id);
                Put(hash, id, row);
                return row;
            }
        }

        public RowSummary? Peek(uint hash, RecordRow id)
        {
            lock (_lock)
            {
                var offset = _young.Find(hash, id);
                if (offset >= 0) return _young.Peek(offset);
                offset = _old.Find(hash, id);
                return offset >= 0 ? _old.Peek(offset) : null;
            }
        }

        public void Set(uint hash, RecordRow id, PackedRow? row)
        {
            lock (_lock)
            {
                _old.Remove(hash, id);
                if (row is null) _young.Remove(hash, id);
                else Put(hash, id, row);
            }
        }

        // A cached row is at least as new as the database, so it is never replaced here.
        public void AddRead(uint hash, RecordRow id, PackedRow row, long commits)
        {
            lock (_lock)
            {
                if (commits == cache.Commits && _young.Find(hash, id) < 0 && _old.Find(hash, id) < 0) Put(hash, id, row);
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

        // The caller has ensured that the old slab has no row with this key.
        private void Put(uint hash, RecordRow id, PackedRow row)
        {
            if (_young.TryPut(hash, id, row) || !_young.HasRoomFor(id.Key, row)) return;
            (_young, _old) = (_old, _young);
            _young.Clear();
            _young.TryPut(hash, id, row);
        }
    }
}

/// <summary>The facts about a row that the writer needs in order to replace it.</summary>
/// <param name="Kind">Whether the row is plain, deleted or indexed.</param>
/// <param name="BodyBytes">The length of its body.</param>
/// <param name="Indexed">A copy of the body if it has index terms; otherwise null.</param>
internal readonly record struct RowSummary(RowKind Kind, int BodyBytes, byte[]? Indexed);

/// <summary>A hash table of rows packed into byte pages. It grows until full and is cleared as a whole.</summary>
/// <remarks>
/// <code>
///   buckets:  [.., offset + 1, ..]     by the hash's lowest bits; 0 for none
///   pages:    header, bucket, key, body, padding | header, ...
///              header.Next: offset + 1 of the next row of the same bucket
/// </code>
/// Offsets run across all pages, and no row spans two. Rows are not objects, because the garbage collector would copy
/// tens of thousands of them in each pause. Not thread-safe.
/// </remarks>
/// <param name="capacity">The maximum total size of the rows in bytes.</param>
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
    public static int HeaderBytes { get; } = Marshal.SizeOf<Header>();

    /// <summary>The total size in bytes of the rows that have not been removed.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>Returns whether a row would fit into an empty slab.</summary>
    public bool HasRoomFor(Key key, PackedRow row) => SizeOf(key, row) <= Math.Min(capacity, PageBytes);

    /// <summary>Returns the offset of a row, valid until the next change, or -1 if it is absent.</summary>
    public int Find(uint hash, RecordRow id)
    {
        if (_buckets.Length == 0) return -1;
        for (var next = _buckets[Bucket(hash)]; next > 0; next = HeaderAt(next - 1).Next)
            if (Matches(next - 1, hash, id)) return next - 1;
        return -1;
    }

    /// <summary>Returns a copy of the row at an offset.</summary>
    public PackedRow Read(int offset)
    {
        ref readonly var header = ref HeaderAt(offset);
        return new PackedRow(BytesAt(BodyOffset(offset), header.BodyBytes).ToArray(), header.Generation, header.Floor, (RowKind)header.Kind);
    }

    /// <summary>Returns the summary of the row at an offset.</summary>
    public RowSummary Peek(int offset)
    {
        ref readonly var header = ref HeaderAt(offset);
        var kind = (RowKind)header.Kind;
        return new RowSummary(kind, header.BodyBytes, kind == RowKind.Indexed ? BytesAt(BodyOffset(offset), header.BodyBytes).ToArray() : null);
    }

    /// <summary>Attempts to add or replace a row. If there is no space, any previous row is removed.</summary>
    public bool TryPut(uint hash, RecordRow id, PackedRow row)
    {
        var offset = Find(hash, id);
        if (offset >= 0 && row.Body.Length <= HeaderAt(offset).Capacity)
        {
            LiveBytes += row.Body.Length - HeaderAt(offset).BodyBytes;
            Write(offset, row);
            return true;
        }

        if (offset >= 0) Remove(hash, id);
        return TryAppend(hash, id, row);
    }

    /// <summary>Removes a row if present. Its space is reclaimed only by <see cref="Clear"/>.</summary>
    public void Remove(uint hash, RecordRow id)
    {
        if (_buckets.Length == 0) return;
        for (ref var next = ref _buckets[Bucket(hash)]; next > 0; next = ref HeaderAt(next - 1).Next)
        {
            var offset = next - 1;
            if (!Matches(offset, hash, id)) continue;
            next = HeaderAt(offset).Next;
            LiveBytes -= BodyOffset(offset) - offset + HeaderAt(offset).BodyBytes;
            return;
        }
    }

    public void Clear()
    {
        Array.Clear(_buckets);
        (_end, LiveBytes) = (0, 0);
    }

    private static int SizeOf(Key key, PackedRow row) =>
        (HeaderBytes + key.BucketUtf8.Length + key.Name.Length + row.Body.Length + Alignment - 1) / Alignment * Alignment;

    private bool TryAppend(uint hash, RecordRow id, PackedRow row)
    {
        var (size, key) = (SizeOf(id.Key, row), id.Key);
        if (Allocate(size) is not { } offset) return false;
        if (_buckets.Length == 0) _buckets = new int[(int)BitOperations.RoundUpToPowerOf2((uint)(capacity / BytesPerBucket) + 1)];
        _end = offset + size;
        ref var header = ref HeaderAt(offset);
        header = new Header
        {
            Hash = hash, Partition = id.Partition.Index, BucketBytes = (byte)key.BucketUtf8.Length, NameBytes = (ushort)key.Name.Length,
            Next = _buckets[Bucket(hash)],
        };
        _buckets[Bucket(hash)] = offset + 1;
        var name = BytesAt(offset + HeaderBytes, header.BucketBytes + header.NameBytes);
        key.BucketUtf8.CopyTo(name);
        key.Name.CopyTo(name[header.BucketBytes..]);
        var body = BodyOffset(offset);
        header.Capacity = _end - body;
        LiveBytes += body - offset + row.Body.Length;
        Write(offset, row);
        return true;
    }

    private void Write(int offset, PackedRow row)
    {
        ref var header = ref HeaderAt(offset);
        (header.Generation, header.Floor, header.BodyBytes, header.Kind) = (row.Generation, row.Floor, row.Body.Length, (byte)row.Kind);
        row.Body.CopyTo(BytesAt(BodyOffset(offset), row.Body.Length));
    }

    private bool Matches(int offset, uint hash, RecordRow id)
    {
        ref readonly var header = ref HeaderAt(offset);
        if (header.Hash != hash || header.Partition != id.Partition.Index) return false;
        var key = BytesAt(offset + HeaderBytes, header.BucketBytes + header.NameBytes);
        return key[..header.BucketBytes].SequenceEqual(id.Key.BucketUtf8) && key[header.BucketBytes..].SequenceEqual(id.Key.Name);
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

    private ref Header HeaderAt(int offset) => ref MemoryMarshal.AsRef<Header>(BytesAt(offset, HeaderBytes));

    private int BodyOffset(int offset) => offset + HeaderBytes + HeaderAt(offset).BucketBytes + HeaderAt(offset).NameBytes;

    /// <summary>The row header.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Header
    {
        public ulong Generation, Floor;
        public uint Hash;
        public int Partition, Next, BodyBytes, Capacity;
        public ushort NameBytes;
        public byte BucketBytes, Kind;
    }
}
