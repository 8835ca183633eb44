namespace Dynamo.DynamoDb;

/// <summary>Reads one query's candidates from the entries of a partitioned index.</summary>
/// <param name="call">The call.</param>
/// <param name="table">The table.</param>
/// <param name="index">The index, whose build is ready.</param>
/// <param name="prefix">The start of all terms with the query's partition key.</param>
internal sealed class EntryCandidates(ApiCall call, TableDefinition table, IndexDefinition index, byte[] prefix)
{
    private const int MaxCollections = 8, OutdatedForCleanup = 128;

    private List<(IndexEntry Entry, Found Found)> _page = [];
    private RangeReadRequest? _request, _firstOutdated;
    private int _collections, _outdated;

    /// <summary>Works like <see cref="Candidates.Find"/>, but returns null if the page needs a poll.</summary>
    public async Task<Matches?> Find(IndexRange range, int limit)
    {
        var request = new RangeReadRequest(IndexEntry.ScopeOf(index.Build!, prefix), BoundsOf(range), limit);
        while (true)
        {
            _request = request;
            var outcome = await call.Node.Execute(request with { Timeout = call.Remaining }).ConfigureAwait(false);
            if (outcome is not RangePage page) throw ApiException.From(outcome);
            if (page.Items.Any(static row => row.Key.SortKey.Length > IndexEntry.MaxOrderedBytes)) return null;
            _page =
            [
                .. page.Items.Select(row => (Entry: IndexEntry.Decode(index, row.Found.Siblings[0].Value!), row.Found))
                    .Where(row => range.Contains(row.Entry.Place)),
            ];
            if (_page.Count > 0 || page.ContinueAfter is not { } last)
            {
                var places = _page.Select(static row => row.Entry.Place)
                    .Where((place, i) => i == 0 || !place.Equals(_page[i - 1].Entry.Place));
                return await IsMaintained().ConfigureAwait(false) ? new([.. places], page.ContinueAfter is null) : null;
            }

            // A poll does not have to pass the tombstones of entries, which stay while a voter is down.
            if (call.IsLate) return null;
            request = request with { Range = request.Range.After(last.Span) };
        }
    }

    /// <summary>Starts to remove the old entries of a candidate whose item does not have the term.</summary>
    public void OnOutdated(IndexPlace place)
    {
        var first = _firstOutdated ??= _request!;
        if (++_outdated == OutdatedForCleanup && call.Store.StaleRanges.TryAdd(first.Partition, first))
            call.Jobs.Wake();
        foreach (var (entry, found) in _page)
        {
            if (!entry.Place.Equals(place) || !StaleEntries.IsOld(found, call.Store.Limits, call.Time)) continue;
            if (_collections++ < MaxCollections) _ = Collect(entry);
        }
    }

    private async Task Collect(IndexEntry entry) =>
        await StaleEntries.Collect(call.Store, table, entry, fences: true)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    // Writers stop keeping entries only after no valid definition has the build as ready.
    private async ValueTask<bool> IsMaintained() =>
        (await call.Catalog.Get(table.Name).ConfigureAwait(false)).FindIndex(index.Name)?.Build == index.Build;

    // The bounds may include too much, because each entry is compared with the range again.
    private SortRange BoundsOf(IndexRange range)
    {
        var (from, to) = (Rest(range.From) ?? [], Rest(range.To));
        if (range.After is { } after && after.Term.Span.StartsWith(prefix))
        {
            var position = IndexEntry.PositionOf(after, prefix.Length);
            if (range.IsDescending) to = position;
            else from = KeyBytes.PrefixEnd(position)!;
        }

        const int max = IndexEntry.MaxOrderedBytes;
        if (to?.Length > max) to = KeyBytes.PrefixEnd(to.AsSpan(0, max));

        // A null array would convert to an empty bound.
        return new SortRange(
            from.AsMemory(0, Math.Min(from.Length, max)), to is null ? default(ReadOnlyMemory<byte>?) : to,
            range.IsDescending);

        byte[]? Rest(ReadOnlyMemory<byte> term) =>
            term.Span.StartsWith(prefix) ? term[prefix.Length..].ToArray() : null;
    }
}
