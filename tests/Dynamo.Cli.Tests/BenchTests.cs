using System.Text.Json;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo bench</c> against real nodes and against a node that rejects requests.</summary>
[Trait("Speed", "Slow")]
public sealed class BenchTests
{
    [Theory]
    [InlineData("--mix", "a", "--clients", "4", "--warm-up", "0")]
    [InlineData("--mix", "f", "--key-choice", "zipfian", "--clients", "4", "--warm-up", "1")]
    [InlineData("--mix", "b", "--key-choice", "latest", "--rate", "200", "--clients", "50", "--warm-up", "1")]
    public async Task Every_operation_against_a_healthy_cluster_succeeds(params string[] workload)
    {
        await using var cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { HttpPort = 0 });
        var urls = string.Join(',', cluster.Nodes.Select(static n => n.Url));

        var run = await ToolRun.Of(["bench", "--nodes", urls, "--keys", "50", "--seconds", "1", "--json", .. workload]);

        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        var report = JsonDocument.Parse(run.Text).RootElement;
        var outcomes = Assert.Single(report.GetProperty("stretches").EnumerateArray()).GetProperty("outcomes");
        var ok = outcomes.GetProperty("ok").GetInt64();
        foreach (var other in (string[])["not_found", "refused", "unavailable", "timed_out", "failed"])
            Assert.Equal(0, outcomes.GetProperty(other).GetInt64());
        if (workload.Contains("--rate")) Assert.Equal(200, ok);
        else Assert.True(ok > 0);
        Assert.True(outcomes.GetProperty("accepted").GetProperty("p999").GetDouble() >= outcomes.GetProperty("accepted").GetProperty("p50").GetDouble());
        Assert.True(outcomes.GetProperty("time_to_refuse").ValueKind == JsonValueKind.Null);
        var timeline = report.GetProperty("timeline").EnumerateArray().ToList();
        Assert.True(timeline.Sum(static s => s.GetProperty("outcomes").GetProperty("ok").GetInt64()) >= ok);
        Assert.All(timeline, static second => Assert.True(second.GetProperty("node_mebibytes").EnumerateArray().Single().GetDouble() > 1));
    }

    [Theory]
    [InlineData("--mix", "f", "--clients", "4")]
    [InlineData("--mix", "a", "--rate", "200", "--clients", "50")]
    public async Task The_embedded_target_can_be_benchmarked(params string[] workload)
    {
        var run = await ToolRun.Of(["bench", "--target", "embedded", "--keys", "50", "--seconds", "1", "--warm-up", "0", "--json", .. workload]);

        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        var outcomes = JsonDocument.Parse(run.Text).RootElement.GetProperty("stretches")[0].GetProperty("outcomes");
        foreach (var other in (string[])["not_found", "refused", "unavailable", "timed_out", "failed"])
            Assert.Equal(0, outcomes.GetProperty(other).GetInt64());
        Assert.True(outcomes.GetProperty("ok").GetInt64() > 0);
    }

    [Fact]
    public async Task Text_output_includes_a_latency_chart()
    {
        var run = await ToolRun.Of(["bench", "--target", "embedded", "--keys", "50", "--seconds", "1", "--warm-up", "0", "--clients", "4"]);

        Assert.Equal((0, ""), (run.ExitCode, run.Error));

        // Bars are scaled to the maximum, so after one long pause the others have only a number.
        Assert.Matches(@"(?m)^p99\.9 +█* *\d.*\n +max +█+ *\d", run.Text);
    }

    [Fact]
    public async Task The_client_library_is_driven_by_a_program_whose_last_line_is_the_report()
    {
        var program = typeof(FakeNodeProgram).Assembly.Location;

        var text = await ToolRun.Of(["bench", "--target", "client", "--load-program", program]);
        var json = await ToolRun.Of(
            ["bench", "--target", "client", "--load-program", program, "--nodes", "http://127.0.0.1:8098,http://127.0.0.1:8099", "--rate", "5", "--json"]);

        Assert.Equal((0, 0), (text.ExitCode, json.ExitCode));
        Assert.Contains("7 ops/s", text.Text, StringComparison.Ordinal);
        Assert.Contains(text.Text.Split('\n'), static line => line.StartsWith("p99.9", StringComparison.Ordinal));
        var arguments = JsonDocument.Parse(json.Text).RootElement.GetProperty("arguments").GetString()!;
        Assert.Contains("--contacts 127.0.0.1:18098,127.0.0.1:18099", arguments, StringComparison.Ordinal);
        Assert.Contains("--rate 5 ", arguments, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1", "refused")]
    [InlineData(null, "unavailable")]
    public async Task Load_shedding_is_counted_separately_from_unavailability(string? retryAfter, string kind)
    {
        await using var node = await FakeNode.Start();
        node.On("PUT /buckets/bench/props", 204, "");
        (string, string)[] headers = retryAfter is null ? [("Content-Length", "2")] : [("Content-Length", "2"), ("Retry-After", retryAfter)];
        node.On("GET /buckets/bench/keys/0000000000", 503, "no", headers);

        var run = await node.Run(
            "bench", "--no-load", "--keys", "1", "--mix", "get", "--rate", "100", "--seconds", "1", "--warm-up", "0", "--json");

        Assert.Equal(1, run.ExitCode);
        var outcomes = JsonDocument.Parse(run.Text).RootElement.GetProperty("stretches")[0].GetProperty("outcomes");
        Assert.Equal((0L, 100L), (outcomes.GetProperty("ok").GetInt64(), outcomes.GetProperty(kind).GetInt64()));
        Assert.Equal(kind == "refused" ? JsonValueKind.Object : JsonValueKind.Null, outcomes.GetProperty("time_to_refuse").ValueKind);
    }

    [Theory]
    [InlineData("--mix", "z")]
    [InlineData("--key-choice", "worst")]
    [InlineData("--rate", "fast")]
    [InlineData("--keys", "0")]
    [InlineData("--nodes", "localhost")]
    [InlineData("--bucket", "a/b")]
    [InlineData("--rate", "10", "--find-limit")]
    [InlineData("--target", "moon")]
    [InlineData("--target", "client", "--rate", "10:5")]
    [InlineData("--target", "client", "--load-program", "/none")]
    public async Task Invalid_options_are_usage_errors(params string[] options)
    {
        var run = await ToolRun.Of(["bench", .. options]);
        Assert.Equal((2, ""), (run.ExitCode, run.Text));
        Assert.NotEqual("", run.Error);
    }
}
