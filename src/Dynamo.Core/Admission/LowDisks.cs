namespace Dynamo.Core.Admission;

/// <summary>Tracks the nodes that have reached their disk reserve, and rejects the writes that need them.</summary>
/// <remarks>
/// Only the coordinator can tell a client's new data from the writes that reads, repairs and cleanups need, and only
/// its rejection is certain to have no effect. Replicas therefore accept everything, and report their state instead.
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="disk">This node's store, or null if it keeps no reserve.</param>
internal sealed class LowDisks(NodeId self, IDiskReserve? disk)
{
    // The disk is measured again before writes at this rate could use up its headroom.
    private const double BytesPerSecond = 500e6, MinIntervalSeconds = 0.05, MaxIntervalSeconds = 1;

    private const byte MarkerFormat = 2;

    private static readonly TimeSpan NoticeLifetime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<NodeId, Instant> _lowUntil = [];

    /// <summary>The time of the next measurement, which is never before the first view.</summary>
    public Instant Deadline { get; private set; } = Instant.Never;

    /// <summary>Takes the first measurement, and repeats a notice for the peers that may just have started.</summary>
    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        if (disk is not null) Measure(view, now, effects);
    }

    public void OnTime(ClusterView view, Instant now, Effects effects)
    {
        if (now >= Deadline) Measure(view, now, effects);
    }

    public void OnNotice(NodeId from, DiskNotice notice, Instant now)
    {
        if (notice.IsLow) _lowUntil[from] = now + NoticeLifetime;
        else _lowUntil.Remove(from);
    }

    /// <summary>Keeps a read from storing promises for an insert that may be rejected.</summary>
    public ClientRequest WithoutPrepare(ClientRequest request, Instant now) =>
        request is GetRequest { PrecedesInsert: true } get && _lowUntil.Count > 0 && now < _lowUntil.Values.Max()
            ? get with { PrecedesInsert = false }
            : request;

    /// <summary>Returns the rejection of a valid request that would add data to low disks, or null.</summary>
    public NotReady? Reject(ClientRequest request, ClusterView view, Instant now) =>
        _lowUntil.Count == 0 ? null : RejectAdditions(request, view, now);

    private NotReady? RejectAdditions(ClientRequest request, ClusterView view, Instant now)
    {
        foreach (var (key, isCaptured) in Additions(request))
        {
            // Deleting a table or its history takes new definitions, claims and checkpoints.
            if (TableType.IsMetadata(key.Bucket)) continue;
            var owners = GroupOwners.Of(view, key);
            var majority = (owners.Length / 2) + 1;

            // The pages of a change log are spread over all partitions, but not over the members that are out.
            var needed = isCaptured ? view.Everybody.Where(node => !view.Out.IsOut(node)).Union(owners) : owners;
            List<NodeId> low = [.. needed.Where(IsLow)];
            var down = owners.Count(owner => !view.IsReachable(owner) && !IsLow(owner));
            var needsLowDisk = view.ConsistentTypeOf(key.Bucket) is null
                ? low.Count >= majority
                : owners.Length - low.Count - down < majority;
            if (low.Count > 0 && needsLowDisk) return Rejection(low);
        }

        return null;

        bool IsLow(NodeId node) => _lowUntil.TryGetValue(node, out var until) && now < until;
    }

    private static NotReady Rejection(List<NodeId> low) => new(
        $"Nothing was written: {string.Join(", ", low.Order())} {(low.Count == 1 ? "is" : "are")} low on disk space "
        + "(dynamo.storage.reserve). Delete data, table history or table backups, or enlarge the disk.");

    private static IEnumerable<(Key Key, bool IsCaptured)> Additions(ClientRequest request) => request switch
    {
        PutRequest { Value: not null } put => [(put.Key, false)],
        IncrementRequest increment => [(increment.Key, false)],
        UpdateRequest update when update.Update.Changes.Any(static change => change.Action != DataAction.Remove) =>
            [(update.Key, false)],
        MergeRequest { Record.IsDeleted: false } merge => [(merge.Key, false)],
        ConsistentWriteRequest { Value: not null } write when !IsMarker(write.Key, write.Value) =>
            [(write.Key, write.Capture is not null)],
        BulkWriteRequest bulk => [(bulk.Rows[0].Key, false)],
        BulkSwapRequest swap when swap.Rows.Any(static row => row.Value is not null) => [(swap.Rows[0].Key, false)],
        CommitRequest commit => commit.Actions
            .Where(static action => action.Kind == ActionKind.Put && !IsMarker(action.Key, action.Value))
            .Select(static action => (action.Key, action.Log is not null)),
        _ => [],
    };

    // A global table deletes an item by storing a marker: its format, and a stamp with its length.
    private static bool IsMarker(Key key, Value? value) => value is not null && TableType.Contains(key.Bucket)
        && IndexedValue.PayloadOf(value).Span is [MarkerFormat, > 0 and var length, .. var stamp]
        && stamp.Length == length;

    private void Measure(ClusterView view, Instant now, Effects effects)
    {
        var headroom = disk!.MeasureHeadroom();
        var (isLow, wasLow) = (headroom < 0, _lowUntil.Remove(self));
        if (isLow) _lowUntil[self] = Instant.Never;
        Deadline = now + TimeSpan.FromSeconds(
            isLow ? MaxIntervalSeconds : Math.Clamp(headroom / BytesPerSecond, MinIntervalSeconds, MaxIntervalSeconds));
        if (!isLow && !wasLow) return;
        foreach (var peer in view.Peers.Remove(self)) effects.Send(peer, new DiskNotice(isLow));
    }
}
