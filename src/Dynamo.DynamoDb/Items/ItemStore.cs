namespace Dynamo.DynamoDb;

/// <summary>Reads and changes items through a node. Failures throw <see cref="ApiException"/>.</summary>
/// <remarks>A node has one, and it is thread-safe.</remarks>
internal sealed class ItemStore(INodePort node, TimeProvider time)
{
    /// <summary>The most reads that one call runs at once. Admission control would shed some of 100.</summary>
    public const int ParallelReads = 34;

    // A write that is sent just before the deadline would turn a certain failure into an unknown outcome.
    private const double WriteReserve = 0.2;

    // Most requests have almost their call's whole time left, so they can share the options of an earlier one.
    private static readonly TimeSpan TimeoutTolerance = TimeSpan.FromMilliseconds(1);

    private readonly ItemQueue _queue = new(time);
    private GetOptions _readOptions = GetOptions.None;
    private PutOptions _writeOptions = PutOptions.None;

    public ItemSizes Sizes { get; } = new(time);

    /// <summary>Reads an item linearizably. Returns null if it does not exist.</summary>
    public async Task<Item?> Read(Key key, TimeSpan timeout) =>
        StoredItem.From(Measured(key, await Get(key, timeout).ConfigureAwait(false)));

    /// <summary>Works like <see cref="Read"/>, but returns the outcome, for <see cref="Measured"/>.</summary>
    public Task<Outcome> Get(Key key, TimeSpan timeout) =>
        node.Execute(new GetRequest(key, ReadOptions(timeout)) { OmitsContext = true });

    /// <summary>Reads an item's key for a write, which may need its exact version.</summary>
    public async Task<ItemRow> ReadRow(Key key, TimeSpan timeout, bool isExact) => ItemRow.Of(Measured(key, await node
        .Execute(new GetRequest(key, ReadOptions(timeout)) { NamesTombstone = isExact })
        .ConfigureAwait(false)));

    /// <summary>Returns the options of a write, whose timeout is up to 1 ms shorter than the given one.</summary>
    public PutOptions WriteOptions(TimeSpan timeout) =>
        _writeOptions is var last && IsJustBelow(last.Timeout, timeout) ? last
            : _writeOptions = new() { Timeout = timeout };

    /// <summary>Notes the size of the item that a read has returned.</summary>
    public Outcome Measured(Key key, Outcome read)
    {
        if (read is Found { Siblings: [{ Value: { } value }] }) Sizes.Observe(key.Bucket, value.Body.Length);
        else if (read is NotFound) Sizes.Observe(key.Bucket, 0);
        return read;
    }

    /// <summary>Throws if a write has taken effect in a replica that may no longer pass it on.</summary>
    public static async ValueTask ConfirmReplica(ApiCall call, TableDefinition used)
    {
        if (used.Replicas is null) return;
        string? reason;
        try
        {
            var current = await call.Catalog.Get(used.Name).ConfigureAwait(false);
            reason = current.Id == used.Id ? current.WhyReadOnly() : "The table has been deleted.";
        }
        catch (ApiException error)
        {
            reason = error.Message;
        }

        if (reason is not null) throw ApiException.Internal($"The write may not reach other regions. {reason}");
    }

    /// <summary>Applies a put, update or delete at most once.</summary>
    /// <param name="call">The call, which supplies the deadline and the catalog.</param>
    /// <param name="write">The write.</param>
    /// <param name="needsOldItem">Whether the result must have the old item even if the write does not need it.</param>
    public Task<ItemChange> Apply(ApiCall call, ItemWrite write, bool needsOldItem)
    {
        Sizes.Observe(write.Key.Bucket, write.Parameters.Attributes.Size);
        var pending = new PendingWrite(call, write, needsOldItem);
        var entering = _queue.Enter(write.Key, TimeToWait(call), pending);
        return entering.IsCompleted ? ResultOf(pending, entering.Result) : ResultAfter(pending, entering);
    }

    /// <summary>Runs an action while no other request of this node changes the given items.</summary>
    /// <remarks>It repeats an action whose error <see cref="ApiException.IsOutdated"/>.</remarks>
    public async Task<T> InTurn<T>(ApiCall call, IEnumerable<Key> keys, Func<Task<T>> action)
    {
        List<Key> entered = [];
        try
        {
            // All requests enter in the same order, so they cannot deadlock.
            foreach (var key in keys.Order())
            {
                if (!await _queue.Enter(key, TimeToWait(call)).ConfigureAwait(false)) throw OutOfTime();
                entered.Add(key);
            }

            while (true)
            {
                try
                {
                    return await action().ConfigureAwait(false);
                }
                catch (ApiException error) when (error.IsOutdated)
                {
                    call.Store.Learn(error.Eras);
                    if (!HasTimeToWrite(call)) throw OutOfTime();
                }
            }
        }
        finally
        {
            entered.ForEach(_queue.Leave);
        }
    }

    /// <summary>Returns the timeout for a call's next write, or throws if too little time is left for one.</summary>
    public static TimeSpan TimeToWrite(ApiCall call) =>
        call.Remaining is var remaining && remaining > ReserveOf(call) ? remaining : throw OutOfTime();

    /// <summary>Returns whether a call has enough time left for a write.</summary>
    public static bool HasTimeToWrite(ApiCall call) => call.Remaining > ReserveOf(call);

    /// <summary>Returns the error for a call that has too little time left for a write.</summary>
    public static ApiException OutOfTime() => ApiException.Throttling(
        "Nothing was written: the item has too many concurrent writes, or the cluster is too slow. Retry later.");

    private static bool IsJustBelow(TimeSpan? known, TimeSpan timeout) =>
        known <= timeout && timeout - known < TimeoutTolerance;

    private GetOptions ReadOptions(TimeSpan timeout) =>
        _readOptions is var last && IsJustBelow(last.Timeout, timeout) ? last
            : _readOptions = new() { Timeout = timeout };

    private async Task<ItemChange> ResultAfter(PendingWrite pending, ValueTask<Turn> entering) =>
        await ResultOf(pending, await entering.ConfigureAwait(false)).ConfigureAwait(false);

    private Task<ItemChange> ResultOf(PendingWrite pending, Turn turn)
    {
        if (turn == Turn.TimedOut) throw OutOfTime();

        // The turn can outlast this call, if it has taken writes with later deadlines.
        if (turn == Turn.Granted) _ = new CombinedWrite(_queue, pending).Run();
        return pending.Task;
    }

    private static TimeSpan ReserveOf(ApiCall call) => call.Service.RequestTimeout * WriteReserve;

    private static TimeSpan TimeToWait(ApiCall call) => TimeToWrite(call) - ReserveOf(call);
}
