using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>Stores the images from a peer that beat the local versions.</summary>
internal sealed class ImageWriter(LocalReplica local, Replica peer, StoredCursor cursor)
{
    // Each chunk has 16 requests in flight. Clients would queue behind more, which otherwise make larger batches.
    private const int MinChunkSize = 16, ChunkSize = 128, ChunksBesideClients = 2, ChunksAlone = 6;
    private static readonly TimeSpan MaxThrottling = TimeSpan.FromSeconds(3);

    private readonly ConcurrentQueue<ReadOnlyMemory<byte>> _rejected = [];
    private Stamp _mergedSettings;

    /// <summary>Returns and forgets the <see cref="PullRequest.Rejected"/> keys.</summary>
    public ImmutableArray<ReadOnlyMemory<byte>>? TakeRejected()
    {
        ImmutableArray<ReadOnlyMemory<byte>>? rejected = _rejected.IsEmpty ? null : [.. _rejected];
        _rejected.Clear();
        return rejected;
    }

    /// <summary>Returns false if another follower has advanced the cursor, or the peer has been removed.</summary>
    public async Task<bool> Apply(ChangeBatch batch, CancellationToken cancel)
    {
        if (!batch.Images.IsEmpty) await MergeSettings(batch.SettingsVersion);

        // Shards seldom divide evenly among the nodes, and a node with two must apply twice as much to keep up.
        var parallel = (cursor.Shards is { Length: > 1 } ? 2 : 1)
            * (local.Store.AreClientsActive ? ChunksBesideClients : ChunksAlone);
        foreach (var images in batch.Images.Chunk(ChunkSize * parallel))
        {
            var chunks = images.Chunk(Math.Max(MinChunkSize, (images.Length + parallel - 1) / parallel));
            var results = await Task.WhenAll(chunks.Select(chunk => Retry(chunk, cancel)));
            if (results.Contains(false)) return false;
        }

        return true;
    }

    private static Key KeyOf(TableDefinition table, ItemImage image) => ItemImage.KeyIn(table.Bucket, image.Name.Span);

    // An item that was written after the peer had disabled TTL must not meet the earlier setting here.
    private async Task MergeSettings(Stamp version)
    {
        if (!version.Beats(_mergedSettings)) return;
        await local.Sync(peer);
        await local.Service.Catalog.Settle(local.Name);
        _mergedSettings = version;
    }

    // A failed step would pause all chunks, and fetch them again.
    private Task<bool> Retry(ItemImage[] images, CancellationToken cancel) => RetryLoop.Run(
        local.Service.Time, () => Apply(images, cancel),
        static error => error is ApiException { Code: "ThrottlingException" } ? MaxThrottling : null, cancel);

    private async Task<bool> Apply(ItemImage[] images, CancellationToken cancel)
    {
        var table = await local.Get();
        while (images.Length > 0)
        {
            ConcurrentQueue<(ItemImage Image, ItemRow Row)> newer = [];
            await TableStore.ForEach(images, async image =>
            {
                local.Service.Node.TableMailbox()?.Clients.OnSweepRequest();
                var row = await local.Service.Items.ReadRow(KeyOf(table, image), TableStore.Timeout, isExact: true);
                if (image.Stamp().Beats(row.Stamp)) newer.Enqueue((image, row));
            }, cancel);
            if (newer.IsEmpty) return true;

            // A marker stays until the cursor has passed every lower version. So if the cursor is unchanged after the
            // reads, an absent key does not stand for a delete that has already beaten its image.
            if (!await cursor.IsUnchanged()) return false;
            if (!(await local.Get()).Replicas!.Follows(peer.Id)) return false;

            ConcurrentQueue<ItemImage> conflicts = [];
            await TableStore.ForEach(newer, async next =>
            {
                if (!await Write(KeyOf(table, next.Image), next.Image, next.Row)) conflicts.Enqueue(next.Image);
            }, cancel);
            images = [.. conflicts];
        }

        return true;
    }

    // The item is not validated, because an index that its writer did not have must not stop replication.
    private async Task<bool> Write(Key key, ItemImage image, ItemRow row)
    {
        var era = new EraLimit(local.Store.EraOf(key));
        var table = await local.Get();
        var value = StoredItem.WithTerms(table, image.Value());
        var isReported = image.Stamp().IsExpiry && table.Replicas!.ReportsExpiry(image.Stamp(), isOwn: false);
        var capture = table.Capture is { } plain ? plain with { IsExpiry = isReported } : null;
        try
        {
            if (!await EntryWrites.Replace(local.Store, table, key, row, value, capture, era))
                return false;
        }
        catch (ApiException error) when (error.Code == "ValidationException" && StoredItem.TryDecode(value) is { } item)
        {
            if (table.Replicas!.Find(peer.Id)?.Level >= ReplicaSet.MergeLevel) _rejected.Enqueue(image.Name);
            throw ApiException.Validation(
                $"{table.Region} cannot store the item {table.KeyAttributesOf(item)}. {error.Message} "
                + $"Raise its max-value-bytes, or delete or shrink the item in {peer.Region}.");
        }

        // A slow write can take effect behind a backfill that is not conclusive.
        if (table.ConclusiveAfter is not null) return true;
        var current = await local.Get();
        if (current.LastIndexId > table.LastIndexId && await local.Store.Read(key) is { } found)
            await Reindexing.Correct(local.Store, current, new KeyedValue(key, found));
        return true;
    }
}
