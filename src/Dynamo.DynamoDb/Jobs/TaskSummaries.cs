using System.Collections.Immutable;
using System.Text;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>The progress and failures of the sweep's tasks. Both are stored, so every node reports the same.</summary>
internal static class TaskSummaries
{
    private const string Failures = "failures";

    // Nodes that take turns at a task cannot tell that it has recovered. A failure expires unless another follows.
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

            // Replication has several steps for a table, which usually fail together.
            var failures = (await ReadFailures(store)).OrderBy(static failure => !failure.IsLasting).DistinctBy(
                static failure => (failure.Kind, failure.Kind == TaskKinds.Replication ? failure.Table : failure.Id));
            foreach (var failure in failures)
            {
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
            var message = $"No progress is known. {error.Message}";
            return [.. tasks.Values.Select(task => task with { LastError = message }), Unknown(error.Message)];
        }
    }

    /// <summary>Returns the entry that stands for the tasks or backups that could not be read.</summary>
    public static TaskSummary Unknown(string error) => new("unknown", "") { LastError = error };

    public static async Task<List<TaskFailure>> ReadFailures(TableStore store) =>
        (await store.List(Failures)).ConvertAll(static row => StoredJson.Decode<TaskFailure>(row.Found));

    /// <summary>Removes the failure of a step that is known to have recovered.</summary>
    public static async Task Clear(TableStore store, JobStep step)
    {
        if (await store.Read(KeyOf(step)) is { } found) await store.CompareAndSet(KeyOf(step), found.Context, null);
    }

    /// <summary>Stores a task's failure, unless one has just been stored.</summary>
    public static async Task Record(TableStore store, JobStep step, Exception error, TimeSpan duration)
    {
        var message = $"{store.Node.Self}: {error.Message}";
        var failure = new TaskFailure(step.Kind, step.Id, step.Subject, message, store.Time.GetUtcNow())
        {
            IsLasting = error is TaskAbandonedException or ObjectStoreException { Fault: not ObjectFault.Unavailable },
        };
        var found = await store.Read(KeyOf(step));
        if (found is not null)
        {
            var earlier = StoredJson.Decode<TaskFailure>(found);
            if ((failure.At - earlier.At).Duration() < RecordEvery && !failure.IsLasting) return;
            failure = failure with { Since = earlier.Since, IsLasting = true };
        }

        // The next attempt may take as long to fail.
        var lifetime = FailureLifetime + TimeSpan.FromMinutes(2 * (long)duration.TotalMinutes);
        await store.CompareAndSet(KeyOf(step), found?.Context ?? default, StoredJson.Encode(failure), lifetime);
    }

    private static Key KeyOf(JobStep step) => TableStore.KeyOf(Failures, $"{step.Kind} {step.Id}");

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
    public DateTimeOffset Since { get; set; } = At;

    /// <summary>Whether the task has kept failing, or has been abandoned.</summary>
    public bool IsLasting { get; init; }

    /// <summary>Returns whether a restart of a node or of the storage can cause an error.</summary>
    public static bool IsTransient(Exception error) =>
        error is ApiException or ObjectStoreException { Fault: ObjectFault.Unavailable };
}

/// <summary>The names of the sweep's tasks in the status and the metrics.</summary>
internal static class TaskKinds
{
    public const string Backfill = "backfill", Check = "check", Purge = "purge", Expiry = "expiry", History = "history";
    public const string Replication = "replication", OffsiteChanges = "offsite-changes", OffsiteBases = "offsite-bases";
    public const string OffsiteVerification = "offsite-verification", OffsiteRestore = "offsite-restore";

    public static string OfCopy(TableDefinition target) => target.Archived is null ? "restore" : "backup";
}
