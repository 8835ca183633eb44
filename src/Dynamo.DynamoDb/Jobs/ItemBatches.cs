namespace Dynamo.DynamoDb;

/// <summary>Buffers and writes the items of another table to one that does not serve requests yet.</summary>
/// <remarks>
/// A single write could still take effect after its retry, and so overwrite an undone change or a client's write. It
/// therefore uses bulk writes or, below their protocol level, transactions, whose tokens settle an unknown outcome.
/// </remarks>
/// <param name="store">The store.</param>
/// <param name="table">The target, whose indexes the items get.</param>
/// <param name="retry">Runs a request until it succeeds.</param>
internal sealed class ItemBatches(
    TableStore store, TableDefinition table, Func<Func<Task<Outcome>>, Task<Outcome>> retry)
{
    private const int MaxBufferedBytes = 32 << 20, BatchesPerStep = 128, ItemsPerStepUnderLoad = 128;
    private const int BulkBytesPerRow = 2 << 10;

    private static readonly (int Items, int Bytes) Transaction = (32, 48 << 10);

    private readonly Dictionary<Key, Value?> _buffer = [];
    private long _bytes;

    /// <summary>Whether nothing has been written to the target, so that deletes can be skipped.</summary>
    public bool IsTargetEmpty { get; set; }

    public int Count => _buffer.Count;

    public bool IsFull => _bytes >= MaxBufferedBytes || _buffer.Count >= 4 * store.Limits.SmallTableItems;

    /// <summary>Divides rows into the batches of bulk writes or swaps.</summary>
    public static IEnumerable<List<(Key Key, Value? Value)>> ForBulk(
        Ring ring, IEnumerable<(Key Key, Value? Value)> rows, int maxRows = BulkWriteRequest.MaxRows) => rows
        .GroupBy(row => ring.PartitionOf(row.Key))
        .SelectMany(partition => Batches(partition, (maxRows, maxRows * BulkBytesPerRow)));

    /// <summary>Buffers an item of the source, or its absence, in place of any earlier value for its key.</summary>
    public void Add(Key source, Value? value)
    {
        if (_buffer.TryGetValue(source, out var old)) _bytes -= SizeOf((source, old));
        _bytes += SizeOf((source, _buffer[source] = value));
    }

    public void Add(ScanPage page)
    {
        foreach (var (key, found) in page.Items) Add(key, found.Siblings[0].Value);
    }

    /// <summary>Writes the buffer, and empties it.</summary>
    /// <param name="guard">Returns the guard for bulk writes, or null to use transactions.</param>
    /// <param name="endStep">Yields to clients after some writes.</param>
    /// <param name="cancel">Stops the work.</param>
    public async Task Flush(Func<WriteGuard?> guard, Func<Task> endStep, CancellationToken cancel)
    {
        var rows = _buffer.Select(InTarget).Where(row => row.Value is not null || !IsTargetEmpty);
        var batches = new Queue<List<(Key Key, Value? Value)>>(
            guard() is null ? Batches(rows, Transaction) : ForBulk(store.Node.Ring, rows));
        while (batches.Count > 0)
        {
            // The votes for clients queue behind every item in flight.
            List<List<(Key Key, Value? Value)>> step = [];
            var room = store.AreClientsActive ? ItemsPerStepUnderLoad : int.MaxValue;
            for (; room > 0 && step.Count < BatchesPerStep && batches.Count > 0; room -= step[^1].Count)
                step.Add(batches.Dequeue());
            await TableStore.ForEach(step, batch => guard() is { } held ? Load(batch, held) : Commit(batch), cancel);
            await endStep();
        }

        _buffer.Clear();
        _bytes = 0;
        IsTargetEmpty = false;
    }

    private static int SizeOf((Key Key, Value? Value) row) => row.Key.Name.Length + (row.Value?.Body.Length ?? 0);

    private static List<List<(Key Key, Value? Value)>> Batches(
        IEnumerable<(Key Key, Value? Value)> rows, (int Items, int Bytes) limit)
    {
        List<List<(Key Key, Value? Value)>> batches = [];
        var bytes = 0L;
        foreach (var row in rows)
        {
            bytes += SizeOf(row);
            if (batches is [] || batches[^1].Count == limit.Items || bytes > limit.Bytes)
            {
                batches.Add([]);
                bytes = SizeOf(row);
            }

            batches[^1].Add(row);
        }

        return batches;
    }

    private (Key Key, Value? Value) InTarget(KeyValuePair<Key, Value?> row)
    {
        var (source, value) = row;
        Invariant.Holds(Key.TryIn(table.Bucket, source.Name, out var key), "A key is valid in every table.");
        return (key, StoredItem.WithoutStamp(value) is { } image ? StoredItem.WithTerms(table, image) : null);
    }

    private Task<Outcome> Load(List<(Key Key, Value? Value)> rows, WriteGuard guard) => retry(async () =>
        await store.Execute(new BulkWriteRequest([.. rows], guard.Key, guard.Context)) switch
        {
            Stored stored => stored,
            ConditionFailed => throw new TaskSupersededException(),
            var failure => throw ApiException.From(failure),
        });

    private Task<Outcome> Commit(List<(Key Key, Value? Value)> rows)
    {
        var actions = rows.Select(static row =>
            new TransactionAction(row.Key, row.Value is null ? ActionKind.Delete : ActionKind.Put, Value: row.Value));
        var token = NewToken();
        return retry(async () =>
        {
            var request = new CommitRequest([.. actions])
            {
                Token = token,
                Timeout = TableStore.Timeout,
                MayWriteTables = true,
            };
            var outcome = await store.Execute(request);
            if (outcome is not Canceled) return outcome as Committed ?? throw ApiException.From(outcome);
            token = NewToken();
            throw ApiException.TransactionConflict();
        });
    }

    private static TransactionToken NewToken() => new(TableRuntime.NewId());
}
