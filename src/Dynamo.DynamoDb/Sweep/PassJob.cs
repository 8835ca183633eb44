namespace Dynamo.DynamoDb;

/// <summary>Starts a <see cref="TablePass"/> over the items or index entries that need one.</summary>
/// <param name="service">The node's services.</param>
/// <param name="isAwaited">Whether to start the passes that an index waits for, or the routine ones.</param>
internal sealed class PassJob(DynamoDbService service, bool isAwaited)
    : Job(isAwaited ? "Indexing the table" : "Checking the table", slots: isAwaited ? 4 : 2)
{
    private static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(10), BackfillPoll = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxIdleDelay = TimeSpan.FromDays(7), IdleAfter = 4 * SweepState.MaxBackoff;

    public bool IsRoutine => !isAwaited;

    /// <summary>Whether it starts the awaited passes of large tables, which must not hold up small ones.</summary>
    public bool IsForLargeTables { get; init; }

    private DateTimeOffset Now => service.Time.GetUtcNow();

    public override async ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll)
    {
        foreach (var write in service.Store.WrittenAt)
            if (service.Time.GetElapsedTime(write.Value) > IdleAfter) service.Store.WrittenAt.TryRemove(write);
        if (poll.Tables.Count == 0) return [];
        var (generation, conversion) = (await poll.Generation(), new IndexConversion(service));
        var states = await poll.States();
        if (poll.Tables.Exists(static table => table.Indexes.Any(static index => index.IsBackfilling)))
            poll.Next = BackfillPoll;

        // A pass that another node has begun is joined, and finished if that node fails.
        var hasWaiting = !isAwaited && states.Values.Any(state => IsRare(state) && state.IsDue(Now));
        var tasks = hasWaiting ? await service.Store.List(StoredTask.Tasks) : [];
        var begun = tasks.Select(static task => System.Text.Encoding.UTF8.GetString(task.Key.SortKey)).ToHashSet();

        // A new build would make the pass over the items begin again.
        return
            from table in poll.Serving
            from index in table.Indexes.Where(static index => index.Build?.State == BuildState.Ready).Prepend(null)
            where index is not null || !conversion.IsPending(table, generation)
            let id = index?.Build!.BucketId ?? table.Id
            let state = states.GetValueOrDefault(id, SweepState.Initial)
            where IsDue(table, id, state, poll) && (isAwaited || begun.Contains(id) || !MayWait(table, state))
            where !isAwaited || IsLarge(state) == IsForLargeTables
            let pass = new TablePass(service.Store, service.Catalog) { Tables = poll.Tables.Count, EntriesOf = index }
            select JobStep.Of(
                isAwaited ? TaskKinds.Backfill : TaskKinds.Check, id, table.Name, () => pass.Run(table, poll.Cancel));
    }

    private bool IsDue(TableDefinition table, string id, SweepState state, JobPoll poll)
    {
        if (id == table.Id && state.NeedsBackfill(table)) return isAwaited;
        var isConverting = id == table.Id && table.Builds.Any(static build => build.State == BuildState.Filling);
        if (isConverting != isAwaited) return false;

        // One node has the first turn at a small table's routine pass, or all would compete for each claim.
        var hasTurn = IsLarge(state) || new WorkOwners(TableStore.ClaimKey(TablePass.Name, id)).IsLedBy(service.Node);
        return state.IsDue(Now - (hasTurn ? TimeSpan.Zero : OverdueAfter * poll.Factor));
    }

    private bool IsLarge(SweepState state) => state.Statistics.ItemCount > service.Store.Limits.SmallTableItems;

    private bool IsRare(SweepState state) => IsLarge(state) && state.Interval >= SweepState.MaxBackoff;

    // The nodes that have written to the table begin its pass. The limit covers those that have restarted.
    private bool MayWait(TableDefinition table, SweepState state) =>
        IsRare(state) && !service.Store.WrittenAt.ContainsKey(table.Id) && !state.Statistics.HasDeletedIndexOf(table)
        && (Now - state.DueAt).Duration() < MaxIdleDelay;
}
