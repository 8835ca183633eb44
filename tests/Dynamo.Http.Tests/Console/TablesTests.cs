using Dynamo.Core;
using Dynamo.DynamoDb;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <summary>DynamoDB tables in the console.</summary>
[Trait("Speed", "Slow")]
public sealed class TablesTests(ConsoleFixture fixture) : BrowserTest(fixture)
{
    [BrowserFact]
    public async Task A_new_table_appears_with_its_key_and_indexes()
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
            .ToHaveTextAsync(["active", "<b>id</b>", "0", "0 B", "by-id (global) backfilling", "–"]);
        await page.Screenshot("tables");

        await page.Go(cluster["node1"].Url, "types");
        await Expect(page["types"].Locator($"[data-key='{TableType.Name}'] th")).ToHaveTextAsync("dynamodb-tables…");
        Assert.Empty(page.Errors);
    }
}
