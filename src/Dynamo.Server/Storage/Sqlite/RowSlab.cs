using System.Numerics;
using System.Runtime.InteropServices;

namespace Dynamo.Storage;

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
    public bool HasRoomFor(RowName key, PackedRow row) => SizeOf(key, row) <= Math.Min(capacity, PageBytes);

    /// <summary>Returns the offset of a row, valid until the next change, or -1 if it is absent.</summary>
    public int Find(uint hash, RowName id)
    {
        if (_buckets.Length == 0) return -1;
        for (var next = _buckets[Bucket(hash)]; next > 0; next = HeaderAt(next - 1).Next)
            if (Matches(next - 1, hash, id)) return next - 1;
        return -1;
    }

    /// <summary>Returns a row that borrows its body from the slab, until the next change.</summary>
    public PackedRow Read(int offset)
    {
        ref readonly var header = ref HeaderAt(offset);
        var body = _pages[offset >> PageBits].AsMemory(BodyOffset(offset) - (offset & -PageBytes), header.BodyBytes);
        return new PackedRow(null, header.Generation, header.Floor, (RowKind)header.Kind) { Borrowed = body };
    }

    /// <summary>Returns the summary of the row at an offset.</summary>
    public RowSummary Peek(int offset)
    {
        ref readonly var header = ref HeaderAt(offset);
        var kind = (RowKind)header.Kind;
        var needsBody = kind == RowKind.Indexed && header.BodyBytes <= LargeBodies.MaxInlineBytes;
        return new RowSummary(
            kind, header.BodyBytes, needsBody ? BytesAt(BodyOffset(offset), header.BodyBytes).ToArray() : null);
    }

    /// <summary>Attempts to add or replace a row. If there is no space, any previous row is removed.</summary>
    public bool TryPut(uint hash, RowName id, PackedRow row)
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
    public void Remove(uint hash, RowName id)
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

    private static int SizeOf(RowName key, PackedRow row) =>
        (HeaderBytes + key.Bucket.Length + key.Name.Length + row.Body.Length + Alignment - 1) / Alignment * Alignment;

    private bool TryAppend(uint hash, RowName id, PackedRow row)
    {
        var size = SizeOf(id, row);
        if (Allocate(size) is not { } offset) return false;
        if (_buckets.Length == 0) _buckets = new int[(int)BitOperations.RoundUpToPowerOf2((uint)(capacity / BytesPerBucket) + 1)];
        _end = offset + size;
        ref var header = ref HeaderAt(offset);
        header = new Header
        {
            Hash = hash,
            Partition = id.Partition.Index,
            BucketBytes = (byte)id.Bucket.Length,
            NameBytes = (ushort)id.Name.Length,
            Next = _buckets[Bucket(hash)],
        };
        _buckets[Bucket(hash)] = offset + 1;
        var name = BytesAt(offset + HeaderBytes, header.BucketBytes + header.NameBytes);
        id.Bucket.CopyTo(name);
        id.Name.CopyTo(name[header.BucketBytes..]);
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

    private bool Matches(int offset, uint hash, RowName id)
    {
        ref readonly var header = ref HeaderAt(offset);
        if (header.Hash != hash || header.Partition != id.Partition.Index) return false;
        var key = BytesAt(offset + HeaderBytes, header.BucketBytes + header.NameBytes);
        return key[..header.BucketBytes].SequenceEqual(id.Bucket) && key[header.BucketBytes..].SequenceEqual(id.Name);
    }

    private uint Bucket(uint hash) => hash & (uint)(_buckets.Length - 1);

    // Returns the offset after the last row or at the start of the next page, allocating that page if needed.
    private int? Allocate(int size)
    {
        var (page, at) = (_end >> PageBits, _end & (PageBytes - 1));
        if (at + size > PageBytes) (page, at) = (page + 1, 0);
        var offset = ((long)page << PageBits) + at;
        if (offset + size > capacity) return null;
        // Pages are pinned, because a node's large object threshold would otherwise let the garbage collector copy them.
        var length = Math.Min(PageBytes, capacity - (int)offset);
        if (page == _pages.Length) _pages = [.. _pages, GC.AllocateUninitializedArray<byte>(length, pinned: true)];
        return (int)offset;
    }

    private Span<byte> BytesAt(int offset, int length) => _pages[offset >> PageBits].AsSpan(offset & (PageBytes - 1), length);

    private ref Header HeaderAt(int offset) => ref MemoryMarshal.AsRef<Header>(BytesAt(offset, HeaderBytes));

    private int BodyOffset(int offset) => offset + HeaderBytes + HeaderAt(offset).BucketBytes + HeaderAt(offset).NameBytes;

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

/// <summary>The identity of a <see cref="RecordRow"/> as bytes.</summary>
internal readonly ref struct RowName(PartitionId partition, ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name)
{
    public PartitionId Partition { get; } = partition;

    public ReadOnlySpan<byte> Bucket { get; } = bucket;

    public ReadOnlySpan<byte> Name { get; } = name;

    public static implicit operator RowName(RecordRow row) => new(row.Partition, row.Key.BucketUtf8, row.Key.Name);
}

/// <summary>The facts about a row that the writer needs in order to replace it.</summary>
/// <param name="Kind">Whether the row is plain, deleted or indexed.</param>
/// <param name="BodyBytes">The length of its body.</param>
/// <param name="Indexed">A copy of the body if it has index terms and is stored inline; otherwise null.</param>
internal readonly record struct RowSummary(RowKind Kind, int BodyBytes, byte[]? Indexed)
{
    public RowSize Size => new(Kind == RowKind.Deleted, BodyBytes);
}
