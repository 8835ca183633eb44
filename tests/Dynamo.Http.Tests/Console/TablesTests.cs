using Dynamo.Core;
using Dynamo.DynamoDb;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <summary>The list of DynamoDB tables, and their absence from the Keys view.</summary>
[Trait("Speed", "Slow")]
public sealed class TablesTests(ConsoleFixture fixture) : BrowserTest(fixture)
{
    [BrowserFact]
    public async Task A_thousand_tables_are_listed_with_their_keys_and_indexes_and_not_as_buckets()
    {
        await using var cluster = await World.Start(1);
        var page = await Open();
        await page.Go(cluster["node1"].Url, "tables");
        await Expect(page["tables"]).ToContainTextAsync("There are no tables.");

        var catalog = new Catalog(cluster["node1"].Port, TimeProvider.System);
        var key = new KeyAttribute("<b>id</b>", AttributeType.S);
        Assert.Null(await catalog.TryCreateType());
        await catalog.Create(new TableDefinition("orders", "1", key, null)
        {
            Indexes = [new IndexDefinition("by-id", 1, IsLocal: false, [key], []) { IsBackfilling = true }],
        });
        await Expect(page["tables"].Locator("[data-key='orders'] td"))
            .ToHaveTextAsync(["active", "<b>id</b>", "none counted", "–", "by-id (global) backfilling", "–"]);

        foreach (var names in Enumerable.Range(1, 999).Select(static i => $"table-{i:000}").Chunk(32))
            await Task.WhenAll(names.Select(name => catalog.Create(new TableDefinition(name, name, key, null))));
        await Expect(page["all-tables"]).ToHaveTextAsync("Show all 1,000 tables");
        await Expect(page["tables"].Locator("tbody tr")).ToHaveCountAsync(100);
        await page["all-tables"].PressAsync("Enter");
        await Expect(page["tables"].Locator("tbody tr")).ToHaveCountAsync(1000);
        await Expect(page["tables"].Locator("[data-key='table-100'] a")).ToBeFocusedAsync();
        await page["table-filter"].FillAsync("TABLE-999");
        await page["tables"].GetByRole(AriaRole.Link).ClickAsync();
        await Expect(page["query"]).ToContainTextAsync("<b>id</b> (string)");

        await page.Go(cluster["node1"].Url, "keys");
        await Expect(page["key-result"].Locator(".tabs a")).ToHaveTextAsync(["default", "DynamoDB tables →"]);
        await page.Go(cluster["node1"].Url, $"keys?type={TableType.Name}%3Asorted");
        await Expect(page["table-list"]).ToBeVisibleAsync();

        await page.Go(cluster["node1"].Url, "types");
        await Expect(page["types"].Locator($"[data-key='{TableType.Name}'] th")).ToHaveTextAsync("dynamodb-tables…");
        Assert.Empty(page.Errors);
    }
}
