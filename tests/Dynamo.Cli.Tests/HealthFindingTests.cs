using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Embedded;
using Dynamo.Telemetry;

namespace Dynamo.Cli.Tests;

/// <summary>The commands and the metrics agree, because they derive from the same findings.</summary>
[Trait("Speed", "Slow")]
public sealed class HealthFindingTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private EmbeddedCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = 3, Partitions = 8, HttpPort = 0, DataFolder = _folder.Path });
        Assert.Equal(0, (await Run("wait", "safe-to-stop", "--timeout", "120")).ExitCode);
    }

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("error", 1, 1)]
    [InlineData("warning", 1, 0)]
    [InlineData("unknown", 1, 0)]
    [InlineData("note", 0, 0)]
    public async Task A_finding_of_a_component_appears_everywhere(string severity, int statusCode, int doctorCode)
    {
        TelemetryOf("node2").Health.Register("fan", () => severity == "unknown"
            ? throw new IOException("It is stuck.")
            : [new(Enum.Parse<HealthSeverity>(severity, ignoreCase: true), "fan", "node2", "It is stuck.", "Oil it.")]);

        var (status, doctor) = (await Run("status"), await Run("doctor", "--json"));

        Assert.Equal((statusCode, doctorCode), (status.ExitCode, doctor.ExitCode));
        Assert.All([status, doctor], static run => Assert.Contains("It is stuck.", run.Text));
        await AwaitMetric("node2", "fan", severity);
    }

    [Theory]
    [InlineData("tables", "unknown")]
    [InlineData("offsite", "error")]
    [InlineData("offsite_image", "warning")]
    [InlineData("offsite_unverified", "warning")]
    [InlineData("task_failing", "warning")]
    public async Task Tables_that_fail_or_cannot_be_checked_need_action(string check, string severity)
    {
        var now = DateTimeOffset.UtcNow;
        TelemetryOf("node1").Tables.Source = _ => Task.FromResult(new TableListing([], check == "tables" ? "No." : null)
        {
            Offsite = new("s3://b", now)
            {
                Timeline = "t",
                Error = check == "offsite" ? "413" : null,
                Image = check == "offsite_image" ? now.AddDays(-3) : now,
                Verified = check == "offsite_unverified" ? now.AddDays(-3) : now,
            },
            Tasks = check is "task_failing" or "offsite"
                ? [new("offsite-bases", "t") { LastError = "413", FailingSince = now }]
                : [],
        });

        var status = await Run("status", "--json");

        Assert.Equal(1, status.ExitCode);
        Assert.Equal(check, (string?)Assert.Single(JsonNode.Parse(status.Text)!["findings"]!.AsArray())!["check"]);
        await AwaitMetric("node1", check, severity);
    }

    [Fact]
    public async Task Members_that_disagree_on_a_setting_are_named()
    {
        TelemetryOf("node1").Health.Share("color", "red");
        TelemetryOf("node2").Health.Share("color", "red");
        Assert.Equal(0, (await Run("status")).ExitCode);

        TelemetryOf("node3").Health.Share("color", "blue");

        Assert.Contains("1. The nodes disagree on color: 'red' on node1, node2; 'blue' on", (await Run("status")).Text);
    }

    [Fact]
    public async Task No_command_reports_success_while_a_store_has_a_zeroed_page()
    {
        for (var i = 0; i < 100; i++) await _cluster["node1"].Put("b", $"k{i}", $"value {i}".PadRight(300));
        await _cluster.DisposeAsync();
        ZeroPageWith("value 50 "u8, Path.Combine(_folder.Path, "node2", "store.db"));
        _cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { Nodes = 3, Partitions = 8, HttpPort = 0, DataFolder = _folder.Path });
        await Eventually("node2 meets the damage", async () =>
        {
            await _cluster["node2"].Get("b", "k50");
            return (await _cluster["node2"].Port.Status()).StorageError is not null;
        });

        Assert.Contains("Safe to stop a node: no.", (await Run("status")).Text);
        Assert.Equal(1, (await Run("doctor")).ExitCode);
        Assert.Equal(1, (await Run("repair")).ExitCode);
        Assert.Contains("node2 has a damaged", (await Run("wait", "safe-to-stop", "node3", "--timeout", "0")).Error);
        Assert.Equal(0, (await Run("wait", "safe-to-stop", "node2", "--timeout", "60")).ExitCode);
    }

    private static void ZeroPageWith(ReadOnlySpan<byte> text, string file)
    {
        var bytes = File.ReadAllBytes(file);
        var pageSize = bytes[16] << 8;

        // A page that has been split may keep a stale copy.
        while (bytes.AsSpan().IndexOf(text) is >= 0 and var at) Array.Clear(bytes, at - (at % pageSize), pageSize);
        File.WriteAllBytes(file, bytes);
    }

    private async Task AwaitMetric(string node, string check, string severity)
    {
        using var http = new HttpClient();
        var line = $"dynamo_health_findings{{check=\"{check}\",severity=\"{severity}\"}} 1";
        await Eventually(line, async () =>
            (await http.GetStringAsync(new Uri($"{_cluster[node].Url}/metrics"))).Split('\n').Contains(line));
    }

    private NodeTelemetry TelemetryOf(string node) => ((EmbeddedNodePort)_cluster[node].Port).Node!.Telemetry;

    private Task<ToolRun> Run(params string[] args) => ToolRun.Of([.. args, "--url", _cluster["node1"].Url]);
}
