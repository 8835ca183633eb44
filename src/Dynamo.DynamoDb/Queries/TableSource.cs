namespace Dynamo.DynamoDb;

/// <summary>Reads a table's own items for one call: a Query as a range read, and a Scan partition by partition.</summary>
internal sealed class TableSource(ApiCall call, TableDefinition table) : IItemSource
{
    // A page that takes this many requests has many items, or has met a long run of tombstones.
    private const int MinRequestsOfSlowPage = 8;

    private long _count, _bytes, _markers;
    private int _requests;

    public Item? StoppedAt { get; private set; }

    public IAsyncEnumerable<Item> Query(KeySelection keys, bool isDescending, Item? exclusiveStart, int limit)
    {
        var (from, to) = keys.SortKeyRange();
        // A null array would convert to an empty bound.
        var range = new SortRange(from, to is null ? default(ReadOnlyMemory<byte>?) : to, isDescending);
        if (exclusiveStart is not null) range = range.After(table.KeyOfItem(exclusiveStart).SortKey);
        var request = new RangeReadRequest(table.KeyOfPartition(keys.Partition[0]), range, limit)
        {
            Form = ItemForm.Payload,
        };
        return Decode(
            Pages.OfRange(call.Node, request, next => next with { Limit = NextLimit(limit), Timeout = call.Remaining }),
            static page => page.Payloads,
            page => page.ContinueAfter is { } last && IsSlowAfterRequest()
                && TryStopAt(keys.Partition[0].Bytes, last));
    }

    public IAsyncEnumerable<Item> Scan(Segment segment, Item? exclusiveStart, int limit)
    {
        if (call.Service.Hooks is { IsRepeatable: true })
        {
            var start = exclusiveStart is null ? null : table.KeyOfItem(exclusiveStart);
            return new OrderedScan(call, table, segment).After(start)
                .Select(static value => StoredItem.From(value.Found)).OfType<Item>();
        }

        var ring = call.Node.Ring;
        var (first, end) = segment.Partitions(ring.PartitionCount);
        var from = new ScanCursor(new PartitionId(first));
        if (exclusiveStart is not null)
        {
            var key = table.KeyOfItem(exclusiveStart);
            segment.CheckStart(key, ring.PartitionCount);
            from = new ScanCursor(ring.PartitionOf(key), key.Name.ToArray());
        }

        if (first == end) return AsyncEnumerable.Empty<Item>();
        var request = new ScanRequest(table.Bucket, from, new PartitionId(end - 1), limit) { Form = ItemForm.Payload };
        return Decode(
            Pages.OfScan(call.Node, request, next => next with { Limit = NextLimit(limit), Timeout = call.Remaining }),
            static page => page.Payloads,
            page => page.Next is { } next && IsSlowAfterRequest() && TryStopAtName(next.After.Span));
    }

    // Tombstones stay while a replica is down. A page that had to get past all of them could time out on every attempt.
    private bool IsSlowAfterRequest() => ++_requests >= MinRequestsOfSlowPage && call.IsLate;

    // The start of a ring partition has no name, and a partition key of the greatest length has been hashed.
    private bool TryStopAtName(ReadOnlySpan<byte> name) =>
        !name.IsEmpty && Key.TryIn(table.Bucket, name, out var key)
        && key.PartitionKey.Length < SortedBucket.MaxPartitionKeyBytes
        && TryStopAt(key.PartitionKey.ToArray(), key.SortKey.ToArray());

    private bool TryStopAt(ReadOnlyMemory<byte> partitionKey, ReadOnlyMemory<byte> sortKey)
    {
        if (table.SortKey is not null && sortKey.IsEmpty) return false;
        StoppedAt = Item.Of(table.Keys.Select((key, i) =>
            KeyValuePair.Create(key.Name, AttributeValue.FromKeyBytes(key.Type, i == 0 ? partitionKey : sortKey))));
        return true;
    }

    // A node's page ends a little before the caller's, because stored items are larger than DynamoDB counts them. The
    // next request asks only for the rest. A caller that reads on beyond both limits gets pages of growing size.
    private int NextLimit(int limit)
    {
        var bySize = _bytes == 0 ? limit : ((PageReader.MaxBytes - _bytes) * _count / _bytes) + 1;
        var wanted = _count < limit && _bytes < PageReader.MaxBytes ? Math.Min(limit - _count, bySize) : _count;
        return (int)Math.Min(wanted + _markers, RangeReadRequest.MaxLimit);
    }

    private async IAsyncEnumerable<Item> Decode<TPage>(
        IAsyncEnumerable<TPage> pages, Func<TPage, List<ReadOnlyMemory<byte>>?> payloadsOf,
        Func<TPage, bool> stopsAfter)
    {
        await foreach (var page in pages.ConfigureAwait(false))
        {
            foreach (var payload in payloadsOf(page) ?? [])
            {
                if (StoredItem.OfPayload(payload) is not { } item)
                {
                    _markers++;
                    continue;
                }

                _count++;
                _bytes += item.Size;
                yield return item;
            }

            if (stopsAfter(page)) yield break;
        }
    }
}
