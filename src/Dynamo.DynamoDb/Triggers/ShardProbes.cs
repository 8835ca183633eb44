namespace Dynamo.DynamoDb;

/// <summary>Chooses the probes of one shard: other records, which show whether the handler or a record fails.</summary>
internal sealed class ShardProbes
{
    private const int Lookahead = 100;

    // The records beyond the cursor that have succeeded as probes.
    private readonly List<ShardIterator> _processed = [];
    private ShardIterator? _previous;
    private int _failures;

    public bool IsProcessed(StreamRecord record) => _processed.Contains(record.Position);

    /// <summary>Returns a probe for the record at a position, or null if none keeps the order of its item.</summary>
    public async Task<TriggerRecord?> Choose(ShardReader reader, ShardIterator at, Func<StreamRecord, bool> isWanted)
    {
        var (read, _) = await reader.Read(at, Lookahead);
        var candidates = read.Where(isWanted).DistinctBy(static it => it.Keys).Skip(1).OrderBy(IsProcessed).ToList();

        // A handler that ignores duplicates accepts one even while its dependencies are down, so that comes last.
        if (candidates is [] && _previous is { } previous) candidates = await ReadAgain(reader, previous);

        // A probe can be a bad record too.
        return candidates is [] ? null : TriggerRecord.Of([candidates[_failures % candidates.Count]])[0];
    }

    public void OnResult(TriggerRecord probe, bool hasSucceeded)
    {
        if (!hasSucceeded) _failures++;
        else if (!_processed.Contains(probe.Position)) _processed.Add(probe.Position);
    }

    /// <summary>Notes that the cursor has passed some records.</summary>
    /// <param name="at">Its new position.</param>
    /// <param name="previous">The last of those records if the handler has processed it, or null.</param>
    public void OnAdvance(ShardIterator at, TriggerRecord? previous)
    {
        _processed.RemoveAll(done => (done.Page, done.Index).CompareTo((at.Page, at.Index)) < 0);
        _previous = previous?.Position;
        _failures = 0;
    }

    private static async Task<List<StreamRecord>> ReadAgain(ShardReader reader, ShardIterator position)
    {
        try
        {
            return (await reader.Read(position, limit: 1)).Records;
        }
        catch (ApiException error) when (error.Code == ShardReader.Trimmed().Code)
        {
            return [];
        }
    }
}
