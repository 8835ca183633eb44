namespace Dynamo.DynamoDb;

/// <summary>The changes of a table's history that need both its definition and its log. It is thread-safe.</summary>
/// <param name="store">The store.</param>
/// <param name="catalog">The catalog.</param>
/// <param name="time">The clock.</param>
/// <param name="requestTimeout">The time that a write of an item may take.</param>
internal sealed class Histories(TableStore store, Catalog catalog, TimeProvider time, TimeSpan requestTimeout)
{
    private const int MaxParallelReads = 32;

    /// <summary>Returns whether a new log has one shard, which tests written for other emulators expect.</summary>
    public Func<bool> HasOneShard { get; init; } = static () => false;

    /// <summary>Returns the disk space of each table name's logs and backups, before replication.</summary>
    public static async Task<IReadOnlyList<HistorySize>> ReadSizes(Catalog catalog, IEnumerable<TableDefinition> tables)
    {
        var store = catalog.Store;
        var all = tables.Where(static table => table.History is not null)
            .Concat(await catalog.ListArchive().ConfigureAwait(false));
        List<HistorySize> sizes = [];
        foreach (var chunk in all.Chunk(MaxParallelReads))
            sizes.AddRange(await Task.WhenAll(chunk.Select(async table => new HistorySize(
                table.Name,
                table.History is null ? 0 : (await new TableLog(store, table).ReadExtent().ConfigureAwait(false)).Bytes,
                table.KeepsItems ? table.Archived?.SizeBytes ?? 0 : 0))).ConfigureAwait(false));
        return [.. sizes.GroupBy(static size => size.Table, static (name, parts) => new HistorySize(
            name, parts.Sum(static part => part.LogBytes), parts.Sum(static part => part.BackupBytes)))];
    }

    public TableLog LogOf(TableDefinition table) => new(store, table);

    /// <summary>Returns the current <see cref="LogExtent.Generation"/>, which is the same for all logs.</summary>
    public async Task<long> ReadGeneration(TableDefinition table) =>
        (await new TableLog(store, table, new LogId(0, Shards: 1)).ReadExtent().ConfigureAwait(false)).Generation;

    /// <summary>
    /// Returns a table that has not been created yet with a history, which is complete from the start.
    /// </summary>
    public async Task<TableDefinition> Begin(TableDefinition table, string? viewType)
    {
        var log = NewLog();
        var generation = await ReadGeneration(table).ConfigureAwait(false);
        var history = new TableHistory(log, generation) { CompleteAt = DateTimeOffset.UnixEpoch };

        // A restore or an import fills its table without capture.
        if (table.Filling is null) history = history with { InitialPartitions = [] };
        if (viewType is not null) history = history.WithStream(viewType, table.CreatedAt, new long[log.Shards]);
        return table with { History = history.WithUniqueNumbers(previous: null) };
    }

    /// <summary>Changes a table's definition, which first gets a history unless it has one.</summary>
    /// <remarks>The caller must wait for the caches before it relies on capture.</remarks>
    /// <param name="table">The table, as it was just read.</param>
    /// <param name="drains">Whether the ends must follow every change that has committed.</param>
    /// <param name="change">The change, which also receives the ends of the shards.</param>
    public async Task<TableDefinition> Change(
        TableDefinition table, bool drains, Func<TableDefinition, long[], TableDefinition> change)
    {
        while (true)
        {
            var read = table;
            var log = table.History?.Log ?? NewLog();
            var isOutdated = false;
            var access = new TableLog(store, table, log);

            // If capture resumed before a disabling stream has its ends, the stream would continue after a gap.
            var endsStream = HasGap(read);
            var extent = await (drains || endsStream ? access.Drain() : access.ReadExtent()).ConfigureAwait(false);
            table = await Renew(read, extent.Generation).ConfigureAwait(false);
            if (!ReferenceEquals(table, read)) continue;
            table = await catalog.Update(read.Name, current =>
            {
                isOutdated = current.Id != read.Id || current.History?.Log != read.History?.Log
                    || HasGap(current) != endsStream
                    || current.History?.DisablingStream()?.CreatedAt != read.History?.DisablingStream()?.CreatedAt;
                var started = current with { History = current.History ?? new TableHistory(log, extent.Generation) };
                if (isOutdated) return current;
                long[] ends = [.. extent.Ends.Select(static end => end.Page)];
                var changed = change(endsStream ? End(started, ends) : started, ends);
                return changed.History is { } next
                    ? changed with { History = next.WithUniqueNumbers(current.History) }
                    : changed;
            }).ConfigureAwait(false);
            if (!isOutdated) return table;
        }
    }

    /// <summary>Disables a table's stream. If its log is stalled, the stream is left disabling.</summary>
    /// <param name="table">The table, as it was just read.</param>
    /// <param name="change">Another change to make in the same write.</param>
    public async Task<TableDefinition> DisableStream(
        TableDefinition table, Func<TableDefinition, TableDefinition> change)
    {
        table = await catalog.Update(table.Name, current => End(change(current), ends: [])).ConfigureAwait(false);
        return await TryFinishDisabling(table, requestTimeout / 2).ConfigureAwait(false);
    }

