namespace Dynamo.DynamoDb;

/// <summary>One pass over a table, which corrects the index terms of its items and counts them.</summary>
/// <remarks>
/// The first complete pass after an index was created is its backfill, which reads with a <see cref="ConclusiveScan"/>.
/// Later passes remove the terms of deleted indexes. Until the upgrade to <see cref="Eras.Level"/> is finalized, they
/// also correct the delayed writes that <see cref="Reindexing.AfterWrite"/> has not.
/// </remarks>
internal sealed class TablePass(TableStore store, Catalog catalog)
{
    /// <summary>The task's name in its claim.</summary>
    public const string Name = "pass";

    private const int PassesPerBusyInterval = 10, BackfillWorkers = 3, IdleRatio = 200;

    // The pass after a backfill waits at least until all writes that were in flight have timed out.
    private static readonly TimeSpan FirstInterval = TimeSpan.FromSeconds(15), BusyInterval = TimeSpan.FromMinutes(1);

    /// <summary>The number of tables in the cluster. With many, routine passes are rarer in proportion.</summary>
    public int Tables { get; init; } = 1;

    /// <summary>The partitioned index whose entries the pass checks instead of the items, or null.</summary>
    public IndexDefinition? EntriesOf { get; init; }

    /// <summary>Runs, continues or joins a pass if one is due.</summary>
    public async Task Run(TableDefinition listed, CancellationToken cancel)
    {
        var task = new StoredTask(store, IdOf(listed));
        for (var continues = true; continues;)
        {
            continues = false;
            if (await ReadDue(listed, task) is not { } due) return;
            TaskTotals? totals = null;
            if (due.Scan is { } scan && (totals = await Join(due, task, scan, cancel)) is null)
                return;
            await JobClaim.Run(store, TableStore.ClaimKey(Name, IdOf(listed)), async claim =>
            {
                if (await ReadDue(listed, task) is not { } pass) return;
                if (pass.Scan?.Id != due.Scan?.Id) continues = true;
                else if (totals is not null) await Finish(pass, task, totals, cancel);
                else continues = await RunAlone(pass, task, claim, cancel);
            });
        }
    }

    private async Task<Pass?> ReadDue(TableDefinition listed, StoredTask task)
    {
        if (await Reread(listed) is not { } table) return null;
        var state = await store.ReadState(IdOf(table));
        var isBackfill = EntriesOf is null && state.NeedsBackfill(table);
        if (!isBackfill && !state.IsDue(store.Time.GetUtcNow())) return null;
        return new Pass(table, state, await task.Read())
        {
            IsBackfill = isBackfill,
            Reader = isBackfill && ConclusiveScan.IsNeeded(table, store.Node.View())
                ? ConclusiveScan.For(store, table)
                : null,
            IsAwaited = isBackfill || (EntriesOf is null && table.Builds.Any(IsFilling)),
        };
    }

    private static bool IsFilling(IndexBuild build) => build.State == BuildState.Filling;

    // Unless the backfill is conclusive, only a second pass finds the writes that took effect behind it.
    private static TableDefinition Advance(TableDefinition current, Pass pass) => current with
    {
        Indexes = [.. current.Indexes.Select(index => index with
        {
            Build = index.Build is { } build && IsFilling(build) && pass.Table.Builds.Contains(build)
                && (pass.IsConclusive || build.Id <= pass.State.LastIndexId)
                    ? build with { State = BuildState.Ready }
                    : index.Build,
        })],
    };

    private string IdOf(TableDefinition table) => EntriesOf?.Build!.BucketId ?? table.Id;

    private Task<TaskTotals?> Join(Pass pass, StoredTask task, SplitScan scan, CancellationToken cancel)
    {
        var table = pass.Table;
        var (workers, ratio) = pass.IsAwaited ? (BackfillWorkers, JobPace.Shared) : (1, JobPace.Routine);
        return new PartWorkers(task, scan, Page, IsWanted)
        {
            Workers = workers,
            PauseRatio = ratio,
            IsBackfill = pass.IsAwaited,
        }.Run(cancel);

        Task<ScanCursor?> Page(PartPage part) =>
            SweepPage(table, pass.Reader, part.From, part.Totals, part.Last, cancel);

        async Task<bool> IsWanted()
        {
            if (await Continued(table) is not { } current) return false;
            table = current;
            return true;
        }
    }

    // Returns whether the table is large, so that the rest of the pass has been split.
    private async Task<bool> RunAlone(Pass pass, StoredTask task, JobClaim claim, CancellationToken cancel)
    {
        var (table, state, stored) = pass;
        if (state.Progress is not { } progress || progress.LastIndexId != table.LastIndexId)
        {
            // Until every cache has the definition, nodes can still write items without the new terms.
            if (pass.IsBackfill) await catalog.Settle(table.Name).WaitAsync(cancel);
            progress = new PassProgress(table.LastIndexId, default, new TableStatistics());
        }

        var totals = new TaskTotals { Statistics = progress.Counted, Items = progress.Counted.ItemCount };
        var ratio = pass.IsAwaited ? JobPace.Prompt : JobPace.Routine;
        var pace = new JobPace(store, ratio, isBackfill: pass.IsAwaited);
        while (await SweepPage(table, pass.Reader, progress.Next, totals, last: null, cancel) is { } next)
        {
            if (store.IsLarge(totals.Items, next))
            {
                var kind = pass.IsAwaited ? TaskKinds.Backfill : TaskKinds.Check;
                var split = new TaskState(kind, table.Name, pass.Subject) { Context = stored?.Context ?? default };
                await task.Split(split, next, totals, state.Statistics.ItemCount);
                return true;
            }

            progress = progress with { Next = next };
            if (!await pace.EndPage(cancel)) continue;
            if (await Continued(table) is not { } current) return false;
            table = current;

            // The compare-and-set keeps two nodes from continuing the same checkpoint, and so from counting twice.
            var saved = await store.WriteState(IdOf(table), state with { Progress = progress });
            if (saved is null || !claim.IsHeld) return false;
            state = saved;
        }

        totals.Worked = pace.Worked;
        await Finish(pass with { State = state }, task, totals, cancel);
        return false;
    }

