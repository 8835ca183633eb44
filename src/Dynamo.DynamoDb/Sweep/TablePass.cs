namespace Dynamo.DynamoDb;

/// <summary>One pass over a table, which corrects the index terms of its items and counts them.</summary>
/// <remarks>
/// The first complete pass after an index was created is its backfill. Later passes remove the terms of deleted
/// indexes, and correct the delayed writes that <see cref="Reindexing.AfterWrite"/> has not.
/// </remarks>
internal sealed class TablePass(SweepStore store, Catalog catalog, TimeProvider time)
{
    /// <summary>The task's name in its claim.</summary>
    public const string Name = "pass";

    // The pass after a backfill follows once all writes that were in flight have timed out.
    private static readonly TimeSpan FirstInterval = TimeSpan.FromSeconds(15), BusyInterval = TimeSpan.FromMinutes(1);

    /// <summary>Runs or continues a pass if one is due and no other node has claimed it.</summary>
    public Task Run(TableDefinition listed, CancellationToken cancel) =>
        SweepClaim.Run(store, SweepStore.ClaimKey(Name, listed.Id), async claim =>
        {
            if (await Reread(listed).ConfigureAwait(false) is not { } table) return;
            var state = await store.ReadState(table.Id).ConfigureAwait(false);
            if (state.NeedsBackfill(table) || state.IsDue(time.GetUtcNow()))
                await Run(table, state, claim, cancel).ConfigureAwait(false);
        });

    private async Task Run(TableDefinition table, SweepState state, SweepClaim claim, CancellationToken cancel)
    {
        var isBackfill = state.NeedsBackfill(table);
        if (state.Progress is not { } progress || progress.LastIndexId != table.LastIndexId)
        {
            // Until every cache has the definition, nodes can still write items without the new terms.
            if (isBackfill) await catalog.Settle(table.Name).WaitAsync(cancel).ConfigureAwait(false);
            progress = new PassProgress(table.LastIndexId, default, new TableStatistics());
        }

        var pace = new SweepPace(store, time, isBackfill ? SweepPace.Prompt : SweepPace.Routine);
        while (await SweepPage(table, progress, cancel).ConfigureAwait(false) is { } next)
        {
            progress = progress with { Next = next };
            if (!await pace.EndPage(cancel).ConfigureAwait(false)) continue;

            // A new index needs a pass from the start.
            var current = await Reread(table).ConfigureAwait(false);
            if (current is null || current.LastIndexId != table.LastIndexId) return;
            table = current;

            // The compare-and-set keeps two nodes from continuing the same checkpoint, and so from counting twice.
            var saved = await store.WriteState(table.Id, state with { Progress = progress }).ConfigureAwait(false);
            if (saved is null || !await claim.Renew().ConfigureAwait(false)) return;
            state = saved;
        }

        var isChanged = !progress.Counted.HasSameTotalsAs(state.Statistics);
        var interval = isBackfill ? FirstInterval : NextInterval(state.Interval, isChanged, pace.Worked);
        var finished = new SweepState(table.LastIndexId, time.GetUtcNow() + interval, interval, progress.Counted);
        await store.WriteState(table.Id, finished with { Context = state.Context }).ConfigureAwait(false);

        // Every page was read with a definition that had these indexes, whichever node stores the state.
        foreach (var index in table.Indexes.Where(static index => index.IsBackfilling))
            await catalog.ActivateIndex(table, index.Id).ConfigureAwait(false);
    }

    // Passes become rarer while a table does not change, and work for about 0.5% of the time at most.
    private static TimeSpan NextInterval(TimeSpan previous, bool isChanged, TimeSpan worked) =>
        TimeSpan.FromTicks(Math.Clamp(
            Math.Max(isChanged ? 0 : 4 * previous.Ticks, 200 * worked.Ticks),
            BusyInterval.Ticks, SweepState.MaxInterval.Ticks));

    private async Task<ScanCursor?> SweepPage(TableDefinition table, PassProgress progress, CancellationToken cancel)
    {
        var page = await store.Scan(table.Bucket, progress.Next).ConfigureAwait(false);
        List<KeyedValue> intact = [];
        foreach (var row in page.Items)
        {
            if (store.CorruptItems.Decode(table, row) is not { } item) continue;
            progress.Counted.Add(table, item);
            intact.Add(row);
        }

        await SweepStore.ForEach(intact, row => Reindexing.Correct(store, table, row), cancel).ConfigureAwait(false);
        return page.Next;
    }

    private async Task<TableDefinition?> Reread(TableDefinition table) =>
        await catalog.Read(table.Name).ConfigureAwait(false) is { IsDeleting: false } current && current.Id == table.Id
            ? current
            : null;
}
