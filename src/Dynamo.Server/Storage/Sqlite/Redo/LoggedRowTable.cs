using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Dynamo.Storage;

/// <summary>A map from rows to their records in the redo log, sorted by partition and key. Not thread-safe.</summary>
/// <remarks>An entry is a header, the bucket, the key's name, and the record's <see cref="LoggedTerms"/>.</remarks>
internal sealed class LoggedRowTable(PackedList? entries = null)
{
    private static readonly int HeaderBytes = Unsafe.SizeOf<Header>();

    private readonly PackedList _entries = entries ?? new PackedList();

    // Each file holds one segment at a time, so the file's number identifies an entry's segment.
    private readonly RedoSegment?[] _segments = new RedoSegment?[RedoFile.Count];

    /// <summary>Returns a row's entry, or null if it has none.</summary>
    public LoggedRow? Find(RecordRow id) => Seek(id.Partition, id.Key, out var at) ? RowOf(_entries[at]) : null;

    /// <summary>Returns the terms of a row that has an entry. They are valid until the next change.</summary>
    public LoggedTerms TermsOf(RecordRow id)
    {
        Invariant.Holds(Seek(id.Partition, id.Key, out var at), "A term in the memtable belongs to a row.");
        return TermsOf(_entries[at]);
    }

    /// <summary>Adds or replaces a row's entry. Returns the replaced one or null, and decodes its terms.</summary>
    public LoggedRow? Put(RecordRow id, LoggedRow row, LoggedTerms terms, TermBuffer replacedTerms)
    {
        var key = id.Key;
        var length = HeaderBytes + key.BucketUtf8.Length + key.Name.Length + terms.Bytes.Length;
        var isFound = Seek(id.Partition, key, out var at);
        replacedTerms.Clear();
        var replaced = isFound ? Decode(_entries[at], replacedTerms) : null;
        if (isFound && _entries[at].Length != length)
        {
            _entries.RemoveAt(at);
            isFound = Seek(id.Partition, key, out at);
        }

        var entry = isFound ? _entries[at] : _entries.Insert(at, length);
        _segments[row.Segment.File.Slot] = row.Segment;
        MemoryMarshal.Write(entry, new Header(
            id.Partition.Index, (byte)key.BucketUtf8.Length, (ushort)key.Name.Length, (byte)row.Segment.File.Slot,
            (byte)row.Kind, row.Offset, row.BodyBytes, row.Sum, row.Generation, row.Floor, key.Position,
            row.Reference, row.Tail, row.LastExpiry));
        key.BucketUtf8.CopyTo(entry[HeaderBytes..]);
        key.Name.CopyTo(entry[(HeaderBytes + key.BucketUtf8.Length)..]);
        terms.Bytes.CopyTo(entry[^terms.Bytes.Length..]);
        return replaced;
    }

    /// <summary>Removes and returns a row's entry and decodes its terms, or returns null if it has none.</summary>
    public LoggedRow? Remove(RecordRow id, TermBuffer terms)
    {
        if (!Seek(id.Partition, id.Key, out var at)) return null;
        var removed = Decode(_entries[at], terms);
        _entries.RemoveAt(at);
        return removed;
    }

    /// <summary>Returns the entries in ascending order from a key on, or from the partition's start for null.</summary>
    /// <remarks>The result continues into the following partitions.</remarks>
    public IEnumerable<(RecordRow Id, LoggedRow Row)> From(PartitionId partition, Key? start) =>
        _entries.From(PlaceOf(partition, start)).Select(EntryAt);

    /// <summary>Returns the entries of a range in ascending order.</summary>
    public IEnumerable<(RecordRow Id, LoggedRow Row)> In(PartitionId partition, KeyRange range)
    {
        if (range.IsEmpty) yield break;
        foreach (var place in _entries.From(PlaceOf(partition, range.Start)))
        {
            var entry = EntryAt(place);
            if (entry.Id.Partition != partition || range.EndsBefore(entry.Id.Key)) yield break;
            if (range.Contains(entry.Id.Key)) yield return entry;
        }
    }

    /// <summary>Returns the entries that precede a key in its partition and bucket, in descending order.</summary>
    public IEnumerable<(RecordRow Id, LoggedRow Row)> Before(PartitionId partition, Key before) =>
        _entries.Before(PlaceOf(partition, before)).Select(EntryAt)
            .TakeWhile(entry => entry.Id.Partition == partition && entry.Id.Key.Bucket == before.Bucket);

    private static LoggedTerms TermsOf(ReadOnlySpan<byte> entry)
    {
        ref readonly var header = ref MemoryMarshal.AsRef<Header>(entry);
        return new LoggedTerms(entry[(HeaderBytes + header.BucketBytes + header.NameBytes)..]);
    }

    private bool Seek(PartitionId partition, Key? key, out PackedList.Place place) =>
        _entries.Seek(new Target(partition, key), out place);

    private PackedList.Place PlaceOf(PartitionId partition, Key? key)
    {
        _ = Seek(partition, key, out var place);
        return place;
    }

    private (RecordRow Id, LoggedRow Row) EntryAt(PackedList.Place place)
    {
        ReadOnlySpan<byte> entry = _entries[place];
        ref readonly var header = ref MemoryMarshal.AsRef<Header>(entry);
        var bucket = InternedName.OfBucket(entry.Slice(HeaderBytes, header.BucketBytes))!;
        var name = entry.Slice(HeaderBytes + header.BucketBytes, header.NameBytes);
        var key = Key.WithPosition(bucket, name, header.Position);
        return (new RecordRow(new PartitionId(header.Partition), key), RowOf(entry));
    }

    private LoggedRow? Decode(ReadOnlySpan<byte> entry, TermBuffer terms)
    {
        TermsOf(entry).Decode(terms);
        return RowOf(entry);
    }

    private LoggedRow RowOf(ReadOnlySpan<byte> entry)
    {
        ref readonly var header = ref MemoryMarshal.AsRef<Header>(entry);
        return new LoggedRow(
            _segments[header.File]!, header.Offset, header.BodyBytes, header.Sum, header.Generation, header.Floor,
            (RowKind)header.Kind, header.Reference, header.Tail, header.LastExpiry);
    }

    // The key's ring position is kept so that a scan need not hash the key again.
    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Header(
        int Partition, byte BucketBytes, ushort NameBytes, byte File, byte Kind, int Offset, int BodyBytes, uint Sum,
        ulong Generation, ulong Floor, Token Position, BackReference Reference, BodyTail Tail, long LastExpiry);

    private readonly struct Target(PartitionId partition, Key? key) : PackedList.ITarget
    {
        public int Compare(ReadOnlySpan<byte> entry)
        {
            ref readonly var header = ref MemoryMarshal.AsRef<Header>(entry);
            if (header.Partition != partition.Index) return header.Partition.CompareTo(partition.Index);
            if (key is null) return 1;
            return entry.Slice(HeaderBytes, header.BucketBytes).SequenceCompareTo(key.BucketUtf8) is not 0 and var order
                ? order
                : entry.Slice(HeaderBytes + header.BucketBytes, header.NameBytes).SequenceCompareTo(key.Name);
        }
    }
}
