using Dynamo.Bench.Figures;
using Dynamo.Bench.Scenarios;
using Dynamo.Testing.Load;

namespace Dynamo.Bench.Tests;

/// <summary>Tests the harness's parsers: child process output and the command line.</summary>
public sealed class ReadingTests
{
    private static readonly LoadLatencies Latencies = new(10, 1.5, 1, 4, 9, 12);

    [Fact]
    public void A_load_report_comes_back_as_it_was_written()
    {
        var counts = new LoadCounts(8, 20.5, Latencies, Latencies, null, new SortedDictionary<string, long> { ["TimedOut"] = 2 });
        var report = new LoadReport("client-bench", "a", "uniform", 10_000, 100, 64, null, counts, 0.5, null);

        var read = LoadReport.Parse(report.ToJson())!;

        Assert.Equal(report.ToJson(), read.ToJson());
        var sample = Sample.Of("ours", read);
        Assert.Equal(
            (20.5, 1.5, 9.0),
            (sample.Figures[Sample.OpsPerSecond], sample.Figures["get_mean_ms"], sample.Figures[Sample.P999]));
        Assert.Equal(50_000, sample.Figures[Sample.ClientMicroseconds]);
        Assert.DoesNotContain("put_p50_ms", sample.Figures.Keys);
        Assert.Equal(2, sample.Errors["TimedOut"]);
    }

    [Theory]
    [InlineData("measuring")]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("{\"measured\"")]
    [InlineData("[ERROR] something about {braces}")]
    public void Other_lines_do_not_parse_as_reports(string line) => Assert.Null(LoadReport.Parse(line));

    [Fact]
    public void Scenarios_can_be_selected_and_unknown_names_are_reported()
    {
        Assert.Equal(["cold", "peers"], BenchCommand.Choose("peers, cold", out var error).Select(static s => s.Name));
        Assert.Null(error);
        Assert.Equal(
            ["large-table", "large-bucket"], BenchCommand.Choose("large", out _).Select(static s => s.Name));
        BenchCommand.Choose("cold,colld", out error);
        Assert.Contains("colld", error, StringComparison.Ordinal);
        BenchCommand.Choose(",", out error);
        Assert.NotNull(error);
        Assert.Equal("peers-tables", Assert.Single(BenchCommand.Choose(null, out _)).Name);
        Assert.Equal(Scenario.All.Count, Scenario.All.Select(static s => s.Name).Distinct().Count());
    }
}
