namespace Dynamo.Core;

/// <summary>The coordinator of a scan, which reads one range per ring partition, several at a time.</summary>
internal sealed class InFlightScan(CoordinatingNode node, RequestOrigin origin, ScanRequest request)
    : InFlightPage(node, origin, "scan", request.Timeout, request.Limit)
{
    private const int MaxBatch = 64, BatchGrowth = 4, MaxPartitions = 1024;

    // The number of partitions whose items are all in the page.
    private int _completed;

    private int NextPartition => request.From.Partition.Index + _completed;

    protected override void Begin() => ScanBatch(1);

    private void ScanBatch(int size)
    {
        var scans = new CallResult[Math.Min(size, request.Last.Index - NextPartition + 1)];
        var first = NextPartition;
        ParallelSteps.Run(scans.Length, (i, done) => Scan(ScopeOf(first + i), RangeOf(first + i), scanned =>
        {
            scans[i] = scanned;
            done(null);
        }), _ => FillFrom(scans, 0));
    }

    // A failed scan fails the request only once it is reached, because the page may be full before that.
    private void FillFrom(CallResult[] scans, int index) =>
        Fill(ScopeOf(NextPartition), RangeOf(NextPartition), scans[index], last =>
        {
            if (last is { } name)
            {
                End(new ScanCursor(new PartitionId(NextPartition), name));
                return;
            }

            _completed++;
            if (NextPartition > request.Last.Index) End(null);
            else if (Room == 0) End(new ScanCursor(new PartitionId(NextPartition)));
            else if (index + 1 < scans.Length) FillFrom(scans, index + 1);
            else if (_completed >= MaxPartitions) End(new ScanCursor(new PartitionId(NextPartition)));
            else ScanBatch(NextBatchSize());
        });

    // Keys are hashed, so the partitions read so far predict how many more will fill the page. A large bucket thus
    // reads little in vain, and an empty one takes few round trips.
    private int NextBatchSize()
    {
        var most = Math.Min(_completed * BatchGrowth, MaxBatch);
        if (Items.Count == 0) return most;
        var byCount = (long)_completed * Room / Items.Count;
        var bySize = _completed * (RangeReadRequest.PageBytes - ItemBytes) / ItemBytes;
        return (int)Math.Min(Math.Min(byCount, bySize) + 1, most);
    }

    private Key ScopeOf(int partition) =>
        Core.Key.ScopeOf(request.Bucket, new PartitionId(partition), Node.View!.Ring.PartitionCount);

    private SortRange RangeOf(int partition) => partition == request.From.Partition.Index && !request.From.After.IsEmpty
        ? SortRange.All.After(request.From.After.Span)
        : SortRange.All;

    private void End(ScanCursor? next) => Result = new ScanPage(Items.DrainToImmutable(), next);
}
