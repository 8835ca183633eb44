using System.Collections.Immutable;
using Dynamo.Core.Replication;

namespace Dynamo.Core.Consensus;

/// <summary>Access to a group's rows in the local store. Any damage that it finds is reported to the group.</summary>
internal sealed class GroupRows(ConsensusNode node, ConsensusGroup group)
{
    public const int PageSize = 256, MaxReplyBytes = 256 << 10;

    /// <summary>Whether a read has met damage that no retry repairs.</summary>
    public bool AreUnreadable { get => field && node.Store.IsDamaged; private set; }

    /// <summary>Whether a forced merge ignores the rows that the node had before it.</summary>
    public bool AreStale => group.Role != GroupRole.Active && group.Configuration.StaleSources.Contains(node.Self);

    private PartitionId Partition => group.Id.Partition;

    /// <summary>Returns the change that stores a row.</summary>
    /// <param name="key">The key.</param>
    /// <param name="row">The row.</param>
    /// <param name="mayChangeVersion">False only if the stored row has the same version, which keeps its age.</param>
    public StoreChange.PutRecord Put(Key key, ConsistentRow row, bool mayChangeVersion = true)
    {
        if (mayChangeVersion) node.Ages.OnStored(key, row.Record);
        node.Absences.Remove(key);
        group.Rejected.OnStored(key, row.Accepted);
        node.Stalled.Track(group, key, row.Record);
        node.Unpublished.Track(group, key, row.Record);
        node.Occupancy.OnChange(Partition, key, isRemoval: false);
        node.Sums.OnChange(key, row.Accepted);
        node.Guard?.OnGroupChanged(group);
        return new StoreChange.PutRecord(Partition, key, row.ToStored());
    }

    public StoreChange Remove(Key key)
    {
        node.Ages.OnRemoved(key);
        node.Stalled.Track(group, key, Record.Empty);
        node.Unpublished.Track(group, key, Record.Empty);
        node.Occupancy.OnChange(Partition, key, isRemoval: true);
        node.Sums.OnChange(key, accepted: default);
        node.Guard?.OnGroupChanged(group);
        return new StoreChange.RemoveRecord(Partition, key);
    }

    /// <summary>Reads a row, or returns null if that fails. The group's role may then have changed.</summary>
    /// <param name="key">The key.</param>
    /// <param name="isQueued">Whether the row is not durable yet.</param>
    /// <param name="mayOmitValue">Whether the version metadata of a large record is enough.</param>
    public ConsistentRow? Read(Key key, out bool isQueued, bool mayOmitValue = false) =>
        Read(key, mayOmitValue, out isQueued, out _);

    /// <summary>Works like the other reads, but remembers a missing row. The step must not have changed it.</summary>
    public ConsistentRow? ReadForGet(Key key, out bool isQueued, bool mayOmitValue = false)
    {
        isQueued = false;
        if (node.Absences.Of(key) && !group.HasUnhandledDiscards) return ConsistentRow.None;
        var row = Read(key, out isQueued, mayOmitValue);
        if (row is { Exists: false } && !isQueued) node.Absences.Set(key, true);
        return row;
    }

    /// <summary>Attempts to borrow a cached row with a durable record. Otherwise the caller must read it.</summary>
    public bool TryPeek(Key key, out CachedRow row)
    {
        var buffer = node.Buffers.Row;
        buffer.Clear();
        var (promised, accepted) = (node.Store as IRowCache)?.TryCopy(Partition, key, buffer) ?? default;
        row = new CachedRow(new(new((long)promised), new((long)accepted), Record.Empty), buffer.Written);
        return accepted != 0 && RecordCodec.OnlyDotOf(row.Bytes) is { Generation: 0 } && !group.HasUnhandledDiscards;
    }

    /// <summary>Checks a row that another state machine has reported as corrupt.</summary>
    public void Verify(Key key)
    {
        var read = node.Store.Read(Partition, key);
        if (read.Status == StoreReadStatus.Corrupt && !group.Repair.TryAdd(key)) group.OnDamage();

        // A scrub reads the disk, whereas this row may come from the cache.
        if (!read.Queued && group.IsVoting && ConsistentRow.Of(read.Stored) is { Exists: true } row) Rewrite(key, row);
    }

    /// <summary>Replaces a corrupt row with its original content.</summary>
    public void Rewrite(Key key, ConsistentRow row)
    {
        // The redo log could store just a reference to the corrupt copy.
        var put = Put(key, row, mayChangeVersion: false) with { IsBulk = true };
        node.Write([put], () => node.Effects.Observe(new Observation.RecordMended(Partition)));
        if (group.IsServing) group.Reaper.Track(key, row);
    }

    /// <summary>Returns false only if the group is known to have no rows. It never changes the role.</summary>
    public bool MayExist()
    {
        try
        {
            return ScanType(node.Store, group.Id, after: null, valueBytes: null).Count > 0;
        }
        catch (StoreFailedException)
        {
            return true;
        }
    }

