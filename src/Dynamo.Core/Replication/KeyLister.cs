using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Answers one page of a listing out of this node's store.</summary>
public static class KeyLister
{
    // With its keys a page is held for every reader of a listing, however slow he is.
    private const int MostBytes = 128 << 10;

    // Rows read to find the next bucket: most often the first is a live one.
    private const int FirstScan = 8;

    /// <summary>The next page of the partitions asked for.</summary>
    /// <param name="store">The store.</param>
    /// <param name="page">What is asked.</param>
    /// <param name="limit">The most keys to return, and about the most to look at; 1 or more.</param>
    public static ListPageReply Answer(INodeStore store, ListPage page, int limit)
    {
        try
        {
            var reply = HintSurvey.IsAsked(page) ? HintSurvey.Answer(store, page) : Read(store, page, limit);
            return Membership.IsUnfilled(store) ? reply with { IsUnfilled = true } : reply;
        }
        catch (StoreFailedException)
        {
            return new ListPageReply(page.Id, [], [], null, Failed: true);
        }
    }

    private static ListPageReply Read(INodeStore store, ListPage page, int limit)
    {
        var found = new Found(limit);
        var after = page.After;
        for (var i = 0; i < page.Partitions.Length; i++)
        {
            var isThrough = Visit(store, page.Partitions[i], page.Bucket, ref after, found);
            if (!isThrough) return new ListPageReply(page.Id, found.Keys.DrainToImmutable(), page.Partitions[i..], after, Failed: false);
            after = null;
            if (found.IsFull && i + 1 < page.Partitions.Length)
                return new ListPageReply(page.Id, found.Keys.DrainToImmutable(), page.Partitions[(i + 1)..], null, Failed: false);
        }

        return new ListPageReply(page.Id, found.Keys.DrainToImmutable(), [], null, Failed: false);
    }

    // False when the page is full before the partition has ended.
    private static bool Visit(INodeStore store, PartitionId partition, string? asked, ref Key? after, Found found)
    {
        var isOfBuckets = asked is null || TypedBucket.IsType(asked);
        var parts = PartsOf(asked);
        for (var i = after is { IsData: var isData } && isData == DataBucket.Is(parts[^1]) ? parts.Length - 1 : 0; i < parts.Length; i++)
        {
            var isThrough = isOfBuckets ? Buckets(store, partition, parts[i], ref after, found)
                : DataBucket.Is(parts[i]) ? DataKeys(store, partition, parts[i], ref after, found)
                : Keys(store, partition, parts[i], ref after, found);
            if (!isThrough) return false;
            after = null;
        }

        return true;
    }

    // Data types lie in buckets of their own: behind the plain ones, and before those of a type. "" stands for all without a type.
    private static string[] PartsOf(string? asked) =>
        asked is null ? ["", DataBucket.Of("")]
        : TypedBucket.IsTyped(asked) ? [DataBucket.Of(asked), asked]
        : [asked, DataBucket.Of(asked)];

    private static bool Keys(INodeStore store, PartitionId partition, string bucket, ref Key? after, Found found)
    {
        while (true)
        {
            var rows = store.ScanKeys(partition, bucket, after, found.Limit);
            foreach (var (key, isDeleted) in rows)
            {
                after = key;
                found.Visit(key, isDeleted);
                if (found.IsFull) return false;
            }

            if (rows.Count < found.Limit) return true;
        }
    }

    // Each data type by the first of its rows that lives; from there the search goes on behind all others of it.
    private static bool DataKeys(INodeStore store, PartitionId partition, string bucket, ref Key? after, Found found)
    {
        for (var look = Math.Min(FirstScan, found.Limit); ;)
        {
            Key? live = null;
            var rows = store.ScanKeys(partition, bucket, after, look);
            foreach (var (key, isDeleted) in rows)
            {
                if (live is not null && key.IsRowOf(live)) continue;
                live = isDeleted ? null : key.Row([]);
                after = live?.BehindRows() ?? key;
                // One that has a plain value beside it is named by that.
                found.Visit(key.Row([]), isDeleted || store.Read(partition, key.ToPlain()).Stored is { Record.IsDeleted: false });
                if (found.IsFull) return false;
            }

            if (rows.Count < look) return true;
            look = live is null ? Math.Min(look * 4, found.Limit) : Math.Min(FirstScan, found.Limit);
        }
    }

    // One live key of each bucket; from there the search goes on behind all others of that bucket.
    private static bool Buckets(INodeStore store, PartitionId partition, string part, ref Key? after, Found found)
    {
        if (part.Length > 0) after ??= Key.Bound(part, [0]);
        for (var look = Math.Min(FirstScan, found.Limit); ;)
        {
            string? live = null;
            var rows = store.ScanKeys(partition, null, after, look);
            foreach (var (key, isDeleted) in rows)
            {
                // Those of a part lie together.
                if (!IsIn(key.Bucket, part)) return true;
                after = key;
                if (key.Bucket == live) continue;
                found.Visit(key, isDeleted);
                if (!isDeleted) live = key.Bucket;
            }

            if (rows.Count < look) return true;
            if (after!.Bucket == live) after = found.EndOf(live);
            if (found.IsFull) return false;
            look = live is null ? Math.Min(look * 4, found.Limit) : Math.Min(FirstScan, found.Limit);
        }

        static bool IsIn(string bucket, string part) => DataBucket.Is(bucket) == DataBucket.Is(part)
            && (DataBucket.Bare(part) is { Length: > 0 } type ? TypedBucket.IsOf(DataBucket.Bare(bucket), type) : !TypedBucket.IsTyped(DataBucket.Bare(bucket)));
    }

    private sealed class Found(int limit)
    {
        private readonly Dictionary<string, Key> _ends = [];
        private int _looked, _bytes;

        public int Limit { get; } = limit;

        public ImmutableArray<Key>.Builder Keys { get; } = ImmutableArray.CreateBuilder<Key>();

        public bool IsFull => _looked >= Limit || _bytes >= MostBytes;

        public void Visit(Key key, bool isDeleted)
        {
            _looked++;
            if (isDeleted) return;
            Keys.Add(key);
            _bytes += key.BucketUtf8.Length + key.Name.Length;
        }

        // No key comes behind the longest of the highest bytes.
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

/// <summary>Answers pages of listings and indexes out of the node's store, one after the other, so that they take one thread at most.</summary>
internal sealed class PageReader(NodeId self, INodeStore store, NodeSettings settings) : INodeMachine
{
    public Instant Deadline => Instant.Never;

    public void OnMessage(NodeId from, Message message, Instant now, Effects effects)
    {
        switch (message)
        {
            case IndexPage page:
                effects.Send(from, IndexReader.Answer(store, page));
                break;
            case OutlineGet get:
                effects.Send(from, IndexReader.Answer(store, get));
                break;
            case IndexDoubt doubt:
                IndexReader.Mend(store, doubt, effects);
                break;
            default:
                effects.Send(from, KeyLister.Answer(store, (ListPage)message, settings.ListPageKeys));
                break;
        }

        DiscardedRows.Report(self, store, effects);
    }

    public void OnView(ClusterView view, Instant now, Effects effects)
    {
        // The question says all.
    }

    public void OnTime(Instant now, Effects effects)
    {
        // It waits for nothing.
    }
}
