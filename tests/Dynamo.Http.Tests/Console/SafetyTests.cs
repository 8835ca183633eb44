using Dynamo.Core;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <summary>The console's report on whether a node may be stopped.</summary>
[Trait("Speed", "Slow")]
public sealed class SafetyTests(ConsoleFixture fixture) : BrowserTest(fixture)
{
    [BrowserFact]
    public async Task A_lost_majority_is_shown_with_its_remedy()
    {
        await using var cluster = await World.Start();
        var properties = new BucketProperties { Consistent = true };
        Assert.Equal("", await cluster["node1"].Port.SetProperties(TypedBucket.OfType("accounts"), properties));
        var page = await Open();
        await page.Go(cluster["node1"].Url, "ring");
        await Expect(page["safety"]).ToContainTextAsync("Safe to stop one node.");

        cluster.Kill("node2");
        cluster.Kill("node3");
        cluster.Restart("node2", wipe: true);
        cluster.Restart("node3", wipe: true);
        await Expect(page["banners"]).ToContainTextAsync("dynamo bucket-type accept-loss accounts --confirm");
        await Expect(page["safety"]).ToContainTextAsync("Not safe to stop a node. The consistent type accounts has lost");
        Assert.Empty(page.Errors);
    }
}
