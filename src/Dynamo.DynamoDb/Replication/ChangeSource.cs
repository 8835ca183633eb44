namespace Dynamo.DynamoDb;

/// <summary>Serves a peer's request for the next changes of the local replica.</summary>
internal sealed class ChangeSource(LocalReplica local, PullRequest request)
{
    private readonly Dictionary<Key, ItemImage> _images = [];

    private ulong Process => local.Service.Process;

    public async Task<ChangeBatch> Read()
    {
        var table = await local.Get().ConfigureAwait(false);
        if (!table.Replicas!.IsStamped || !table.Replicas.Follows(request.Ids!.Caller))
            throw ApiException.Unavailable($"The replica of {table.Name} is not ready to be copied.");
        if (request.Cursor is not { } cursor) return await StartCopy().ConfigureAwait(false);
        if (cursor.Shards.Length != table.History!.Log.Shards)
            throw ApiException.Validation("The cursor belongs to another log.");

        // The log is read last, because the generation in its responses must be newer than all data.
        var copy = cursor.Copy is null ? null : await Copy(table, cursor.Copy).ConfigureAwait(false);
        var current = await ReadRejected(table).ConfigureAwait(false);
        var slices = await Task.WhenAll(cursor.Shards.Select((at, shard) => ReadShard(table, shard, at)))
            .ConfigureAwait(false);
        if (cursor.Shards.Zip(slices).Any(static shard => shard.First.Page < shard.Second.Start))
            return await StartCopy().ConfigureAwait(false);

        foreach (var entry in slices.SelectMany(static slice => slice.Pages).SelectMany(static page => page.Entries))
            if (entry.Change.New is { } image) Add(entry.KeyIn(table.Bucket), image);
        foreach (var (key, value) in current) Add(key, value);
        var next = new ReplicaCursor([.. cursor.Shards.Zip(slices, After)], copy);
        var hasMore = copy is not null || slices.Any(static slice => slice.Pages.Length > 4)
            || next.Shards.Zip(slices).Any(static shard => shard.First.Page + 1 < shard.Second.End);
        var set = (await local.Get().ConfigureAwait(false)).Replicas!;
        var settings = set.Local().Level >= ReplicaSet.MergeLevel ? set.SettingsVersion : default;
        return new ChangeBatch([.. _images.Values], next, hasMore, Process) { SettingsVersion = settings };
    }

    private static ShardPosition After(ShardPosition at, LogSlice slice) =>
        slice.Pages is [.., var last] ? new(at.Page + slice.Pages.Length, ShardPosition.DigestOf(last)) : at;

    // The scan begins after these ends were read, so the log has every change that the scan misses.
    private async Task<ChangeBatch> StartCopy()
    {
        var extent = await local.Log.ReadExtent().ConfigureAwait(false);
        var cursor = new ReplicaCursor(
            [.. extent.Ends.Select(static end => new ShardPosition(end.Page, 0))], new CopyPosition(0, default));
        return new ChangeBatch([], cursor, HasMore: true, Process);
    }

    private async Task<CopyPosition?> Copy(TableDefinition table, CopyPosition from)
    {
        var cursor = new ScanCursor(new PartitionId(from.Partition), from.After);
        var page = await local.Store.Scan(table.Bucket, cursor, abortsUncaptured: true).ConfigureAwait(false);
        foreach (var (key, found) in page.Items) Add(key, found.Siblings[0].Value!);
        return page.Next is { } next ? new CopyPosition(next.Partition.Index, next.After) : null;
    }

    // The change that deletes or shrinks such an item can be far beyond the cursor, which the item holds up.
    private async Task<List<(Key, Value)>> ReadRejected(TableDefinition table)
    {
        List<(Key, Value)> current = [];
        foreach (var name in (request.Rejected ?? []).Take(PullRequest.MaxRejected))
        {
            if (Key.TryIn(table.Bucket, name.Span, out var key)
                && await local.Store.Read(key).ConfigureAwait(false) is { } found)
                current.Add((key, found.Siblings[0].Value!));
        }

        return current;
    }

    private async Task<LogSlice> ReadShard(TableDefinition table, int shard, ShardPosition at)
    {
        var slice = await local.Log.Read(shard, at.Page, long.MaxValue).ConfigureAwait(false);
        if (slice.Generation != table.History!.Generation) await local.Read().ConfigureAwait(false);
        if (at.Page > slice.End) await local.DetachAfterRollback().ConfigureAwait(false);

        // A rollback stops every process, so a cursor that this one has just returned needs no check.
        if (at.Digest != 0 && request.Process != Process) await local.Verify(shard, at).ConfigureAwait(false);
        return slice;
    }

    // The caller has its own writes, but their expiry may have happened here first.
    private void Add(Key key, Value value)
    {
        var stamp = StoredItem.StampOf(value);
        if (stamp.Replica == request.Ids!.Caller && !stamp.IsExpiry) _images.Remove(key);
        else if (stamp.Beats(_images.TryGetValue(key, out var known) ? known.Stamp() : null))
            _images[key] = new ItemImage(key.Name.ToArray(), IndexedValue.PayloadOf(value));
    }
}
