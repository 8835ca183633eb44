using System.Text;

namespace Dynamo.Storage;

/// <summary>The committed changes of index rows that have yet to reach the table <c>term</c>.</summary>
/// <remarks>
/// The terms of adjacent records are scattered, so each would cost a page of its own. Those of an
/// <see cref="IndexedValue"/> wait here until they can be merged in order. Only the writer thread changes them, and any
/// thread may scan them.
/// </remarks>
internal sealed class StagedTerms
{
    private const int EntryOverhead = 48;

    private static readonly byte[] Field = Encoding.UTF8.GetBytes(IndexedValue.Field);

    private readonly Lock _lock = new();
    private readonly PackedTermTable _additions = new(), _removals = new();
    private long _bytes;
    private volatile bool _isAllowed;

    /// <summary>Whether the store may use <see cref="Schema.ReindexedVersion"/>.</summary>
    public bool IsAllowed { get => _isAllowed; set => _isAllowed = value; }

    /// <summary>Returns whether recent reads have waited for the disk.</summary>
    public Func<bool> IsStoreCold { get; init; } = static () => false;

    /// <summary>The size of all changes since the last complete merge, which bounds their memory.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Whether a merge has begun. Nothing is staged until it has taken every change.</summary>
    public bool IsMerging { get; set; }

    /// <summary>Applies the changes of a committed transaction, in order.</summary>
    public void Apply(ReadOnlySpan<StagedChange> changes)
    {
        lock (_lock)
        {
            foreach (var (id, term, state) in changes)
            {
                _additions.Set(id, IndexedValue.Field, term, isPresent: state == TermState.ToAdd);
                _removals.Set(id, IndexedValue.Field, term, isPresent: state == TermState.ToRemove);
                _bytes += EntryOverhead + id.Key.BucketUtf8.Length + id.Key.Name.Length + term.Length;
            }
        }
    }

    /// <summary>Ends a merge that has taken every change.</summary>
    public void OnMerged()
    {
        Volatile.Write(ref _bytes, 0);
        IsMerging = false;
    }

    /// <summary>Returns the removals and then the additions, each in order. Only the writer may call it.</summary>
    public IEnumerable<StagedChange> All() =>
        _removals.All().Select(static row => new StagedChange(row.Id, row.Term, TermState.ToRemove))
            .Concat(_additions.All().Select(static row => new StagedChange(row.Id, row.Term, TermState.ToAdd)));

    /// <summary>Returns the first additions in a range, except for those of the records that are replaced.</summary>
    /// <remarks>
    /// The caller must read the table afterwards, where it finds the rows that have been merged meanwhile. A row whose
    /// removal is staged still appears there, like any other whose record lacks the term.
    /// </remarks>
    public List<(RecordRow Id, IndexPlace Place)> Scan(
        byte[] bucket, IndexRange range, Func<RecordRow, bool> isReplaced, int limit)
    {
        if (Bytes == 0 || range.Field != IndexedValue.Field) return [];
        lock (_lock) return [.. _additions.Scan(bucket, Field, range).Where(row => !isReplaced(row.Id)).Take(limit)];
    }
}

/// <summary>The new state of a record's index row for one term.</summary>
internal readonly record struct StagedChange(RecordRow Id, byte[] Term, TermState State);

/// <summary>The pending operation on an index row. The numbers are stored.</summary>
internal enum TermState
{
    /// <summary>None, because the table <c>term</c> is current.</summary>
    Written = 0,
    ToAdd = 1,
    ToRemove = 2,
}
