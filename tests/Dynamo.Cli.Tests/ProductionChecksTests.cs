using Dynamo.Cli.Diagnosis;
using Dynamo.Core;
using Dynamo.Core.Safety;
using Dynamo.Http;
using Dynamo.Telemetry;

namespace Dynamo.Cli.Tests;

public class ProductionChecksTests
{
    [Theory]
    [InlineData("a,b,c", 10, "sqlite", "")]
    [InlineData(",,", 10, "sqlite", "")]
    [InlineData(",", 10, "sqlite", "nodes")]
    [InlineData("a,a,b", 10, "sqlite", "zones")]
    [InlineData("a,b,c", 9, "sqlite", "partitions")]
    [InlineData("a,b,c", 10, "memory", "storage")]
    [InlineData("a,b,c", 10, null, "storage")]
    public void Each_unmet_item_of_the_nodes_is_a_warning(string zones, int share, string? engine, string expected)
    {
        var members = zones.Split(',').Select((zone, i) => new MemberResponse($"n{i}", 1, zone, share, true, ""));
        var reports = members.Where(_ => engine is not null)
            .Select(member => new NodeReport { Name = member.Name, Storage = new(engine, null, Unsynced: false) });

        Assert.Equal(expected, Warnings(ProductionChecks.OfNodes([.. members], [.. reports])));
    }

    [Theory]
    [InlineData("sqlite", "These nodes have not reported their engine: down.", "Check again")]
    [InlineData("memory", "These nodes do not report a durable engine: up.", "Start the node with")]
    public void A_node_that_is_down_is_not_told_to_change_its_engine(string engine, string message, string advice)
    {
        MemberResponse[] members = [new("up", 1, "", 10, true, ""), new("down", 1, "", 10, false, "")];

        NodeReport report = new() { Name = "up", Storage = new(engine, Error: null, Unsynced: false) };

        var finding = ProductionChecks.OfNodes(members, [report]).Single(static found => found.What == "storage");

        Assert.Equal(("warn", message), (finding.Level, finding.Sentence));
        Assert.StartsWith(advice, finding.Advice);
    }

    [Fact]
    public void A_node_that_does_not_report_its_sync_setting_is_a_warning()
    {
        NodeReport report = new() { Name = "old", Storage = new("sqlite", Error: null) };

        var finding = ProductionChecks.OfNodes([new("old", 1, "", 10, true, "")], [report])
            .Single(static found => found.What == "storage");

        Assert.Equal(
            ("warn", "These nodes do not report whether they sync to disk: old."), (finding.Level, finding.Sentence));
    }

    [Theory]
    [InlineData(1, "", "")]
    [InlineData(1, "t", "backups")]
    [InlineData(60, "", "backups")]
    [InlineData(null, "", "backups")]
    [InlineData(null, null, "backups")]
    public void A_table_needs_a_recent_restore_point(int? minutes, string? unprotected, string expected)
    {
        var now = DateTimeOffset.UnixEpoch.AddDays(1);
        var table = new TableSummary("t", "1", "ACTIVE", [], null, null, null, []);
        var listing = new TableListing([table with { HasRecovery = true, IsDeletionProtected = true }])
        {
            Offsite = unprotected is null ? null : new("s3://b", now)
            {
                Timeline = "t",
                RestorePoint = now - (minutes * TimeSpan.FromMinutes(1)),
                Unprotected = unprotected == "" ? [] : [unprotected],
            },
        };

        var health = TableHealth.Of(listing).Select(Finding.Of);
        Assert.Equal(expected, Warnings(health.Concat(ProductionChecks.OfTables(listing))));
    }

    [Theory]
    [InlineData(false, false, "backups")]
    [InlineData(true, false, "backups")]
    [InlineData(true, true, "")]
    public void A_cluster_without_tables_needs_an_image(bool isRunning, bool hasImage, string expected)
    {
        var now = DateTimeOffset.UnixEpoch.AddDays(1);
        var listing = new TableListing([])
        {
            Offsite = isRunning
                ? new("s3://b", now) { Timeline = "t", RestorePoint = now, Image = hasImage ? now : null }
                : null,
        };

        Assert.Equal(expected, Warnings(ProductionChecks.OfTables(listing)));
    }

    private static string Warnings(IEnumerable<Finding> findings) =>
        string.Join(' ', findings.Where(static found => found.Level != "ok").Select(static found => found.What));
}
