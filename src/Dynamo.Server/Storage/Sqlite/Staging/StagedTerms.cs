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

    /// <summary>The size of all changes in the log, which bounds their memory.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The merge in progress, or null.</summary>
    public TermMerge? Merge { get; private set; }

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

    /// <summary>Forgets the changes that a committed step of a merge has written.</summary>
    public void OnMerged(ReadOnlySpan<StagedChange> changes, TermMerge merge)
    {
        lock (_lock)
        {
            foreach (var (id, term, state) in changes)
                (state == TermState.ToAdd ? _additions : _removals).Set(id, IndexedValue.Field, term, isPresent: false);
            if (merge.IsComplete) _bytes -= merge.Bytes;
            Merge = merge.IsComplete ? null : merge;
        }
    }

    /// <summary>Returns the removals and then the additions in order, from a position. Only for the writer.</summary>
    public IEnumerable<StagedChange> From(StagedChange? position)
    {
        var additions = Read(_additions, TermState.ToAdd);
        return position?.State == TermState.ToAdd ? additions : Read(_removals, TermState.ToRemove).Concat(additions);

        IEnumerable<StagedChange> Read(PackedTermTable table, TermState state) => table
            .From(Field, position is { } last && last.State == state ? (last.Id, last.Term) : null)
            .Select(row => new StagedChange(row.Id, row.Term, state));
    }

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

/// <summary>One pass over the staged changes. Those that arrive behind its position wait for the next.</summary>
/// <param name="LastId">The last row of the log when it began. Each row up to that one is merged or superseded.</param>
/// <param name="Bytes">The size of those rows.</param>
internal sealed record TermMerge(long LastId, long Bytes)
{
    /// <summary>The last change that it has written, or null.</summary>
    public StagedChange? Position { get; init; }

    public bool IsComplete { get; init; }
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
