using System.Collections.Immutable;

namespace Dynamo.Core.Replication;

/// <summary>The reader of key and bucket listing pages from the local store.</summary>
internal static class KeyLister
{
    // A page stays in memory for each client of a listing, however slow that client is.
    private const int MaxPageBytes = 128 << 10;

    // The initial number of rows to read when looking for a live key. The first one usually is live.
    private const int InitialScanRows = 8;

    /// <summary>Returns the next page of the requested partitions.</summary>
    /// <remarks>
    /// <paramref name="limit"/> (at least 1) bounds the keys returned, and roughly those examined. Keys that have
    /// expired at <paramref name="now"/> are left out.
    /// </remarks>
    public static ListPageReply Answer(INodeStore store, ListPage page, int limit, Instant now = default)
    {
        try
        {
            var reply = HintSurvey.IsSurvey(page) ? HintSurvey.Respond(store, page) : Read(store, page, limit, now);
            return StoreInfo.IsUnfilled(store) ? reply with { IsUnfilled = true } : reply;
        }
        catch (StoreFailedException)
        {
            return new ListPageReply(page.Id, [], [], null, Failed: true);
        }
    }

    private static ListPageReply Read(INodeStore store, ListPage page, int limit, Instant now)
    {
        var builder = new PageBuilder(limit, now);
        var after = page.After;
        for (var i = 0; i < page.Partitions.Length; i++)
        {
            var isFinished = Visit(store, page.Partitions[i], page.Bucket, ref after, builder);
            if (!isFinished) return new ListPageReply(page.Id, builder.Keys.DrainToImmutable(), page.Partitions[i..], after, Failed: false);
            after = null;
            if (builder.IsFull && i + 1 < page.Partitions.Length)
                return new ListPageReply(page.Id, builder.Keys.DrainToImmutable(), page.Partitions[(i + 1)..], null, Failed: false);
        }

        return new ListPageReply(page.Id, builder.Keys.DrainToImmutable(), [], null, Failed: false);
    }

    // Returns false if the page fills up before the end of the partition.
    private static bool Visit(INodeStore store, PartitionId partition, string? requested, ref Key? after, PageBuilder builder)
    {
        var listsBuckets = requested is null || TypedBucket.IsType(requested);
        var ranges = BucketRangesOf(requested);
        var resumesInLastRange = after is not null && after.IsData == DataBucket.Is(ranges[^1]);
        for (var i = resumesInLastRange ? ranges.Length - 1 : 0; i < ranges.Length; i++)
        {
            var isFinished = listsBuckets ? Buckets(store, partition, ranges[i], ref after, builder)
                : DataBucket.Is(ranges[i]) ? DataKeys(store, partition, ranges[i], ref after, builder)
                : Keys(store, partition, ranges[i], ref after, builder);
            if (!isFinished) return false;
            after = null;
        }

        return true;
    }

    // CRDTs have separate buckets, which sort between plain and typed buckets. "" means all buckets without a type.
    private static string[] BucketRangesOf(string? requested) =>
        requested is null ? ["", DataBucket.Of("")]
        : TypedBucket.IsTyped(requested) ? [DataBucket.Of(requested), requested]
        : [requested, DataBucket.Of(requested)];

    private static bool Keys(INodeStore store, PartitionId partition, string bucket, ref Key? after, PageBuilder builder)
    {
        while (true)
        {
            var rows = store.ScanKeys(partition, bucket, after, builder.Limit, builder.Now);
            foreach (var (key, isDeleted) in rows)
            {
                after = key;
                builder.Visit(key, isDeleted);
                if (builder.IsFull) return false;
            }

            if (rows.Count < builder.Limit) return true;
        }
    }

    // Lists a CRDT on finding its first live row, then skips its remaining rows.
    private static bool DataKeys(INodeStore store, PartitionId partition, string bucket, ref Key? after, PageBuilder builder)
    {
        for (var scanRows = Math.Min(InitialScanRows, builder.Limit); ;)
        {
            Key? live = null;
            var rows = store.ScanKeys(partition, bucket, after, scanRows, builder.Now);
            foreach (var (key, isDeleted) in rows)
            {
                if (live is not null && key.IsRowOf(live)) continue;
                live = isDeleted ? null : key.Row([]);
                after = live?.AfterRows() ?? key;
                // If the key also has a plain value, it is listed through that instead.
                builder.Visit(
                    key.Row([]),
                    isDeleted || store.Read(partition, key.ToPlain()).Stored?.Record.IsGoneAt(builder.Now) == false);
                if (builder.IsFull) return false;
            }

            if (rows.Count < scanRows) return true;
            scanRows = live is null ? Math.Min(scanRows * 4, builder.Limit) : Math.Min(InitialScanRows, builder.Limit);
        }
    }

