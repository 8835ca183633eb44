namespace Dynamo.Core;

/// <summary>A term that a key's live versions have in one field.</summary>
/// <param name="Field">The field, see <see cref="IndexField"/>.</param>
/// <param name="Term">The term as it lies in an index.</param>
/// <param name="Ends">When the last version with it expires, microseconds since the epoch; <see cref="long.MaxValue"/> for never.</param>
public readonly record struct IndexedTerm(string Field, byte[] Term, long Ends)
{
    /// <summary>The order of a record's terms: by field, then by term. When they end does not matter.</summary>
    public static int Compare(IndexedTerm x, IndexedTerm y) =>
        string.CompareOrdinal(x.Field, y.Field) is var byField and not 0 ? byField : x.Term.AsSpan().SequenceCompareTo(y.Term);
}

/// <summary>A place in an index: terms in the order of their bytes, and the keys of one term in the order of theirs.</summary>
/// <param name="Term">The term as it lies in the index.</param>
/// <param name="Name">The key's name.</param>
public readonly record struct IndexPlace(ReadOnlyMemory<byte> Term, ReadOnlyMemory<byte> Name) : IComparable<IndexPlace>
{
    /// <inheritdoc/>
    public int CompareTo(IndexPlace other)
    {
        var byTerm = Term.Span.SequenceCompareTo(other.Term.Span);
        return byTerm != 0 ? byTerm : Name.Span.SequenceCompareTo(other.Name.Span);
    }

    /// <summary>Whether both are the same place.</summary>
    public bool Equals(IndexPlace other) => Term.Span.SequenceEqual(other.Term.Span) && Name.Span.SequenceEqual(other.Name.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)StableHash.Of(Name.Span, StableHash.Of(Term.Span));
}

/// <summary>What a store's index says of one term of one key.</summary>
/// <param name="Place">Where it lies.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Versions">
/// The <see cref="RecordCodec.DigestOf"/> of the record that it is of; 0 where the record has several versions, so that only a look into it
/// tells what a get shows.
/// </param>
/// <param name="Ends"><see cref="IndexedTerm.Ends"/>.</param>
public readonly record struct IndexRow(IndexPlace Place, PartitionId Partition, ulong Versions, long Ends)
{
    /// <summary>What stands for <see cref="Versions"/> where all that is known is that the key lives: of a set or a map, which has many records.</summary>
    internal const ulong IsListed = 1;
}

/// <summary>Which part of an index is asked for.</summary>
/// <param name="Bucket">The bucket, as <see cref="Key.Bucket"/> has it.</param>
/// <param name="Field">The field.</param>
/// <param name="From">The lowest term.</param>
/// <param name="To">The highest term, which is asked for too.</param>
public sealed record IndexRange(string Bucket, string Field, ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> To)
{
    /// <summary>The place below the first row; null to begin with the first.</summary>
    public IndexPlace? After { get; init; }

    /// <summary>Whether a place lies in it.</summary>
    public bool Contains(IndexPlace place) => place.Term.Span.SequenceCompareTo(From.Span) >= 0
        && place.Term.Span.SequenceCompareTo(To.Span) <= 0 && !(After?.CompareTo(place) >= 0);

    /// <inheritdoc/>
    public bool Equals(IndexRange? other) => other is not null && Bucket == other.Bucket && Field == other.Field
        && From.Span.SequenceEqual(other.From.Span) && To.Span.SequenceEqual(other.To.Span) && Nullable.Equals(After, other.After);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)StableHash.Of(From.Span, StableHash.Of(Bucket));
}

/// <summary>What an index must say of a record; every store asks here.</summary>
public static class IndexRows
{
    private const int PageOfKeys = 256;

    /// <summary>The terms of a record, each once and in the order of <see cref="IndexedTerm.Compare"/>; empty for most.</summary>
    /// <param name="record">Its bytes, or those of its outline.</param>
    public static IReadOnlyList<IndexedTerm> TermsOf(ReadOnlySpan<byte> record) => RecordCodec.TermsOf(record) ?? (IReadOnlyList<IndexedTerm>)[];

    /// <summary><see cref="IndexRow.Versions"/> of a record's rows.</summary>
    /// <param name="record">Its bytes, or those of its outline.</param>
    public static ulong VersionsOf(ReadOnlySpan<byte> record)
    {
        if (RecordCodec.SiblingsOf(record) > 1) return 0;
        var from = new WireReader(record);
        // Two values have a meaning.
        return Math.Max(IndexRow.IsListed + 1, RecordCodec.DigestOfNext(ref from));
    }

    /// <summary>The row that a record has at a place of a field's index; null when it does not have the term.</summary>
    /// <param name="record">Its bytes, or those of its outline.</param>
    /// <param name="field">The field.</param>
    /// <param name="place">The term, and the record's key.</param>
    /// <param name="partition">The key's partition.</param>
    public static IndexRow? At(ReadOnlySpan<byte> record, string field, IndexPlace place, PartitionId partition) =>
        RecordCodec.EndOfTerm(record, field, place.Term.Span) is { } ends ? new IndexRow(place, partition, VersionsOf(record), ends) : null;

    /// <summary>The rows that an index has of a record in a range.</summary>
    public static IEnumerable<IndexRow> Of(IndexRange range, PartitionId partition, Key key, Record record)
    {
        ArgumentNullException.ThrowIfNull(range);
        ArgumentNullException.ThrowIfNull(key);
        var bytes = RecordCodec.ToBytes(record);
        if (key.Bucket != range.Bucket || RecordCodec.TermsOf(bytes) is not { } terms) yield break;
        foreach (var term in terms)
        {
            var place = new IndexPlace(term.Term, key.Name.ToArray());
            if (term.Field == range.Field && range.Contains(place)) yield return new IndexRow(place, partition, VersionsOf(bytes), term.Ends);
        }
    }

    /// <summary>Whether a value has a term in a field.</summary>
    internal static bool Has(Value value, string field, ReadOnlySpan<byte> term) =>
        !value.Metadata.IsEmpty && IndexText.Has(entry => value.Metadata.GetValueOrDefault(entry), field, term);

    /// <summary>The rows of a range as a look at every record finds them: for a store without an index, and to compare one with.</summary>
    /// <inheritdoc cref="INodeStore.ScanIndex"/>
    internal static IReadOnlyList<IndexRow> OfRecords(INodeStore store, IndexRange range, int limit)
    {
        var rows = new List<IndexRow>();
        foreach (var partition in store.Partitions())
        {
            IReadOnlyList<(Key Key, bool IsDeleted)> page;
            for (Key? after = null; (page = store.ScanKeys(partition, range.Bucket, after, PageOfKeys)).Count > 0; after = page[^1].Key)
            {
                foreach (var (key, isDeleted) in page)
                {
                    if (isDeleted) continue;
                    var read = store.ReadOutline(partition, key);
                    if (read.Status == StoreReadStatus.Corrupt) throw new StoreFailedException($"{key} is damaged, and nobody knows what it had in the index.");
                    if (read.Stored is { } stored) rows.AddRange(Of(range, partition, key, stored.Record));
                }
            }
        }

        rows.Sort(static (x, y) => x.Place.CompareTo(y.Place));
        return rows.Count > limit ? rows[..limit] : rows;
    }
}
