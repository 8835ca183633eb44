using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation.Tests;

/// <summary>Shows that clean runs of the consistent profile contain the situations that it is meant to test.</summary>
[Trait("Speed", "Slow")]
public class ConsistentProfileTests
{
    [Fact]
    public void Runs_contain_contention_unknown_outcomes_expiry_and_reconfigurations()
    {
        var reports = Enumerable.Range(1, 15).Select(static seed => Runs.Of(FaultProfile.Consistent, (ulong)seed)).ToList();
        Assert.All(reports, Runs.AssertClean);
        var runs = reports.ConvertAll(static report => report.Consistent!);

        Assert.InRange(runs.Count(static run => run.History.Any(loser => LostRace(loser, run.History))), 8, 15);
        Assert.InRange(runs.Count(static run => run.History.Any(put => WasUnknownAndRead(put, run.History))), 3, 15);
        Assert.InRange(runs.Count(static run => run.History.Any(static o => o.Ttl > 0)), 3, 15);
        Assert.InRange(runs.Count(static run => run.HighestEpoch > 1), 8, 15);
        Assert.InRange(runs.Count(static run => run.Damaged > 0), 5, 15);
    }

    [Fact]
    [Trait("Schedule", "Nightly")]
    public void Some_runs_accept_losses_replace_disks_roll_back_and_heal()
    {
        var moreRuns = Runs.Clean(FaultProfile.Consistent).Select(static report => report.Consistent!);
        Assert.Contains(moreRuns, static run => run.LossAccepted);
        Assert.Contains(moreRuns, static run => run.DisksReplaced >= 2);
        Assert.Contains(moreRuns, static run => run.Rollbacks > 0);
        Assert.Contains(moreRuns, static run => run.HasHealed);
    }

    private static bool LostRace(RegisterOperation loser, IEnumerable<RegisterOperation> history) =>
        loser.Outcome == RegisterOutcome.ConditionFailed && history.Any(winner =>
            winner is { Action: RegisterAction.Put, Outcome: RegisterOutcome.Ok }
            && (winner.Key, winner.Condition, winner.Expected) == (loser.Key, loser.Condition, loser.Expected)
            && winner.Began < loser.Ended && loser.Began < winner.Ended);

    private static bool WasUnknownAndRead(RegisterOperation put, IEnumerable<RegisterOperation> history) =>
        put.Outcome == RegisterOutcome.Unknown && history.Any(get => get.Value == put.Id);
}
