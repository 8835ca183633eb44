namespace Dynamo.DynamoDb;

/// <summary>Gives each global index the kind that it should have, and resets it after a loss. Any node may.</summary>
/// <remarks>
/// A build's bucket is listed for purging before it is used. It is therefore purged however the build leaves the
/// definition, and not before.
/// </remarks>
internal sealed class IndexConversion(DynamoDbService service) : Job("Indexing the table", slots: 4)
{
    private const int IdGap = 1024;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10), WaitStep = TimeSpan.FromMilliseconds(250);

    private Catalog Catalog => service.Catalog;

    /// <summary>Returns whether a table needs a step. The generation is null if it is not known.</summary>
    public bool IsDue(TableDefinition table, long? generation) => MayLackLateWrites(table) || table.Indexes.Any(index =>
        index.InitialKind is not null || LacksNumbers(index) || WantsBuild(table, index) != index.Build is not null
        || (index.Build is { } build
            && (build.State == BuildState.Draining || build.Generation != (generation ?? build.Generation))));

    /// <summary>Works like <see cref="IsDue"/>, but includes a table that a loss may have damaged.</summary>
    public bool IsPending(TableDefinition table, long? generation) => IsDue(table, generation)
        || (generation is not null && (!Catalog.Losses.IsIntact(table) || Catalog.Losses.MissingIn(table) is not null));

    public override async ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll)
    {
        var generation = poll.Tables.Count == 0 ? null : await poll.Generation().ConfigureAwait(false);
        return poll.Serving.Where(table => IsPending(table, generation))
            .Select(table => JobStep.Of(TaskKinds.Backfill, table.Id, table.Name, () => Run(table)));
    }

    /// <summary>Stores a new table, whose builds are complete because it has no items, and returns it.</summary>
    public async Task<TableDefinition> Create(TableDefinition table)
    {
        var created = IsDue(table, null) ? await Plan(table, BuildState.Ready).ConfigureAwait(false) : table;
        await Catalog.Create(created).ConfigureAwait(false);
        return created;
    }

    /// <summary>Returns a table whose new indexes need no step unless they are to be partitioned.</summary>
    public TableDefinition WithoutUnneededSteps(TableDefinition table) => table with
    {
        Indexes =
            [.. table.Indexes.Select(index => WantsBuild(table, index) ? index : index with { InitialKind = null })],
    };

    /// <summary>Takes the steps that need no pass over the table.</summary>
    public async Task Run(TableDefinition listed, bool isAfterLoss = false)
    {
        while (await Catalog.Reread(listed).ConfigureAwait(false) is { IsServing: true } table)
        {
            if (table.Builds.Any(static build => build.State == BuildState.Draining))
                await Catalog.Settle(table.Name).ConfigureAwait(false);

            // Both are one write, or a backfill could activate an index that still has its damaged build.
            var next = await ResetIfDamaged(table, isAfterLoss).ConfigureAwait(false);
            next = await Plan(next, BuildState.Filling).ConfigureAwait(false);
            next = await AddNumbers(next).ConfigureAwait(false);
            next = await BackfillConclusively(next).ConfigureAwait(false);
            var before = TableCodec.Encode(table);
            if (TableCodec.Encode(next).Equals(before)) return;
            await Catalog.TryChange(table, current => TableCodec.Encode(current).Equals(before) ? next : current)
                .ConfigureAwait(false);
            service.Jobs.Wake();
        }
    }

    /// <summary>Resets the indexes that an accepted loss may have damaged, and waits for short backfills.</summary>
    public async Task AfterLoss()
    {
        var tables = await Catalog.List().ConfigureAwait(false);
        if (tables.Count == 0) return;
        await TableStore.ForEach(tables, table => Run(table, isAfterLoss: true), default).ConfigureAwait(false);
        await Catalog.Settle().ConfigureAwait(false);
        var startedAt = service.Time.GetTimestamp();
        while (service.Time.GetElapsedTime(startedAt) < MaxWait && (await Catalog.List().ConfigureAwait(false))
            .Any(static table => table.Indexes.Any(static index => index.IsBackfilling)))
            await Task.Delay(WaitStep, service.Time).ConfigureAwait(false);
    }

    // A new LastIndexId makes the sweep begin a backfill, which also restores the TTL terms and counts the items.
    // A definition that was rolled back has forgotten the ids of unfinished passes, which must not be continued.
    private async Task<TableDefinition> ResetIfDamaged(TableDefinition table, bool isAfterLoss)
    {
        var loss = await Catalog.Losses.FindLoss(table, TableStore.Timeout, isAfterLoss).ConfigureAwait(false);
        if ((loss ?? Catalog.Losses.MissingIn(table)) is not { } generation) return table;
        table = await SkipUsedIds(table).ConfigureAwait(false);
        return table with
        {
            IndexedIn = generation,
            LastIndexId = table.LastIndexId + IdGap + (int)((ulong)generation % IdGap),
            SchemaVersion = table.SchemaVersion + 1,
            Indexes = loss is null
                ? table.Indexes
                : [.. table.Indexes.Select(static old => old.IsLocal ? old : old with { IsBackfilling = true })],
        };
    }

    private static bool LacksNumbers(IndexDefinition index) => index is { FiltersNumbers: true, HasNumberTerms: false };

    // The new id starts a pass that rewrites the terms. Searches understand both kinds, so the index keeps serving.
    private async Task<TableDefinition> AddNumbers(TableDefinition table)
    {
        if (!table.Indexes.Any(LacksNumbers)) return table;
        table = VectorDefinition.WithNumberTerms(await SkipUsedIds(table).ConfigureAwait(false));
        return table with { LastIndexId = table.LastIndexId + 1, SchemaVersion = table.SchemaVersion + 1 };
    }

    // A table whose schema has never changed has had no backfill.
    private bool MayLackLateWrites(TableDefinition table) =>
        table is { ConclusiveAfter: null, SchemaVersion: > 1 } && service.Node.View()?.FormatLevel >= Eras.Level
        && (table.TimeToLive is not null || table.Indexes.Any(static index => !index.IsLocal));

    // The new id starts a backfill, during which the indexes keep serving.
    private async Task<TableDefinition> BackfillConclusively(TableDefinition table)
    {
        if (!MayLackLateWrites(table)) return table;
        table = await SkipUsedIds(table).ConfigureAwait(false);
        return table with
        {
            ConclusiveAfter = table.LastIndexId,
            LastIndexId = table.LastIndexId + 1,
            SchemaVersion = table.SchemaVersion + 1,
        };
    }

    // Without a tag, an existing index keeps its kind.
    private bool WantsBuild(TableDefinition table, IndexDefinition index) =>
        index.IsGlobal && (IndexKinds.Tagged(table, index) ?? index.InitialKind) switch
        {
            null => index.Build is { State: not BuildState.Draining },
            IndexKinds.Automatic => service.Node.Ring.Nodes.Length >= service.PartitionIndexesFrom,
            var kind => kind == IndexKinds.Partitioned,
        };

    // After a loss, the sweep may have finished passes for ids that the definition has forgotten.
    private async Task<TableDefinition> SkipUsedIds(TableDefinition table)
    {
        var state = await service.Store.ReadState(table.Id).ConfigureAwait(false);
        return table with { LastIndexId = Math.Max(table.LastIndexId, state.LastIndexId) };
    }

    private async Task<TableDefinition> Plan(TableDefinition table, BuildState initial)
    {
        long? generation = null;
        var next = table;
        foreach (var index in table.Indexes)
        {
            var (build, isWanted) = (index.Build, WantsBuild(table, index));
            if (isWanted || build is not null)
                generation ??= await Catalog.Losses.Read(TableStore.Timeout).ConfigureAwait(false);
            if (build?.State == BuildState.Draining || build?.Generation != generation) build = null;
            if (build is null && isWanted)
            {
                if (initial == BuildState.Filling) next = await SkipUsedIds(next).ConfigureAwait(false);
                build = IndexBuild.Next(next, generation!.Value, initial);
                next = next with { LastIndexId = build.Id, SchemaVersion = table.SchemaVersion + 1 };
                await Catalog.ListForPurging(build.BucketId).ConfigureAwait(false);
            }
            else if (build is not null && !isWanted)
            {
                build = build with { State = BuildState.Draining };
            }

            next = next.WithChanged(index with { Build = build, InitialKind = null });
        }

        return next;
    }
}
