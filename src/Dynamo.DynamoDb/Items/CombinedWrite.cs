using System.Runtime.CompilerServices;

namespace Dynamo.DynamoDb;

/// <summary>One turn of an item, in which the writes that wait for it are applied by one compare-and-set.</summary>
/// <remarks>
/// They take effect in their order, at the instant of that write, or of the read if they change nothing. No result is
/// reported earlier, not even a failed condition: it may have seen a value that is never stored.
/// </remarks>
/// <param name="queue">The queue in which <paramref name="first"/> has the turn.</param>
/// <param name="first">The first write.</param>
internal sealed class CombinedWrite(ItemQueue queue, PendingWrite first)
{
    private const int MaxWrites = 32;

    private readonly Key _key = first.Write.Key;
    private readonly List<PendingWrite> _writes = [first];

    // The result of the previous turn, which saves the first attempt a read, and the result of this one.
    private ItemRow? _assumed = queue.LastStored(first.Write.Key);
    private (Value? Value, Stored? Outcome) _stored;
    private bool _isExact = first.Write.Table.NeedsExactWrites;

    private enum Attempt
    {
        /// <summary>Each write has its final result.</summary>
        Ended,

        /// <summary>Nothing was written, because the item or its era has changed, or a write is out of time.</summary>
        Retry,

        /// <summary>The result is too large or invalid, which need not be the fault of every write.</summary>
        Split,
    }

    /// <summary>Applies the writes, passes the turn on, and reports their results. It throws nothing.</summary>
    public Task Run() => Apply(_writes, MaxWrites);

    private static bool FailIfOutOfTime(PendingWrite write)
    {
        if (ItemStore.HasTimeToWrite(write.Call)) return false;
        write.Fail(ItemStore.OutOfTime());
        write.ReportInBackground();
        return true;
    }

    // Returns the changes to write. A delete of an absent item must still beat an earlier put in another region.
    private static List<ItemChange> Evaluate(List<PendingWrite> writes, TableDefinition table, ItemRow? old)
    {
        // A blind write can replace a corrupt item.
        var isBlind = !writes.Exists(static write => write.NeedsRead);
        var (item, stamp) = (isBlind ? null : old!.Item, old?.Stamp);
        var changes = new List<ItemChange>(writes.Count);
        foreach (var write in writes)
        {
            write.Evaluate(table, item);
            var isMarker = table.Replicas is not null && write.Write.Parameters.Kind == WriteKind.Delete;
            if (write.Change is not { } change
                || (!isBlind && !isMarker && change is { Old: null, New: null })) continue;
            stamp = table.NextStamp(stamp, write.Call.Time);
            changes.Add(stamp is null ? change : change with { Stamp = stamp });
            item = change.New;
        }

        return changes;
    }

    // A stream shows each write, although only the last result is stored.
    private static Capture? CaptureOf(TableDefinition table, List<ItemChange> changes) =>
        table.Capture is var capture && capture is not null && changes.Count > 1
            ? capture with { Steps = [.. changes[..^1].Select(static step => step.Image())] }
            : capture;

    // Writes that run out of time are reported and removed from the list. The turn ends with the list of all writes.
    private async Task Apply(List<PendingWrite> writes, int maxWrites)
    {
        var attempt = Attempt.Retry;
        try
        {
            while (attempt == Attempt.Retry)
            {
                // A write joins only before the read, which could otherwise be older than the write's call.
                queue.TakeWrites(_key, writes, maxWrites);
                writes.RemoveAll(FailIfOutOfTime);
                attempt = writes.Count == 0 ? Attempt.Ended : await TryApply(writes).ConfigureAwait(false);
            }
        }
#pragma warning disable CA1031 // The exception is thrown in each of the calls.
        catch (Exception error)
#pragma warning restore CA1031
        {
            foreach (var write in writes) write.Fail(error);
        }

        if (writes != _writes) return;
        if (attempt == Attempt.Split) await ApplySingly().ConfigureAwait(false);
        queue.Leave(_key, _stored.Value, _stored.Outcome);
        for (var i = 1; i < _writes.Count; i++) _writes[i].ReportInBackground();
        if (_writes.Count > 0) _writes[0].Report();
    }

    private async Task ApplySingly()
    {
        foreach (var write in _writes.ToArray())
        {
            List<PendingWrite> single = [write];
            await Apply(single, maxWrites: 1).ConfigureAwait(false);
            if (single.Count == 0) _writes.Remove(write);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<Attempt> TryApply(List<PendingWrite> writes)
    {
        var call = (writes is [var only] ? only : writes.MinBy(static write => write.Call.Remaining)!).Call;
        var isBlind = !_isExact && !writes.Exists(static write => write.NeedsRead);
        var assumed = isBlind ? null : _assumed;
        (_assumed, _stored) = (null, default);
        var old = isBlind ? null
            : assumed ?? await call.Items.ReadRow(_key, call.Remaining, _isExact).ConfigureAwait(false);
        var table = await call.Catalog.Get(first.Write.Table.Name).ConfigureAwait(false);
        if (table.NeedsExactWrites && !_isExact)
        {
            _isExact = true;
            return Attempt.Retry;
        }

        var changes = Evaluate(writes, table, old);

        // Only the compare-and-set shows that an assumed item was current.
        if (changes is not [.., var change]) return assumed is null ? Attempt.Ended : Attempt.Retry;
        if (writes.Count > 1 && table.IsCapturing
            && changes.Sum(static step => step.New?.Bytes.Length ?? 0) > LogPage.MaxBytes)
            return Attempt.Split;
        if (!ItemStore.HasTimeToWrite(call)) return Attempt.Retry;

        var entries = new EntryWrites(call.Store);
        var (value, era) = entries.Add(table, _key, old, change.Encode());
        try
        {
            await entries.Put(call).ConfigureAwait(false);
        }
        catch (ApiException error) when (error.IsOutdated)
        {
            return Attempt.Retry;
        }

        if (!ItemStore.HasTimeToWrite(call)) return Attempt.Retry;

        var condition = isBlind ? WriteCondition.None : WriteCondition.Unchanged;
        var request = new ConsistentWriteRequest(_key, value, condition, call.Items.WriteOptions(call.Remaining))
        {
            Context = old?.Context ?? default,
            Capture = CaptureOf(table, changes),
            Era = era,
            MayWriteTables = true,
        };
        switch (await call.Node.Execute(request).ConfigureAwait(false))
        {
            case Stored stored:
                _stored = (value, stored);
                _ = entries.CleanUp(isApplied: true);
                await ItemStore.ConfirmReplica(call, table).ConfigureAwait(false);
                await Reindexing.AfterWrite(call, _key, change).ConfigureAwait(false);
                return Attempt.Ended;
            case ConditionFailed failed:
                call.Store.Learn(failed.Eras);
                _ = entries.CleanUp(isApplied: false);
                return Attempt.Retry;
            case TooLarge or BadRequest when writes.Count > 1:
                return Attempt.Split;
            case TooLarge or BadRequest when assumed is not null:
                return Attempt.Retry;
            case var failure:
                // After an unknown outcome, another evaluation could apply an ADD twice, or fail a condition on the
                // request's own write.
                throw ApiException.From(failure);
        }
    }
}
