using System.Collections.Concurrent;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>Runs a node's background work on tables. See docs/design/background-jobs.md.</summary>
/// <remarks>
/// Every node polls the catalog, and takes the steps that its jobs report as due. Any node can take any step, so it
/// does not matter which nodes are up. Without the tables' type, a poll sends nothing.
/// </remarks>
internal sealed class JobRunner(Catalog catalog, Action<EventLevel, string, string> log)
{
    private static readonly TimeSpan SignalCheckEvery = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxRest = TimeSpan.FromSeconds(1), StopTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WarnEvery = TimeSpan.FromMinutes(10), WarnOfPollAfter = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RecoveredAfter = TimeSpan.FromMinutes(2);

    private readonly long _startedAt = catalog.Store.Time.GetTimestamp();
    private readonly ConcurrentDictionary<Job, ConcurrentDictionary<string, Work>> _work = [];
    private readonly ConcurrentDictionary<Job, Work> _listing = [];
    private readonly Work _polling = new();

    /// <summary>Raised for a step that has violated an invariant. The step is logged and retried.</summary>
    public event Action<InvariantException>? Violated;

    private TimeProvider Time => catalog.Store.Time;

    private TimeSpan Uptime => Time.GetElapsedTime(_startedAt);

    private long Signal =>
        (catalog.Store.Node.TableMailbox()?.StampOf(StoredTask.Signal) ?? 0) + catalog.Losses.ForcedGroups;

    /// <summary>Makes the next poll start at once, because a table's definition has changed.</summary>
    public void Wake() => _polling.Woken.TrySetResult();

    /// <summary>Ends the current or next pause of a step that repeats between polls.</summary>
    public void Wake(Job job, string key) => Find(job, key)?.Woken.TrySetResult();

    /// <summary>Returns the error of the latest step with a key on this node, or null.</summary>
    public string? ErrorOf(Job job, string key) => Find(job, key)?.Error;

    /// <summary>Runs until it is canceled. It throws nothing.</summary>
    public async Task Run(IReadOnlyList<Job> jobs, CancellationToken cancel)
    {
        // No job may capture the host's SynchronizationContext.
        await TableRuntime.Yield();

        // The nodes of a cluster often start together, and would otherwise compete for every claim.
        var delay = JobPoll.Every * TableRuntime.NextDouble();
        var poll = new JobPoll(catalog, cancel);
        for (var signal = Signal; ;)
        {
            bool isWoken;
            do isWoken = await Pause(_polling, Min(delay, SignalCheckEvery), cancel);
            while ((delay -= SignalCheckEvery) > TimeSpan.Zero && !isWoken && signal == Signal);
            if (cancel.IsCancellationRequested) break;

            var startedAt = Uptime;
            signal = Signal;
            var error = await Try(() => Poll(jobs, poll, isWoken).WaitAsync(cancel));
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

    private async Task Poll(IReadOnlyList<Job> jobs, JobPoll poll, bool isWoken)
    {
        await poll.Begin(isWoken);
        foreach (var job in jobs)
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
        foreach (var (key, work) in known)
        {
            work.IsDue = keys.Contains(key);
            if (!work.IsDue && work.Running.IsCompleted) known.TryRemove(key, out _);
        }

        foreach (var step in steps)
        {
            var work = known.GetOrAdd(step.Key, _ => new Work());
            work.Step = step;
            if (step.IsUrgent) work.Woken.TrySetResult();
            if (!work.Running.IsCompleted || (Uptime < work.NotBefore && !work.Woken.Task.IsCompleted)) continue;
            work.Woken = new TaskCompletionSource();
            work.Running = Repeat(job, work, poll.Cancel);
        }
    }

    private async Task Repeat(Job job, Work work, CancellationToken cancel)
    {
        while (work is { IsDue: true, Step: { } step })
        {
            var pause = step.RetryAfter ?? job.RetryAfter ?? TimeSpan.Zero;
            var error = await Try(() => job.Slots.Run(Step, cancel));
            if (cancel.IsCancellationRequested) return;

            // A step that a poll starts also succeeds while another node has the claim, which proves no recovery.
            if (error is not null) work.FailedAt = Uptime;
            if (error is not null || job.RetryAfter is not null || Uptime - work.FailedAt >= RecoveredAfter)
                Report(work, $"{job.Activity} {step.Subject}", error, job.WarnAfter);

            // The cause of the failure may prevent storing it too, so the retry does not wait for that.
            if (error is not null && step.Kind is not null)
                _ = Try(() => TaskSummaries.Record(catalog.Store, step, error));
            work.NotBefore = Uptime + pause;
            if (job.RetryAfter is null) return;
            await Pause(work, pause, cancel);

            async Task Step() => pause = await step.Run();
        }
    }

    // Returns whether the work was woken. It then leaves the thread that has woken it.
    private async Task<bool> Pause(Work work, TimeSpan pause, CancellationToken cancel)
    {
        var woken = work.Woken.Task;
        if (pause > TimeSpan.Zero)
            await woken.WaitAsync(pause, Time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var isWoken = woken.IsCompleted;
        if (isWoken) work.Woken = new TaskCompletionSource();
        if (isWoken || pause <= TimeSpan.Zero) await TableRuntime.Yield();
        return isWoken;
    }

    // Restarts cause brief errors, so an unavailable cluster is logged only if it stays so.
    private void Report(Work work, string subject, Exception? error, TimeSpan warnAfter)
    {
        if (work.Error is null) work.FailingSince = Uptime;
        work.Error = error?.Message;
        if (error is InvariantException violation) Violated?.Invoke(violation);
        if (error is null)
        {
            if (work.WarnedAt is not null) log(EventLevel.Info, EventNames.SweepRecovered, $"{subject} works again.");
            work.WarnedAt = null;
        }
        else if (error is TaskAbandonedException)
        {
            log(EventLevel.Warning, EventNames.SweepFailed, $"{subject} has failed. {error.Message}");
            work.WarnedAt = null;
        }
        else if (work.WarnedAt is { } warnedAt ? Uptime - warnedAt >= WarnEvery
            : error is not ApiException || Uptime - work.FailingSince >= warnAfter)
        {
            log(EventLevel.Warning, EventNames.SweepFailed, $"{subject} has failed, and will be retried: {work.Error}");
            work.WarnedAt = Uptime;
        }
    }

    // The state of the polls, or of the steps with one key. Its times are values of Uptime.
    private sealed class Work
    {
        public volatile JobStep? Step;
        public volatile bool IsDue = true;
        public volatile string? Error;
        public volatile TaskCompletionSource Woken = new();
        public Task Running = Task.CompletedTask;
        public TimeSpan NotBefore, FailingSince, FailedAt;
        public TimeSpan? WarnedAt;
    }
}
