using System.Text.Json;
using Dynamo.Bench.Figures;

namespace Dynamo.Bench.Tests;

/// <summary>Tests the statistics over rounds: medians, per-round ratios and goals.</summary>
public sealed class FiguresTests
{
    [Theory]
    [InlineData(new[] { 5.0 }, 5, 5, 5)]
    [InlineData(new[] { 9.0, 1, 4 }, 4, 1, 9)]
    [InlineData(new[] { 9.0, 1, 4, 2 }, 3, 1, 9)]
    public void The_median_is_the_middle_one_or_the_mean_of_the_middle_two(double[] values, double median, double min, double max) =>
        Assert.Equal(new Spread(median, min, max), Spread.Of(values));

    [Fact]
    public void An_empty_set_has_no_median() => Assert.Null(Spread.Of([]));

    [Fact]
    public void Ratios_are_computed_per_round_and_skip_rounds_that_lack_a_sample()
    {
        // The machine became three times as fast: the medians 200 and 300 would say 0.67.
        IReadOnlyList<Sample>[] rounds =
        [
            [Ops("ours", 100), Ops("peer", 200)],
            [Ops("peer", 300), Ops("ours", 200)],
            [Ops("peer", 10)],
            [Ops("ours", 300), Ops("peer", 1200)],
            [Ops("ours", 7), Ops("peer", 0)],
        ];
        var comparison = new Comparison("ours", "peer", Sample.OpsPerSecond, Goal.AtLeast(0.5));

        Assert.Equal([0.5, 200 / 300.0, 0.25], comparison.Ratios(rounds));
        var report = comparison.Report(rounds)!;
        Assert.Equal(new Spread(0.5, 0.25, 200 / 300.0), report.Ratio);
        Assert.True(report.IsMet);
        Assert.False((comparison with { Goal = Goal.AtLeast(0.51) }).Report(rounds)!.IsMet);
        Assert.Null((comparison with { To = "nobody" }).Report(rounds));
        Assert.Null((comparison with { Figure = "none" }).Report(rounds));
    }

    [Fact]
    public void Repeated_samples_in_a_round_are_compared_pairwise()
    {
        IReadOnlyList<Sample>[] rounds = [[Ops("few", 100), Ops("many", 90), Ops("few", 10), Ops("many", 8), Ops("few", 5)]];
        Assert.Equal([0.9, 0.8], new Comparison("many", "few", Sample.OpsPerSecond).Ratios(rounds));
    }

    [Theory]
    [InlineData(6, 10, true, true)]
    [InlineData(6.1, 10, false, true)]
    [InlineData(10, 10, false, false)]
    public void A_goal_can_be_an_upper_bound_on_the_ratio(double of, double to, bool isAtMost, bool isLower)
    {
        IReadOnlyList<Sample>[] rounds =
            [[new Sample("client", (Sample.P50, of)), new Sample("server", (Sample.P50, to))]];
        Assert.Equal(isAtMost, new Comparison("client", "server", Sample.P50, Goal.AtMost(0.6)).Report(rounds)!.IsMet);
        Assert.Equal(isLower, new Comparison("client", "server", Sample.P50, Goal.Lower).Report(rounds)!.IsMet);
    }

    [Fact]
    public void A_limit_is_compared_with_the_median()
    {
        IReadOnlyList<Sample>[] rounds = [[Ops("a", 1)], [Ops("a", 9)], [Ops("b", 100), Ops("a", 2)]];
        Assert.True(new Limit("a", Sample.OpsPerSecond, 2.5).Report(rounds)!.IsMet);
        Assert.False(new Limit("a", Sample.OpsPerSecond, 2).Report(rounds)!.IsMet);
        Assert.Null(new Limit("c", Sample.OpsPerSecond, 2).Report(rounds));
    }

    [Fact]
    public void An_error_in_any_round_fails_the_run_and_appears_in_the_report()
    {
        var bad = Ops("ours", 100) with { Errors = new Dictionary<string, long> { ["TimedOut"] = 3 } };
        var report = BenchReport.Of([[Ops("ours", 300), Ops("peer", 100)], [bad]], [new Comparison("ours", "peer", Sample.OpsPerSecond)], [], []);

        Assert.Equal(["ours: 3 TimedOut."], report.Failures);
        Assert.Equal(new Spread(200, 100, 300), report.Summary["ours"][Sample.OpsPerSecond]);
        var json = JsonDocument.Parse(report.ToJson()).RootElement;
        Assert.Equal(3, json.GetProperty("comparisons")[0].GetProperty("ratio").GetProperty("median").GetDouble());
        Assert.Equal(100, json.GetProperty("rounds")[1][0].GetProperty("figures").GetProperty(Sample.OpsPerSecond).GetDouble());
        var text = string.Join('\n', report.Describe());
        Assert.Contains("ours / peer, ops_per_second: 3.00", text, StringComparison.Ordinal);
        Assert.Contains("3 TimedOut", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Versions_are_compared_only_on_samples_that_measure_nodes()
    {
        IReadOnlyList<Sample>[] rounds = [[Of("get", 4), Ops("disk", 1), Of("beside get", 16), Ops("beside disk", 1)]];
        var (ops, processor) = (new Comparison("get", "beside get", Sample.OpsPerSecond), new Comparison("get", "beside get", Sample.NodesMicroseconds));
        Assert.Equal([ops, processor], Comparison.OfVersions(rounds));
        Assert.Equal(0.25, processor.Report(rounds)!.Ratio.Median);

        static Sample Of(string name, double processor) => Ops(name, 10).With((Sample.NodesMicroseconds, processor));
    }

    private static Sample Ops(string name, double ops) => new(name, (Sample.OpsPerSecond, ops));
}
