namespace Dynamo.Core;

/// <summary>The part of a <see cref="Reaper"/> that paces the replicas' <see cref="CandidateScan"/>s.</summary>
/// <remarks>A node reads one page at a time, and the partitions that need a scan take turns.</remarks>
internal sealed class ScanScheduler(Func<RequestId> nextId, Func<double> share)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5), Timeout = TimeSpan.FromSeconds(1);
    private readonly Queue<PartitionId> _queue = new();
    private readonly SortedSet<int> _queued = [];
    private RequestId? _pending;
    private Instant _nextPageAt;

    /// <summary>The time at which <see cref="OnTime"/> must be called.</summary>
    public Instant Deadline => _queue.Count == 0 ? Instant.Never : _nextPageAt;

    /// <summary>Queues a partition whose replica has reported that it needs a scan.</summary>
    public void Add(PartitionId partition)
    {
        if (_queued.Add(partition.Index)) _queue.Enqueue(partition);
    }

    /// <summary>Requests the next page. A replica that does not respond is queued again by the next round.</summary>
    public void OnTime(NodeId self, Instant now, Effects effects)
    {
        if (now < Deadline) return;
        var request = new ReapCandidates(nextId(), _queue.Dequeue()) { IsScan = true };
        _queued.Remove(request.Partition.Index);
        (_pending, _nextPageAt) = (request.Id, now + Timeout);
        effects.Send(self, request);
    }

    /// <summary>Handles a response, ignoring late ones.</summary>
    public void OnReply(ReapCandidatesReply reply, Instant now)
    {
        if (reply.Id != _pending) return;
        (_pending, _nextPageAt) = (null, now + (Pause / share()));
        if (reply.NeedsScan) Add(reply.Partition);
    }
}