    /// <summary>Returns a small bucket's intact records, or null if the store fails. The role stays.</summary>
    public List<Record>? RecordsOf(string bucket)
    {
        try
        {
            List<Record> records = [];
            for (var after = Key.Bound(bucket, [0]); after.Bucket == bucket;)
            {
                var page = node.Store.Scan(Partition, after, PageSize);
                if (page.Count == 0) break;
                records.AddRange(page.Where(row => row.Key.Bucket == bucket).Select(static row => row.Stored.Record));
                after = page[^1].Key;
            }

            return records;
        }
        catch (StoreFailedException fault)
        {
            node.Effects.Observe(new Observation.StoreFailed(fault.Message));
            return null;
        }
    }

    /// <summary>Returns the next keys, including those of corrupt rows, or null if the store fails.</summary>
    /// <remarks>A page with fewer than <see cref="PageSize"/> keys is the last.</remarks>
    public List<Key>? ScanKeys(Key? after) => ScanStore(after)?.ConvertAll(static row => row.Key);

    /// <summary>Returns the next page of rows, or null if the store fails. The role may then have changed.</summary>
    /// <remarks>A corrupt row fails the scan while it is being repaired, and otherwise appears as no row.</remarks>
    public RowPage? Scan(Key? after, bool withValues = false)
    {
        if (ScanStore(after, withValues ? MaxReplyBytes : null) is not { } scanned) return null;

        var (rows, bytes) = (new List<(Key Key, ConsistentRow Row)>(scanned.Count), 0L);
        foreach (var (key, stored) in scanned)
        {
            if (bytes >= MaxReplyBytes) break;
            if ((stored is null ? ReadOrNone(key, mayOmitValue: !withValues) : ConsistentRow.Of(stored)) is not { } row)
                return null;
            rows.Add((key, row));
            bytes += key.Name.Length + (withValues ? row.Record.EstimatedSize : 0);
        }

        return new RowPage(rows, IsLast: scanned.Count < PageSize && rows.Count == scanned.Count);
    }

    /// <summary>Returns the local rows for another node's page after a key, or null if the store fails.</summary>
    public ConsistentRow[]? ReadPage(Key? after, ImmutableArray<RowEntry> entries)
    {
        if (entries.IsEmpty) return [];
        if (Scan(after) is not { } page) return null;

        var own = page.Rows.ToDictionary(static entry => entry.Key, static entry => entry.Row);
        var covered = entries.TakeWhile(entry => page.Covers(entry.Key))
            .Select(entry => own.GetValueOrDefault(entry.Key, ConsistentRow.None)).ToList();
        return ReadEach(entries[covered.Count..]) is { } rest ? [.. covered, .. rest] : null;
    }

    /// <summary>Returns the local rows for another node's rows, or null if one cannot be read.</summary>
    public ConsistentRow[]? ReadEach(ImmutableArray<RowEntry> entries)
    {
        var rows = new ConsistentRow[entries.Length];
        for (var i = 0; i < rows.Length; i++)
        {
            if (Read(entries[i].Key, out _, mayOmitValue: true) is not { } row) return null;
            rows[i] = row;
        }

        return rows;
    }

    /// <summary>Returns the response to another voter's request, or null if the store fails.</summary>
    public Message? Respond(RowsGet get)
    {
        if (!Offers(get.Configuration)) return Refusal(get.Id);
        if (AreStale) return NoRows(get.Id);
        if (get.Keys.IsEmpty) return Scan(get.After) is { } page ? Reply(get.Id, page, withRecords: false) : null;

        var (rows, bytes) = (new List<(Key, ConsistentRow)>(), 0L);
        foreach (var key in get.Keys.TakeWhile(_ => bytes < MaxReplyBytes))
        {
            if (ReadOrNone(key, mayOmitValue: false) is not { } row) return null;
            rows.Add((key, row));
            bytes += key.Name.Length + row.Record.EstimatedSize;
        }

        return Reply(get.Id, new RowPage(rows, IsLast: rows.Count == get.Keys.Length), withRecords: true);
    }

    /// <inheritdoc cref="Respond(RowsGet)"/>
    public Message? Respond(PageGet get)
    {
        if (!Offers(get.Configuration)) return Refusal(get.Id);
        if (AreStale) return NoRows(get.Id);
        if (Scan(get.After, withValues: get.Digest is null) is not { } page) return null;
        return get.Digest is { } digest && digest == page.Digest()
            ? new PageMatch(get.Id, group.State.Report)
            : Reply(get.Id, page, withRecords: get.Digest is null);
    }

    private bool Offers(GroupConfiguration configuration) =>
        group.State.Report.OffersRows && configuration.Equals(group.Configuration);

    private RowsReply Refusal(RequestId id) => new(id, group.State.Report, [], IsLast: false);

