namespace Dynamo.Simulation.Tests;

/// <summary>Shows that the tables profile reaches the situations and finds the bugs that it is meant for.</summary>
[Trait("Speed", "Slow")]
public class TableProfileTests
{
    [Fact]
    [Trait("Schedule", "Nightly")]
    public void Runs_contain_every_outage_and_every_kind_of_restore()
    {
        HashSet<string> missing =
        [
            "one node down", "two nodes down", "two nodes down for minutes", "slow disks", "several nodes joining",
            "several nodes leaving", "a call while another group has no majority", "a transaction of 100 items",
            "a write that is held during a backfill",
            "a query of a backfilled index", "a recreated table", "a stream record", "a stream record of an expiry",
            "a restored backup", "a restore of a deleted table", "a restore of the latest state",
            "a restore to a time", "a restore to a time in an outage", "a forced removal", "a restored cluster",
            "an interrupted accept-loss", "an index query after a disaster", "a table restore after a disaster",
            "a trigger's delivery", "a trigger that stops at a gap",
        ];
        foreach (var report in Runs.Clean(Simulations.Tables).TakeWhile(_ => missing.Count > 0))
            missing.ExceptWith(report.Situations);
        Assert.Empty(missing);
    }

    [Theory]
    [InlineData("cut-by-publication", TableChecker.Restores)]
    [InlineData("backfill-skips-write", TableChecker.Indexes)]
    [InlineData("drop-moved-item", TableChecker.Indexes)]
    [InlineData("trust-index-after-loss", PromiseChecker.Name)]
    [InlineData("trim-during-restore", TableChecker.Copies)]
    [Trait("Schedule", "Nightly")]
    public void Each_checker_catches_its_planted_bug(string bug, string checker) => MutantSearch.AssertCaught(
        $"{bug}/{nameof(TableChecker)}", bug, Simulations.Tables,
        report => report.Verdict.Findings.Any(finding => finding.Checker == checker));

    [Fact]
    public void Tracing_does_not_change_the_hash()
    {
        using var trace = new StringWriter();
        var plain = Runs.Of(Simulations.Tables, 1);
        Assert.Equal(plain.Hash, Simulations.Run(plain.Environment, story: trace).Hash);
        Assert.Contains("CreateTable returns ok", trace.ToString(), StringComparison.Ordinal);
    }
}
