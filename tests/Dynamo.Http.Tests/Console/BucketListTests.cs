using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <summary>Browsing from the bucket list to a key.</summary>
[Trait("Speed", "Slow")]
public sealed class BucketListTests(ConsoleFixture fixture) : BrowserTest(fixture)
{
    [BrowserFact]
    public async Task The_keys_view_lists_buckets_once_and_filters_keys_by_prefix()
    {
        var cluster = await SharedCluster();
        foreach (var key in (string[])["-", ".a", "u", "u&1", "u&2", "u'", "ü1", "ý"])
            await World.Put(cluster["node1"], "browsed", key, "v");
        var page = await Open();
        var requests = new System.Collections.Concurrent.ConcurrentBag<string>();
        await page.Page.RouteAsync("**/admin/**", route =>
        {
            requests.Add(new Uri(route.Request.Url).AbsolutePath);
            return route.ContinueAsync();
        });
        await page.Go(cluster["node1"].Url, "keys");
        await Eventually(
            "the page has polled", () => requests.Count(static r => r == "/admin/node") > 2);
        await page["key-result"].GetByRole(AriaRole.Link, new() { Name = "browsed" }).ClickAsync();
        await Expect(page["head-found"]).ToHaveTextAsync("8 keys");
        Assert.Single(requests, "/admin/buckets");
        Assert.DoesNotContain("/admin/overview", requests);

        (string Prefix, string[] Keys)[] filters = [("u&", ["u&1", "u&2"]), (".", [".a"]), ("-", ["-"]), ("ü", ["ü1"])];
        foreach (var (prefix, keys) in filters)
        {
            await page["prefix"].FillAsync(prefix);
            await page["prefix"].PressAsync("Enter");
            await Expect(page.Page.Locator(".found li")).ToHaveTextAsync(keys);
        }

        await page.Page.Locator(".found li a").ClickAsync();
        await Expect(page.Page.Locator(".sibling pre")).ToHaveTextAsync("v");
        Assert.Empty(page.Errors);
    }

    [BrowserFact]
    public async Task The_bucket_list_is_bounded()
    {
        await using var cluster = await World.Start(1);
        for (var i = 0; i < 501; i++) await World.Put(cluster["node1"], $"b{i}", "k", "v");
        var page = await Open();
        await page.Go(cluster["node1"].Url, "keys");
        await Expect(page["key-result"]).ToContainTextAsync("There are more.");
        await Expect(page.Page.Locator(".buckets li")).ToHaveCountAsync(500);
    }
}
