using Dynamo.Core.Membership;

namespace Dynamo.Core.Restoring;

/// <summary>Copies the consistent rows of a backup into the store, where accepting a loss can recover them.</summary>
/// <remarks>
/// The node gets its voter id only afterwards. Until then no group is loaded, so nothing else touches these rows.
/// The groups then start as retired, like those of any store with a new voter id: the rows are never voted with, and
/// are deleted as soon as the group turns out not to need them. A merge ignores them if a survivor has a later
/// <see cref="RowAge"/>.
/// </remarks>
internal sealed class ConsistentImport(INodeStore backup, INodeStore store, Func<RequestId> nextId)
{
    private const int PageSize = 256;

    private Queue<(ConsistentType Type, PartitionId Partition)>? _groups;
    private List<ConsistentType>? _types;
    private Key? _cursor;
    private (WriteId Id, Key Last, int Rows)? _write;

    /// <summary>Whether all rows are durable.</summary>
    public bool IsDone => _groups is { Count: 0 };

    /// <summary>The number of rows that are durable.</summary>
    public long Imported { get; private set; }

    /// <summary>Writes the next page, unless one is being written.</summary>
    /// <param name="view">A view with the cluster's consistent types.</param>
    /// <param name="isSameRing">Whether the backup was taken in the view's ring.</param>
    /// <param name="effects">The effects.</param>
    /// <exception cref="StoreFailedException">The backup or the store cannot be read. The call may be repeated.</exception>
    public void Advance(ClusterView view, bool isSameRing, Effects effects)
    {
        // After a restart, a store with a voter id has finished the import, and may have voted since.
        _groups ??= store.MetadataEntry(VoterIdentity.MetadataName) is not null ? []
            : new(view.ConsistentTypes.Values.SelectMany(_ => backup.Partitions(), static (type, p) => (type, p)));
        while (_write is null && _groups.TryPeek(out var group))
        {
            if (TryWritePage(view, group.Type, group.Partition, isSameRing, effects)) return;
            _groups.Dequeue();
            _cursor = null;
        }
    }

    /// <summary>Handles the result of a write. Returns true if it was a page that is now durable.</summary>
    public bool OnWritten(WriteId id, WriteResult result)
    {
        if (_write is not { } write || write.Id != id) return false;
        _write = null;
        if (!result.Ok) return false;
        _cursor = write.Last;
        Imported += write.Rows;
        return true;
    }

    private bool TryWritePage(
        ClusterView view, ConsistentType type, PartitionId partition, bool isSameRing, Effects effects)
    {
        // The buckets of a type are adjacent in key order.
        var prefix = TypedBucket.OfType(type.Name);
        var page = backup.Scan(partition, _cursor ?? Key.Bound(prefix, [0]), PageSize)
            .TakeWhile(row => TypedBucket.IsOf(row.Key.Bucket, prefix)).ToList();
        if (page.Count == 0) return false;

        List<StoreChange> rows = [.. page.Where(static row => ConsistentRow.Is(row.Stored.Record))
            .Select(row => new StoreChange.PutRecord(partition, row.Key, row.Stored))];
        var state = StateOf(view, type, partition, isSameRing);
        var id = new WriteId(nextId().Value);
        effects.Write(id, [.. rows, new StoreChange.PutMetadata(type.GroupEntryName(partition), state.Encode())]);
        _write = (id, page[^1].Key, rows.Count);
        return true;
    }

    private GroupState StateOf(ClusterView view, ConsistentType type, PartitionId partition, bool isSameRing)
    {
        var saved = backup.MetadataEntry(type.GroupEntryName(partition)) is { } bytes
            ? GroupState.Decode(bytes.Span)
            : null;

        // The backup's epoch keeps a forced one above the ballots of its rows. A backup of another ring may be from an
        // earlier cluster with a type of the same name, whose configurations must not spread in this one.
        var configuration = (isSameRing ? saved?.Report.Configuration : null) ?? GroupConfiguration.Initial(type);

        // A type that was created again has another creator, and its positions say nothing about the backup.
        var hasPosition = view.WireLevel >= RowAge.Level && (_types ??= ReadTypes()).Contains(type);
        return GroupState.Retired(configuration, hasPosition ? saved?.BackupPosition ?? default : default);
    }

    private List<ConsistentType> ReadTypes()
    {
        var reader = new WireReader(backup.MetadataEntry(MembershipMachine.MetadataName).GetValueOrDefault().Span);
        return [.. MembershipHistory.Read(ref reader)?.Fold().Current.ConsistentTypes.Values ?? []];
    }
}
