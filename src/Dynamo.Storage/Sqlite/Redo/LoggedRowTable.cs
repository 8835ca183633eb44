using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>A map from rows to their records in the redo log, sorted by partition and key. Not thread-safe.</summary>
/// <remarks>
/// It is a list of pages, like the leaves of a B+ tree. An entry is a header, the bucket and the key's name. Entries
/// are not objects, because each lives long enough to be promoted and then dies: as objects, they would lengthen every
/// garbage collection and fragment the heap.
/// </remarks>
internal sealed class LoggedRowTable
{
    private static readonly int HeaderBytes = Unsafe.SizeOf<Header>();

    // No page in this list is empty.
    private readonly List<SlottedPage> _pages = [];
    private readonly Stack<SlottedPage> _sparePages = [];

    // Each file holds one segment at a time, so the file's number identifies an entry's segment.
    private readonly RedoSegment?[] _segments = new RedoSegment?[RedoFile.Count];

    /// <summary>Returns a row's entry, or null if it has none.</summary>
    public LoggedRow? Find(RecordRow id) =>
        Seek(id.Partition, id.Key) is (var page, var index, true) ? RowOf(_pages[page][index]) : null;

    /// <summary>Adds or replaces a row's entry. Returns the entry that it replaces, or null.</summary>
    public LoggedRow? Put(RecordRow id, LoggedRow row)
    {
        var (page, index, isFound) = Seek(id.Partition, id.Key);
        var entry = isFound ? _pages[page][index] : Insert(page, index, id.Key);
        LoggedRow? replaced = isFound ? RowOf(entry) : null;
        _segments[row.Segment.File.Slot] = row.Segment;
        MemoryMarshal.Write(entry, new Header(
            id.Partition.Index, (byte)id.Key.BucketUtf8.Length, (byte)row.Segment.File.Slot, (byte)row.Kind,
            row.Offset, row.BodyBytes, row.Sum, row.Generation, row.Floor, id.Key.Position));
        return replaced;
    }

    /// <summary>Removes and returns a row's entry, or returns null if it has none.</summary>
    public LoggedRow? Remove(RecordRow id)
    {
        if (Seek(id.Partition, id.Key) is not (var page, var index, true)) return null;
        var removed = RowOf(_pages[page][index]);
        _pages[page].RemoveAt(index);
        if (_pages[page].Count == 0) Release(page);
        else MergeIfSparse(page);
        MergeIfSparse(page - 1);
        return removed;
    }

    /// <summary>Returns the entries in ascending order from a key on, or from the partition's start for null.</summary>
    /// <remarks>The result continues into the following partitions.</remarks>
    public IEnumerable<(RecordRow Id, LoggedRow Row)> From(PartitionId partition, Key? start)
    {
        for (var (page, index, _) = Seek(partition, start); page < _pages.Count; (page, index) = (page + 1, 0))
            for (; index < _pages[page].Count; index++) yield return EntryAt(page, index);
    }

    /// <summary>Returns the entries of a range in ascending order.</summary>
    public IEnumerable<(RecordRow Id, LoggedRow Row)> In(PartitionId partition, KeyRange range) => range.IsEmpty
        ? []
        : From(partition, range.Start)
            .TakeWhile(entry => entry.Id.Partition == partition && !range.EndsBefore(entry.Id.Key))
            .Where(entry => range.Contains(entry.Id.Key));

    /// <summary>Returns the entries that precede a key in its partition and bucket, in descending order.</summary>
    public IEnumerable<(RecordRow Id, LoggedRow Row)> Before(PartitionId partition, Key before)
    {
        var (page, index, _) = Seek(partition, before);
        while (page > 0 || index > 0)
        {
            if (index == 0) index = _pages[--page].Count;
            var entry = EntryAt(page, --index);
            if (entry.Id.Partition != partition || entry.Id.Key.Bucket != before.Bucket) yield break;
            yield return entry;
        }
    }

    /// <summary>Returns a copy of the page that holds the first result of <see cref="In"/>, if any.</summary>
    public LoggedRowTable CopyStartOf(PartitionId partition, KeyRange range)
    {
        var (page, index, isFound) = Seek(partition, range.Start);
        if (isFound && !range.Contains(range.Start!)) index++;
        return CopyOf(page < _pages.Count && index == _pages[page].Count ? page + 1 : page);
    }

    /// <summary>Returns a copy of the page that holds the first result of <see cref="Before"/>, if any.</summary>
    public LoggedRowTable CopyBefore(PartitionId partition, Key before)
    {
        var (page, index, _) = Seek(partition, before);
        return CopyOf(index == 0 ? page - 1 : page);
    }

