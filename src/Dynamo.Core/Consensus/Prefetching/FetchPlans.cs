using System.Collections.Immutable;

namespace Dynamo.Core.Consensus;

/// <summary>The reads that a voter's steps make, in a form that touches only the store.</summary>
internal static class FetchPlans
{
    /// <summary>Returns the one row that a message's step reads, or null.</summary>
    public static (Key Key, bool NeedsValue)? RowOf(Message message) => message switch
    {
        ConsistentCall { Operation.Kind: OperationKind.Range or OperationKind.Bulk or OperationKind.NextEra } => null,
        ConsistentCall call => (call.Key, true),
        PaxosRead read => (read.Key, false),
        PaxosAccept accept => (accept.Key, false),
        PaxosPrepare prepare => (prepare.Key, true),
        VersionAgeGet get => (get.Key, true),
        _ => null,
    };

    /// <summary>Returns the plan for any other message whose step reads rows, or null.</summary>
    /// <remarks>Ranges and polls need none, because they use <see cref="PageReads"/>.</remarks>
    public static FetchPlan? Of(Message message, ConsensusNode node, GroupTable groups) => message switch
    {
        ConsistentCall { Operation: { Page: { } page, Condition: WriteCondition.Unchanged } } call
            when groups.Find(call.Key) is { } group => Bulk(group, page, withValues: false),
        BulkVote vote when groups.Find(vote.First) is { } group => Bulk(group, vote.Page, !vote.IsAccept),
        AcceptClears accept when groups.IsOpen => ClearAcceptor.PlanFor(node, accept),
        AcceptsGet get when groups.IsOpen =>
            AcceptReplay.PlanFor(ReadLane.Scan, node.View.Ring, get.Keys, withValues: true),
        AcceptsReply reply when groups.IsOpen => AcceptReplay.PlanFor(
            ReadLane.Scan, node.View.Ring, reply.Rows.Select(static row => row.Key), withValues: false),
        OccupancyGet get => Occupancy(get, node, groups),
        TombstoneCheck check => Tombstones(check.Group, check.Tombstones),
        TombstoneRemove remove => Tombstones(remove.Group, remove.Tombstones),
        RowsGet or PageGet when groups.Find(((IGroupMessage)message).Group) is { } group
            && PageServer.IsUrgent(group, message) => ResponseTo(message),
        RowsReply reply when node.Scheduler.Find(reply.Id) is KeyFetch fetch => fetch.Plan,
        RowsReply { Rows.IsEmpty: false } reply => (node.Scheduler.Find(reply.Id) as RowReader)?.PlanFor(reply),
        _ => null,
    };

    /// <summary>Returns the plan for a <see cref="RowsGet"/> or a <see cref="PageGet"/>.</summary>
    public static FetchPlan ResponseTo(Message request)
    {
        if (request is PageGet page) return Page(ReadLane.Scan, page.Group, page.After, page.Digest is null);
        var get = (RowsGet)request;
        return get.Keys.IsEmpty
            ? Page(ReadLane.Scan, get.Group, get.After)
            : Rows(get.Keys.Length == 1 ? ReadLane.Row : ReadLane.Scan, get.Group.Partition, get.Keys, true);
    }

    /// <summary>Returns the plan for single rows. Values are read up to the size of a response.</summary>
    public static FetchPlan Rows(ReadLane lane, PartitionId partition, ImmutableArray<Key> keys, bool withValues) =>
        new(lane, store => ReadEach(
            store, partition, keys.Select(static key => (key, (StoredRecord?)null)),
            withValues ? GroupRows.MaxReplyBytes : null));

    /// <summary>Returns the plan for <see cref="GroupRows.Scan"/>.</summary>
    public static FetchPlan Page(ReadLane lane, GroupId group, Key? after, bool withValues = false)
    {
        int? valueBytes = withValues ? GroupRows.MaxReplyBytes : null;
        return new FetchPlan(lane, store =>
            ReadEach(store, group.Partition, GroupRows.ScanType(store, group, after, valueBytes), valueBytes));
    }

    /// <summary>Returns the plan for <see cref="GroupRows.ReadPage"/>.</summary>
    public static FetchPlan OwnRows(GroupId group, Key? after, ImmutableArray<RowEntry> entries) =>
        new(ReadLane.Scan, store =>
        {
            var own = GroupRows.ScanType(store, group, after, valueBytes: null);
            ReadEach(store, group.Partition, own, valueBytes: null);
            if (own.Count < GroupRows.PageSize) return;
            foreach (var entry in entries.Where(entry => entry.Key.CompareTo(own[^1].Key) > 0))
                GroupRows.ReadStored(store, group.Partition, entry.Key, mayOmitValue: true);
        });

    private static FetchPlan Bulk(ConsensusGroup group, KeyedRecords page, bool withValues) =>
        new(ReadLane.Scan, store => ReadEach(
            store, group.Id.Partition, page.Rows.Select(static row => (row.Key, (StoredRecord?)null)),
            withValues ? RangeReadRequest.PageBytes : null));

    private static FetchPlan Tombstones(GroupId group, ImmutableArray<Tombstone> tombstones) =>
        Rows(ReadLane.Scan, group.Partition, [.. tombstones.Select(static row => row.Key)], withValues: false);

    private static FetchPlan FirstRow(PartitionId partition, Key scope) => new(ReadLane.Scan, store =>
    {
        foreach (var key in RangeScan.FirstKeys(store, partition, scope))
            GroupRows.ReadStored(store, partition, key, mayOmitValue: true);
    });

    private static FetchPlan? Occupancy(OccupancyGet get, ConsensusNode node, GroupTable groups)
    {
        if (!SortedBucket.Is(get.Bucket) || groups.OfType(TypedBucket.TypeOf(get.Bucket)) is not { } all) return null;
        var probes = all.OfType<ConsensusGroup>()
            .Where(group => get.Partitions.Contains(group.Id.Partition) && node.Occupancy.MustProbe(group, get.Bucket))
            .Select(group => FirstRow(group.Id.Partition, Key.ScopeOf(get.Bucket, group.Id.Partition, all.Length)))
            .ToList();
        return probes.Count == 0 ? null : new FetchPlan(ReadLane.Scan, store => probes.ForEach(p => p.Read(store)));
    }

    // Reads the records that a scan has left out. Only bodies count, so that it stops no earlier than the step does.
    private static void ReadEach(
        INodeStore store, PartitionId partition, IEnumerable<(Key Key, StoredRecord? Stored)> rows, long? valueBytes)
    {
        foreach (var (key, scanned) in rows)
        {
            if (valueBytes <= 0) return;
            var stored = scanned ?? GroupRows.ReadStored(store, partition, key, valueBytes is null).Stored;
            valueBytes -= stored?.Record.BodyBytes ?? 0;
        }
    }
}
