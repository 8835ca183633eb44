using System.Collections.Immutable;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>The status of triggers, from their cursors and logs. It is correct even if no node delivers.</summary>
internal static class TriggerStatus
{
    private const long MinFreeDiskBytes = 1L << 30;

    // A record's time and a checkpoint's come from different clocks.
    private static readonly TimeSpan Margin = TimeSpan.FromMinutes(5);

    /// <summary>Returns the status of the tables' triggers. One that cannot be read is unknown.</summary>
    public static async Task<ImmutableArray<TriggerSummary>> Read(TableStore store, IEnumerable<TableDefinition> tables)
    {
        var all = tables.SelectMany(static table => table.Triggers, static (table, trigger) => (table, trigger))
            .Where(static it => it.table.Archived is null || it.trigger.Mode != TriggerMode.Ended)
            .DistinctBy(static it => it.trigger.Id).ToList();
        var summaries = new TriggerSummary[all.Count];
        var (time, startedAt) = (store.Time, store.Time.GetTimestamp());
        await TableStore.ForEach(Enumerable.Range(0, all.Count), async i =>
        {
            try
            {
                if (time.GetElapsedTime(startedAt) >= TableStore.Timeout)
                    throw ApiException.Unavailable("The cluster is responding too slowly.");
                summaries[i] = await Read(store, all[i].table, all[i].trigger);
            }
            catch (ApiException error)
            {
                summaries[i] = Describe(all[i].table, all[i].trigger, TriggerSummary.Unknown, error.Message);
            }
        }, CancellationToken.None);
        return [.. summaries];
    }

    /// <summary>Returns the reason why a trigger may have missed records, or null.</summary>
    /// <remarks>The extent must have been read before the cursors.</remarks>
    public static string? FindGap(
        TableDefinition table, TriggerDefinition trigger, LogExtent extent, TriggerCursor[] cursors)
    {
        if (trigger.Mode == TriggerMode.Ended)
            return table.History!.EnabledStream() is null ? null : "Its stream has ended, and the table has a new one.";
        if (extent.Generation != trigger.Generation) return "The cluster was restored, or has lost data.";
        return trigger.StreamIn(table) is not { } stream || cursors.Any(cursor =>
            cursor.At.Page < extent.Starts[cursor.At.Shard].Page && cursor.IsBehind(new(table, stream), extent))
            ? "Records have expired before they were delivered."
            : null;
    }

    /// <summary>Returns the reason why a trigger needs <c>resume --accept-gap</c>, or null.</summary>
    public static string? WhyStopped(
        INodePort node, TableDefinition table, TriggerDefinition trigger, LogExtent extent, TriggerCursor[] cursors) =>
        FindGap(table, trigger, extent, cursors)
        ?? (new TriggerOrigin(node).IsCopy(trigger) ? DiskCopy.Reason : null);

    /// <summary>Returns the time for which a table's log must be kept for its triggers.</summary>
    public static async Task<TimeSpan> RetentionOf(DynamoDbService service, TableDefinition table)
    {
        // A full disk would stop the writes of all tables, whereas a gap stops one trigger.
        if (table.Triggers is [] || service.FreeDiskBytes() < MinFreeDiskBytes) return TimeSpan.Zero;
        var longest = TriggerDefinition.MaxRetention.TotalSeconds;
        var lag = (await Read(service.Store, [table])).Select(it => it.LagSeconds ?? longest).DefaultIfEmpty().Max();
        return TimeSpan.FromSeconds(Math.Min(lag + Margin.TotalSeconds, longest));
    }

    private static async Task<TriggerSummary> Read(TableStore store, TableDefinition table, TriggerDefinition trigger)
    {
        var log = new TableLog(store, table);
        var extent = await log.ReadExtent();
        var cursors = await TriggerCursor.ReadAll(store, trigger);
        if (WhyStopped(store.Node, table, trigger, extent, cursors) is { } gap)
            return Describe(table, trigger, TriggerSummary.Stopped, gap);
        if (trigger.Mode == TriggerMode.Ended)
            return Describe(table, trigger, TriggerSummary.Ended, "Its stream was disabled.") with { LagSeconds = 0 };

        var (stream, lag) = (new TableStream(table, trigger.StreamIn(table)!), 0.0);
        foreach (var at in cursors.Where(cursor => cursor.IsBehind(stream, extent)).Select(static cursor => cursor.At))
        {
            if ((await log.Read(at.Shard, at.Page, maxPages: 1)).Pages is not [{ Entries: var entries }])
                throw ApiException.Unavailable("A page of the stream is missing.");
            var oldest = entries.Skip(Math.Min(at.Index, entries.Length - 1)).Min(static entry => entry.Change.Time);
            var milliseconds = store.Time.GetUtcNow().ToUnixTimeMilliseconds() - (oldest / 1000);
            lag = Math.Max(lag, Math.Max(1, milliseconds) / 1000.0);
        }

        var failures = cursors.Select(static cursor => cursor.Failure).OfType<TriggerFailure>().ToList();
        var state = trigger.Mode == TriggerMode.Paused ? TriggerSummary.Paused
            : failures is [] ? TriggerSummary.Active : TriggerSummary.Failing;
        return Describe(table, trigger, state, failures.MinBy(static failure => failure.Attempts)?.Error) with
        {
            LagSeconds = lag,
            BlockedAt = [.. failures.Where(static it => it.Attempts > 0).Select(static it => it.SequenceNumber)],
            DeadLetters = cursors.Sum(static cursor => cursor.DeadLetters),
            LastDeadLetterSeconds = (store.Time.GetUtcNow() - cursors.Max(static c => c.LastDeadLetterAt))?.TotalSeconds,
        };
    }

    private static TriggerSummary Describe(TableDefinition table, TriggerDefinition of, string state, string? error) =>
        new(table.Name, of.Name, of.Options, state) { TableDeleted = table.Archived is not null, Error = error };
}