    private static int Compare(ReadOnlySpan<byte> entry, PartitionId partition, Key? key)
    {
        ref readonly var header = ref MemoryMarshal.AsRef<Header>(entry);
        if (header.Partition != partition.Index) return header.Partition.CompareTo(partition.Index);
        if (key is null) return 1;
        var byBucket = entry.Slice(HeaderBytes, header.BucketBytes).SequenceCompareTo(key.BucketUtf8);
        return byBucket != 0 ? byBucket : entry[(HeaderBytes + header.BucketBytes)..].SequenceCompareTo(key.Name);
    }

    // Returns where the key is or would be inserted: in the last page that does not start above it, or else the first.
    private (int Page, int Index, bool IsFound) Seek(PartitionId partition, Key? key)
    {
        if (_pages.Count == 0) return default;
        var page = 0;
        for (var last = _pages.Count - 1; page < last;)
        {
            var middle = (page + last + 1) / 2;
            if (Compare(_pages[middle][0], partition, key) <= 0) page = middle;
            else last = middle - 1;
        }

        var (entries, index) = (_pages[page], 0);
        for (var end = entries.Count; index < end;)
        {
            var middle = (index + end) / 2;
            var order = Compare(entries[middle], partition, key);
            if (order == 0) return (page, middle, true);
            if (order < 0) index = middle + 1;
            else end = middle;
        }

        return (page, index, false);
    }

    // Returns the new entry, without its header.
    private Span<byte> Insert(int page, int index, Key key)
    {
        var length = HeaderBytes + key.BucketUtf8.Length + key.Name.Length;
        if (_pages.Count == 0) AddPage(0);
        // One split is not enough if the longest keys are all in the half that receives the entry.
        while (!_pages[page].HasRoomFor(length))
        {
            var half = _pages[page].Count / 2;
            _pages[page].MoveTail(half, AddPage(page + 1));
            if (index > half) (page, index) = (page + 1, index - half);
        }

        var entry = _pages[page].Insert(index, length);
        key.BucketUtf8.CopyTo(entry[HeaderBytes..]);
        key.Name.CopyTo(entry[^key.Name.Length..]);
        return entry;
    }

    // Merges a page with the next one. Otherwise keys that are rewritten all the time could each keep a page in use.
    private void MergeIfSparse(int page)
    {
        if (page < 0 || page + 1 >= _pages.Count) return;
        if (_pages[page].UsedBytes + _pages[page + 1].UsedBytes > SlottedPage.Bytes / 2) return;
        _pages[page + 1].MoveTail(0, _pages[page]);
        Release(page + 1);
    }

    private SlottedPage AddPage(int page)
    {
        _pages.Insert(page, _sparePages.TryPop(out var spare) ? spare : new SlottedPage());
        return _pages[page];
    }

    // Pages are reused while writes continue, and left to the garbage collector once the whole log is flushed.
    private void Release(int page)
    {
        _sparePages.Push(_pages[page]);
        _pages.RemoveAt(page);
        if (_pages.Count == 0) _sparePages.Clear();
    }

    private LoggedRowTable CopyOf(int page)
    {
        var copy = new LoggedRowTable();
        if (page >= 0 && page < _pages.Count) copy._pages.Add(_pages[page].Clone());
        _segments.CopyTo(copy._segments, 0);
        return copy;
    }

    private (RecordRow Id, LoggedRow Row) EntryAt(int page, int index)
    {
        ReadOnlySpan<byte> entry = _pages[page][index];
        ref readonly var header = ref MemoryMarshal.AsRef<Header>(entry);
        var bucket = InternedName.OfBucket(entry.Slice(HeaderBytes, header.BucketBytes))!;
        var key = Key.WithPosition(bucket, entry[(HeaderBytes + header.BucketBytes)..], header.Position);
        return (new RecordRow(new PartitionId(header.Partition), key), RowOf(entry));
    }

    private LoggedRow RowOf(ReadOnlySpan<byte> entry)
    {
        ref readonly var header = ref MemoryMarshal.AsRef<Header>(entry);
        return new LoggedRow(
            _segments[header.File]!, header.Offset, header.BodyBytes, header.Sum, header.Generation, header.Floor,
            (RowKind)header.Kind);
    }

    // The key's ring position is kept so that a scan need not hash the key again.
    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Header(
        int Partition, byte BucketBytes, byte File, byte Kind, int Offset, int BodyBytes, uint Sum, ulong Generation,
        ulong Floor, Token Position);
}
