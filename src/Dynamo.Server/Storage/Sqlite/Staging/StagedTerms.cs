using System.Text;

namespace Dynamo.Storage;

/// <summary>The committed changes of index rows that have yet to reach the table <c>term</c>.</summary>
/// <remarks>
/// The terms of adjacent records are scattered, so each would cost a page of its own. They wait here until they can be
/// merged in order. Only the writer thread changes them, and any thread may scan them.
/// </remarks>
internal sealed class StagedTerms
{
    private const int EntryOverhead = 48;

    private readonly Lock _lock = new();
    private readonly PackedTermTable _additions = new(), _removals = new();
    private long _bytes;

    /// <summary>The size of all changes since the last complete merge, which bounds their memory.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Whether a merge has begun. Nothing is staged until it has taken every change.</summary>
    public bool IsMerging { get; set; }

    /// <summary>Applies the changes of a committed transaction, in order.</summary>
    public void Apply(List<(TermChange Change, bool IsStaged)> changes)
    {
        lock (_lock)
        {
            // A change that went straight to the table replaces a staged one.
            foreach (var ((id, term, isNew), isStaged) in changes)
            {
                _additions.Set(id, term.Field, term.Term, isPresent: isStaged && isNew);
                _removals.Set(id, term.Field, term.Term, isPresent: isStaged && !isNew);
                if (isStaged) _bytes += EntryOverhead + id.Key.BucketUtf8.Length + id.Key.Name.Length + term.Term.Length;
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
    public IEnumerable<TermChange> All() =>
        _removals.All().Select(static row => new TermChange(row.Id, row.Term, IsNew: false))
            .Concat(_additions.All().Select(static row => new TermChange(row.Id, row.Term, IsNew: true)));

    /// <summary>Returns the first additions in a range, except for those of the records that are replaced.</summary>
    /// <remarks>
    /// The caller must read the table afterwards, where it finds the rows that have been merged meanwhile. A row whose
    /// removal is staged still appears there, like any other whose record lacks the term.
    /// </remarks>
    public List<(RecordRow Id, IndexPlace Place)> Scan(
        byte[] bucket, IndexRange range, Func<RecordRow, bool> isReplaced, int limit)
    {
        if (Bytes == 0) return [];
        var field = Encoding.UTF8.GetBytes(range.Field);
        lock (_lock) return [.. _additions.Scan(bucket, field, range).Where(row => !isReplaced(row.Id)).Take(limit)];
    }
}

/// <summary>The addition or removal of one index row.</summary>
internal readonly record struct TermChange(RecordRow Id, IndexedTerm Term, bool IsNew);
