using System.Buffers.Binary;

namespace Dynamo.Core.Replication;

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
        var range = page.Range;

        // A short page takes at most one key from most partitions, and the merge must then see the next one.
        var batchSize = 2 + (2 * page.Limit / Math.Max(1, page.Partitions.Length));
        var heads = new PriorityQueue<IEnumerator<IndexRow>, IndexPlace>(Comparer<IndexPlace>.Create(range.Compare));
        foreach (var partition in page.Partitions)
        {
            var plain = range.IsDescending
                ? PlainKeyRowsDescending(store, partition, range, batchSize)
                : PlainKeyRows(store, partition, range, batchSize);
            Enqueue(plain.GetEnumerator());
            foreach (var length in LengthsOfDataNames(store, partition, DataBucket.Of(range.Bucket)))
            {
                var crdts = range.IsDescending
                    ? DataTypeRowsDescending(store, partition, range, length)
                    : DataTypeRows(store, partition, range, length);
                Enqueue(crdts.GetEnumerator());
            }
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
            var rows = store.ScanVersionMetadata(partition, after, batchSize);
            foreach (var (key, stored) in rows)
            {
                if (key.Bucket != range.Bucket || key.Name.SequenceCompareTo(range.To.Span) > 0) yield break;
                if (RowOf(partition, key, stored.Record, range) is { } row) yield return row;
            }

            if (rows.Count == 0) yield break;
            after = rows[^1].Key;
            batchSize = Math.Max(batchSize, MinBatchSize);
        }
    }

    private static IEnumerable<IndexRow> PlainKeyRowsDescending(
        INodeStore store, PartitionId partition, IndexRange range, int batchSize)
    {
        var before = Key.Bound(range.Bucket, range.UpperLimit.Term.ToArray());
        while (store.ScanKeysDescending(partition, before, batchSize) is { Count: > 0 } keys)
        {
            foreach (var (key, isDeleted) in keys)
            {
                if (key.Name.SequenceCompareTo(range.From.Span) < 0) yield break;
                if (isDeleted) continue;
                var read = store.ReadVersionMetadata(partition, key);
                if (read.Status == StoreReadStatus.Failed)
                    throw new StoreFailedException(read.Error ?? $"A row in {partition} could not be read.");
                if (read.Stored is { } stored && RowOf(partition, key, stored.Record, range) is { } row)
                    yield return row;
            }

            before = keys[^1].Key;
            batchSize = Math.Max(batchSize, MinBatchSize);
        }
    }

    // Returns null if the key is deleted or outside the range.
    private static IndexRow? RowOf(PartitionId partition, Key key, Record record, IndexRange range)
    {
        var name = key.Name.ToArray();
        if (record.IsDeleted || !range.Contains(new IndexPlace(name, name))) return null;
        return new IndexRow(
            new IndexPlace(name, name), partition, IndexRows.VersionsOf(RecordCodec.ToBytes(record)),
            record.Siblings is [{ ExpiresAt: > 0 and var ends }] ? ends : long.MaxValue);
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

    // Yields each CRDT at its last live row, then seeks past the rest of its rows.
    private static IEnumerable<IndexRow> DataTypeRowsDescending(
        INodeStore store, PartitionId partition, IndexRange range, int length)
    {
        var limit = range.UpperLimit.Term;
        var before = DataBoundBefore(DataBucket.Of(range.Bucket), length, limit.Span);
        // A longer limit was truncated to a name that sorts before it, so that name's rows belong to the range.
        if (limit.Length > length) before = before.AfterRows();
        while (store.ScanKeysDescending(partition, before, MinBatchSize) is { Count: > 0 } rows)
        {
            Key? live = null;
            foreach (var (key, isDeleted) in rows)
            {
                if (key.UserName.Length != length || key.UserName.SequenceCompareTo(range.From.Span) < 0) yield break;
                if (live is not null && key.IsRowOf(live)) continue;
                live = isDeleted ? null : key.Row([]);
                before = live ?? key;
                var name = key.UserName.ToArray();
                var place = new IndexPlace(name, name);
                if (live is not null && range.Contains(place))
                    yield return new IndexRow(place, partition, IndexRow.LiveWithoutDigest, long.MaxValue);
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
