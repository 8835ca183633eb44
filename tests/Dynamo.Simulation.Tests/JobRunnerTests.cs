using Dynamo.DynamoDb;
using static Dynamo.Simulation.SimulatedTime;

namespace Dynamo.Simulation.Tests;

public sealed class JobRunnerTests
{
    private readonly List<string> _log = [];

    [Fact]
    public void A_lasting_failure_is_reported_and_so_is_the_recovery()
    {
        var job = new Probe { Error = ApiException.Unavailable("No majority.") };
        Run([job], async (t, _) =>
        {
            await t.Cluster.Delay(55 * Second);
            Assert.Empty(_log);
            var task = Assert.Single(await TaskSummaries.Read(t.Service.Store, []));
            Assert.EndsWith("No majority.", task.LastError, StringComparison.Ordinal);

            await t.Cluster.Delay(30 * Second);
            job.Error = null;
            await t.Cluster.Delay(60 * Second);
            Assert.Single(_log);
            await t.Cluster.Delay(100 * Second);
        });

        Assert.Equal(
            [
                "sweep_failed: Probing orders has failed, and will be retried: No majority.",
                "sweep_recovered: Probing orders works again.",
            ],
            _log);
    }

    [Fact]
    public void A_job_that_cannot_tell_what_is_due_holds_up_no_other()
    {
        var (broken, other) = (new Probe { IsDue = null }, new Probe());
        Run([broken, other], (t, _) => t.Until(() => Task.FromResult(other.Steps > 0 && _log.Count > 0)));
        Assert.Equal(["sweep_failed: Scheduling 'Probing' has failed, and will be retried: Unreadable."], _log);
    }

    [Fact]
    public void A_repeating_step_pauses_until_it_is_woken_and_ends_once_it_is_not_due()
    {
        var job = new Probe(retryAfter: TimeSpan.FromSeconds(1));
        Run([job], async (t, runner) =>
        {
            await t.Cluster.Delay(15 * Second);
            Assert.Equal(1, job.Steps);
            runner.Wake(job, "id");
            await t.Cluster.Delay(Second / 10);
            Assert.Equal(2, job.Steps);

            job.IsDue = false;
            await t.Cluster.Delay(30 * Second);
            Assert.Equal(2, job.Steps);
        });
    }

    [Fact]
    public void An_unexpected_exception_is_logged_with_its_type_and_stack()
    {
        var job = new Probe { Error = new InvalidOperationException("A bug.") };
        Run([job], (t, _) => t.Until(() => Task.FromResult(_log.Count > 0)));
        Assert.Matches(@"Probing orders .* System.InvalidOperationException: A bug.\s+at ", Assert.Single(_log));
    }

    [Fact]
    public void A_step_without_work_backs_off_at_once_and_until_it_is_resumed()
    {
        var second = TimeSpan.FromSeconds(1);
        var job = new Probe(retryAfter: second) { Pause = new(second, 600 * second, BacksOff: true) };
        Run([job], async (t, runner) =>
        {
            await t.Cluster.Delay(45 * Second);
            Assert.Equal(6, job.Steps);
            runner.Resume(job, "id");
            await t.Cluster.Delay(4 * Second);
            Assert.Equal(9, job.Steps);
        });
    }

    [Fact]
    public void Work_has_one_leader_while_all_owners_of_its_key_are_dead() => QuietTables.Run(
        QuietTables.Of(7),
        async t =>
        {
            var owners = new WorkOwners(OffsiteState.Key);
            foreach (var owner in (owners with { Count = 3 }).Reachable(t.Service.Node))
                t.Simulator.Kill(t.Simulator.Nodes.Single(node => node.Name == owner));
            await t.Cluster.Delay(15 * Second);
            var survivors = t.Simulator.Nodes.Select(static node => node.Layer).OfType<TableProcess>();
            return Assert.Single(survivors, process => owners.IsLedBy(process.Service.Node));
        },
        sweeps: false);

    [Fact]
    public void A_claim_lasts_while_it_is_renewed_and_lapses_early_once_its_holder_is_dead() => Run([], async (t, _) =>
    {
        var (key, holder, isTaken) = (TableStore.ClaimKey("probe", "id"), t.Simulator.Nodes[2], false);
        var endless = new TaskCompletionSource().Task;
        t.Cluster.Watch(JobClaim.Run(((TableProcess)holder.Layer!).Service.Store, key, _ => endless));
        await t.Cluster.Delay(61 * Second);
        await TryTake();
        Assert.False(isTaken);

        t.Simulator.Kill(holder);
        await t.Cluster.Delay(12 * Second);
        await TryTake();
        Assert.True(isTaken);
        Assert.Null(await t.Service.Store.Read(key));

        Task TryTake() => JobClaim.Run(t.Service.Store, key, _ => Task.FromResult(isTaken = true));
    });

    private void Run(Job[] jobs, Func<QuietTables, JobRunner, Task> script) => QuietTables.Run(
        QuietTables.Of(3, partitions: 8),
        async t =>
        {
            var runner = new JobRunner(t.Service.Catalog, (_, name, message, _) => _log.Add($"{name}: {message}"));
            t.Cluster.Watch(runner.Run(jobs, default));
            await script(t, runner);
            return true;
        },
        sweeps: false);

    private sealed class Probe(TimeSpan? retryAfter = null) : Job("Probing", slots: 1)
    {
        public bool? IsDue { get; set; } = true;

        public Exception? Error { get; set; }

        public StepPause Pause { get; init; } = TimeSpan.FromSeconds(20);

        public int Steps { get; private set; }

        public override TimeSpan? RetryAfter => retryAfter;

        public override ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll) =>
            new((IsDue ?? throw new InvalidDataException("Unreadable.")) ? [new("probe", "id", "orders", Step)] : []);

        private Task<StepPause> Step()
        {
            Steps++;
            return Error is null ? Task.FromResult(Pause) : throw Error;
        }
    }
}
