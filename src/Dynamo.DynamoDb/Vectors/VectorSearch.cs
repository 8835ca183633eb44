namespace Dynamo.DynamoDb;

/// <summary>Finds the nearest items for one call. See docs/design/vector-search.md.</summary>
/// <remarks>
/// A voter's term may be outdated, and its hashes may collide. Each candidate is therefore read linearizably, and only
/// the item decides whether it matches and how near it is.
/// </remarks>
internal sealed class VectorSearch(
    ApiCall call, TableDefinition table, IndexDefinition index, Condition? condition, float[] vector, int count)
{
    private const int ExtraCandidates = 20, Growth = 4;

    private readonly HashSet<Key> _read = [];
    private readonly List<Result> _best = [];

    // The estimates of the current terms of the matching items.
    private readonly List<double> _estimates = [];

    /// <summary>The number of items that the search has read.</summary>
    public int Reads => _read.Count;

    /// <summary>Returns the results, nearest first.</summary>
    public async Task<List<Result>> Run()
    {
        var required = SearchCondition.Resolve(condition, index);
        var query = new VectorQuery(
            table.Bucket, VectorTerms.PrefixOf(index, required), index.Vector!.Metric,
            [.. VectorTerms.FiltersOf(index, required)], [.. vector], (2 * count) + ExtraCandidates);
        call.Usage?.OnPage(table, index, keys: null);
        await call.Admission.EnterSearch(table, count + ItemStore.ParallelReads).ConfigureAwait(false);
        await Collect(query).ConfigureAwait(false);
        await IndexSource.CheckIntact(call, table, index).ConfigureAwait(false);
        return _best;
    }

    private async Task Collect(VectorQuery query)
    {
        // The spare candidates make up for the error of the codes. Half of them may be outdated.
        var (scorer, needed, scanned) = (new VectorScorer(query), (count + query.Limit) / 2, 0L);
        while (true)
        {
            var outcome = await call.Node.Execute(new NearestRequest(query, call.Remaining)).ConfigureAwait(false);
            var (candidates, terms) = outcome as Nearest ?? throw Failure(outcome);
            var unread = candidates.Select(found => Candidates.KeyOf(table, new(default, found.Name))).Where(_read.Add);
            foreach (var keys in unread.Chunk(ItemStore.ParallelReads))
            {
                var reads = keys.Select(key => call.Items.ReadRow(key, call.Remaining, isExact: false));
                foreach (var (key, row) in keys.Zip(await Task.WhenAll(reads).ConfigureAwait(false)))
                    Add(key, row, scorer, query.Layout);
            }

            call.Admission.OnSearched(Reads, scanned += (long)terms * query.Layout.TermBytes);

            // An item that has moved beyond the last candidate does not count, because unread ones may be nearer.
            if (candidates.Length < query.Limit || _estimates.Count(own => own <= candidates[^1].Distance) >= needed)
                return;
            if (query.Limit == VectorQuery.MaxLimit || call.IsExpired)
                throw ApiException.Unavailable($"A node is still catching up on the index {index.Name}. Retry later.");
            query = query with { Limit = Math.Min(Growth * query.Limit, VectorQuery.MaxLimit) };
        }
    }

    private ApiException Failure(Outcome outcome)
    {
        call.Admission.OnSearched(Reads, termBytes: long.MaxValue);
        return outcome is not (Unavailable or TimedOut) ? ApiException.From(outcome) : ApiException.Unavailable(
            $"Too few nodes have searched the index {index.Name} in time. They may be down, or still loading it. Retry "
            + "the request. If this persists, run 'dynamo status', and look for vector_cache_full in the logs.");
    }

    private void Add(Key key, ItemRow row, VectorScorer scorer, VectorLayout layout)
    {
        call.Usage?.OnScanned();
        if (row.Item is not { } item || condition?.Matches(item) == false
            || VectorTerms.VectorOf(index, item) is not { } current) return;
        if (IndexTerms.Find(index, IndexedValue.TermsOf(row.Value!)) is { } term && term.Length == layout.TermBytes)
            _estimates.Add(scorer.Estimate(term));

        var result = new Result(item, key, scorer.DistanceOf(current));
        _best.Insert(_best.FindLastIndex(result.IsBehind) + 1, result);
        if (_best.Count > count) _best.RemoveAt(count);
    }

    /// <summary>An item with its <see cref="VectorScorer.DistanceOf"/>.</summary>
    internal sealed record Result(Item Item, Key Key, double Distance)
    {
        public bool IsBehind(Result other) =>
            Distance == other.Distance ? Key.CompareTo(other.Key) > 0 : Distance > other.Distance;
    }
}