    // Lists one live key per bucket, then skips the rest of that bucket.
    private static bool Buckets(INodeStore store, PartitionId partition, string range, ref Key? after, PageBuilder builder)
    {
        if (range.Length > 0) after ??= Key.Bound(range, [0]);
        for (var scanRows = Math.Min(InitialScanRows, builder.Limit); ;)
        {
            string? live = null;
            var rows = store.ScanKeys(partition, null, after, scanRows, builder.Now);
            foreach (var (key, isDeleted) in rows)
            {
                // The buckets of a range are contiguous.
                if (!IsIn(key.Bucket, range)) return true;
                after = key;
                if (key.Bucket == live) continue;
                builder.Visit(key, isDeleted);
                if (!isDeleted) live = key.Bucket;
            }

            if (rows.Count < scanRows) return true;
            if (after!.Bucket == live) after = builder.EndOf(live);
            if (builder.IsFull) return false;
            scanRows = live is null ? Math.Min(scanRows * 4, builder.Limit) : Math.Min(InitialScanRows, builder.Limit);
        }

        static bool IsIn(string bucket, string range)
        {
            if (DataBucket.Is(bucket) != DataBucket.Is(range)) return false;
            var (name, type) = (DataBucket.WithoutMarker(bucket), DataBucket.WithoutMarker(range));
            return type.Length > 0 ? TypedBucket.IsOf(name, type) : !TypedBucket.IsTyped(name);
        }
    }

    private sealed class PageBuilder(int limit, Instant now)
    {
        private readonly Dictionary<string, Key> _ends = [];
        private int _examined, _bytes;

        public int Limit { get; } = limit;

        public Instant Now { get; } = now;

        public ImmutableArray<Key>.Builder Keys { get; } = ImmutableArray.CreateBuilder<Key>();

        public bool IsFull => _examined >= Limit || _bytes >= MaxPageBytes;

        public void Visit(Key key, bool isDeleted)
        {
            _examined++;
            if (isDeleted) return;
            Keys.Add(key);
            _bytes += key.BucketUtf8.Length + key.Name.Length;
        }

        // Returns the highest possible key of a bucket.
        public Key EndOf(string bucket)
        {
            if (_ends.TryGetValue(bucket, out var end)) return end;
            var highest = new byte[Key.MaxNameBytes];
            Array.Fill(highest, byte.MaxValue);
            _ends.Add(bucket, end = Key.Bound(bucket, highest));
            return end;
        }
    }
}

/// <summary>The state machine that serves listing and index pages one at a time, on at most one thread.</summary>
internal sealed class PageReader(NodeId self, INodeStore store, NodeSettings settings) : INodeMachine
{
    /// <summary>The source of the node's latest view, which tells the consistent types.</summary>
    public Func<ClusterView?> LatestView { get; init; } = static () => null;

    /// <inheritdoc cref="SyncWorker.KnowsDamage"/>
    public Func<bool> KnowsDamage { get; init; } = static () => false;

    public Instant Deadline => Gate.Deadline;

    private StoreGate Gate => field ??= new StoreGate(self, LatestView);

    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        if (Gate.Admits(from, message, now, effects)) Respond(from, message, now, effects);
    }

    private void Respond(NodeId from, Message message, Instant now, Effects effects)
    {
        var groups = new ListedGroups(store, LatestView());
        switch (message)
        {
            case IndexPage page:
                var rows = groups.Check(page, IndexReader.Respond(store, page));
                effects.Send(from, rows with { IsUnfilled = IsRaised(page.Range.Bucket) ?? rows.IsUnfilled });
                break;
            case VersionMetadataGet get:
                effects.Send(from, groups.Check(get, IndexReader.Respond(store, get)));
                break;
            case IndexDoubt check:
                IndexReader.Repair(store, check, effects);
                break;
            default:
                var list = (ListPage)message;
                // A clock that is ahead would hide live keys.
                var trusted = LatestView() is { Clock.IsTrusted: true } ? now : default;
                var listed = groups.Complete(list, KeyLister.Answer(store, list, settings.ListPageKeys, trusted));
                if (IsRaised(list.Bucket) is { } isRaised) listed = listed with { IsUnfilled = isRaised };
                if (HintSurvey.IsSurvey(list) && !listed.Failed)
                {
                    var markers = MemberCondition.MarkersOf(store, LatestView(), KnowsDamage());
                    listed = listed with { Keys = listed.Keys.AddRange(markers) };
                }

                effects.Send(from, HintSurvey.WithContacts(listed, list, LatestView()));
                break;
        }

        DiscardedRows.Report(self, store, effects);
    }

    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        // Requests carry everything that is needed.
    }

    public void OnTime(Instant now, Effects effects)
    {
        if (Gate.TakeHeld(now, effects) is var (from, held)) Respond(from, held, now, effects);
    }

    // A raised n_val concerns only some buckets. Without one, the store's mark decides.
    private bool? IsRaised(string? bucket) => LatestView()?.Rings is { IsUnfilled: false, Raise: { } raise }
        ? bucket is null || TypedBucket.IsType(bucket) || raise.Covers(bucket)
        : null;
}
