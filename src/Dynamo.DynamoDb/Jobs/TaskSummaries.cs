using System.Collections.Immutable;
using System.Text;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>The progress and failures of the sweep's tasks. Both are stored, so every node reports the same.</summary>
internal static class TaskSummaries
{
    private const string Failures = "failures";

    // Nodes take turns at a task, so none can tell that it has recovered. A failure expires unless another follows.
    private static readonly TimeSpan FailureLifetime = TimeSpan.FromMinutes(2), RecordEvery = TimeSpan.FromSeconds(30);

    /// <summary>Returns the tasks that are running or failing. It reports its own failure as their error.</summary>
    public static async Task<ImmutableArray<TaskSummary>> Read(TableStore store, IEnumerable<TableDefinition> tables)
    {
        if (store.Node.BucketTypes.GetValueOrDefault(TableType.Name) is not { IsActive: true }) return [];
        var tasks = new Dictionary<(string Kind, string Id), TaskSummary>();
        foreach (var table in tables.Where(static table => table is { IsDeleting: false, Transfer: null }))
        {
            var kind = table.Filling is not null ? TaskKinds.OfCopy(table)
                : table.Indexes.Any(static index => index.IsBackfilling || index.Kind == IndexKinds.Converting)
                    ? TaskKinds.Backfill
                : null;
            if (kind is not null) tasks[(kind, table.Id)] = new TaskSummary(kind, table.Name);
        }

        try
        {
            foreach (var (key, found) in await store.List(StoredTask.Tasks))
            {
                var (id, state) = (Encoding.UTF8.GetString(key.SortKey), TaskState.Of(found));
                if (state is { Scan: null, Reported: null, Copy: null or { Stage: CopyStage.Done } }) continue;
                tasks[(state.Kind, id)] = await Summarize(new StoredTask(store, id), state);
            }

            foreach (var (_, found) in await store.List(Failures))
            {
                var failure = StoredJson.Decode<TaskFailure>(found);
                var known = tasks.GetValueOrDefault((failure.Kind, failure.Id));
                if (known is null && !failure.IsLasting) continue;
                tasks[(failure.Kind, failure.Id)] = (known ?? new TaskSummary(failure.Kind, failure.Table)) with
                {
                    LastError = failure.Error,
                    FailingSince = failure.IsLasting ? failure.Since : null,
                };
            }

            return [.. tasks.Values];
        }
        catch (ApiException error)
        {
            return [.. tasks.Values.Select(task => task with { LastError = $"No progress is known. {error.Message}" })];
        }
    }

    /// <summary>Stores a task's failure, unless one has just been stored.</summary>
    public static async Task Record(TableStore store, JobStep step, Exception error)
    {
        var message = $"{store.Node.Self}: {error.Message}";
        var failure = new TaskFailure(step.Kind!, step.Id, step.Subject, message, store.Time.GetUtcNow())
        {
            IsLasting = error is TaskAbandonedException,
        };
        var key = TableStore.KeyOf(Failures, $"{failure.Kind} {failure.Id}");
        var found = await store.Read(key);
        if (found is not null && StoredJson.Decode<TaskFailure>(found) is var earlier)
        {
            if ((failure.At - earlier.At).Duration() < RecordEvery && !failure.IsLasting) return;
            failure = failure with { Since = earlier.Since, IsLasting = true };
        }

        await store.CompareAndSet(key, found?.Context ?? default, StoredJson.Encode(failure), FailureLifetime);
    }

    private static async Task<TaskSummary> Summarize(StoredTask task, TaskState state)
    {
        var summary = new TaskSummary(state.Kind, state.Table);
        if (state.Reported is { } own) return summary with { Items = own.Items, Progress = own.Fraction };
        if (state.Scan is not { } scan) return summary with { Items = TaskTotals.Sum(state.Copy!.Scanned).Items };
        var parts = await task.ReadParts(scan);
        var done = Array.FindAll(parts, static part => part.After is null);
        var (items, before) = (ItemsOf(parts), TaskTotals.Sum(scan.Totals).Items);

        // The smallest partitions end first, so they predict too little until half are done.
        var predicted = (double)ItemsOf(done) * parts.Length / Math.Max(1, done.Length);
        var expected = 2 * done.Length >= parts.Length ? predicted : Math.Max(predicted, scan.ExpectedItems - before);
        var fraction = expected > items ? items / expected : (double)done.Length / parts.Length;
        var now = task.Time.GetUtcNow();
        var seconds = (now - scan.StartedAt).TotalSeconds;
        return summary with
        {
            Items = before + items,
            Progress = fraction + ((1 - fraction) * scan.First / task.Store.Node.Ring.PartitionCount),
            ItemsPerSecond = seconds > 0 ? items / seconds : null,
            EstimatedEnd = seconds > 0 && fraction > 0
                ? now.AddSeconds(Math.Min(seconds * (1 - fraction) / fraction, int.MaxValue))
                : null,
        };

        static long ItemsOf(TaskPart[] parts) => TaskTotals.Sum(parts.Select(static part => part.Totals)).Items;
    }
}

/// <summary>The latest failure of a task.</summary>
/// <param name="Kind">The kind of task.</param>
/// <param name="Id">The table's id.</param>
/// <param name="Table">The table's name.</param>
/// <param name="Error">The node and its error message.</param>
/// <param name="At">The time of the failure.</param>
internal sealed record TaskFailure(string Kind, string Id, string Table, string Error, DateTimeOffset At)
{
    /// <summary>The time of the first in this series of failures.</summary>
    public DateTimeOffset Since { get; init; } = At;

    /// <summary>Whether the task has kept failing, or has been abandoned.</summary>
    public bool IsLasting { get; init; }
}

/// <summary>The names of the sweep's tasks in the status and the metrics.</summary>
internal static class TaskKinds
{
    public const string Backfill = "backfill", Check = "check", Purge = "purge", Expiry = "expiry", History = "history";

    public static string OfCopy(TableDefinition target) => target.Archived is null ? "restore" : "backup";
}
