using System.Text.Json.Nodes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <summary>Staging, reviewing and committing membership changes in the console.</summary>
[Trait("Speed", "Slow")]
public sealed class MembershipTests(ConsoleFixture fixture) : BrowserTest(fixture)
{
    [BrowserFact]
    public async Task A_node_joins_through_the_console_and_the_ring_settles()
    {
        await using var cluster = await World.Start();
        for (var i = 0; i < 300; i++) await World.Put(cluster["node1"], "b", $"k{i}", new string('v', 100));
        var page = await Open();
        await page.Go(cluster["node1"].Url, "membership");
        await Expect(page["settled"]).ToContainTextAsync("Every node uses ring 0");
        await page["change-node"].FillAsync("node4");
        await page["change-weight"].FillAsync("2");
        await page["stage"].ClickAsync();
        await Expect(page["staged"]).ToContainTextAsync("node4");

        var plan = (await cluster["node1"].Port.Plan()).Value!;
        foreach (var row in plan.Nodes)
        {
            var cells = page.Page.Locator($"#plan tr[data-key='{row.Node.Name}'] td");
            await Expect(cells.Nth(1)).ToHaveTextAsync(row.Before.ToString());
            await Expect(cells.Nth(2).Locator("b")).ToHaveTextAsync(row.After.ToString());
        }

        Assert.Equal(0, plan.Nodes.Single(n => n.Node.Name == "node4").Before);
        Assert.True(plan.Nodes.Single(n => n.Node.Name == "node4").After > 0);
        await Expect(page["plan"]).ToContainTextAsync($"{plan.OwnerMoves.Length} partitions change their owner");
        await page.Screenshot("plan");

        // The change stalls while a member is unreachable, which gives the test time to inspect it.
        cluster.Partition(["node1", "node2"], ["node3"]);
        await Expect(page["banners"]).ToContainTextAsync("node3 has been down for");
        await page["commit"].ClickAsync();
        await Expect(page["progress"].Locator(".chip").First).ToHaveTextAsync("changing");
        await Expect(page["progress"].Locator("tr[data-key='node4'] td").First).ToContainTextAsync("joining");
        await page.Page.GetByRole(AriaRole.Link, new() { Name = "Ring" }).First.ClickAsync();
        await Expect(page["ring-drawing"].Locator(".moving")).ToHaveCountAsync(plan.OwnerMoves.Length);
        await Expect(World.Row(page, "node4").Locator(".figures")).ToHaveTextAsync($"0 → {plan.Nodes.Single(n => n.Node.Name == "node4").After}");
        await Expect(World.Row(page, "node4").Locator(".chip").First).ToHaveTextAsync("joining");
        await page.Screenshot("join");
        await page.Go(cluster["node1"].Url, "membership");
        await page.Screenshot("join-progress");

        cluster.Heal();
        await Expect(page["settled"]).ToContainTextAsync("Every node uses ring 1, after 1 commit.");
        await cluster.WhenSettled();
        await page.Page.GetByRole(AriaRole.Link, new() { Name = "Ring" }).First.ClickAsync();
        var share = cluster["node1"].Port.Ring.Share(cluster["node4"].Name);
        await Expect(page.Page.Locator("#segments path[data-owner='node4']")).ToHaveCountAsync(share);
        await Expect(page["ring-drawing"].Locator(".moving")).ToHaveCountAsync(0);
        await Expect(page["banners"]).ToBeEmptyAsync();
        Assert.Empty(page.Errors);
    }

    [BrowserFact]
    public async Task A_rejected_change_shows_an_error_and_staged_changes_can_be_cleared()
    {
        var cluster = await SharedCluster();
        var page = await Open();
        await page.Go(cluster["node1"].Url, "membership");
        await page["change-kind"].SelectOptionAsync("remove");
        await page["change-node"].SelectOptionAsync("node3");
        await page["stage"].ClickAsync();
        await Expect(page["stage-wrong"]).ToContainTextAsync("node3");
        await Expect(page["staged"]).ToContainTextAsync("Nothing is staged");

        await page["change-force"].CheckAsync();
        await page["stage"].ClickAsync();
        await Expect(page["stage-wrong"]).ToBeEmptyAsync();
        await Expect(page["plan"].Locator("tr[data-key='node3'] td").Nth(2).Locator("b")).ToHaveTextAsync("0");
        await page["clear"].ClickAsync();
        await Expect(page["staged"]).ToContainTextAsync("Nothing is staged");
        await Expect(page["commit"]).ToHaveCountAsync(0);
        Assert.Empty((await cluster["node1"].Port.Membership()).Value!.Staged);
    }

