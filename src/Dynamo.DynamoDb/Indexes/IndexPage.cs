namespace Dynamo.DynamoDb;

/// <summary>Collects one page of an index's items, each once and in order, while writes move them.</summary>
/// <remarks>
/// Polls and entries only supply candidates. Each item is read linearizably and once, by the poll itself if its voters
/// agree, and is placed where its own term says. A page thus never has an outdated item, or a write that was not
/// chosen. It has an item that stays within it if any candidate names that item, however outdated the candidate is.
/// </remarks>
internal sealed class IndexPage(
    ApiCall call, TableDefinition table, IndexDefinition index, IndexRange range, PageBudget budget)
{
    private const int ParallelReads = 32, MaxOutdated = 512;

    // A page of small index entries can have gigabytes of items. Beyond this size, only their projections are kept.
    private const int MaxWholeBytes = 4 << 20;

    // The items that have been read, by a place without a term. One that is not in the range has null.
    private readonly Dictionary<IndexPlace, Row?> _rows = [];

    // The items beyond the latest candidate, and those up to it.
    private readonly PriorityQueue<Row, IndexPlace> _ahead = new(Comparer<IndexPlace>.Create(range.Compare));
    private readonly List<Row> _passed = [];
    private long _projectedBytes, _passedBytes, _readBytes;
    private int _candidates, _outdated;
    private bool _mayMissMoves;

    // Whether an item has been in the queue. Otherwise the items are in the order of their candidates.
    private bool _hasWaited;
    private UInt128? _sum;

    /// <summary>A key with the partition key of all items, or null.</summary>
    public Key? Collection { get; init; }

    /// <summary>Whether all candidates must come from one current state of <see cref="Collection"/>.</summary>
    public bool IsConsistent { get; init; }

    /// <summary>Whether a consistent page was given up, because the voters have not agreed on a state.</summary>
    public bool IsUnconfirmed { get; private set; }

    /// <summary>The entries of a partitioned index, or null to poll.</summary>
    public EntryCandidates? Entries { get; init; }

    /// <summary>The keys of the candidate at which a page with many outdated ones has ended, otherwise null.</summary>
    public Item? StoppedAt { get; private set; }

    /// <summary>Returns enough items to fill the page, and whether the range has no others.</summary>
    /// <param name="followsMoves">Whether to look again for items that may have moved behind the reader.</param>
    public async Task<(List<Item> Items, bool IsLast)> Read(bool followsMoves)
    {
        var isLast = await Walk(Math.Min(budget.Remaining, call.Store.Hints.ExpectedItems(table, index)))
            .ConfigureAwait(false);
        if (_passed.Count > 0 && _passed.Count < budget.Remaining && !isLast && StoppedAt is null)
            call.Store.Hints.OnFull(table, index, _passed.Count);

        // A slow page would time out on every attempt if it were read twice.
        if (followsMoves && _mayMissMoves && !call.IsLate)
        {
            _passed.ForEach(Enqueue);
            _passed.Clear();
            _projectedBytes = _passedBytes = _outdated = 0;
            StoppedAt = null;
            isLast = await Walk(_candidates + ParallelReads).ConfigureAwait(false);
        }

        if (_hasWaited) _passed.Sort((x, y) => range.Compare(x.Place, y.Place));
        return (_passed.ConvertAll(static row => row.Item), isLast);
    }

    private static IndexPlace NameOf(IndexPlace place) => place with { Term = default };

    // Follows the candidates until the page is full. Returns whether they have ended first.
    private async Task<bool> Walk(int wanted)
    {
        var (rest, startedAt, hasPolled) = (range, call.Time.GetTimestamp(), false);
        for (var isFirst = true; ; isFirst = false)
        {
            var size = Math.Min(wanted, Entries is null ? FindRequest.MaxCandidates : RangeReadRequest.MaxLimit);
            var found = Entries is null ? null : await Entries.Find(rest, size).ConfigureAwait(false);
            hasPolled |= found is null;
            found ??= await Candidates.Find(call.Node, rest, size, call.Remaining, Collection, IsConsistent)
                .ConfigureAwait(false);
            IsUnconfirmed = IsConsistent && (found.CollectionSum is not { } sum || sum != (_sum ??= sum));
            if (IsUnconfirmed) return false;

            // A voter serves one poll from one state of its rows, and the entry that an item leaves stays for a while.
            _mayMissMoves = hasPolled ? !isFirst : call.Time.GetElapsedTime(startedAt) >= StaleEntries.MoveWindow;
            if (await TryFill(found).ConfigureAwait(false)) return false;
            if (found.Last) break;
            rest = rest with { After = found.Places[^1] };

            // A run of outdated candidates must not cost one query each.
            wanted = Math.Max(budget.Remaining - _passed.Count, Math.Max(ParallelReads, _candidates - _passed.Count));
        }

        PassThrough(null);
        return true;
    }

    private async Task<bool> TryFill(Matches found)
    {
        for (var i = 0; i < found.Places.Length; i++)
        {
            var (place, name) = (found.Places[i], NameOf(found.Places[i]));
            var isOutdated = false;
            if (found.PayloadAt(i) is not { } payload || StoredItem.OfPayload(payload) is not { } item
                || !TryAdd(place, item))
            {
                if (!_rows.ContainsKey(name)) await ReadMissing(found, i).ConfigureAwait(false);
                isOutdated = _rows[name]?.Place.Equals(place) != true;
            }

            _candidates++;
            if (isOutdated) Entries?.OnOutdated(place);
            PassThrough(place);
            if (_passed.Count > 0 && budget.IsFullWith(_passed.Count, _projectedBytes, _passedBytes)) return true;
            if (isOutdated && TryStopAt(place)) return true;
        }

        return false;
    }

    // Any restart leaves outdated candidates in polls, and many clients ignore LastEvaluatedKey, so those go on longer.
    private bool TryStopAt(IndexPlace place)
    {
        if (++_outdated < MaxOutdated || (Entries is null && !call.IsLate)) return false;

        // A partition key of the greatest length has been hashed.
        var key = Candidates.KeyOf(table, place);
        if (key.PartitionKey.Length >= SortedBucket.MaxPartitionKeyBytes) return false;
        var keys = table.Keys.Zip([key.PartitionKey.ToArray(), key.SortKey.ToArray()])
            .Concat(index.PartitionKeys.Concat(index.SortKeys).Zip(IndexTerms.KeyBytesOf(place.Term.Span)));
        StoppedAt = Item.Of(keys.DistinctBy(static pair => pair.First.Name).Select(static pair =>
            KeyValuePair.Create(pair.First.Name, AttributeValue.FromKeyBytes(pair.First.Type, pair.Second))));
        return true;
    }

    // Reads the next candidates that came without a value.
    private async Task ReadMissing(Matches found, int first)
    {
        var names = found.Places.Where((_, i) => i == first || (i > first && found.PayloadAt(i) is null)).Select(NameOf)
            .Where(name => !_rows.ContainsKey(name)).Distinct().Take(ParallelReads).ToList();
        var reads = names.Select(name => call.Items.Read(Candidates.KeyOf(table, name), call.Remaining));
        foreach (var (name, item) in names.Zip(await Task.WhenAll(reads).ConfigureAwait(false)))
        {
            if (item is not null && IndexTerms.TermOf(index, item) is { } term && range.Contains(new(term, name.Name)))
            {
                var row = RowOf(name with { Term = term }, item);
                _rows.Add(name, row);
                _readBytes += row.Size;
                Enqueue(row);
            }
            else
            {
                _rows.Add(name, null);
            }
        }
    }

    // Adds the item of the latest candidate, unless it has been read before.
    private bool TryAdd(IndexPlace place, Item item)
    {
        var row = RowOf(place, item);
        if (!_rows.TryAdd(NameOf(place), row)) return false;
        _readBytes += row.Size;
        Pass(row);
        return true;
    }

    private Row RowOf(IndexPlace place, Item item)
    {
        var projected = budget.Project(item);
        var kept = _readBytes + item.Size <= MaxWholeBytes || budget.FetchesFromTable ? item : projected;
        return new Row(place, kept, item.Size, projected.Size);
    }

    private void Enqueue(Row row)
    {
        _hasWaited = true;
        _ahead.Enqueue(row, row.Place);
    }

    // An item beyond the latest candidate must wait, because unread items may precede it.
    private void PassThrough(IndexPlace? through)
    {
        while (_ahead.TryPeek(out _, out var place) && (through is not { } end || range.Compare(place, end) <= 0))
            Pass(_ahead.Dequeue());
    }

    private void Pass(Row row)
    {
        _passed.Add(row);
        _projectedBytes += row.ProjectedSize;
        _passedBytes += row.Size;
    }

    private sealed record Row(IndexPlace Place, Item Item, int Size, int ProjectedSize);
}
