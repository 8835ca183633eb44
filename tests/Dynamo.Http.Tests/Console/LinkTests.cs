using Dynamo.Embedded;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <summary>Cross-cluster replication status in the console.</summary>
[Trait("Speed", "Slow")]
public sealed class LinkTests(ConsoleFixture fixture) : BrowserTest(fixture)
{
    [BrowserFact]
    public async Task The_page_shows_a_link_and_its_backlog_while_it_is_disconnected()
    {
        await using var here = await World.Start(nodes: 1);
        await using var there = await EmbeddedCluster.StartAsync(new EmbeddedOptions
        {
            Nodes = 1,
            Partitions = World.Partitions,
            ClusterName = "frankfurt",
            Settings = World.FastSettings,
        });
        var page = await Open();
        await page.Go(here["node1"].Url, "membership");
        await Expect(page["link"]).ToContainTextAsync("not linked");
        await here.Link(there);
        await Expect(page["link"].Locator(".chip")).ToHaveTextAsync("healthy");

        here.CutLink();
        await World.Put(here["node1"], "carts", "alice", "milk");
        await Expect(page["banners"]).ToContainTextAsync("Replication to frankfurt is delayed. No node of frankfurt is responding.");
        await Expect(page["link"].Locator("dd").Nth(2)).ToHaveTextAsync("1");

        here.Heal();
        await Expect(page["link"].Locator("dd").Nth(2)).ToHaveTextAsync("0");
        await Expect(page["banners"]).ToBeEmptyAsync();
    }
}
