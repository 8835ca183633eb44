namespace Dynamo.DynamoDb;

/// <summary>Removes the items of a deleted table: at once, and again an hour later for delayed writes.</summary>
/// <remarks>Its progress is in the list of deleted tables, so a poll for the other tasks does not read it.</remarks>
internal sealed class TablePurge(SweepStore store, Catalog catalog, TimeProvider time)
{
    private static readonly TimeSpan SecondPassAfter = TimeSpan.FromHours(1);

    /// <summary>Returns whether a deleted table needs a pass. A time far ahead was set by a wrong clock.</summary>
    public static bool IsDue(DeletedTable table, DateTimeOffset now) =>
        table.PurgedAt is not { } purgedAt || (now - purgedAt).Duration() >= SecondPassAfter;

    /// <summary>Runs a pass if one is due and no other node has claimed it.</summary>
    public async Task Run(DeletedTable listed, CancellationToken cancel)
    {
        // Every node queues every table, so most have been purged by the time that their turn comes.
        var pace = new SweepPace(store, time, SweepPace.Prompt);
        var key = TableType.DeletedKey(listed.Id);
        if (await store.Read(key).ConfigureAwait(false) is not { } entry) return;
        var table = DeletedTable.Of(new KeyedValue(key, entry));
        if (!IsDue(table, time.GetUtcNow())) return;

        await SweepClaim.Run(store, SweepStore.ClaimKey(TablePass.Name, table.Id), async claim =>
        {
            var stateKey = SweepStore.StateKey(table.Id);
            var state = await store.Read(stateKey).ConfigureAwait(false);
            if (!await DeleteAll(table, claim, pace, cancel).ConfigureAwait(false)) return;
            if (state is not null) await store.CompareAndSet(stateKey, state.Context, null).ConfigureAwait(false);
            var next = table.PurgedAt is null ? (table with { PurgedAt = time.GetUtcNow() }).Encode() : null;
            await store.CompareAndSet(key, entry.Context, next).ConfigureAwait(false);
        }).ConfigureAwait(false);

        // All nodes work on a backlog of small tables at once, so each takes only the share of a routine pass.
        await pace.EndTask(cancel).ConfigureAwait(false);
    }

    // Returns whether the pass was complete.
    private async Task<bool> DeleteAll(DeletedTable table, SweepClaim claim, SweepPace pace, CancellationToken cancel)
    {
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
        await store.Read(TableType.DeletedKey(table.Id)).ConfigureAwait(false) is not null
        && !(await catalog.ListKeptIds().ConfigureAwait(false)).Contains(table.Id);
}
