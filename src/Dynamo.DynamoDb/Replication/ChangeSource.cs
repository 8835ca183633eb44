namespace Dynamo.DynamoDb;

/// <summary>Serves a peer's request for the next changes of the local replica.</summary>
internal sealed class ChangeSource(LocalReplica local, PullRequest request)
{
    private const int ParallelReads = 16;

    private readonly Dictionary<Key, ItemImage> _images = [];

    private ulong Process => local.Service.Process;

    public async Task<ChangeBatch> Read()
    {
        var table = await local.Get();
        if (!table.Replicas!.IsStamped || !table.Replicas.Follows(request.Ids!.Caller))
            throw ApiException.Unavailable($"The replica of {table.Name} is not ready to be copied.");
        if (request.Cursor is not { } cursor) return await StartCopy();
        if (cursor.Shards.Length != table.History!.Log.Shards)
            throw ApiException.Validation("The cursor belongs to another log.");
        if (request.Wanted is not null) return await ReadWanted(table, cursor);

        // The log is read last, because the generation in its responses must be newer than all data.
        var copy = cursor.Copy is null ? null : await Copy(table, cursor.Copy);

        // The change that deletes or shrinks a rejected item can be far beyond the cursor, which the item holds up.
        var current = await ReadCurrent(table, (request.Rejected ?? []).Take(PullRequest.MaxRejected));
        var slices = await Task.WhenAll(cursor.Shards.Select((at, shard) => ReadShard(table, shard, at)));
        if (cursor.Shards.Zip(slices).Any(static shard => shard.First.Page < shard.Second.Start))
            return await StartCopy();

        foreach (var entry in slices.SelectMany(static slice => slice.Pages).SelectMany(static page => page.Entries))
            if (entry.Change.New is { } image) Add(entry.KeyIn(table.Bucket), image);
        foreach (var (key, value) in current) Add(key, value);
        var next = new ReplicaCursor([.. cursor.Shards.Zip(slices, After)], copy);
        var hasMore = copy is not null || slices.Any(static slice => slice.Pages.Length > 4)
            || next.Shards.Zip(slices).Any(static shard => shard.First.Page + 1 < shard.Second.End);
        return await Respond(next, hasMore);
    }

    private static ShardPosition After(ShardPosition at, LogSlice slice) =>
        slice.Pages is [.., var last] ? new(at.Page + slice.Pages.Length, ShardPosition.DigestOf(last)) : at;

    // Only a version that is new and was written here is unlikely to have reached the caller another way.
    private async Task<ChangeBatch> Respond(ReplicaCursor next, bool hasMore)
    {
        var set = (await local.Get()).Replicas!;
        var byOffered = _images.Values.ToLookup(image => request.TakesOffers && !StoredItem.IsMarker(image.Value())
            && (image.Stamp().Replica != local.Id || request.Cursor!.Copy is not null));
        return new ChangeBatch([.. byOffered[false]], next, hasMore, Process)
        {
            SettingsVersion = set.Local().Level >= ReplicaSet.MergeLevel ? set.SettingsVersion : default,
            Offers = byOffered.Contains(true) ? Offers.Encode(byOffered[true]) : null,
        };
    }

    // An offered key that is now absent had a marker, which the caller has applied.
    private async Task<ChangeBatch> ReadWanted(TableDefinition table, ReplicaCursor cursor)
    {
        var (served, bytes) = (0, 0L);
        foreach (var names in request.Wanted!.Value.Take(PullRequest.MaxWanted).Chunk(ParallelReads))
        {
            foreach (var (key, value) in await ReadCurrent(table, names))
            {
                Add(key, value);
                bytes += value.Body.Length;
            }

            served += names.Length;
            if (bytes >= LogPage.MaxBytes) break;
        }

        await local.Read();
        if (request.Process != Process) await local.Verify(cursor);
        return await Respond(cursor, hasMore: false) with { Served = served };
    }

    // The scan begins after these ends were read, so the log has every change that the scan misses.
    private async Task<ChangeBatch> StartCopy()
    {
        var extent = await local.Log.ReadExtent();
        var cursor = new ReplicaCursor(
            [.. extent.Ends.Select(static end => new ShardPosition(end.Page, 0))], new CopyPosition(0, default));
        return new ChangeBatch([], cursor, HasMore: true, Process);
    }

    private async Task<CopyPosition?> Copy(TableDefinition table, CopyPosition from)
    {
        var cursor = new ScanCursor(new PartitionId(from.Partition), from.After);
        var page = await local.Store.Scan(table.Bucket, cursor, abortsUncaptured: true);
        foreach (var (key, found) in page.Items) Add(key, found.Siblings[0].Value!);
        return page.Next is { } next ? new CopyPosition(next.Partition.Index, next.After) : null;
    }

    private async Task<List<(Key, Value)>> ReadCurrent(TableDefinition table, IEnumerable<ReadOnlyMemory<byte>> names)
    {
        var keys = names.Select(name => ItemImage.KeyIn(table.Bucket, name.Span)).ToList();
        var rows = await Task.WhenAll(keys.Select(key => local.Store.Read(key)));
        return [.. keys.Zip(rows).Where(static row => row.Second is not null)
            .Select(static row => (row.First, row.Second!.Siblings[0].Value!))];
    }

    private async Task<LogSlice> ReadShard(TableDefinition table, int shard, ShardPosition at)
    {
        if (request.Shards?.Contains(shard) == false) return new([], at.Page, at.Page, table.History!.Generation);
        var slice = await local.Log.Read(shard, at.Page, long.MaxValue);
        if (slice.Generation != table.History!.Generation) await local.Read();
        if (at.Page > slice.End) await local.DetachAfterRollback();

        // A rollback stops every process, so a cursor that this one has just returned needs no check.
        if (at.Digest != 0 && request.Process != Process) await local.Verify(shard, at);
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
