using System.Collections.Concurrent;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>Runs a node's background work on tables. See docs/design/background-jobs.md.</summary>
/// <remarks>
/// Every node polls the catalog, and takes the steps that its jobs report as due. Any node can take any step, so it
/// does not matter which nodes are up. Without the tables' type, a poll sends nothing.
/// </remarks>
/// <param name="catalog">The catalog.</param>
/// <param name="log">Receives an event's level, name and message, and the kind of its job.</param>
internal sealed class JobRunner(Catalog catalog, Action<EventLevel, string, string, string> log)
{
    private const int MaxDoublings = 16;

    private static readonly TimeSpan SignalCheckEvery = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxRest = TimeSpan.FromSeconds(1), StopTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WarnEvery = TimeSpan.FromMinutes(10), WarnOfPollAfter = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RecoveredAfter = TimeSpan.FromMinutes(2), StandBy = TimeSpan.FromHours(1);

    private readonly long _startedAt = catalog.Store.Time.GetTimestamp();
    private readonly ConcurrentDictionary<Job, ConcurrentDictionary<string, Work>> _work = [];
    private readonly ConcurrentDictionary<Job, Work> _listing = [];
    private readonly Work _polling = new();
    private IReadOnlyList<Job> _jobs = [];
    private Task? _watching;

    /// <summary>Raised for a step that has violated an invariant. The step is logged and retried.</summary>
    public event Action<InvariantException>? Violated;

    private TimeProvider Time => catalog.Store.Time;

    private TimeSpan Uptime => Time.GetElapsedTime(_startedAt);

    private long Signal =>
        (catalog.Store.Node.TableMailbox()?.StampOf(StoredTask.Signal) ?? 0) + catalog.Losses.ForcedGroups;

    /// <summary>Makes the next poll start at once, because a table's definition has changed.</summary>
    public void Wake() => _polling.Woken.TrySetResult();

    /// <summary>Ends the current or next pause of a step that repeats between polls.</summary>
    public void Wake(Job job, string key) => Find(job, key)?.Wake();

    /// <summary>Ends the current or next <see cref="StepPause.Idle"/> of such a step, and its backoff.</summary>
    public void Resume(Job job, string key) => Find(job, key)?.Resumed.TrySetResult();

    /// <summary>Repeats a request of a step while the cluster or the storage is briefly unavailable.</summary>
    public Task<T> Retry<T>(Func<Task<T>> request, CancellationToken cancel) =>
        RetryLoop.Run(Time, request, static error => TaskFailure.IsTransient(error) ? RetryLoop.Limit : null, cancel);

    /// <summary>Returns the error of the latest step with a key on this node, or null.</summary>
    public string? ErrorOf(Job job, string key) => Find(job, key)?.Error;

