using System.Xml.Linq;
using Dynamo.Bench.Figures;
using Dynamo.Bench.Processes;
using Dynamo.Bench.Scenarios;
using Dynamo.Bench.Scenarios.Peers;

namespace Dynamo.Bench.Tests;

/// <summary>Tests the options, the byte counter, the table and the chart of the peers scenario.</summary>
public sealed class PeersTests
{
    [Fact]
    public void An_exact_name_does_not_select_the_scenarios_that_start_with_it() =>
        Assert.Equal(["peers"], BenchCommand.Choose("peers", out _).Select(static s => s.Name));

    [Theory]
    [InlineData("peers", 1)]
    [InlineData("peers,peers-growth", 1)]
    [InlineData("peers,durable", 5)]
    public void The_peers_defaults_apply_only_if_no_other_scenario_is_selected(string only, int rounds) =>
        Assert.Equal(rounds, Schedule.For(BenchCommand.Choose(only, out _)).Rounds);

    [Theory]
    [InlineData("dynamo,redis", null, null, "--stores is 'dynamo,redis'; it must be one or more of dynamo, tls,")]
    [InlineData(null, ",", null, "--rows is ''")]
    [InlineData("tls", "insert", null, "only in the row mixed")]
    [InlineData(null, null, 99, "--keys must be")]
    public void Invalid_options_are_rejected(string? stores, string? rows, int? keys, string error) =>
        Assert.Contains(error, PeersOptions.Parse(stores, rows, keys).Validate(), StringComparison.Ordinal);

    [Fact]
    public void Options_select_stores_and_default_to_all_rows()
    {
        var options = PeersOptions.Parse("dynamo, etcd", null, null);
        Assert.Null(options.Validate());
        Assert.Equal(["dynamo", "etcd"], options.Stores);
        Assert.Equal(PeersOptions.AllRows, options.Rows);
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
    public void The_table_shows_the_median_of_each_store_and_the_verdict_of_each_target()
    {
        Sample[] samples =
        [
            Mixed("dynamo", 5000, 30), Mixed("tls", 4000, 40), Mixed("beside1", 5000, 80), Mixed("etcd", 2000, 20),
            Rate("puts", "dynamo", 900).With((Sample.NodesMicroseconds, 310)), Rate("puts", "valkey", 1000),
            Rate("gets", "dynamo", 2000), Rate("gets-r1", "dynamo", 8000), Rate("gets", "valkey", 10_000),
            Written("insert", 3), Written("insert", 30), Written("insert", 4),
            Written("single", 17).With((WriteMeter.DeferredKilobytesPerPut, 5)),
        ];
        var report = BenchReport.Of([samples], PeersTable.Comparisons(1), PeersTable.Limits, []);

        Assert.Equal(
            [
                "",
                "Medians of all turns dynamo tls etcd valkey beside1 Target",
                "Half reads, half writes (ops/s) 5000 4000 2000 5000 ratio to etcd >= 2.5: met; "
                    + "ratio to valkey >= 1: not measured",
                "p99 (ms) 30.0 40.0 20.0 80.0 ratio to etcd < 1: missed",
                "Overwrites (ops/s) 900 1000 ratio to valkey >= 1: missed",
                "server CPU per request (us) 310",
                "Reads, with R=2 (ops/s) 2000 10000",
                "Reads, with R=1 (ops/s) 8000 ratio to valkey >= 0.8: met",
                "KB per replica for an insert 4.0 below 8: met",
                "KB per replica for an overwrite below 8: not measured",
                "The same with a single writer 17.0 below 16: missed",
                "of which after the load 5.0",
                "Reads of 1 MB, 8 in flight (ops/s) ratio to mongodb >= 1: not measured",
                "Mixed ops/s of tls, relative to this column 0.80 0.80 0.85 of beside1: missed",
                "beside1: old.dll",
            ],
            PeersTable.Describe(report, ["old.dll"])
                .Select(static line => string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries))));

        static Sample Mixed(string store, double ops, double p99) =>
            new(PeersScenario.SampleName("mixed", store), (Sample.OpsPerSecond, ops), (Sample.AllP99, p99));

        static Sample Written(string row, double kilobytes) =>
            new(PeersScenario.SampleName(row, "dynamo"), (WriteMeter.KilobytesPerPut, kilobytes));
    }

    [Fact]
    public void A_report_of_other_scenarios_has_no_table() => Assert.Empty(
        PeersTable.Describe(BenchReport.Of([[new Sample("durable 64", (Sample.OpsPerSecond, 1))]], [], [], []), []));

    [Fact]
    public void The_chart_has_a_bar_for_each_measured_median_and_a_scale_for_each_workload()
    {
        Sample[] samples =
        [
            Rate("mixed", "dynamo", 1), Rate("mixed", "dynamo", 5000), Rate("mixed", "dynamo", 9000),
            Rate("mixed", "etcd", 2500), Rate("mixed", "tls", 4000),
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
    [InlineData("peers.svg", "peers", null, null)]
    [InlineData("peers.svg", "durable", null, "--chart requires --only peers, with one of the rows mixed, puts, gets.")]
    [InlineData("peers.svg", "peers", "insert", "--chart requires --only peers, with one of the rows mixed, puts, gets.")]
    [InlineData("absent/a.svg", "peers", null, "--chart is 'absent/a.svg'; it must be a file in an existing directory.")]
    public void A_chart_that_cannot_be_written_is_rejected_before_the_run(
        string file, string only, string? rows, string? error) => Assert.Equal(
        error, BenchCommand.CheckChart(file, BenchCommand.Choose(only, out _), PeersOptions.Parse(null, rows, null)));

    private static Sample Rate(string row, string store, double ops) =>
        new(PeersScenario.SampleName(row, store), (Sample.OpsPerSecond, ops));
}
