using System.Collections.Concurrent;
using System.Threading.Channels;

namespace Dynamo.DynamoDb;

/// <summary>A node's background work on tables: index backfill, statistics, time to live, and purging.</summary>
/// <remarks>
/// Every node polls the catalog and the stored progress, and claims the tasks that are due. No task belongs to a
/// position on the ring, so it does not matter which nodes are up. Without the tables' type, a poll sends nothing.
/// </remarks>
internal sealed class Sweeper
{
    private static readonly TimeSpan PollEvery = TimeSpan.FromSeconds(5), PollDuringBackfill = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ExpiryCheckEvery = TimeSpan.FromSeconds(30), MaxRest = PollDuringBackfill;
    private static readonly TimeSpan WarnAfter = TimeSpan.FromMinutes(1), StopTimeout = TimeSpan.FromSeconds(1);

    // A poll reads every table's definition, so with more tables than this, polls become rarer in proportion.
    private const double TablesPerPoll = 250;

    private readonly Catalog _catalog;
    private readonly TimeProvider _time;
    private readonly Action<string> _warn;
    private readonly SweepStore _store;
    private readonly long _startedAt;
    private readonly Channel<bool> _wakes = Channel.CreateBounded<bool>(1);
    private readonly ConcurrentDictionary<(SweepTask Task, string TableId), Job> _jobs = [];

    // Each kind of task has its own slots, so that a long one does not hold up the other kinds.
    private readonly SemaphoreSlim[] _slots = [new(4), new(2), new(2), new(2)];
    private TimeSpan _nextPurgePoll;

    public Sweeper(INodePort node, Catalog catalog, TimeProvider time, Action<string> warn)
    {
        _catalog = catalog;
        _time = time;
        _warn = warn;
        _store = new SweepStore(node) { CorruptItems = new CorruptItems(time, warn) };
        _startedAt = time.GetTimestamp();
    }

    private enum SweepTask
    {
        Backfill,
        Statistics,
        Expiry,
        Purge,
    }

    private TimeSpan Uptime => _time.GetElapsedTime(_startedAt);

    /// <summary>Makes the next poll start at once, because a table's definition has changed.</summary>
    public void Wake() => _wakes.Writer.TryWrite(true);

