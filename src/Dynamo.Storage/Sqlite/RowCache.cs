using System.Numerics;
using System.Runtime.InteropServices;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>Records that were committed or read lately, as bytes, so that reading one again asks no page of the database.</summary>
/// <remarks>
/// SQLite's readers forget all their pages whenever something was committed, which on a busy node is always. A record is never older here than in the
/// database: the writer puts in what it has committed before the overlay forgets it, and what a reader found goes in only when nothing was committed
/// since it began to look. After a failure, when nobody knows for certain what the database holds, everything is forgotten.
/// </remarks>
internal sealed class RowCache
{
    // There are several shares, so that threads seldom wait for each other.
    private const long ShareBytes = 4 << 20, MaxShares = 16;

    // A row that took more would push out too many others.
    private const int ShareOfLongest = 8;

    // Nobody who chooses keys can choose which rows share a bucket.
    private readonly ulong _secret = (ulong)Random.Shared.NextInt64() | 1;
    private readonly Share[] _shares;
    private long _commits;

    /// <param name="maxBytes">How much it holds, about; 0 for nothing.</param>
    public RowCache(long maxBytes)
    {
        _shares = new Share[BitOperations.RoundUpToPowerOf2((ulong)Math.Clamp(maxBytes / ShareBytes, 1, MaxShares))];
        var half = (int)Math.Min(maxBytes / _shares.Length / 2, Array.MaxLength);
        for (var i = 0; i < _shares.Length; i++) _shares[i] = new Share(this, half);
        LongestBody = (Math.Min(half, RowSlab.PageBytes) / ShareOfLongest) - RowSlab.HeadBytes;
    }

    /// <summary>The longest body that is kept; longer ones are not worth what they would push out. Below 0 for none.</summary>
    public long LongestBody { get; }

    /// <summary>A number that changes with each commit, for <see cref="AddRead"/>.</summary>
    public long Commits => Volatile.Read(ref _commits);

    /// <summary>Reads that found their row here, reads that did not, and about how many bytes it holds.</summary>
    public (long Hits, long Misses, long Bytes) Measures
    {
        get
        {
            var (hits, misses, bytes) = (0L, 0L, 0L);
            foreach (var share in _shares)
            {
                var own = share.Measures;
                (hits, misses, bytes) = (hits + own.Hits, misses + own.Misses, bytes + own.Bytes);
            }

            return (hits, misses, bytes);
        }
    }

    /// <summary>A copy of the row, for a read, which is counted; null when it is not here, which says nothing about the database.</summary>
    public PackedRow? Read(RecordRow where) => ShareOf(where, out var hash).Read(hash, where);

    /// <summary>What whoever replaces the row must know of it; null when it is not here.</summary>
    public RowSummary? Peek(RecordRow where) => ShareOf(where, out var hash).Peek(hash, where);

    /// <summary>A transaction is committed.</summary>
    /// <param name="rows">What has become of its rows; null of one that is gone or is too long.</param>
    public void Commit(IReadOnlyList<(RecordRow Where, PackedRow? Row)> rows)
    {
        // The number comes first: what a reader found earlier is refused from here on, or is replaced below.
        Interlocked.Increment(ref _commits);
        foreach (var (where, row) in rows) ShareOf(where, out var hash).Set(hash, where, row);
    }

    /// <summary>A reader has found a row.</summary>
    /// <param name="where">Which.</param>
    /// <param name="row">What it holds.</param>
    /// <param name="commits">What <see cref="Commits"/> was before it looked.</param>
    public void AddRead(RecordRow where, PackedRow row, long commits) =>
        ShareOf(where, out var hash).AddRead(hash, where, row, commits);

    /// <summary>Forgets everything.</summary>
    public void Clear()
    {
        Interlocked.Increment(ref _commits);
        foreach (var share in _shares) share.Clear();
    }

    private Share ShareOf(RecordRow where, out uint hash)
    {
        var mixed = (where.Key.Spread ^ (ulong)where.Partition.Index) * _secret;
        hash = (uint)(mixed >> 32);
        return _shares[(mixed >> 16) & (ulong)(_shares.Length - 1)];
    }

