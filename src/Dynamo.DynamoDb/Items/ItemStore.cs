namespace Dynamo.DynamoDb;

/// <summary>Reads and changes items through a node. Failures throw <see cref="ApiException"/>.</summary>
/// <remarks>A node has one, and it is thread-safe.</remarks>
internal sealed class ItemStore(INodePort node, TimeProvider time)
{
    /// <summary>The most reads that one call runs at once. Admission control would shed some of 100.</summary>
    public const int ParallelReads = 34;

    // A write that is sent just before the deadline would turn a certain failure into an unknown outcome.
    private const double WriteReserve = 0.2;

    private readonly ItemQueue _queue = new(time);

    /// <summary>Reads an item linearizably. Returns null if it does not exist.</summary>
    public async Task<StoredItem?> Read(Key key, TimeSpan timeout) => StoredItem.From(
        await node.Execute(new GetRequest(key, new GetOptions { Timeout = timeout })).ConfigureAwait(false));

    /// <summary>Applies a put, update or delete at most once.</summary>
    /// <param name="call">The call, which supplies the deadline and the catalog.</param>
    /// <param name="write">The write.</param>
    /// <param name="needsOldItem">Whether the result must have the old item even if the write does not need it.</param>
    public async Task<ItemChange> Apply(ApiCall call, ItemWrite write, bool needsOldItem)
    {
        var key = write.Key;
        var isBlind = write.IsBlind && !needsOldItem;
        await Enter(call, key).ConfigureAwait(false);
        try
        {
            while (true)
            {
                var old = isBlind ? null : await Read(key, call.Remaining).ConfigureAwait(false);
                var table = await call.Catalog.Get(write.Table.Name).ConfigureAwait(false);
                var change = write.On(table).Evaluate(old?.Item);
                if (!isBlind && change is { Old: null, New: null }) return change;

                // Only a failed comparison repeats the loop. After an unknown outcome Write throws, because another
                // evaluation could apply an ADD twice, or fail the condition on this request's own write.
                var condition = isBlind ? WriteCondition.None : WriteCondition.Unchanged;
                var written = Write(key, change.Encode(), condition, old?.Context ?? default, TimeToWrite(call));
                if (!await written.ConfigureAwait(false)) continue;
                await Reindexing.AfterWrite(call, key, change).ConfigureAwait(false);
                return change;
            }
        }
        finally
        {
            _queue.Leave(key);
        }
    }

    /// <summary>Runs an action while no other request of this node changes the given items.</summary>
    public async Task<T> InTurn<T>(ApiCall call, IEnumerable<Key> keys, Func<Task<T>> action)
    {
        List<Key> entered = [];
        try
        {
            // All requests enter in the same order, so they cannot deadlock.
            foreach (var key in keys.Order())
            {
                await Enter(call, key).ConfigureAwait(false);
                entered.Add(key);
            }

            return await action().ConfigureAwait(false);
        }
        finally
        {
            entered.ForEach(_queue.Leave);
        }
    }

    /// <summary>Returns the timeout for a call's next write, or throws if too little time is left for one.</summary>
    public static TimeSpan TimeToWrite(ApiCall call) =>
        call.Remaining is var remaining && remaining > ReserveOf(call) ? remaining : throw OutOfTime();

    private static TimeSpan ReserveOf(ApiCall call) => call.Service.RequestTimeout * WriteReserve;

    private static ApiException OutOfTime() => ApiException.Throttling(
        "Nothing was written: the item has too many concurrent writes, or the cluster is too slow. Retry later.");

    private async ValueTask Enter(ApiCall call, Key key)
    {
        if (!await _queue.Enter(key, TimeToWrite(call) - ReserveOf(call)).ConfigureAwait(false)) throw OutOfTime();
    }

    private async Task<bool> Write(
        Key key, Value? value, WriteCondition condition, ReadOnlyMemory<byte> context, TimeSpan timeout)
    {
        var request = new ConsistentWriteRequest(key, value, condition, new PutOptions { Timeout = timeout })
        {
            Context = context,
            MayWriteTables = true,
        };
        return await node.Execute(request).ConfigureAwait(false) switch
        {
            Stored => true,
            ConditionFailed => false,
            var failure => throw ApiException.From(failure),
        };
    }
}