    private async Task Finish(Pass pass, StoredTask task, TaskTotals totals, CancellationToken cancel)
    {
        var (table, state, stored) = pass;
        var isChanged = !totals.Statistics.HasSameTotalsAs(state.Statistics);
        var interval = !pass.IsBackfill ? NextInterval(state.Interval, isChanged, totals.Worked)
            : pass.IsConclusive ? TimeSpan.FromTicks(Math.Max(FirstInterval.Ticks, IdleRatio * totals.Worked.Ticks))
            : FirstInterval;
        var next = new SweepState(table.LastIndexId, store.Time.GetUtcNow() + interval, interval, totals.Statistics);

        // Every page was read with a definition that had these indexes. They are activated first, because the new state
        // discards the scan's progress.
        foreach (var index in table.Indexes.Where(index => index.IsBackfilling && pass.IsBackfill))
            await catalog.ActivateIndex(table, index.Id);
        if (pass.IsAwaited && table.HasBuilds)
            await catalog.TryChange(table, current => Advance(current, pass));
        await store.WriteState(IdOf(table), next with { Context = state.Context });
        await task.End(stored, cancel);
    }

    // Passes become rarer while a table does not change, and work for about 0.5% of the time at most.
    private TimeSpan NextInterval(TimeSpan previous, bool isChanged, TimeSpan worked)
    {
        var backoff = Math.Min(isChanged ? 0 : 4 * previous.Ticks, SweepState.MaxBackoff.Ticks);
        var shortest = BusyInterval * Math.Max(1, Tables / PassesPerBusyInterval);
        var budget = Math.Max(IdleRatio * worked.Ticks, shortest.Ticks);

        // Without eras, a member that has been down since a backfill may have a write that lacks the new terms.
        var awaitsMember = previous <= SweepState.MaxBackoff
            && store.Node.View() is { FormatLevel: < Eras.Level } view && !view.Everybody.All(view.IsReachable);
        return TimeSpan.FromTicks(
            Math.Max(backoff, awaitsMember ? Math.Min(budget, SweepState.MaxBackoff.Ticks) : budget));
    }

    private async Task<ScanCursor?> SweepPage(
        TableDefinition table, ConclusiveScan? reader, ScanCursor from, TaskTotals totals, PartitionId? last,
        CancellationToken cancel)
    {
        var bucket = TableType.BucketOf(IdOf(table));
        var page = await (reader?.Read(bucket, from, last) ?? store.Scan(bucket, from, through: last));
        totals.Items += page.Items.Length;
        if (EntriesOf is { } index)
        {
            foreach (var row in page.Items) totals.Statistics.AddEntry(row.Found.Siblings[0].Value!);
            await store.Change(page.Items, row => StaleEntries.Collect(
                store, table, IndexEntry.Decode(index, row.Found.Siblings[0].Value!),
                fences: StaleEntries.IsOld(row.Found, store.Limits, store.Time)), cancel);
            return page.Next;
        }

        List<KeyedValue> intact = [];
        foreach (var row in page.Items)
        {
            if (store.CorruptItems.Decode(table, row) is not { } item) continue;
            totals.Statistics.Add(table, item);
            intact.Add(row);
        }

        await Reindexing.CorrectAll(store, table, intact, cancel);
        return page.Next;
    }

    // Returns the current definition, or null if it has a new index, which needs a pass from the start.
    private async Task<TableDefinition?> Continued(TableDefinition table) =>
        await Reread(table) is { } current && current.LastIndexId == table.LastIndexId
            ? current
            : null;

    private async Task<TableDefinition?> Reread(TableDefinition table) =>
        await catalog.Read(table.Name) is { IsDeleting: false } current && current.Id == table.Id
        && current.BucketIds.Contains(IdOf(table))
            ? current
            : null;

    private sealed record Pass(TableDefinition Table, SweepState State, TaskState? Stored)
    {
        public bool IsBackfill { get; init; }

        /// <summary>The scan of a backfill that must end the writes in flight, or null.</summary>
        public ConclusiveScan? Reader { get; init; }

        /// <summary>Whether it is a backfill behind which no write without its terms can take effect.</summary>
        public bool IsConclusive => IsBackfill && Table.ConclusiveAfter is not null;

        /// <summary>Whether an index or a conversion is waiting for the pass.</summary>
        public bool IsAwaited { get; init; }

        public string Subject => $"{Name} {Table.LastIndexId} {State.StoredDueAt}";

        public SplitScan? Scan => Stored?.Subject == Subject ? Stored.Scan : null;
    }
}