    /// <summary>Drains the log of a disabling stream and stores its ends, unless the log is still stalled.</summary>
    public async Task<TableDefinition> TryFinishDisabling(TableDefinition table, TimeSpan timeout)
    {
        if (table.History?.DisablingStream() is not { } stream) return table;
        try
        {
            var extent = await new TableLog(store, table) { Timeout = timeout }.Drain().ConfigureAwait(false);
            return await catalog.TryChange(table, current =>
                current.History?.DisablingStream()?.CreatedAt == stream.CreatedAt
                    ? End(current, extent.Ends.Select(static end => end.Page))
                    : current).ConfigureAwait(false) ?? table;
        }
        catch (ApiException)
        {
            return table;
        }
    }

    /// <summary>Returns a table's definition, with a new log if an accepted loss may have touched the table.</summary>
    public async Task<TableDefinition> Renew(TableDefinition table) => table.History is null ? table
        : await Renew(table, await ReadGeneration(table).ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>
    /// Works like <see cref="Renew(TableDefinition)"/>, but returns the definition as it is after a failure.
    /// </summary>
    /// <remarks>The generation is in another partition, whose failure must not hide the definition.</remarks>
    public async Task<TableDefinition> TryRenew(TableDefinition table) =>
        await ApiException.OrNull(Renew(table)).ConfigureAwait(false) ?? table;

    /// <inheritdoc cref="Renew(TableDefinition)"/>
    /// <param name="table">The table.</param>
    /// <param name="generation">A generation that was read after the definition.</param>
    public async Task<TableDefinition> Renew(TableDefinition table, long generation)
    {
        if (table.History is not { } old || old.Generation == generation) return table;
        var impact = await LossScope.Assess(store, table).ConfigureAwait(false);
        var renewed = await catalog.TryChange(table, current => current.History is { } history && history.Log == old.Log
            && history.Generation == old.Generation
            ? current with
            {
                History = impact == LossImpact.None ? history with { Generation = generation }
                    : impact == LossImpact.SteppedBack ? history.StepBack(generation, time.GetUtcNow())
                    : history.Restart(generation, time.GetUtcNow()).WithUniqueNumbers(history) with
                    {
                        ObsoleteLogs = history.ObsoleteLogs.Add(old.Log),
                    },
            }
            : current).ConfigureAwait(false);
        await catalog.Settle(table.Name).ConfigureAwait(false);
        return renewed ?? throw ApiException.ResourceNotFound();
    }

    /// <summary>
    /// Waits until every write that was sent without capture has ended, and stores the first checkpoint.
    /// </summary>
    /// <returns>The current definition, or null if it is gone.</returns>
    public async Task<TableDefinition?> Complete(TableDefinition table, CancellationToken cancel)
    {
        if (table.History is not { CompleteAt: null } history) return table;
        await catalog.Settle(table.Name).WaitAsync(cancel).ConfigureAwait(false);
        await Task.Delay(requestTimeout, time, cancel).ConfigureAwait(false);
        var log = LogOf(table);
        var partitions = await ApiException.OrNull(LossScope.FindPartitions(store, table)).ConfigureAwait(false);
        var checkpoint = await log.TakeCheckpoint().ConfigureAwait(false);
        var completed = await catalog.TryChange(table, current =>
            current.History is { CompleteAt: null } same && (same.Log, same.Epoch) == (history.Log, history.Epoch)
                ? current with { History = same with { CompleteAt = checkpoint.Time, InitialPartitions = partitions } }
                : current).ConfigureAwait(false);
        if (completed?.History?.Log == history.Log) await log.Store(checkpoint).ConfigureAwait(false);
        return completed;
    }

    /// <summary>Clears <see cref="TableHistory.AwaitsBackfill"/> if that backfill has ended.</summary>
    public async Task CheckBackfill(TableDefinition table)
    {
        if (table.History is not { AwaitsBackfill: true }
            || await ConclusiveScan.IsPending(store, table).ConfigureAwait(false)) return;
        await catalog.TryChange(table, current => current.LastIndexId == table.LastIndexId
            ? current with { History = current.History is { } same ? same with { AwaitsBackfill = false } : null }
            : current).ConfigureAwait(false);
    }

    private static bool HasGap(TableDefinition table) =>
        table.History?.DisablingStream() is not null && !table.IsCapturing;

    private LogId NewLog() =>
        TableHistory.NewLog(store.Node.Ring.Nodes.Length) is var log && HasOneShard() ? log with { Shards = 1 } : log;

    private TableDefinition End(TableDefinition table, IEnumerable<long> ends) =>
        table with { History = table.History?.WithoutStream(time.GetUtcNow(), ends) };
}

/// <summary>The bytes that the logs and backups of the tables with one name take on each replica.</summary>
/// <param name="Table">The name. It may be that of a deleted table.</param>
/// <param name="LogBytes">The size of the change logs.</param>
/// <param name="BackupBytes">The size of the items in backups, and in deleted tables that can be restored.</param>
internal sealed record HistorySize(string Table, long LogBytes, long BackupBytes);
