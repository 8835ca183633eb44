using System.Buffers.Binary;

namespace Dynamo.Core;

/// <summary>The virtual <c>$key</c> index: a bucket's live keys in name order, from a scan of the store.</summary>
/// <remarks>
/// A store sorts keys by name only within a partition, and CRDT keys only among names of equal length. These sorted
/// runs are combined by a k-way merge.
/// </remarks>
internal static class KeyIndex
{
    private const int MinBatchSize = 8;

    /// <summary>Returns one row per key name in the page's range and partitions.</summary>
    public static IEnumerable<IndexRow> RowsOf(INodeStore store, IndexPage page)
    {
        var batchSize = Math.Max(MinBatchSize, 2 * page.Limit / Math.Max(1, page.Partitions.Length));
        var heads = new PriorityQueue<IEnumerator<IndexRow>, IndexPlace>();
        foreach (var partition in page.Partitions)
        {
            Enqueue(PlainKeyRows(store, partition, page.Range, batchSize).GetEnumerator());
            foreach (var length in LengthsOfDataNames(store, partition, DataBucket.Of(page.Range.Bucket)))
                Enqueue(DataTypeRows(store, partition, page.Range, length).GetEnumerator());
        }

        while (heads.TryDequeue(out var run, out var place))
        {
            var row = run.Current;
            Enqueue(run);
            // A value and a set may have the same name.
            if (heads.TryPeek(out var other, out var next) && next.Equals(place))
            {
                row = row with { Versions = IndexRow.LiveWithoutDigest, Ends = long.MaxValue };
                heads.Dequeue();
                Enqueue(other);
            }

            yield return row;
        }

        void Enqueue(IEnumerator<IndexRow> run)
        {
            if (run.MoveNext()) heads.Enqueue(run, run.Current.Place);
        }
    }

    private static IEnumerable<IndexRow> PlainKeyRows(INodeStore store, PartitionId partition, IndexRange range, int batchSize)
    {
        var after = range.After is { } place ? Key.Bound(range.Bucket, place.Name.ToArray()) : BoundBefore(range.Bucket, range.From.Span);
        while (true)
        {
            var rows = store.ScanOutlines(partition, after, batchSize);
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

    // Returns an exclusive lower bound such that the scan starts exactly at the name.
    private static Key BoundBefore(string bucket, ReadOnlySpan<byte> name)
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
            after = DataBoundBefore(bucket, length + 1, []);
        }
    }

    // Yields each CRDT at its first live row, then skips the rest of its rows.
    private static IEnumerable<IndexRow> DataTypeRows(INodeStore store, PartitionId partition, IndexRange range, int length)
    {
        var bucket = DataBucket.Of(range.Bucket);
        var after = DataBoundBefore(bucket, length, (range.After?.Name ?? range.From).Span);
        while (store.ScanKeys(partition, bucket, after, MinBatchSize) is { Count: > 0 } rows)
        {
            Key? live = null;
            foreach (var (key, isDeleted) in rows)
            {
                if (key.UserName.Length != length || key.UserName.SequenceCompareTo(range.To.Span) > 0) yield break;
                if (live is not null && key.IsRowOf(live)) continue;
                live = isDeleted ? null : key.Row([]);
                after = live?.AfterRows() ?? key;
                var name = key.UserName.ToArray();
                if (live is not null && range.Contains(new IndexPlace(name, name)))
                    yield return new IndexRow(new IndexPlace(name, name), partition, IndexRow.LiveWithoutDigest, long.MaxValue);
            }
        }
    }

    // Returns an exclusive lower bound for the rows of CRDTs whose names have this length and are not less than `name`.
    private static Key DataBoundBefore(string bucket, int length, ReadOnlySpan<byte> name)
    {
        var bound = new byte[sizeof(ushort) + Math.Min(length, name.Length)];
        BinaryPrimitives.WriteUInt16BigEndian(bound, (ushort)length);
        name[..(bound.Length - sizeof(ushort))].CopyTo(bound.AsSpan(sizeof(ushort)));
        return Key.Bound(bucket, bound);
    }
}
