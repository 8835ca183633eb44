using System.Collections.Immutable;
using Dynamo.Core.Consensus;

namespace Dynamo.Core.Coordination;

/// <summary>The coordinator of a scan, which reads one range per ring partition, several at a time.</summary>
/// <remarks>
/// After one empty partition, an <see cref="OccupancyPoll"/> lets it skip the other empty ones. A conclusive scan skips
/// none, because it must begin an era in each.
/// </remarks>
internal sealed class InFlightScan(CoordinatingNode node, RequestOrigin origin, ScanRequest request)
    : InFlightPage(node, origin, "scan", request.Timeout, request.Limit)
{
    private const int MaxBatch = 64, BatchGrowth = 4, BatchAfterPoll = 16, MaxReadsPerNode = 256;

    // The first partition whose items are not all in the page, and the one before which the page ends at the latest.
    private int _next = request.From.Partition.Index;
    private readonly int _end =
        Math.Min(request.Last.Index + 1, request.From.Partition.Index + OccupancyGet.MaxPartitions);

    // The number of partitions that were read to their end.
    private int _completed;
    private PollState _poll;
    private bool[] _isSkipped = [];
    private ImmutableSortedDictionary<int, Ballot>? _eras = request.Eras;

    private enum PollState
    {
        Unneeded,
        Due,
        InFlight,
        Ended,
    }

    public override void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        if (message is not EmptyPartitions empty)
        {
            base.OnMessage(from, message, now, effects);
        }
        else if (_poll == PollState.InFlight)
        {
            // This replaces the poll's timeout.
            WakeAt(now, () => OnPolled(empty.Partitions));
            OnTime(now, effects);
        }
    }

    public override bool AbortsUncaptured => request.AbortsUncaptured;

    protected override ItemForm Form => request.Form;

    // While a voter is down, each row of a conclusive scan may take a round.
    protected override bool IsLate => _eras is not null && Now > Origin.At + ((RequestDeadline - Origin.At) / 3);

    protected override Ballot EraOf(Key key) => _eras?[Node.View!.Ring.PartitionOf(key).Index] ?? default;

    protected override void Begin() => ScanBatch(1);

    private void ScanBatch(int size)
    {
        var partitions = new List<int>(size);
        for (var next = _next; next < _end && partitions.Count < size; next = SkipEmpty(next + 1)) partitions.Add(next);
        var scans = new (int Partition, CallResult Result)[partitions.Count];
        ParallelSteps.Run(scans.Length, (i, done) => ScanPartition(partitions[i], scanned =>
        {
            scans[i] = (partitions[i], scanned);
            done(null);
        }), _ => FillFrom(scans, 0));
    }

    private void ScanPartition(int partition, Action<CallResult> then)
    {
        if (_eras?.ContainsKey(partition) != false)
        {
            Scan(ScopeOf(partition), RangeOf(partition), then);
            return;
        }

        Call(ScopeOf(partition), ConsistentOperation.NextEra, next =>
        {
            if (next.Failure is not null)
            {
                then(next);
                return;
            }

            _eras = _eras.SetItem(partition, new Ballot(ConsistentRow.VersionOf(next.Record)));
            ScanPartition(partition, then);
        });
    }

    // A failed scan fails the request only once it is reached, because the page may be full before that.
    private void FillFrom((int Partition, CallResult Result)[] scans, int index)
    {
        var (partition, scanned) = scans[index];
        Invariant.Holds(partition == _next, "A scan passes a partition only if it has read it or found it empty.");

        // The caller must learn the eras that have begun, or each of its retries would begin more.
        if (_eras is not null && scanned.Failure is not null && _completed > 0)
        {
            End(new ScanCursor(new PartitionId(partition)));
            return;
        }

        var range = RangeOf(partition);
        if (_poll == PollState.Unneeded && _eras is null && range.From.IsEmpty
            && scanned.Rows is { Rows.IsEmpty: true }) _poll = PollState.Due;
        Fill(ScopeOf(partition), range, scanned, last =>
        {
            if (last is { } name)
            {
                End(new ScanCursor(new PartitionId(partition), name));
                return;
            }

            _completed++;
            if (!TryAdvanceTo(partition + 1)) return;
            if (index + 1 < scans.Length) FillFrom(scans, index + 1);
            else if (_poll == PollState.Due) Poll();
            else ScanBatch(NextBatchSize());
        });
    }

    private void Poll()
    {
        var deadline = Polls.DeadlineFor(Node.Settings, Now, RequestDeadline);
        var rest = new PartitionSpan(_next, _end - _next);
        _poll = PollState.InFlight;
        Effects.Send(Node.Self, new FindEmptyPartitions(Origin.Id, request.Bucket, rest, deadline));
        WakeAt(deadline, () => OnPolled([]));
    }

    private void OnPolled(ImmutableArray<PartitionId> empty)
    {
        _poll = PollState.Ended;
        _isSkipped = new bool[_end - request.From.Partition.Index];
        foreach (var partition in empty) _isSkipped[partition.Index - request.From.Partition.Index] = true;
        if (TryAdvanceTo(_next)) ScanBatch(Math.Min(NextBatchSize(), Room));
    }

    private int SkipEmpty(int partition)
    {
        while (_poll == PollState.Ended && partition < _end && _isSkipped[partition - request.From.Partition.Index])
            partition++;
        return partition;
    }

    // Returns false if that ends the page.
    private bool TryAdvanceTo(int partition)
    {
        _next = SkipEmpty(partition);
        if (_next < _end && Room > 0 && !IsLate) return true;
        End(_next > request.Last.Index ? null : new ScanCursor(new PartitionId(_next)));
        return false;
    }

    // Keys are hashed, so the partitions read so far predict how many more will fill the page. A batch falls a
    // little short of that, so a large bucket reads little in vain, and a small one takes few round trips.
    private int NextBatchSize()
    {
        var most = Math.Clamp(_completed * BatchGrowth, _poll == PollState.Ended ? BatchAfterPoll : 1, MaxBatch);
        most = Math.Min(most, FairShare());
        if (Count == 0) return most;
        var byCount = (long)_completed * Room / Count;
        var bySize = _completed * (RangeReadRequest.PageBytes - ItemBytes) / ItemBytes;
        return (int)Math.Clamp(Math.Min(byCount, bySize) * 7 / 8, 1, most);
    }

    // A read that queues for longer than the replica timeout is sent again, so a burst of scans would multiply its own
    // work. Distant voters need more reads in flight to stay busy.
    private int FairShare()
    {
        var (view, settings) = (Node.View!, Node.Settings);
        var distance = view.Ways.IsEmpty ? 1
            : view.Ways.Keys.Max(peer => view.HedgeDelayTo(peer, settings)) / view.HedgeDelayTo(Node.Self, settings);
        return (int)Math.Clamp(MaxReadsPerNode * distance / Node.OpenScans, 1, MaxBatch);
    }

    private Key ScopeOf(int partition) =>
        Core.Key.ScopeOf(request.Bucket, new PartitionId(partition), Node.View!.Ring.PartitionCount);

    private SortRange RangeOf(int partition) => partition == request.From.Partition.Index && !request.From.After.IsEmpty
        ? SortRange.All.After(request.From.After.Span)
        : SortRange.All;

    private void End(ScanCursor? next) =>
        Result = new ScanPage(TakeItems(), next) { Eras = _eras, Payloads = Payloads };
}