    /// <summary>Runs until it is canceled. It throws nothing.</summary>
    public async Task Run(CancellationToken cancel)
    {
        // The nodes of a cluster often start together, and would otherwise compete for every claim.
        var delay = PollEvery * Random.Shared.NextDouble();
        var poll = new Job("Reading the tables for background work");
        while (await Wait(delay, cancel).ConfigureAwait(false))
        {
            var startedAt = Uptime;
            delay = PollEvery;
            await Try(poll, async () => delay = await Poll(cancel).WaitAsync(cancel).ConfigureAwait(false), cancel)
                .ConfigureAwait(false);

            // A client that keeps changing tables would otherwise keep this loop running.
            var rest = TimeSpan.FromTicks(Math.Min((Uptime - startedAt).Ticks * SweepPace.Routine, MaxRest.Ticks));
            await Task.Delay(rest, _time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            delay -= rest;
        }

        // A task that ends in time releases its claim, so that another node need not wait for it to expire.
        await Task.WhenAll(_jobs.Values.Select(static job => job.Running))
            .WaitAsync(StopTimeout, _time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // Returns false if the sweep is stopping.
    private async Task<bool> Wait(TimeSpan delay, CancellationToken cancel)
    {
        using var timeout = new CancellationTokenSource(delay, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancel);
        Task woken = _wakes.Reader.ReadAsync(either.Token).AsTask();
        await woken.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (woken.IsCompletedSuccessfully)
            foreach (var job in _jobs.Values) job.NotBefore = TimeSpan.Zero;
        return !cancel.IsCancellationRequested;
    }

    // Starts the tasks that are due, and returns the time until the next poll.
    private async Task<TimeSpan> Poll(CancellationToken cancel)
    {
        var tables = (await _catalog.List().ConfigureAwait(false)).Where(static table => !table.IsDeleting).ToList();
        ForgetJobs(tables.Select(static table => table.Id), isPurge: false);
        if (tables.Count > 0)
        {
            var states = await _store.ReadStates().ConfigureAwait(false);
            foreach (var table in tables)
                StartTasks(table, states.GetValueOrDefault(table.Id, SweepState.Initial), cancel);
        }

        if (Uptime >= _nextPurgePoll) await StartPurges(cancel).ConfigureAwait(false);
        var isBackfilling = tables.Any(static table => table.Indexes.Any(static index => index.IsBackfilling));
        return (isBackfilling ? PollDuringBackfill : PollEvery) * Math.Max(1.0, tables.Count / TablesPerPoll);
    }

    // A deleted table stays listed for an hour, so the list has its own interval, which delays no other task.
    private async Task StartPurges(CancellationToken cancel)
    {
        var deleted = await _catalog.ListDeleted().ConfigureAwait(false);
        _nextPurgePoll = Uptime + (PollEvery * (deleted.Count / TablesPerPoll));
        var due = deleted.Where(table => TablePurge.IsDue(table, _time.GetUtcNow())).ToArray();
        ForgetJobs(due.Select(static table => table.Id), isPurge: true);

        // In the same order, the nodes would compete for every claim.
        Random.Shared.Shuffle(due);
        var purge = new TablePurge(_store, _catalog, _time);
        foreach (var table in due) Start(SweepTask.Purge, table.Id, table.Id, _ => purge.Run(table, cancel), cancel);
    }

    private void ForgetJobs(IEnumerable<string> keptIds, bool isPurge)
    {
        var kept = keptIds.ToHashSet();
        foreach (var (key, job) in _jobs)
        {
            if ((key.Task == SweepTask.Purge) == isPurge && !kept.Contains(key.TableId) && job.Running.IsCompleted)
                _jobs.TryRemove(key, out _);
        }
    }

    private void StartTasks(TableDefinition table, SweepState state, CancellationToken cancel)
    {
        var isBackfill = state.NeedsBackfill(table);
        if (isBackfill || state.IsDue(_time.GetUtcNow()))
        {
            var task = isBackfill ? SweepTask.Backfill : SweepTask.Statistics;
            Start(task, table.Id, table.Name, _ => new TablePass(_store, _catalog, _time).Run(table, cancel), cancel);
        }

        if (table.TimeToLive is { } ttl)
            Start(SweepTask.Expiry, table.Id, table.Name, job => Expire(job, table, ttl, cancel), cancel);
    }

    private async Task Expire(Job job, TableDefinition table, TimeToLiveDefinition ttl, CancellationToken cancel)
    {
        var dueAt = await new ItemExpiry(_store, _catalog, _time).Run(table, ttl, cancel).ConfigureAwait(false);
        var left = dueAt - _time.GetUtcNow();
        job.NotBefore = Uptime + (left < ExpiryCheckEvery ? left.Value : ExpiryCheckEvery);
    }

    private void Start(SweepTask task, string tableId, string name, Func<Job, Task> work, CancellationToken cancel)
    {
        var job = _jobs.GetOrAdd((task, tableId), _ => new Job(task switch
        {
            SweepTask.Backfill => $"Indexing the table {name}",
            SweepTask.Statistics => $"Checking the table {name}",
            SweepTask.Expiry => $"Deleting the expired items of the table {name}",
            _ => $"Purging the deleted table with the id {name}",
        }));
        if (!job.Running.IsCompleted || Uptime < job.NotBefore) return;
        var slots = _slots[(int)task];
        job.Running = Try(job, async () =>
        {
            await slots.WaitAsync(cancel).ConfigureAwait(false);
            try
            {
                await work(job).ConfigureAwait(false);
            }
            finally
            {
                slots.Release();
            }
        }, cancel);
    }

    // A failed task is tried again after the next poll. An unavailable cluster is logged only if it stays so.
    private async Task Try(Job job, Func<Task> work, CancellationToken cancel)
    {
        try
        {
            await work().ConfigureAwait(false);
            job.FailingSince = null;
            job.HasWarned = false;
        }
        catch (Exception failure)
        {
            job.FailingSince ??= Uptime;
            if (cancel.IsCancellationRequested || job.HasWarned
                || (failure is ApiException && Uptime - job.FailingSince < WarnAfter)) return;
            job.HasWarned = true;
            _warn($"{job.Description} has failed, and will be retried: {failure.Message}");
        }
    }

    // The state of one task for one table on this node. Its times are values of Uptime.
    private sealed class Job(string description)
    {
        public string Description => description;

        public Task Running { get; set; } = Task.CompletedTask;

        public TimeSpan NotBefore { get; set; }

        public TimeSpan? FailingSince { get; set; }

        public bool HasWarned { get; set; }
    }
}
