namespace Dynamo.Storage;

/// <summary>A sorted list of byte strings in pages, like the leaves of a B+ tree. Not thread-safe.</summary>
/// <remarks>
/// Entries are not objects, because each lives long enough to be promoted and then dies: as objects, they would
/// lengthen every garbage collection and fragment the heap. Any change invalidates all places.
/// </remarks>
internal sealed class PackedList
{
    // No page in this list is empty.
    private readonly List<SlottedPage> _pages = [];
    private readonly Stack<SlottedPage> _sparePages = [];

    /// <summary>The position that a search looks for.</summary>
    public interface ITarget
    {
        /// <summary>Returns a negative number for an entry before the target, and zero for the target itself.</summary>
        int Compare(ReadOnlySpan<byte> entry);
    }

    public Span<byte> this[Place place] => _pages[place.Page][place.Index];

    /// <summary>Finds a target, or else its insertion point, and returns whether it exists.</summary>
    /// <remarks>The place is in the last page that does not start above the target, or else in the first.</remarks>
    public bool Seek<T>(T target, out Place place)
        where T : ITarget, allows ref struct
    {
        place = default;
        if (_pages.Count == 0) return false;
        var page = 0;
        for (var last = _pages.Count - 1; page < last;)
        {
            var middle = (page + last + 1) / 2;
            if (target.Compare(_pages[middle][0]) <= 0) page = middle;
            else last = middle - 1;
        }

        var (entries, index, order) = (_pages[page], 0, 1);
        for (var end = entries.Count; index < end && order != 0;)
        {
            var middle = (index + end) / 2;
            order = target.Compare(entries[middle]);
            if (order <= 0) index = order == 0 ? middle : middle + 1;
            else end = middle;
        }

        place = new Place(page, index);
        return order == 0;
    }

    /// <summary>Inserts an entry, and returns its bytes for the caller to fill.</summary>
    public Span<byte> Insert(Place place, int length)
    {
        var (page, index) = place;
        if (_pages.Count == 0) AddPage(0);

        // One split is not enough if the longest entries are all in the half that receives this one.
        while (!_pages[page].HasRoomFor(length) && _pages[page].Count > 1)
        {
            var half = _pages[page].Count / 2;
            _pages[page].MoveTail(half, AddPage(page + 1));
            MergeIfSparse(page + 1);
            if (index >= half) (page, index) = (page + 1, index - half);
        }

        return _pages[page].Insert(index, length);
    }

    public void RemoveAt(Place place)
    {
        var (page, index) = place;
        _pages[page].RemoveAt(index);
        if (_pages[page].Count == 0) Release(page);
        else MergeIfSparse(page);
        MergeIfSparse(page - 1);
    }

    /// <summary>Returns the entries from a place on, in ascending order.</summary>
    public IEnumerable<Place> From(Place place)
    {
        for (var (page, index) = place; page < _pages.Count; (page, index) = (page + 1, 0))
            for (; index < _pages[page].Count; index++) yield return new Place(page, index);
    }

    /// <summary>Returns the entries before a place, in descending order.</summary>
    public IEnumerable<Place> Before(Place place)
    {
        for (var (page, index) = place; page > 0 || index > 0;)
        {
            if (index == 0) index = _pages[--page].Count;
            yield return new Place(page, --index);
        }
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
        if (!_pages[page].HasGrown) _sparePages.Push(_pages[page]);
        _pages.RemoveAt(page);
        if (_pages.Count == 0) _sparePages.Clear();
    }

    /// <summary>The position of an entry, or the gap before it.</summary>
    internal readonly record struct Place(int Page, int Index);
}