    private RowsReply NoRows(RequestId id) => new(id, group.State.Report, [], IsLast: true);

    // The report is taken after the rows were read, so that it shows any damage that those reads have found.
    private RowsReply Reply(RequestId id, RowPage page, bool withRecords)
    {
        var entries = ImmutableArray.CreateBuilder<RowEntry>(page.Rows.Count);
        foreach (var (key, row) in page.Rows)
        {
            entries.Add(new RowEntry(key, row.Accepted, row.HasContent, withRecords ? row.Record : Record.Empty));
        }

        return new RowsReply(id, group.State.Report, entries.MoveToImmutable(), page.IsLast);
    }

    /// <summary>Reads a row from the store, and checks that a missing one is not hidden by a corrupt key.</summary>
    public static StoreRead ReadStored(INodeStore store, PartitionId partition, Key key, bool mayOmitValue)
    {
        var read = mayOmitValue ? store.ReadVersionMetadata(partition, key) : store.Read(partition, key);
        return read is { Status: StoreReadStatus.Missing, Queued: false } ? store.ConfirmMissing(partition, key) : read;
    }

    /// <summary>Reads a row on any thread. If that fails, a step must read it again to report the cause.</summary>
    public static ConsistentRow? TryReadStored(
        INodeStore store, PartitionId partition, Key key, bool mayOmitValue, out bool isQueued)
    {
        var read = ReadStored(store, partition, key, mayOmitValue);
        isQueued = read.Queued;
        return read.Status is StoreReadStatus.Found or StoreReadStatus.Missing ? ConsistentRow.Of(read.Stored) : null;
    }

    /// <summary>Returns a group's next keys, as <see cref="RowScans.ScanAll"/> does.</summary>
    /// <remarks>A page with fewer than <see cref="PageSize"/> rows is the last.</remarks>
    public static List<(Key Key, StoredRecord? Stored)> ScanType(
        INodeStore store, GroupId id, Key? after, int? valueBytes)
    {
        var (prefix, rows) = (TypedBucket.OfType(id.Type), new List<(Key Key, StoredRecord? Stored)>());
        after ??= Key.Bound(prefix, [0]);

        // The buckets of a type are adjacent in key order.
        while (rows.Count < PageSize)
        {
            var page = store.ScanAll(id.Partition, after, PageSize - rows.Count, valueBytes);
            rows.AddRange(page.TakeWhile(row => TypedBucket.IsOf(row.Key.Bucket, prefix)));
            if (page.Count == 0 || !TypedBucket.IsOf((after = page[^1].Key).Bucket, prefix)) break;
        }

        return rows;
    }

    private List<(Key Key, StoredRecord? Stored)>? ScanStore(Key? after, int? valueBytes = null) =>
        CheckedScan(store => ScanType(store, group.Id, after, valueBytes));

    /// <summary>Runs a scan and reports the damage that it finds. Returns null if the store fails.</summary>
    public List<(Key Key, StoredRecord? Stored)>? CheckedScan(
        Func<INodeStore, List<(Key Key, StoredRecord? Stored)>> scan)
    {
        try
        {
            var rows = scan(node.Store);
            CheckScanned();
            return rows;
        }
        catch (StoreFailedException fault)
        {
            OnStoreFailed(fault.Message);
            return null;
        }
    }

    /// <summary>Reports the rows that a scan has discarded, which may change the role.</summary>
    public void CheckScanned()
    {
        if (DiscardedRows.Report(node.Self, node.Store, node.Effects).Contains(Partition)) group.OnDamage();

        // Another state machine may have taken the report.
        group.CheckDiscards();
    }

    public void OnStoreFailed(string error)
    {
        node.Effects.Observe(new Observation.StoreFailed(error));
        AreUnreadable |= node.Store.IsDamaged;
    }

    // A source of a forced configuration goes on offering its other rows after it has found a corrupt one.
    private ConsistentRow? ReadOrNone(Key key, bool mayOmitValue) =>
        Read(key, mayOmitValue, out _, out var isLost) ?? (isLost ? ConsistentRow.None : null);

    private ConsistentRow? Read(Key key, bool mayOmitValue, out bool isQueued, out bool isLost)
    {
        var read = ReadStored(node.Store, Partition, key, mayOmitValue);
        isQueued = read.Queued;
        isLost = false;

        // This follows the read, because another thread may discard the row at any time.
        if (group.CheckDiscards())
        {
            isLost = true;
            return null;
        }

        if (read.Status is StoreReadStatus.Found or StoreReadStatus.Missing) return ConsistentRow.Of(read.Stored);

        if (read.Status == StoreReadStatus.Failed)
        {
            OnStoreFailed(read.Error ?? "");
            return null;
        }

        if (!group.Repair.Contains(key)) node.Effects.Observe(new Observation.CorruptRecord(Partition, key));
        isLost = !group.Repair.TryAdd(key);
        if (isLost) group.OnDamage();
        return null;
    }
}
