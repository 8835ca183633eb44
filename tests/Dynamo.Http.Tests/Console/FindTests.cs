using Dynamo.Core;
using Dynamo.Embedded;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <summary>Secondary index queries, and the index fields shown for a key.</summary>
[Trait("Speed", "Slow")]
public sealed class FindTests(ConsoleFixture fixture) : BrowserTest(fixture)
{
    private const string Hostile = "<img src=x onerror=\"window.hurt=1\">, b";

    [BrowserTheory]
    [InlineData(1280, ColorScheme.Light, "find")]
    [InlineData(1280, ColorScheme.Dark, "find-dark")]
    [InlineData(400, ColorScheme.Light, "find-narrow")]
    public async Task A_range_query_lists_keys_with_links_to_their_pages(int width, ColorScheme scheme, string shot)
    {
        var cluster = await SharedCluster();
        // The cases of this theory share their keys.
        for (var i = 0; i < 5; i++)
            if (await cluster["node1"].Get("orders", $"order {i}") is NotFound)
                await Put(cluster, $"order {i}", value => value.WithIndex("total_int", i * 100).WithIndex("customer_bin", Hostile, $"c{i % 2}"));
        var page = await Open(width, scheme: scheme);
        await page.Go(cluster["node1"].Url, "keys");
        await Find(page, "total_int", "100", "300");
        var rows = page.Page.Locator(".found tbody tr");
        await Expect(rows).ToHaveTextAsync(["100order 1", "200order 2", "300order 3"]);
        Assert.Equal(width, await page.Page.EvaluateAsync<int>("() => Math.max(innerWidth, document.documentElement.scrollWidth)"));
        await page.Screenshot(shot);

        await rows.Nth(1).GetByRole(AriaRole.Link).ClickAsync();
        var sibling = page.Page.Locator(".sibling");
        await Expect(sibling).ToContainTextAsync("Index total_int200");
        await Expect(sibling.Locator(".terms").First.Locator("li")).ToHaveTextAsync([Hostile, "c0"], new() { UseInnerText = true });
        Assert.Equal(width, await page.Page.EvaluateAsync<int>("() => Math.max(innerWidth, document.documentElement.scrollWidth)"));
        await page.Screenshot(shot + "-key");
        // A term links to all keys that have it, whatever characters it contains.
        await sibling.GetByRole(AriaRole.Link, new() { Name = Hostile }).ClickAsync();
        await Expect(page.Page.Locator(".found li")).ToHaveCountAsync(5);
        await Expect(page["find-from"]).ToHaveValueAsync(Hostile);
        await page.Page.GoBackAsync();
        await Expect(sibling).ToBeVisibleAsync();
        Assert.False(await page.Page.EvaluateAsync<bool>("() => 'hurt' in window"));
        Assert.Empty(page.Errors);
    }

    [BrowserFact]
    public async Task All_keys_of_a_bucket_are_browsed_page_by_page()
    {
        var cluster = await SharedCluster();
        for (var i = 0; i < 150; i++) await World.Put(cluster["node1"], "b/ö", $"k{i:000}/", "v");
        var page = await Open();
        await page.Go(cluster["node1"].Url, "find/b%2F%C3%B6");
        var keys = page.Page.Locator(".found li");
        await Expect(page["head-found"]).ToHaveTextAsync("The first 100 keys");
        await page["find-more"].ClickAsync();
        await Expect(page["head-found"]).ToHaveTextAsync("150 keys");
        await Expect(keys.Last).ToHaveTextAsync("k149/");
        await keys.Last.GetByRole(AriaRole.Link).ClickAsync();
        await Expect(page.Page.Locator(".sibling pre")).ToHaveTextAsync("v");
        await Find(page, "name_bin", "nobody");
        await Expect(page["head-found"]).ToHaveTextAsync("No keys found");
        await Find(page, "name", "x");
        await Expect(page["key-result"].GetByRole(AriaRole.Alert)).ToContainTextAsync("Unknown field type");
        Assert.Empty(page.Errors);
    }

    [BrowserFact]
    public async Task Siblings_keep_their_index_fields_when_one_is_kept_and_when_they_are_merged()
    {
        var cluster = await SharedCluster();
        foreach (var (key, name) in ((string, string)[])[("kept", Hostile), ("kept", "ann"), ("merged", Hostile), ("merged", "ann")])
            await Put(cluster, key, value => value.WithIndex("name_bin", name));
        var page = await Open();
        await page.Go(cluster["node1"].Url, "keys/orders/kept");
        var siblings = page.Page.Locator(".sibling");
        await siblings.Filter(new() { HasText = Hostile }).GetByRole(AriaRole.Button).ClickAsync();
        await Expect(siblings).ToHaveCountAsync(1);
        Assert.Equal([Hostile], await TermsOf(cluster, "kept"));

        await page.Go(cluster["node1"].Url, "keys/orders/merged");
        await Expect(page["new-index"]).ToHaveValueAsync($"name_bin: {Hostile}\nname_bin: ann");
        await page["new-index"].FillAsync($"name_bin: {Hostile}\nname_bin: ann\nname_bin: Zoë\ngröße in cm_int: -5");
        await page["put"].ClickAsync();
        await Expect(siblings).ToHaveCountAsync(1);
        Assert.Equal([Hostile, "Zoë", "ann"], await TermsOf(cluster, "merged"));
        await Expect(siblings).ToContainTextAsync("Index größe in cm_int-5");
        await page["new-index"].FillAsync("age_int: old");
        await page["put"].ClickAsync();
        await Expect(page["put-wrong"]).ToHaveTextAsync("Could not parse field 'age_int', value 'old'.");
        Assert.Empty(page.Errors);
    }

    private static async Task Find(WatchedPage page, string field, string from, string to = "")
    {
        if (!await page["find-form"].IsVisibleAsync()) await page.Page.GetByText("Find keys of a bucket:").ClickAsync();
        await page["find-bucket"].FillAsync("orders");
        await page["find-field"].FillAsync(field);
        await page["find-from"].FillAsync(from);
        await page["find-to"].FillAsync(to);
        await page["find-form"].GetByRole(AriaRole.Button, new() { Name = "Find" }).ClickAsync();
    }

    private static async Task Put(EmbeddedCluster cluster, string key, Func<Value, Value> with) =>
        Assert.IsType<Stored>(await cluster["node1"].Put(Key.Of("orders", key), with(new Value { Body = "v"u8.ToArray(), ContentType = "text/plain" })));

    // Returns the key's indexed terms, in order.
    private static async Task<string[]> TermsOf(EmbeddedCluster cluster, string key)
    {
        var range = new IndexRange("orders", "name_bin", default, new byte[] { 0xFF });
        var found = Assert.IsType<Matches>(await cluster["node2"].Port.Execute(new FindRequest(range, 100)));
        return [.. found.Places.Where(place => place.Name.Span.SequenceEqual(System.Text.Encoding.UTF8.GetBytes(key)))
            .Select(static place => System.Text.Encoding.UTF8.GetString(place.Term.Span))];
    }
}
