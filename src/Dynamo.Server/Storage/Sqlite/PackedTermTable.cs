using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Dynamo.Storage;

/// <summary>A sorted set of index rows in memory. Not thread-safe.</summary>
/// <remarks>An entry is a header, the bucket, the field, the term and the key's name, and is sorted by those.</remarks>
internal sealed class PackedTermTable
{
    private static readonly int HeaderBytes = Unsafe.SizeOf<Header>();

    private readonly PackedList _entries = new();

    /// <summary>Updates the index rows of a key whose terms change.</summary>
    public void Change(RecordRow id, TermBuffer before, TermBuffer after)
    {
        for (var (i, j) = (0, 0); i < before.Count || j < after.Count;)
        {
            var order = i == before.Count ? 1 : j == after.Count ? -1 : before.Compare(i, after, j);
            if (order < 0) Change(id, before, i, isNew: false);
            if (order > 0) Change(id, after, j, isNew: true);
            if (order <= 0) i++;
            if (order >= 0) j++;
        }
    }

    /// <summary>Returns the index rows of a range in the range's order.</summary>
    public IEnumerable<(RecordRow Id, IndexPlace Place)> Scan(byte[] bucket, byte[] field, IndexRange range)
    {
        var start = range.IsDescending ? range.UpperLimit : range.LowerLimit;
        _ = _entries.Seek(new Entry(bucket, field, start.Term.Span, start.Name.Span, int.MinValue), out var first);
        foreach (var at in range.IsDescending ? _entries.Before(first) : _entries.From(first))
        {
            var entry = Entry.Of(_entries[at]);
            if (!entry.Bucket.SequenceEqual(bucket) || !entry.Field.SequenceEqual(field)
                || entry.Term.SequenceCompareTo(range.From.Span) < 0
                || entry.Term.SequenceCompareTo(range.To.Span) > 0) yield break;
            var place = new IndexPlace(entry.Term.ToArray(), entry.Name.ToArray());
            if (range.Contains(place)) yield return (RowOf(_entries[at]), place);
        }
    }

    /// <summary>Returns the index rows from a position on, or all for null, in order and without fields.</summary>
    public IEnumerable<(RecordRow Id, byte[] Term)> From(byte[] field, (RecordRow Id, byte[] Term)? start)
    {
        PackedList.Place first = default;
        if (start is var ((partition, key), term))
            _ = _entries.Seek(new Entry(key.BucketUtf8, field, term, key.Name, partition.Index), out first);
        return _entries.From(first).Select(at => (RowOf(_entries[at]), Entry.Of(_entries[at]).Term.ToArray()));
    }

    /// <summary>Adds or removes an index row, and returns whether that has changed the set.</summary>
    public bool Set(RecordRow id, string name, ReadOnlySpan<byte> term, bool isPresent)
    {
        Span<byte> field = stackalloc byte[Encoding.UTF8.GetByteCount(name)]; // Value.MaxMetadataBytes at most.
        Encoding.UTF8.GetBytes(name, field);
        var entry = new Entry(id.Key.BucketUtf8, field, term, id.Key.Name, id.Partition.Index);
        if (_entries.Seek(entry, out var at) == isPresent) return false;
        if (isPresent) entry.Write(_entries.Insert(at, entry.Length), id.Key.Position);
        else _entries.RemoveAt(at);
        return true;
    }

    private static RecordRow RowOf(ReadOnlySpan<byte> bytes)
    {
        var entry = Entry.Of(bytes);
        var position = MemoryMarshal.AsRef<Header>(bytes).Position;
        var key = Key.WithPosition(InternedName.OfBucket(entry.Bucket)!, entry.Name, position);
        return new RecordRow(new PartitionId(entry.Partition), key);
    }

    private void Change(RecordRow id, TermBuffer terms, int index, bool isNew)
    {
        var term = terms.At(index, out var name, out _);
        Invariant.Holds(Set(id, name, term, isNew), "The memtable has each term of its rows once.");
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Header(
        int Partition, byte BucketBytes, ushort FieldBytes, int TermBytes, Token Position);

    private readonly ref struct Entry(
        ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> field, ReadOnlySpan<byte> term, ReadOnlySpan<byte> name,
        int partition) : PackedList.ITarget
    {
        public ReadOnlySpan<byte> Bucket { get; } = bucket;

        public ReadOnlySpan<byte> Field { get; } = field;

        public ReadOnlySpan<byte> Term { get; } = term;

        public ReadOnlySpan<byte> Name { get; } = name;

        public int Partition => partition;

        public int Length => HeaderBytes + Bucket.Length + Field.Length + Term.Length + Name.Length;

        public static Entry Of(ReadOnlySpan<byte> bytes)
        {
            ref readonly var header = ref MemoryMarshal.AsRef<Header>(bytes);
            var fieldAt = HeaderBytes + header.BucketBytes;
            var termAt = fieldAt + header.FieldBytes;
            var nameAt = termAt + header.TermBytes;
            return new Entry(
                bytes[HeaderBytes..fieldAt], bytes[fieldAt..termAt], bytes[termAt..nameAt], bytes[nameAt..],
                header.Partition);
        }

        public int Compare(ReadOnlySpan<byte> entry)
        {
            var other = Of(entry);
            var order = other.Bucket.SequenceCompareTo(Bucket);
            if (order == 0) order = other.Field.SequenceCompareTo(Field);
            if (order == 0) order = other.Term.SequenceCompareTo(Term);
            if (order == 0) order = other.Name.SequenceCompareTo(Name);
            return order == 0 ? other.Partition.CompareTo(partition) : order;
        }

        public void Write(Span<byte> to, Token position)
        {
            MemoryMarshal.Write(
                to, new Header(partition, (byte)Bucket.Length, (ushort)Field.Length, Term.Length, position));
            Bucket.CopyTo(to[HeaderBytes..]);
            Field.CopyTo(to[(HeaderBytes + Bucket.Length)..]);
            Term.CopyTo(to[^(Term.Length + Name.Length)..]);
            Name.CopyTo(to[^Name.Length..]);
        }
    }
}