    [BrowserTheory]
    [InlineData("leave", "{ \"node\": \"node2\" }")]
    [InlineData("replace", "{ \"old\": \"node2\", \"new\": \"node7\" }")]
    [InlineData("weight", "{ \"node\": \"node2\", \"weight\": 3 }")]
    public async Task Every_other_change_can_be_staged(string kind, string fields)
    {
        var cluster = await SharedCluster();
        var page = await Open();
        await page.Go(cluster["node1"].Url, "membership");
        await page["change-kind"].SelectOptionAsync(kind);
        foreach (var (name, value) in System.Text.Json.JsonDocument.Parse(fields).RootElement.EnumerateObject()
            .Select(static p => (p.Name, p.Value.ToString())))
        {
            var field = page[$"change-{name}"];
            if (await field.EvaluateAsync<string>("x => x.nodeName") == "SELECT") await field.SelectOptionAsync(value);
            else await field.FillAsync(value);
        }

        await page["stage"].ClickAsync();
        await Expect(page["staged"]).ToContainTextAsync("node2");
        var staged = Assert.Single((await cluster["node1"].Port.Membership()).Value!.Staged);
        Assert.Equal((kind, "console"), (KindOf(staged), staged.Origin.By));
    }

    [BrowserFact]
    public async Task Only_the_plan_that_is_shown_is_committed()
    {
        var cluster = await SharedCluster();
        var page = await Open();
        await page.Go(cluster["node1"].Url, "membership");
        await page["change-node"].FillAsync("node4");
        await page["stage"].ClickAsync();
        await Expect(page["commit"]).ToBeVisibleAsync();
        // Block polling, so that the page commits without seeing the change staged by another client.
        await page.Page.RouteAsync("**/admin/cluster", static route => route.AbortAsync());
        await Expect(page["pulse"]).ToHaveTextAsync("no response");
        using var client = new HttpClient();
        using var body = new StringContent("""{"node":"node2","weight":4}""", new System.Net.Http.Headers.MediaTypeHeaderValue("application/json"));
        (await client.PostAsync(new Uri(cluster["node1"].Url + "/admin/cluster/weight"), body)).EnsureSuccessStatusCode();
        await page["commit"].ClickAsync();
        await Expect(page["announce"]).ToContainTextAsync("have changed since this plan was made");
        Assert.Equal(0, (await cluster["node1"].Port.Membership()).Value!.Commits);
        await page.Page.UnrouteAsync("**/admin/cluster");
        await Expect(page["plan"].Locator("tr[data-key='node2'] td").Last).ToHaveTextAsync("1 → 4");
        await Expect(page["plan"].GetByRole(AriaRole.Alert)).ToContainTextAsync("have changed since this plan was made");
    }

    [BrowserFact]
    public async Task A_joining_node_that_was_never_started_is_reported_with_a_remedy()
    {
        await using var cluster = await World.Start();
        var page = await Open();
        cluster.Partition(["node1", "node2"], ["node3"]);
        using var client = new HttpClient { BaseAddress = new Uri(cluster["node1"].Url) };
        using var join = new StringContent("""{"node":"node4"}""", new System.Net.Http.Headers.MediaTypeHeaderValue("application/json"));
        (await client.PostAsync(new Uri("/admin/cluster/join", UriKind.Relative), join)).EnsureSuccessStatusCode();
        (await client.PostAsync(new Uri("/admin/cluster/commit", UriKind.Relative), null)).EnsureSuccessStatusCode();
        // Isolate node4 too, or it would relay gossip between the two sides.
        await Eventually(
            "node4 has started", () => cluster.Nodes.Any(static node => node.Name.Name == "node4"));
        cluster.Partition(["node1", "node2"], ["node3"], ["node4"]);
        // An embedded cluster starts joining nodes itself. Fake a process that was never started and has no address.
        await page.Page.RouteAsync("**/admin/cluster", static async route =>
        {
            var response = await route.FetchAsync();
            var cluster = JsonNode.Parse(await response.TextAsync())!;
            foreach (var member in cluster["membership"]!["nodes"]!.AsArray().Where(static m => (string?)m!["name"] == "node4"))
                (member!["reachable"], member["url"]) = (false, "");
            await route.FulfillAsync(new RouteFulfillOptions { Response = response, Body = cluster.ToJsonString() });
        });
        await page.Go(cluster["node1"].Url, "membership");
        await Expect(page["progress"]).ToContainTextAsync(
            "node4 was never started, and the ring waits for it. Start it, or cancel the join by staging its removal and committing.");
        await Expect(page["progress"].Locator("tr[data-key='node4'] td").First).ToContainTextAsync("never started");
    }

    private static string KindOf(Core.MembershipChange change) => change switch
    {
        Core.MembershipChange.Leave => "leave",
        Core.MembershipChange.Replace => "replace",
        Core.MembershipChange.Weigh => "weight",
        _ => "another",
    };
}
