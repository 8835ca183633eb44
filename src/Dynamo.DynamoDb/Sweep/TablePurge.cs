namespace Dynamo.DynamoDb;

/// <summary>Removes the items of a deleted table: at once, and again an hour later for delayed writes.</summary>
internal sealed class TablePurge(SweepStore store, Catalog catalog, TimeProvider time)
{
    private static readonly TimeSpan SecondPassAfter = TimeSpan.FromHours(1);

    /// <summary>Returns whether a deleted table with the given state needs a pass.</summary>
    public static bool IsDue(SweepState state, DateTimeOffset now) =>
        state.LastIndexId != SweepState.Purged || state.IsDue(now);

    /// <summary>Runs a pass if one is due and no other node has claimed it.</summary>
    public Task Run(DeletedTable table, CancellationToken cancel) =>
        SweepClaim.Run(store, SweepStore.ClaimKey(TablePass.Name, table.Id), async claim =>
        {
            var state = await store.ReadState(table.Id).ConfigureAwait(false);
            if (!IsDue(state, time.GetUtcNow()) || !await DeleteAll(table, claim, cancel).ConfigureAwait(false)) return;
            if (state.LastIndexId == SweepState.Purged)
            {
                await store.CompareAndSet(SweepStore.StateKey(table.Id), state.Context, null).ConfigureAwait(false);
                await catalog.ForgetDeleted(table.Id).ConfigureAwait(false);
                return;
            }

            var purged = new SweepState(SweepState.Purged, time.GetUtcNow() + SecondPassAfter, SecondPassAfter, new());
            await store.WriteState(table.Id, purged with { Context = state.Context }).ConfigureAwait(false);
        });

    // Returns whether the pass was complete.
    private async Task<bool> DeleteAll(DeletedTable table, SweepClaim claim, CancellationToken cancel)
    {
        var pace = new SweepPace(time, SweepPace.Prompt);
        for (var from = default(ScanCursor); ;)
        {
            var page = await store.Scan(table.Bucket, from).ConfigureAwait(false);

            // A copy can bring the id back, and writes the definition before the items. Checking after the read
            // therefore protects every item that it writes.
            if (!page.Items.IsEmpty && !await IsStillDeleted(table).ConfigureAwait(false)) return false;
            await SweepStore.ForEach(page.Items, Delete, cancel).ConfigureAwait(false);
            if (page.Next is not { } next) return true;
            if (await pace.EndPage(cancel).ConfigureAwait(false) && !await claim.Renew().ConfigureAwait(false))
                return false;
            from = next;
        }
    }

    private Task Delete(KeyedValue item) => store.CompareAndSet(item.Key, item.Found.Context, null);

    private async Task<bool> IsStillDeleted(DeletedTable table) =>
        (await catalog.ListDeleted().ConfigureAwait(false)).Any(deleted => deleted.Id == table.Id);
}
