using System.Text.Json.Nodes;
using Dynamo.Cli.Diagnosis;
using Dynamo.Cli.Http;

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
        var report = JsonNode.Parse($$"""{ "storage": { "engine": "{{engine}}" } }""");
        var reports = members.Where(_ => engine is not null).Select(member => (member.Name, report));

        Assert.Equal(expected, Warnings(ProductionChecks.OfNodes([.. members], [.. reports])));
    }

    [Theory]
    [InlineData("""{ "restore_point": "2027-01-01T00:00:00Z", "unprotected": [] }""", "")]
    [InlineData("""{ "restore_point": "2027-01-01T00:00:00Z", "unprotected": ["t"] }""", "backups")]
    [InlineData("""{ "restore_point": "2027-01-01T00:00:00Z", "problem": "It is old." }""", "backups")]
    [InlineData("""{ "restore_point": null, "unprotected": [] }""", "backups")]
    [InlineData("null", "backups")]
    public void A_table_needs_a_recent_restore_point(string offsite, string expected)
    {
        var listing = JsonNode.Parse($$"""
            { "tables": [{ "name": "t", "point_in_time_recovery": true, "deletion_protection": true }],
              "offsite": {{offsite}} }
            """);

        var health = Dynamo.Http.TableHealth.Of(listing!.AsObject()).Select(Finding.Of);
        Assert.Equal(expected, Warnings(health.Concat(ProductionChecks.OfTables(listing))));
    }

    private static string Warnings(IEnumerable<Finding> findings) =>
        string.Join(' ', findings.Where(static found => found.Level != "ok").Select(static found => found.What));
}
