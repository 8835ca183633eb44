using System.Buffers.Binary;

namespace Dynamo.Core;

/// <summary>The rows of <see cref="IndexField.Keys"/>, which no index holds: the live keys of a bucket, in the order of their names.</summary>
/// <remarks>
/// A store has keys in that order only within a partition, and those of sets and maps only among names of one length.
/// So all these runs are read side by side.
/// </remarks>
internal static class KeyIndex
{
    // The shortest look into a run.
    private const int FewestKeys = 8;

    /// <summary>The rows of a page's range and partitions, one for each name.</summary>
    public static IEnumerable<IndexRow> RowsOf(INodeStore store, IndexPage page)
    {
        var atOnce = Math.Max(FewestKeys, 2 * page.Limit / Math.Max(1, page.Partitions.Length));
        var heads = new PriorityQueue<IEnumerator<IndexRow>, IndexPlace>();
        foreach (var partition in page.Partitions)
        {
            Next(Values(store, partition, page.Range, atOnce).GetEnumerator());
            foreach (var length in LengthsOfDataNames(store, partition, DataBucket.Of(page.Range.Bucket)))
                Next(DataTypes(store, partition, page.Range, length).GetEnumerator());
        }

        while (heads.TryDequeue(out var run, out var place))
        {
            var row = run.Current;
            Next(run);
            // A value and a set may have the same name.
            if (heads.TryPeek(out var other, out var next) && next.Equals(place))
            {
                row = row with { Versions = IndexRow.IsListed, Ends = long.MaxValue };
                heads.Dequeue();
                Next(other);
            }

            yield return row;
        }

        void Next(IEnumerator<IndexRow> run)
        {
            if (run.MoveNext()) heads.Enqueue(run, run.Current.Place);
        }
    }

    private static IEnumerable<IndexRow> Values(INodeStore store, PartitionId partition, IndexRange range, int atOnce)
    {
        var after = range.After is { } place ? Key.Bound(range.Bucket, place.Name.ToArray()) : Below(range.Bucket, range.From.Span);
        while (true)
        {
            var rows = store.ScanOutlines(partition, after, atOnce);
            foreach (var (key, stored) in rows)
            {
                if (key.Bucket != range.Bucket || key.Name.SequenceCompareTo(range.To.Span) > 0) yield break;
                var name = key.Name.ToArray();
                if (stored.Record.IsDeleted || !range.Contains(new IndexPlace(name, name))) continue;
                var siblings = stored.Record.Siblings;
                yield return new IndexRow(
                    new IndexPlace(name, name), partition, IndexRows.VersionsOf(RecordCodec.ToBytes(stored.Record)),
                    siblings is [{ ExpiresAt: > 0 and var ends }] ? ends : long.MaxValue);
            }

            if (rows.Count == 0) yield break;
            after = rows[^1].Key;
        }
    }

    // A bound with nothing between it and a name.
    private static Key Below(string bucket, ReadOnlySpan<byte> name)
    {
        if (name.Length == 0) return Key.Bound(bucket, []);
        if (name.Length > Key.MaxNameBytes) return Key.Bound(bucket, name[..Key.MaxNameBytes].ToArray());
        if (name[^1] == 0) return Key.Bound(bucket, name[..^1].ToArray());
        var below = new byte[Key.MaxNameBytes];
        Array.Fill(below, byte.MaxValue);
        name.CopyTo(below);
        below[name.Length - 1]--;
        return Key.Bound(bucket, below);
    }

    private static IEnumerable<int> LengthsOfDataNames(INodeStore store, PartitionId partition, string bucket)
    {
        for (Key? after = null; store.ScanKeys(partition, bucket, after, 1) is [var (key, _)];)
        {
            var length = key.UserName.Length;
            yield return length;
            after = BelowData(bucket, length + 1, []);
        }
    }

    // Each by the first of its rows that lives; from there the search goes on behind all others of it.
    private static IEnumerable<IndexRow> DataTypes(INodeStore store, PartitionId partition, IndexRange range, int length)
    {
        var bucket = DataBucket.Of(range.Bucket);
        var after = BelowData(bucket, length, (range.After?.Name ?? range.From).Span);
        while (store.ScanKeys(partition, bucket, after, FewestKeys) is { Count: > 0 } rows)
        {
            Key? live = null;
            foreach (var (key, isDeleted) in rows)
            {
                if (key.UserName.Length != length || key.UserName.SequenceCompareTo(range.To.Span) > 0) yield break;
                if (live is not null && key.IsRowOf(live)) continue;
                live = isDeleted ? null : key.Row([]);
                after = live?.BehindRows() ?? key;
                var name = key.UserName.ToArray();
                if (live is not null && range.Contains(new IndexPlace(name, name)))
                    yield return new IndexRow(new IndexPlace(name, name), partition, IndexRow.IsListed, long.MaxValue);
            }
        }
    }

    // Below the rows of all names of a length that are not below another name.
    private static Key BelowData(string bucket, int length, ReadOnlySpan<byte> name)
    {
        var bound = new byte[sizeof(ushort) + Math.Min(length, name.Length)];
        BinaryPrimitives.WriteUInt16BigEndian(bound, (ushort)length);
        name[..(bound.Length - sizeof(ushort))].CopyTo(bound.AsSpan(sizeof(ushort)));
        return Key.Bound(bucket, bound);
    }
}