    /// <summary>The rows of some of the keys: two slabs that take turns. When the young one is full, what is in the old one and was not asked for is gone, and the young one is the old one.</summary>
    private sealed class Share(RowCache cache, int half)
    {
        private readonly Lock _lock = new();
        private RowSlab _young = new(half), _old = new(half);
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
                var place = _young.Find(hash, where);
                if (place >= 0)
                {
                    _hits++;
                    return _young.Read(place);
                }

                place = _old.Find(hash, where);
                if (place < 0)
                {
                    _misses++;
                    return null;
                }

                _hits++;
                var row = _old.Read(place);
                _old.Remove(hash, where);
                Put(hash, where, row);
                return row;
            }
        }

        public RowSummary? Peek(uint hash, RecordRow where)
        {
            lock (_lock)
            {
                var place = _young.Find(hash, where);
                if (place >= 0) return _young.Peek(place);
                place = _old.Find(hash, where);
                return place >= 0 ? _old.Peek(place) : null;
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

/// <summary>What whoever replaces a row must know of it.</summary>
/// <param name="Kind">What kind of row it is.</param>
/// <param name="BodyBytes">The length of its body.</param>
/// <param name="Indexed">A copy of the body where it has terms in the index; else null.</param>
internal readonly record struct RowSummary(RowKind Kind, int BodyBytes, byte[]? Indexed);

/// <summary>Rows one behind the other in a few arrays of bytes, found by their keys. It grows until it is full, and is then emptied as a whole.</summary>
/// <remarks>
/// <code>
///   buckets:  [.., place + 1, ..]      by the hash's lowest bits; 0 for none
///   pages:    head, bucket, key, body, room | head, ...
///              head.Next: place + 1 of the next row of the same bucket
/// </code>
/// A place is counted through all pages; no row lies on two.
/// There is no object in it that a garbage collector would have to follow or to move: tens of thousands of rows that are replaced between two of its
/// collections would each cost it a copy, while nothing else in the process runs. Not for several threads at once.
/// </remarks>
/// <param name="capacity">How many bytes the rows may take.</param>
internal sealed class RowSlab(int capacity)
{
    private const int PageBits = 20;

    // Rows begin at multiples of it, for the numbers in their heads.
    private const int Alignment = 8;

    // With fewer buckets than rows the chains get longer; a row of a small value takes about as much.
    private const int BytesPerBucket = 256;

    // Taken when there is something to keep, and kept from then on.
    private int[] _buckets = [];
    private byte[][] _pages = [];
    private int _end;

    /// <summary>Bytes of a page, as long as there is room for one.</summary>
    public static int PageBytes => 1 << PageBits;

    /// <summary>What a row takes beside its key and its body.</summary>
    public static int HeadBytes { get; } = Marshal.SizeOf<Head>();

    /// <summary>Bytes of the rows that are in it.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>Whether a row would fit into an empty one.</summary>
    public bool HasRoomFor(Key key, PackedRow row) => SizeOf(key, row) <= Math.Min(capacity, PageBytes);

    /// <summary>Where a row is; -1 when it is not here. Valid until the next change.</summary>
    public int Find(uint hash, RecordRow where)
    {
        if (_buckets.Length == 0) return -1;
        for (var next = _buckets[Bucket(hash)]; next > 0; next = At(next - 1).Next)
            if (IsOf(next - 1, hash, where)) return next - 1;
        return -1;
    }

    /// <summary>A copy of the row at a place.</summary>
    public PackedRow Read(int place)
    {
        ref readonly var head = ref At(place);
        return new PackedRow(BytesAt(BodyAt(place), head.BodyBytes).ToArray(), head.Generation, head.Floor, (RowKind)head.Kind);
    }

    /// <summary>What whoever replaces the row at a place must know of it.</summary>
    public RowSummary Peek(int place)
    {
        ref readonly var head = ref At(place);
        var kind = (RowKind)head.Kind;
        return new RowSummary(kind, head.BodyBytes, kind == RowKind.Indexed ? BytesAt(BodyAt(place), head.BodyBytes).ToArray() : null);
    }

    /// <summary>Puts a row in, in place of the one with its key; false, and none with its key is here, when there is no room.</summary>
    public bool TryPut(uint hash, RecordRow where, PackedRow row)
    {
        var place = Find(hash, where);
        if (place >= 0 && row.Body.Length <= At(place).Capacity)
        {
            LiveBytes += row.Body.Length - At(place).BodyBytes;
            Write(place, row);
            return true;
        }

        if (place >= 0) Remove(hash, where);
        return TryAppend(hash, where, row);
    }

    /// <summary>Takes a row out, if it is here; what it took is free again when all is emptied.</summary>
    public void Remove(uint hash, RecordRow where)
    {
        if (_buckets.Length == 0) return;
        for (ref var next = ref _buckets[Bucket(hash)]; next > 0; next = ref At(next - 1).Next)
        {
            var place = next - 1;
            if (!IsOf(place, hash, where)) continue;
            next = At(place).Next;
            LiveBytes -= BodyAt(place) - place + At(place).BodyBytes;
            return;
        }
    }

    /// <summary>Takes all rows out.</summary>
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
        if (PlaceFor(size) is not { } place) return false;
        if (_buckets.Length == 0) _buckets = new int[(int)BitOperations.RoundUpToPowerOf2((uint)(capacity / BytesPerBucket) + 1)];
        _end = place + size;
        ref var head = ref At(place);
        head = new Head
        {
            Hash = hash, Partition = where.Partition.Index, BucketBytes = (byte)key.BucketUtf8.Length, NameBytes = (ushort)key.Name.Length,
            Next = _buckets[Bucket(hash)],
        };
        _buckets[Bucket(hash)] = place + 1;
        var name = BytesAt(place + HeadBytes, head.BucketBytes + head.NameBytes);
        key.BucketUtf8.CopyTo(name);
        key.Name.CopyTo(name[head.BucketBytes..]);
        var body = BodyAt(place);
        head.Capacity = _end - body;
        LiveBytes += body - place + row.Body.Length;
        Write(place, row);
        return true;
    }

    private void Write(int place, PackedRow row)
    {
        ref var head = ref At(place);
        (head.Generation, head.Floor, head.BodyBytes, head.Kind) = (row.Generation, row.Floor, row.Body.Length, (byte)row.Kind);
        row.Body.CopyTo(BytesAt(BodyAt(place), row.Body.Length));
    }

    private bool IsOf(int place, uint hash, RecordRow where)
    {
        ref readonly var head = ref At(place);
        if (head.Hash != hash || head.Partition != where.Partition.Index) return false;
        var key = BytesAt(place + HeadBytes, head.BucketBytes + head.NameBytes);
        return key[..head.BucketBytes].SequenceEqual(where.Key.BucketUtf8) && key[head.BucketBytes..].SequenceEqual(where.Key.Name);
    }

    private uint Bucket(uint hash) => hash & (uint)(_buckets.Length - 1);

    // Behind the last row, or at the beginning of the next page, which is taken when there is none yet.
    private int? PlaceFor(int size)
    {
        var (page, at) = (_end >> PageBits, _end & (PageBytes - 1));
        if (at + size > PageBytes) (page, at) = (page + 1, 0);
        var place = ((long)page << PageBits) + at;
        if (place + size > capacity) return null;
        if (page == _pages.Length) _pages = [.. _pages, GC.AllocateUninitializedArray<byte>(Math.Min(PageBytes, capacity - (int)place))];
        return (int)place;
    }

    private Span<byte> BytesAt(int place, int length) => _pages[place >> PageBits].AsSpan(place & (PageBytes - 1), length);

    private ref Head At(int place) => ref MemoryMarshal.AsRef<Head>(BytesAt(place, HeadBytes));

    private int BodyAt(int place) => place + HeadBytes + At(place).BucketBytes + At(place).NameBytes;

    /// <summary>What stands before a row's key.</summary>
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
