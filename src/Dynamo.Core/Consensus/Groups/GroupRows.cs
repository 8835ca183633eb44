using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Access to a group's rows in the local store. Any damage that it finds is reported to the group.</summary>
internal sealed class GroupRows(ConsensusNode node, ConsensusGroup group)
{
    public const int PageSize = 256;

    private const int MaxReplyBytes = 256 << 10;

    private PartitionId Partition => group.Id.Partition;

    /// <summary>Returns the change that stores a row.</summary>
    /// <param name="key">The key.</param>
    /// <param name="row">The row.</param>
    /// <param name="mayChangeVersion">False only if the stored row has the same version, which keeps its age.</param>
    public StoreChange Put(Key key, ConsistentRow row, bool mayChangeVersion = true)
    {
        if (mayChangeVersion) node.Ages.OnStored(key, row.Record);
        return new StoreChange.PutRecord(Partition, key, row.ToStored());
    }

    public StoreChange Remove(Key key)
    {
        node.Ages.OnRemoved(key);
        return new StoreChange.RemoveRecord(Partition, key);
    }

    /// <summary>Reads a row, or returns null if that fails. The group's role may then have changed.</summary>
    /// <param name="key">The key.</param>
    /// <param name="isQueued">Whether the row is not durable yet.</param>
    /// <param name="mayOmitValue">Whether the version metadata of a large record is enough.</param>
    public ConsistentRow? Read(Key key, out bool isQueued, bool mayOmitValue = false) =>
        Read(key, mayOmitValue, out isQueued, out _);

    /// <summary>Checks a row that another state machine has reported as corrupt.</summary>
    public void Verify(Key key)
    {
        if (node.Store.Read(Partition, key).Status == StoreReadStatus.Corrupt) group.OnDamage();
    }

    /// <summary>Returns the next keys, including those of corrupt rows, or null if the store fails.</summary>
    /// <remarks>A page with fewer than <see cref="PageSize"/> keys is the last.</remarks>
    public List<Key>? ScanKeys(Key? after)
    {
        var (prefix, keys) = (TypedBucket.OfType(group.Id.Type), new List<Key>());
        after ??= Key.Bound(prefix, [0]);
        try
        {
            // The buckets of a type are adjacent in key order.
            while (keys.Count < PageSize)
            {
                var page = node.Store.ScanKeys(Partition, null, after, PageSize - keys.Count);
                keys.AddRange(page.Select(static row => row.Key).TakeWhile(k => TypedBucket.IsOf(k.Bucket, prefix)));
                if (page.Count == 0 || !TypedBucket.IsOf((after = page[^1].Key).Bucket, prefix)) break;
            }

            if (DiscardedRows.Report(node.Self, node.Store, node.Effects).Contains(Partition)) group.OnDamage();

            // Another state machine may have taken the report.
            group.CheckDiscards();
            return keys;
        }
        catch (StoreFailedException fault)
        {
            node.Effects.Observe(new Observation.StoreFailed(fault.Message));
            return null;
        }
    }

    /// <summary>Returns the response to another voter's request, or null if the store fails.</summary>
    public RowsReply? Respond(RowsGet get)
    {
        if (!group.State.Report.OffersRows || !get.Configuration.Equals(group.Configuration))
            return new RowsReply(get.Id, group.State.Report, [], IsLast: false);

        var isPage = get.Keys.IsEmpty;
        if ((isPage ? ScanKeys(get.After) : [.. get.Keys]) is not { } keys) return null;

        var (rows, bytes) = (ImmutableArray.CreateBuilder<RowEntry>(), 0L);
        foreach (var key in keys.TakeWhile(_ => bytes < MaxReplyBytes))
        {
            var read = Read(key, mayOmitValue: isPage, out _, out var isCorrupt);
            if (read is null && !isCorrupt) return null;

            var row = read ?? ConsistentRow.None;
            var record = isPage ? Record.Empty : row.Record;
            rows.Add(new RowEntry(key, row.Accepted, HasValue: !row.Accepted.IsNone && !row.Record.IsDeleted, record));
            bytes += key.Name.Length + record.EstimatedSize;
        }

        // The report is taken last, so that it shows any damage that these reads have found.
        var isLast = keys.Count < PageSize && rows.Count == keys.Count;
        return new RowsReply(get.Id, group.State.Report, rows.DrainToImmutable(), isLast);
    }

    private ConsistentRow? Read(Key key, bool mayOmitValue, out bool isQueued, out bool isCorrupt)
    {
        var read = mayOmitValue ? node.Store.ReadOutline(Partition, key) : node.Store.Read(Partition, key);
        if (read is { Status: StoreReadStatus.Missing, Queued: false }) read = node.Store.ConfirmMissing(Partition, key);
        isQueued = read.Queued;
        isCorrupt = read.Status == StoreReadStatus.Corrupt;

        // This follows the read, because another thread may discard the row at any time.
        if (group.CheckDiscards())
        {
            isCorrupt = true;
            return null;
        }

        if (read.Status is StoreReadStatus.Found or StoreReadStatus.Missing) return ConsistentRow.Of(read.Stored);

        node.Effects.Observe(
            isCorrupt ? new Observation.CorruptRecord(Partition, key) : new Observation.StoreFailed(read.Error ?? ""));
        if (isCorrupt) group.OnDamage();
        return null;
    }
}
