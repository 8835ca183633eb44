using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Simulation.Tests;

/// <summary>Shows that clean runs of the transactions profile contain the situations that it is meant to test.</summary>
[Trait("Speed", "Slow")]
public class TransactionProfileTests
{
    private const int Seeds = 15;

    [Fact]
    [Trait("Schedule", "Nightly")]
    public void Coordinators_are_killed_at_every_step_and_leave_work_for_recovery()
    {
        var runs = CleanRuns();

        foreach (var step in Enum.GetValues<TransactionStep>())
            Assert.True(MoreRuns().Any(run => run.Killed.Contains(step)), $"No coordinator was killed at {step}.");
        Assert.Contains(MoreRuns(), static run => run.Paused.Count > 0);
        Assert.InRange(runs.Count(static run => run.UnfinishedAtHealing > 0), 8, Seeds);
    }

    [Fact]
    public void Runs_contain_reconfigurations_and_destroyed_state()
    {
        var runs = CleanRuns();

        Assert.InRange(runs.Count(static run => run.HighestEpoch > 1), 5, Seeds);
        Assert.InRange(runs.Count(static run => run.Damaged > 0), 5, Seeds);
    }

    [Fact]
    [Trait("Schedule", "Nightly")]
    public void Some_run_accepts_a_loss() => Assert.Contains(MoreRuns(), static run => run.LossAccepted);

    [Fact]
    public void Runs_contain_transfers_write_skew_unknown_outcomes_and_concurrent_reads()
    {
        AssertCommon("a transfer", static (o, _) => IsCommitted(o) && o.Accesses.Any(static put => put.Balance != 0));
        AssertCommon("a read of all accounts during a transfer", static (o, history) =>
            o is { IsRead: true, Range: null, Outcome: RegisterOutcome.Ok, Accesses.Length: 4 }
            && history.Any(other => IsCommitted(other) && Overlap(o, other) && other.Accesses[0].Balance != 0));
        AssertCommon("prevented write skew", static (o, history) =>
            o is { Outcome: RegisterOutcome.ConditionFailed, Accesses: [_, { Kind: AccessKind.Check } check] }
            && history.Any(other => Overlap(o, other) && other.Accesses is [var put, { Kind: AccessKind.Check }] && put.Key == check.Key));
        AssertCommon("a range read during a transaction", static (o, history) =>
            o is { Range.IsComplete: true, Accesses.IsEmpty: false }
            && history.Any(other => IsCommitted(other) && Overlap(o, other) && o.Range.Contains(other.Accesses[0].Key)));
        AssertCommon("a single write", static (o, _) => o is { IsRead: false, Accesses.Length: 1, Outcome: RegisterOutcome.Ok });
        AssertCommon("an unknown outcome that a repetition resolved", static (o, history) =>
            IsCommitted(o) && history.Any(first => first.Id == o.Repeats && first.Outcome == RegisterOutcome.Unknown));
    }

    [Fact]
    public void Transactions_make_progress_although_a_round_outlasts_the_replica_timeout()
    {
        var report = Runs.Of(FaultProfile.Transactions, 424);

        Assert.True(report.Environment.SyncTime * 2 > report.Environment.Settings.ReplicaTimeout);
        Runs.AssertClean(report);
    }

    [Fact]
    public void Late_accept_of_a_paused_voter_does_not_make_a_reaped_value_chosen() =>
        Runs.AssertClean(Runs.Of(FaultProfile.Transactions, 1184));

    [Fact]
    public void A_history_in_which_most_writes_fail_is_checked() =>
        Runs.AssertClean(Runs.Of(FaultProfile.Transactions, 925));

    private static List<TransactionCoverage> CleanRuns() => [.. MoreRuns().Take(Seeds)];

    private static IEnumerable<TransactionCoverage> MoreRuns() =>
        Runs.Clean(FaultProfile.Transactions).Select(static report => report.Transactions!);

    private static void AssertCommon(string situation, Func<MapOperation, IReadOnlyList<MapOperation>, bool> isExample)
    {
        var count = CleanRuns().Count(run => run.History.Any(operation => isExample(operation, run.History)));
        Assert.True(count >= Seeds / 3, $"Only {count} of {Seeds} runs contain {situation}.");
    }

    private static bool IsCommitted(MapOperation operation) =>
        operation is { IsRead: false, Accesses.Length: > 1, Outcome: RegisterOutcome.Ok };

    private static bool Overlap(MapOperation one, MapOperation other) => one.Began < other.Ended && other.Began < one.Ended;
}
