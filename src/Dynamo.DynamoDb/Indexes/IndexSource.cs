namespace Dynamo.DynamoDb;

/// <summary>Reads the items of a secondary index for one call.</summary>
internal sealed class IndexSource(
    ApiCall call, TableDefinition table, IndexDefinition index, bool isConsistent, PageBudget budget) : IItemSource
{
    // The size of the items that a consistent query sorts at once.
    private const int MaxSortedBytes = 16 << 20;

    // The bytes that take about as long to read as one small item.
    private const int ItemCost = 2048;

    // Voters disagree for a moment during each write.
    private const int MaxConsistentPolls = 3;

    public Item? StoppedAt { get; private set; }

    public IAsyncEnumerable<Item> Query(KeySelection keys, bool isDescending, Item? exclusiveStart, int limit)
    {
        var range = IndexTerms.RangeOf(table, index, keys) with
        {
            IsDescending = isDescending,
            After = StartOf(exclusiveStart),
        };
        var entries = index.Build is { State: BuildState.Ready }
            ? new EntryCandidates(call, table, index, IndexTerms.PartitionPrefixOf(index, keys))
            : null;
        var canMove = !index.SortKeys.All(table.Keys.Contains);
        if (!index.IsLocal) return Read(new(call, table, index, range, budget) { Entries = entries }, canMove);

        var key = table.KeyOfPartition(keys.Partition[0]);
        return isConsistent
            ? ReadConsistently(key, range, limit)
            : Read(new(call, table, index, range, budget) { Collection = key }, canMove);
    }

    // A local index is scanned in the order of its table, so that ConsistentRead can differ between pages.
    public IAsyncEnumerable<Item> Scan(Segment segment, Item? exclusiveStart, int limit)
    {
        if (index.IsLocal) return ScanTable(segment, exclusiveStart, limit);

        var range = IndexTerms.RangeOf(table, index, segment);
        var start = StartOf(exclusiveStart);
        return start is not { } place || range.Contains(place)
            ? Read(new(call, table, index, range with { After = start }, budget), followsMoves: false)
            : throw ApiException.Validation(
                "The provided starting key is invalid: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with "
                + $"correct Segment. TotalSegments: {segment.Count} Segment: {segment.Index}");
    }

    /// <summary>Throws if an accepted loss may have left items without the terms of an index.</summary>
    public static async ValueTask CheckIntact(ApiCall call, TableDefinition table, IndexDefinition index)
    {
        if (await call.Catalog.Losses.FindLoss(table, call.Remaining).ConfigureAwait(false) is not null)
            throw ApiException.Unavailable(
                $"The index {index.Name} is being rebuilt, because a loss of data was accepted. Retry later.");
    }

    private IndexPlace? StartOf(Item? exclusiveStart) => exclusiveStart is null
        ? null
        : new IndexPlace(
            IndexTerms.TermOf(index, exclusiveStart)
                ?? throw ApiException.Validation("The provided starting key is invalid"),
            table.KeyOfItem(exclusiveStart).Name.ToArray());

    private async IAsyncEnumerable<Item> Read(IndexPage page, bool followsMoves)
    {
        var (items, isLast) = await page.Read(followsMoves).ConfigureAwait(false);

        // This follows the reads, because a loss may have been accepted during them. A local index has no backfill.
        if (!index.IsLocal) await CheckIntact(call, table, index).ConfigureAwait(false);
        foreach (var item in items) yield return item;
        if (!isLast) StoppedAt = page.StoppedAt ?? items[^1];
    }

    private async IAsyncEnumerable<Item> ReadConsistently(Key partitionKey, IndexRange range, int limit)
    {
        var first = call.Store.Hints.IsLarge(partitionKey)
            ? null
            : await ReadFirst(partitionKey, range, limit, stopsIfLarge: true).ConfigureAwait(false);
        for (var i = 0; first is null && i < MaxConsistentPolls; i++)
        {
            var page = new IndexPage(call, table, index, range, budget)
            {
                Collection = partitionKey,
                IsConsistent = true,
            };
            var (items, isLast) = await page.Read(followsMoves: false).ConfigureAwait(false);
            if (page.IsUnconfirmed) continue;

            foreach (var item in items) yield return item;
            if (!isLast) StoppedAt = page.StoppedAt ?? items[^1];
            yield break;
        }

        // Unconfirmed index rows are not enough, because a value that is never chosen can hide a term. So all items of
        // the partition key are read, each exactly once.
        while (true)
        {
            first ??= await ReadFirst(partitionKey, range, limit, stopsIfLarge: false).ConfigureAwait(false);
            foreach (var (item, _) in first!.Items) yield return item;
            if (first.IsAll) yield break;
            range = range with { After = first.Items[^1].Place };
            first = null;
        }
    }

    // Returns null if it stops because the partition key has many items.
    private async Task<SortedItems?> ReadFirst(Key partitionKey, IndexRange range, int limit, bool stopsIfLarge)
    {
        var kept = new PriorityQueue<Item, IndexPlace>(Comparer<IndexPlace>.Create((x, y) => range.Compare(y, x)));
        var request = new RangeReadRequest(partitionKey, SortRange.All, RangeReadRequest.MaxLimit)
        {
            Form = ItemForm.WithoutContext,
        };
        IndexPlace? firstDropped = null;
        var (bytes, read, largeFrom) = (0L, 0L, (long)call.Store.Limits.PageSize * ItemCost / 2);
        var values = Pages.Range(call.Node, request, next => next with { Timeout = call.Remaining });
        await foreach (var (key, found) in values.ConfigureAwait(false))
        {
            read += Math.Max(ItemCost, found.Siblings[0].Value!.Body.Length);
            if (stopsIfLarge && read > largeFrom) break;
            if (StoredItem.From(found) is not { } item || IndexTerms.TermOf(index, item) is not { } term) continue;
            var place = new IndexPlace(term, key.Name.ToArray());

            // A small item behind a dropped one would fit, but would leave a gap in the result.
            if (!range.Contains(place) || (firstDropped is { } end && range.Compare(place, end) > 0)) continue;
            kept.Enqueue(item, place);
            bytes += SizeOf(item, place);
            while ((kept.Count > limit || bytes > MaxSortedBytes) && kept.TryDequeue(out var last, out var lastPlace))
            {
                bytes -= SizeOf(last, lastPlace);
                firstDropped = lastPlace;
            }
        }

        call.Store.Hints.OnCollectionRead(partitionKey, isLarge: read > largeFrom);
        if (stopsIfLarge && read > largeFrom) return null;

        List<(Item Item, IndexPlace Place)> first = [.. kept.UnorderedItems];
        first.Sort((x, y) => range.Compare(x.Place, y.Place));
        return new SortedItems(first, firstDropped is null);

        static int SizeOf(Item item, IndexPlace place) => item.Bytes.Length + place.Term.Length + place.Name.Length;
    }

    private async IAsyncEnumerable<Item> ScanTable(Segment segment, Item? exclusiveStart, int limit)
    {
        var source = new TableSource(call, table);
        await foreach (var item in source.Scan(segment, exclusiveStart, limit).ConfigureAwait(false))
        {
            if (IndexTerms.TermOf(index, item) is not null)
            {
                yield return item;
            }
            else if (call.IsLate)
            {
                StopAt(item);
                yield break;
            }
        }

        if (source.StoppedAt is { } key) StopAt(key);
    }

    // Only the table's key determines the position, but a LastEvaluatedKey needs the index's sort key too.
    private void StopAt(Item item)
    {
        var sortKey = index.SortKeys[0];
        StoppedAt = table.Keys.Contains(sortKey) ? item : item.With(sortKey.Name, sortKey.Type == AttributeType.N
            ? AttributeValue.Of(Number.Of(0))
            : AttributeValue.FromKeyBytes(sortKey.Type, "0"u8.ToArray()));
    }

    // The first items of a range in order, and whether they are all of them.
    private sealed record SortedItems(List<(Item Item, IndexPlace Place)> Items, bool IsAll);
}
