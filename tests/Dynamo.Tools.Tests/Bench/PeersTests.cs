using System.Xml.Linq;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Bench.Scenarios;
using Dynamo.Bench.Scenarios.Peers;

namespace Dynamo.Bench.Tests;

/// <summary>Tests the options, the byte counter, the report and the chart of the peers scenario.</summary>
public sealed class PeersTests
{
    [Fact]
    public void An_exact_name_does_not_select_the_scenarios_that_start_with_it() =>
        Assert.Equal(["peers"], BenchCommand.Choose("peers", out _).Select(static s => s.Name));

    [Theory]
    [InlineData("peers", 1)]
    [InlineData("peers,vectors-compare", 1)]
    [InlineData("peers,cold", 5)]
    public void The_peers_defaults_apply_only_if_no_other_scenario_is_selected(string only, int rounds) =>
        Assert.Equal(rounds, Schedule.For(BenchCommand.Choose(only, out _)).Rounds);

    [Theory]
    [InlineData("--stores dynamo,etcd", null)]
    [InlineData("", null)]
    [InlineData(
        "--stores dynamo,redis",
        "--stores is 'dynamo,redis'; it must be one or more of dynamo, etcd, mongodb, valkey.")]
    [InlineData("--stores ,", "--stores is ','; it must be one or more of dynamo, etcd, mongodb, valkey.")]
    public void Only_known_stores_can_be_selected(string line, string? error)
    {
        var command = new BenchCommand();
        var stores = (ListOption)command.Options.Single(static option => option.Name == "--stores");
        Assert.Equal(error, stores.Check(command.Parse(line)));
    }

    [Fact]
    public void There_are_no_turns_if_every_store_was_skipped() => Assert.Empty(Rotation.Of<string>([], turns: 3));

    [Fact]
    public void Bytes_written_are_the_seventh_field_of_a_block_device_in_512_byte_sectors() => Assert.Equal(
        179_348_792L * 512,
        BlockDevice.ParseBytesWritten("  518010    73225 37264410   127253  5208969   337936 179348792  2423487 0\n"));

    [Theory]
    [InlineData("/proc")]
    [InlineData("/does/not/exist")]
    public void A_directory_that_is_not_on_a_block_device_has_no_counter(string directory) =>
        Assert.Null(BlockDevice.Of(directory));

    [Fact]
    public void The_report_shows_the_median_of_each_store_and_the_verdict_of_each_goal()
    {
        Sample[] samples = [Mixed("dynamo", 5000, 30), Mixed("beside1", 4000, 60), Mixed("etcd", 2000, 20)];

        var report = BenchReport.Of([samples], PeersScenario.Comparisons(1), [], []);

        Assert.Equal(
            [
                "peers mixed dynamo 5000 5000 5000 30.00",
                "peers mixed beside1 4000 4000 4000 60.00",
                "peers mixed etcd 2000 2000 2000 20.00",
                "",
                "peers mixed dynamo / peers mixed etcd, ops_per_second: 2.50 (min 2.50, max 2.50); >= 2.5: met",
                "peers mixed dynamo / peers mixed etcd, p99_ms: 1.50 (min 1.50, max 1.50); < 1: missed",
                "peers mixed dynamo / peers mixed beside1, ops_per_second: 1.25 (min 1.25, max 1.25)",
                "peers mixed dynamo / peers mixed beside1, p99_ms: 0.50 (min 0.50, max 0.50)",
            ],
            report.Describe().Skip(3)
                .Select(static line => string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries))));

        static Sample Mixed(string store, double ops, double p99) => Rate("mixed", store, ops).With((Sample.P99, p99));
    }

    [Fact]
    public void The_chart_has_a_bar_for_each_measured_median_and_a_scale_for_each_workload()
    {
        Sample[] samples =
        [
            Rate("mixed", "dynamo", 1), Rate("mixed", "dynamo", 5000), Rate("mixed", "dynamo", 9000),
            Rate("mixed", "etcd", 2500), Rate("mixed", "beside1", 4000),
            Rate("gets", "dynamo", 10_000), Rate("gets-r1", "dynamo", 20_000), Rate("gets", "valkey", 40_000),
        ];

        var chart = XElement.Parse(PeersChart.Draw(BenchReport.Of([samples], [], [], []))!).Elements().ToList();

        Assert.Equal(
            [
                "Half reads, half writes", "Dynamo.Akka", "5,000", "etcd", "2,500",
                "Reads", "Dynamo.Akka, R=1", "20,000", "Dynamo.Akka, R=2", "10,000", "Valkey", "40,000",
            ],
            chart.Where(static e => e.Name.LocalName == "text").Skip(1).Select(static e => e.Value));
        var bars = chart.Where(static e => e.Name.LocalName == "rect").Skip(1)
            .Select(static e => (double)e.Attribute("width")!).ToList();
        Assert.Equal([1, 0.5, 0.5, 0.25, 1], bars.Select(width => width / bars[0]));
    }

    [Fact]
    public void A_report_without_throughput_rows_has_no_chart() =>
        Assert.Null(PeersChart.Draw(BenchReport.Of([[Rate("reads", "dynamo", 1)]], [], [], [])));

    [Theory]
    [InlineData("peers.svg", "peers", null)]
    [InlineData("peers.svg", "cold", "--chart requires --only peers.")]
    [InlineData("absent/a.svg", "peers", "--chart is 'absent/a.svg'; it must be a file in an existing directory.")]
    public void A_chart_that_cannot_be_written_is_rejected_before_the_run(
        string file, string only, string? error) => Assert.Equal(
        error, BenchCommand.CheckChart(file, BenchCommand.Choose(only, out _)));

    private static Sample Rate(string row, string store, double ops) =>
        new(PeersNames.SampleName(row, store), (Sample.OpsPerSecond, ops));
}
