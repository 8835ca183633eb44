using System.Text.Json.Nodes;
using Dynamo.Cli.Tests.Copy;
using Dynamo.Core;
using Dynamo.Embedded;

namespace Dynamo.Cli.Tests;

/// <summary><c>dynamo link</c> between clusters with data that a link does not replicate.</summary>
[Trait("Speed", "Slow")]
public sealed class UnreplicatedDataTests : TableCopyFixture
{
    [Fact]
    public async Task Tables_and_consistent_types_are_named_and_fail_the_wait_unless_they_are_allowed()
    {
        var (east, west) = (await StartWithTables("east"), await StartWithTables("west"));
        await CreateFilled(east);
        await west.CreateBucketType("locks", new BucketProperties { Consistent = true });

        var added = Exits(0, await Run(east, "link", "add", "west", west["node1"].Url)).Text;

        Assert.Contains("table orders", Exits(1, await Run(east, "link", "wait")).Error);
        Assert.Contains("consistent type locks", Exits(1, await Run(west, "link", "wait")).Error);
        Assert.Matches(@"from east:\s+table orders\s+Not replicated from west:\s+consistent type locks", added);
        var json = JsonNode.Parse(Exits(1, await Run(east, "link", "wait", "--json")).Text)!;
        Assert.Equal((false, Orders), ((bool)json["verified"]!, (string?)json["unreplicated"]!["tables"]![0]));

        await Write(east, "notes", "ann", "milk");
        var allowed = Exits(0, await Run(east, "link", "wait", "--allow-unreplicated")).Text;
        Assert.Matches(@"except those to:\s+table orders", allowed);
        Assert.Equal("milk", await Read(west, "notes", "ann"));
    }

    [Fact]
    public async Task Buckets_that_the_operator_excluded_are_named_but_do_not_fail_the_wait()
    {
        var (east, west) = (await Start("east"), await Start("west"));
        var excluded = new BucketProperties { Replicate = false };
        await east.CreateBucketType("scratch", excluded);
        await Configure(east, "cache", excluded);
        await Configure(west, "cache", excluded);
        Exits(0, await Run(east, "link", "add", "west", west["node1"].Url));

        var text = Exits(0, await Run(east, "link", "wait")).Text;

        Assert.Matches(@"except those to:\s+bucket cache \(replicate=false\)\s+type scratch \(replicate=false\)", text);
    }

    [Fact]
    public async Task A_catalog_that_cannot_be_read_does_not_count_as_empty()
    {
        var settings = NodeSettings.Standard with { RequestTimeout = TimeSpan.FromSeconds(2) };
        var (east, west) = (await Start("east", 2, settings: settings, servesTables: true), await Start("west"));
        await CreateFilled(east);
        await east.Link(west);
        east.Kill("node2");

        Assert.Contains("cannot be listed", Exits(1, await Run(east, "link", "wait", "--timeout", "1")).Error);
    }

    private static Task<ToolRun> Run(EmbeddedCluster cluster, params string[] arguments) =>
        ToolRun.Of([.. arguments, "--url", cluster["node1"].Url]);
}