    /// <summary>Runs until it is canceled. It throws nothing.</summary>
    public async Task Run(IReadOnlyList<Job> jobs, CancellationToken cancel)
    {
        _jobs = jobs;

        // No job may capture the host's SynchronizationContext.
        await TableRuntime.Yield();

        // The nodes of a cluster often start together, and would otherwise compete for every claim.
        var delay = JobPoll.Every * TableRuntime.NextDouble();
        var poll = new JobPoll(catalog, cancel);
        for (var signal = Signal; ;)
        {
            bool isWoken;
            do isWoken = await Pause(_polling.Woken, Min(delay, SignalCheckEvery), cancel);
            while ((delay -= SignalCheckEvery) > TimeSpan.Zero && !isWoken && signal == Signal);
            if (isWoken) _polling.Woken = new TaskCompletionSource();
            if (cancel.IsCancellationRequested) break;

            var startedAt = Uptime;
            signal = Signal;
            var error = await Try(() => Poll(poll, isWoken).WaitAsync(cancel));
            if (cancel.IsCancellationRequested) break;
            Report(_polling, "Reading the tables for background work", error, WarnOfPollAfter);

            // A client that keeps changing tables would otherwise keep this loop running.
            var rest = Min((Uptime - startedAt) * JobPace.Routine, MaxRest);
            await Task.Delay(rest, Time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            delay = (poll.Next * poll.Factor) - rest;
        }

        // A step that ends in time releases its claim, so that another node need not wait for it to expire.
        await Task.WhenAll(_work.Values.SelectMany(static job => job.Values, static (_, work) => work.Running))
            .WaitAsync(StopTimeout, Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static async Task<Exception?> Try(Func<Task> action)
    {
        try
        {
            await action();
            return null;
        }
        catch (Exception error)
        {
            return error is TaskSupersededException ? null : error;
        }
    }

    private Work? Find(Job job, string key) => _work.GetValueOrDefault(job)?.GetValueOrDefault(key);

    private bool IsOwn(JobStep step) => step.Owners?.IsLedBy(catalog.Store.Node) != false || step.Helps();

    // A poll can wait long for the very node that has failed.
    private async Task WatchMembers(CancellationToken cancel)
    {
        (Ring? Ring, NodeId[] Reachable) known = (null, []);
        while (true)
        {
            await Task.Delay(SignalCheckEvery, Time, cancel);
            if (catalog.Store.Node.View() is not { } view) continue;
            NodeId[] reachable = [.. view.Everybody.Where(view.IsReachable)];
            if (ReferenceEquals(view.Ring, known.Ring) && reachable.SequenceEqual(known.Reachable)) continue;
            known = (view.Ring, reachable);
            foreach (var job in _jobs)
            {
                job.OnMembersChanged();
                foreach (var (_, work) in InOrder(job)) work.Resumed.TrySetResult();
            }
        }
    }

    // Hash order differs in each process, which would change a simulated run.
    private IEnumerable<KeyValuePair<string, Work>> InOrder(Job job) =>
        (_work.GetValueOrDefault(job)?.ToArray() ?? []).OrderBy(static work => work.Key, StringComparer.Ordinal);

    private async Task Poll(JobPoll poll, bool isWoken)
    {
        await poll.Begin(isWoken);
        foreach (var job in _jobs)
        {
            var error = await Try(() => StartDue(job, poll));
            if (poll.Cancel.IsCancellationRequested) return;
            Report(_listing.GetOrAdd(job, static _ => new()), $"Scheduling '{job.Activity}'", error, WarnOfPollAfter);
        }
    }

    private async Task StartDue(Job job, JobPoll poll)
    {
        if ((await job.Due(poll))?.ToList() is not { } steps) return;
        var known = _work.GetOrAdd(job, static _ => []);
        var keys = steps.Select(static step => step.Key).ToHashSet();
        foreach (var (key, work) in InOrder(job))
        {
            work.IsDue = keys.Contains(key);
            if (!work.IsDue) work.Resumed.TrySetResult();
            if (!work.IsDue && work.Running.IsCompleted) known.TryRemove(key, out _);
        }

        foreach (var step in steps)
        {
            var work = known.GetOrAdd(step.Key, _ => new Work());
            work.Step = step;
            if (step.Owners is not null) _watching ??= WatchMembers(poll.Cancel);
            if (step.IsUrgent || (work.IsStandingBy && IsOwn(step))) work.Wake();
            if (!work.Running.IsCompleted || (Uptime < work.NotBefore && !work.Woken.Task.IsCompleted)) continue;
            work.Running = Repeat(job, work, poll.Cancel);
        }
    }

    private async Task Repeat(Job job, Work work, CancellationToken cancel)
    {
        for (var emptySteps = 0; work is { IsDue: true, Step: { } step };)
        {
            work.Woken = new TaskCompletionSource();
            work.Resumed = new TaskCompletionSource();
            var pause = await Take(job, work, step, cancel);
            work.NotBefore = Uptime + pause.Min;
            if (job.RetryAfter is null || cancel.IsCancellationRequested) return;

            var idle = pause.BacksOff ? Min(pause.Idle, pause.Min * ((1 << emptySteps) - 1)) : pause.Idle;
            var isWoken = await Pause(work.Woken, pause.Min, cancel);
            if (idle > TimeSpan.Zero && !isWoken) await Pause(work.Resumed, idle, cancel);
            emptySteps = pause.BacksOff && !work.Resumed.Task.IsCompleted ? Math.Min(emptySteps + 1, MaxDoublings) : 0;
        }

        if (work.Error is not null) Store(work, () => TaskSummaries.Clear(catalog.Store, work.Step!));
    }

    private async Task<StepPause> Take(Job job, Work work, JobStep step, CancellationToken cancel)
    {
        var (subject, startedAt) = ($"{job.Activity} {step.Subject}", Uptime);
        work.IsStandingBy = !IsOwn(step);
        if (work.IsStandingBy)
        {
            work.MayHaveStoredFailure = true;
            Report(work, subject, error: null, job.WarnAfter);
            return new StepPause(TimeSpan.Zero, StandBy);
        }

        StepPause pause = step.RetryAfter ?? job.RetryAfter ?? TimeSpan.Zero;
        var error = await Try(() => job.Slots.Run(async () => pause = await step.Run(), cancel));
        if (cancel.IsCancellationRequested) return pause;

        // A step that a poll starts also succeeds while another node has the claim, which proves no recovery.
        if (error is not null) work.FailedAt = Uptime;
        if (error is not null || job.RetryAfter is not null || Uptime - work.FailedAt >= RecoveredAfter)
            Report(work, subject, error, job.WarnAfter);
        if (error is not null && (work.Storing.IsCompleted || error is TaskAbandonedException))
        {
            work.MayHaveStoredFailure = true;
            Store(work, () => TaskSummaries.Record(catalog.Store, step, error, Uptime - startedAt));
        }
        else if (error is null && work.MayHaveStoredFailure && step.Owners?.IsLedBy(catalog.Store.Node) == true)
        {
            work.MayHaveStoredFailure = false;
            Store(work, () => TaskSummaries.Clear(catalog.Store, step));
        }

        return pause;
    }

    // The cause of a failure may prevent storing it too, so the next step does not wait for that.
    private static void Store(Work work, Func<Task> change)
    {
        var earlier = work.Storing;
        work.Storing = Try(async () =>
        {
            await earlier;
            await change();
        });
    }

    // Returns whether the signal has ended the pause. It then leaves the thread that has set the signal.
    private async Task<bool> Pause(TaskCompletionSource signal, TimeSpan pause, CancellationToken cancel)
    {
        if (pause > TimeSpan.Zero)
            await signal.Task.WaitAsync(pause, Time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var isWoken = signal.Task.IsCompleted;
        if (isWoken || pause <= TimeSpan.Zero) await TableRuntime.Yield();
        return isWoken;
    }

    // Restarts cause brief errors, so an unavailable cluster is logged only if it stays so.
    private void Report(Work work, string subject, Exception? error, TimeSpan warnAfter)
    {
        var kind = work.Step?.Kind ?? "scheduling";
        var isUnexpected = error is not (ApiException or IOException or InvalidDataException);
        if (work.Error is null) work.FailingSince = Uptime;
        work.Error = error?.Message;
        if (error is InvariantException violation) Violated?.Invoke(violation);
        if (error is null)
        {
            if (work.WarnedAt is not null)
                log(EventLevel.Info, EventNames.SweepRecovered, $"{subject} works again.", kind);
            work.WarnedAt = null;
        }
        else if (error is TaskAbandonedException)
        {
            log(EventLevel.Warning, EventNames.SweepFailed, $"{subject} has failed. {error.Message}", kind);
            work.WarnedAt = null;
        }
        else if (work.WarnedAt is { } warnedAt
            ? Uptime - warnedAt >= WarnEvery || (isUnexpected && error.GetType() != work.WarnedOf)
            : error is not ApiException || Uptime - work.FailingSince >= warnAfter)
        {
            var message = $"{subject} has failed, and will be retried: {(isUnexpected ? $"{error}" : error.Message)}";
            log(EventLevel.Warning, EventNames.SweepFailed, message, kind);
            work.WarnedOf = error.GetType();
            work.WarnedAt = Uptime;
        }
    }

    // The state of the polls, or of the steps with one key. Its times are values of Uptime.
    private sealed class Work
    {
        public volatile JobStep? Step;
        public volatile bool IsDue = true, IsStandingBy;
        public volatile string? Error;
        public volatile TaskCompletionSource Woken = new(), Resumed = new();
        public Task Running = Task.CompletedTask, Storing = Task.CompletedTask;
        public bool MayHaveStoredFailure = true;
        public TimeSpan NotBefore, FailingSince, FailedAt;
        public TimeSpan? WarnedAt;
        public Type? WarnedOf;

        public void Wake()
        {
            Resumed.TrySetResult();
            Woken.TrySetResult();
        }
    }
}
