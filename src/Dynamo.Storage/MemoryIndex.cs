using Dynamo.Core;

namespace Dynamo.Storage;

/// <summary>The in-memory secondary index: a sorted set for each field of each bucket. Not thread-safe.</summary>
internal sealed class MemoryIndex
{
    private static readonly Comparer<Entry> InOrder = Comparer<Entry>.Create(static (x, y) =>
    {
        var byPlace = x.Place.CompareTo(y.Place);
        return byPlace != 0 ? byPlace : x.Partition.CompareTo(y.Partition);
    });

    private readonly Dictionary<(string Bucket, string Field), SortedSet<Entry>> _fields = [];

    /// <summary>Updates the index for a key whose terms change.</summary>
    public void Change(PartitionId partition, Key key, IReadOnlyList<IndexedTerm> before, IReadOnlyList<IndexedTerm> after)
    {
        foreach (var (term, isNew) in TermChanges.Between(before, after))
        {
            var field = (key.Bucket, term.Field);
            var entry = new Entry(new IndexPlace(term.Term, key.Name.ToArray()), partition, key);
            if (isNew)
            {
                if (!_fields.TryGetValue(field, out var entries)) _fields.Add(field, entries = new SortedSet<Entry>(InOrder));
                entries.Add(entry);
            }
            else if (_fields.TryGetValue(field, out var entries) && entries.Remove(entry) && entries.Count == 0)
            {
                _fields.Remove(field);
            }
        }
    }

    /// <summary>Returns the entries of a range in order.</summary>
    public IEnumerable<Entry> Scan(IndexRange range)
    {
        if (!_fields.TryGetValue((range.Bucket, range.Field), out var entries)) yield break;
        var first = new Entry(new IndexPlace(range.From, default), default, null!);
        if (range.After is { } after && after.CompareTo(first.Place) > 0) first = first with { Place = after };
        var last = entries.Max;
        if (InOrder.Compare(first, last) > 0) yield break;
        foreach (var entry in entries.GetViewBetween(first, last))
        {
            if (entry.Place.Term.Span.SequenceCompareTo(range.To.Span) > 0) yield break;
            if (range.Contains(entry.Place)) yield return entry;
        }
    }

    public void Clear() => _fields.Clear();

    /// <summary>A term of a key.</summary>
    internal readonly record struct Entry(IndexPlace Place, PartitionId Partition, Key Key);
}
