using Dynamo.Core.Replication;

namespace Dynamo.Storage;

// Reads on the store's own threads. See docs/design/cold-reads.md.
public sealed partial class SqliteEngine : IPrefetchingStore
{
    private readonly ReadThreads[] _lanes = Array.ConvertAll(Enum.GetValues<ReadLane>(), static lane =>
        lane == ReadLane.Warm
            ? new ReadThreads(Environment.ProcessorCount, waitsForDisk: false)
            : new ReadThreads(lane switch { ReadLane.Row => 32, ReadLane.Query => 8, ReadLane.Scan => 4, _ => 2 }));

    bool IPrefetchingStore.IsCold => ReadLatency.IsCold;

    internal ReadLatency ReadLatency => _readers.Latency;

    private PrefetchedReads? Prefetched => PrefetchedReads.CurrentFor(_overlay);

    bool IPrefetchingStore.IsInMemory(PartitionId partition, Key key) => new RecordRow(partition, key) is var row
        && (_overlay.Records.Newest(row) is not null || _cache.Peek(row) is not null);

    void IPrefetchingStore.Prefetch(FetchPlan plan, Action<IPrefetchedReads> done) => ThreadsOf(plan.Lane).Run(() =>
    {
        var reads = new PrefetchedReads(_overlay, _writer.Transactions.RecentCommits, _writer.Queue.Failures);
        try
        {
            reads.Use(() => plan.Read(this));
        }
#pragma warning disable CA1031 // The caller repeats the reads, and handles their failure.
        catch (Exception)
#pragma warning restore CA1031
        {
        }

        done(reads);
    });

    void IPrefetchingStore.Run(ReadLane lane, Action work, Action then) => ThreadsOf(lane).Run(work, then);

    internal ReadThreads ThreadsOf(ReadLane lane) => _lanes[(int)lane];

    // The rows of a partition, or those of one of its buckets up to a bound.
    private sealed record RowScan(
        SqliteEngine Engine, PartitionId Partition, string? Bucket, Key? Before, int? ValueBytes)
        : OrderedScan<Key, (Key Key, StoredRecord? Stored)>
    {
        public override List<(Key Key, StoredRecord? Stored)> Read(Key after, int limit) => Engine.ScanRange(
            Partition, Bucket is null ? new KeyRange(null, after) : KeyRange.Between(new RowBounds(after, Before)),
            limit, ValueBytes);

        public override IEnumerable<(Key Key, StoredRecord? Stored)> ItemsOf(RecordRow row, StoredRecord stored) =>
            row.Partition == Partition && (Bucket is null || row.Key.Bucket == Bucket)
                && (Before is null || row.Key.CompareTo(Before) < 0) ? [(row.Key, stored)] : [];

        public override RecordRow RowOf((Key Key, StoredRecord? Stored) item) => new(Partition, item.Key);

        public override Key PlaceOf((Key Key, StoredRecord? Stored) item) => item.Key;

        public override int Compare(Key x, Key y) => x.CompareTo(y);
    }

    private sealed record DescendingKeyScan(SqliteEngine Engine, PartitionId Partition, string Bucket)
        : OrderedScan<Key, (Key Key, bool IsDeleted)>
    {
        public override List<(Key Key, bool IsDeleted)> Read(Key after, int limit) =>
            Engine.KeysBefore(Partition, after, limit);

        public override IEnumerable<(Key Key, bool IsDeleted)> ItemsOf(RecordRow row, StoredRecord stored) =>
            row.Partition == Partition && row.Key.Bucket == Bucket ? [(row.Key, stored.Record.IsDeleted)] : [];

        public override RecordRow RowOf((Key Key, bool IsDeleted) item) => new(Partition, item.Key);

        public override Key PlaceOf((Key Key, bool IsDeleted) item) => item.Key;

        public override int Compare(Key x, Key y) => y.CompareTo(x);
    }

    // A null place is the start of the range.
    private sealed record IndexScan(SqliteEngine Engine, IndexRange Range) : OrderedScan<IndexPlace?, IndexRow>
    {
        public override List<IndexRow> Read(IndexPlace? after, int limit) =>
            Engine.ScanIndex(Range with { After = after }, limit, withRecords: false);

        public override IEnumerable<IndexRow> ItemsOf(RecordRow row, StoredRecord stored) =>
            row.Key.Bucket == Range.Bucket ? IndexRows.Of(Range, row.Partition, row.Key, stored.Record) : [];

        public override RecordRow RowOf(IndexRow item) =>
            Key.TryIn(Range.Bucket, item.Place.Name.Span, out var key) ? new RecordRow(item.Partition, key) : default;

        public override IndexPlace? PlaceOf(IndexRow item) => item.Place;

        public override int Compare(IndexPlace? x, IndexPlace? y) =>
            x is null || y is null ? x.HasValue.CompareTo(y.HasValue) : Range.Compare(x.Value, y.Value);
    }
}
