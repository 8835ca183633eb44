using System.Text.Json.Nodes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <summary>The column of the node table that shows encryption at rest.</summary>
[Trait("Speed", "Slow")]
public sealed class EncryptionColumnTests(ConsoleFixture fixture) : BrowserTest(fixture)
{
    [BrowserFact]
    public async Task The_node_table_tells_encrypted_and_plaintext_stores_from_unknown_ones()
    {
        await using var cluster = await World.Start();
        using var http = new HttpClient();
        // An embedded cluster does not encrypt, so its response is altered.
        var overview = JsonNode.Parse(await http.GetStringAsync(new Uri($"{cluster["node1"].Url}/admin/overview")))!;
        overview["nodes"]![0]!["encryption_key_id"] = "0123456789abcdef";
        overview["nodes"]![1]!["encryption_key_id"] = null;
        overview["nodes"]![2]!.AsObject().Remove("encryption_key_id");
        var page = await Open();
        await page.Page.RouteAsync("**/admin/overview*", route => route.FulfillAsync(
            new RouteFulfillOptions { ContentType = "application/json", Body = overview.ToJsonString() }));
        await page.Go(cluster["node1"].Url);

        await Expect(page.Page.Locator("[data-title='Encryption key']")).ToHaveTextAsync(["0123456789abcdef", "not encrypted", "–"]);
    }
}
