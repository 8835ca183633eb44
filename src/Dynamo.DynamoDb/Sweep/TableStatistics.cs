namespace Dynamo.DynamoDb;

/// <summary>The number and size of the items of a table and of its indexes, as counted by one pass.</summary>
internal sealed class TableStatistics
{
    private const int TableId = 0;

    // By index id. The table itself has an id that no index has.
    private readonly SortedDictionary<int, (long ItemCount, long SizeBytes)> _totals = [];

    public long ItemCount => _totals.GetValueOrDefault(TableId).ItemCount;

    public long SizeBytes => _totals.GetValueOrDefault(TableId).SizeBytes;

    /// <summary>Returns the result of a table's last complete pass, or zeros before the first.</summary>
    public static async Task<TableStatistics> Read(INodePort node, TableDefinition table) =>
        (await new SweepStore(node).ReadState(table.Id).ConfigureAwait(false)).Statistics;

    /// <summary>Decodes the result of <see cref="Write"/>.</summary>
    public static TableStatistics Read(ref WireReader from)
    {
        var statistics = new TableStatistics();
        for (var left = from.Count(IndexedValue.MaxTerms); left > 0 && !from.Failed; left--)
            statistics._totals[from.Count(int.MaxValue)] = (from.Signed(), from.Signed());
        return statistics;
    }

    public (long ItemCount, long SizeBytes) Of(IndexDefinition index) => _totals.GetValueOrDefault(index.Id);

    /// <summary>Counts an item in its table and in the indexes that have it.</summary>
    public void Add(TableDefinition table, Item item)
    {
        Add(TableId, item.Size);
        foreach (var index in table.Indexes)
        {
            if (IndexTerms.TermOf(index, item) is null) continue;
            Add(index.Id, new ReadTarget(table, index).Project(item).Size);
        }
    }

    /// <summary>Adds the counts of other partitions.</summary>
    public void Add(TableStatistics other)
    {
        foreach (var (id, (count, bytes)) in other._totals) Add(id, bytes, count);
    }

    public bool HasSameTotalsAs(TableStatistics other) => _totals.SequenceEqual(other._totals);

    public void Write(WireWriter to)
    {
        to.Count(_totals.Count);
        foreach (var (id, (count, bytes)) in _totals)
        {
            to.Count(id);
            to.Signed(count);
            to.Signed(bytes);
        }
    }

    private void Add(int id, long bytes, long count = 1)
    {
        var total = _totals.GetValueOrDefault(id);
        _totals[id] = (total.ItemCount + count, total.SizeBytes + bytes);
    }
}
