using Dynamo.Simulation.Linearizability;

namespace Dynamo.Simulation.Tests;

/// <summary>Shows that clean runs of the streams profile contain the situations that it is meant to test.</summary>
[Trait("Speed", "Slow")]
public class StreamProfileTests
{
    private const int Seeds = 15;

    [Fact]
    public void Runs_contain_every_kind_of_write()
    {
        AssertWritten("a transfer", static write => write.Actions is [{ Expected: > 0 }, { Expected: > 0 }]);
        AssertWritten("a check", static write => write.Actions is [_, { Images: [] }]);
        AssertWritten("a combined write", static write => write.Actions is [{ Images.Length: > 1 }]);
        AssertWritten("an expiry", static write => write.IsExpiry);
        AssertCommon("a published write without a response", static run => run.Writes.Exists(write =>
            write is { Outcome: RegisterOutcome.Unknown, Actions: [{ Images: [> 0 and var value] }] }
            && run.Pages.Exists(page => page.Records.Any(record => record.New == value))));
    }

    [Fact]
    public void Runs_contain_trimming_repeated_reads_and_cuts_through_transactions()
    {
        AssertCommon("a read of a trimmed page", static run => run.TrimmedReads > 0);
        AssertCommon("a repeated read", static run =>
            run.Pages.CountBy(static p => (p.Shard, p.Number)).Any(static p => p.Value > 1));
        AssertCommon("a cut through a transaction", static run =>
            run.Restores.Exists(static restore => restore.UndoneBeforeCut > 0));
    }

    [Fact]
    public void Changes_are_cleared_although_a_round_outlasts_the_replica_timeout()
    {
        var report = Runs.Of(FaultProfile.Streams, 117);

        Assert.True(report.Environment.SyncTime * 2 > report.Environment.Settings.ReplicaTimeout);
        Runs.AssertClean(report);
    }

    private static void AssertWritten(string kind, Predicate<StreamWrite> isExample) =>
        AssertCommon(kind, run => run.Writes.Exists(write => write.Outcome == RegisterOutcome.Ok && isExample(write)));

    private static void AssertCommon(string situation, Func<StreamHistory, bool> isExample)
    {
        var count = Runs.Clean(FaultProfile.Streams).Take(Seeds).Count(report => isExample(report.Streams!));
        Assert.True(count >= Seeds / 5, $"Only {count} of {Seeds} runs contain {situation}.");
    }
}
