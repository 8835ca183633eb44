using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <content>Filters, queries in the URL, and the protection of items and edits against slips.</content>
public sealed partial class TablePageTests
{
    [BrowserFact]
    public async Task Filters_and_queries_survive_a_reload_which_never_repeats_a_write()
    {
        const string odd = "a&b=c?type=/#% é";
        await tables.Create("parts");
        await Task.WhenAll(Enumerable.Range(1, 60).Select(i => tables.Put(
            "parts", i == 60 ? odd : $"p{i}",
            $"'size':{{'N':'{i}'}},'in.use':{{'BOOL':{(i % 2 == 0 ? "true" : "false")}}}")));
        var page = await Open();
        await page.Go(tables.Node.Url, "tables/parts");
        await AddFilter("size", ">", "number", " 56");
        await Expect(page["head-items"]).ToHaveTextAsync("4 items");
        await AddFilter("in.use", "=", "boolean", "yes");
        await Expect(page["query-wrong"]).ToContainTextAsync("true or false");
        await page["filters"].GetByRole(AriaRole.Button).Last.ClickAsync();
        await AddFilter("in.use", "=", "boolean", "True");
        await Expect(page["head-items"]).ToHaveTextAsync("2 items");
        await Inspect(page, "table-filters");
        await page["query-key-0"].FillAsync(odd);
        await Press(page, "Run");

        await page.Page.ReloadAsync();
        await Expect(Column(page, "items", 2)).ToHaveTextAsync([odd]);
        await page.Page.GoBackAsync();
        await Expect(page["head-items"]).ToHaveTextAsync("2 items");
        await page.Go(tables.Node.Url, "tables/parts/items?index=gone");
        await Expect(page["query-wrong"]).ToContainTextAsync("\"gone\"");
        await Expect(page["items"]).ToBeHiddenAsync();

        const string update = "UPDATE parts SET \"size\" = \"size\" + 1 WHERE id = 'p1'";
        await OpenTab(page, "PartiQL");
        await RunStatement(page, update);
        await Expect(page["rows"]).ToContainTextAsync("The statement succeeded");
        await page.Page.ReloadAsync();
        await Expect(page["statement-text"]).ToHaveValueAsync(update);
        await RunStatement(page, "SELECT \"size\" FROM parts WHERE id = 'p1'");
        await page.Page.ReloadAsync();
        await Expect(Column(page, "rows", 2)).ToHaveTextAsync(["2"]);
        Assert.Empty(page.Errors);

        async Task AddFilter(string name, string condition, string type, string value)
        {
            await page["add-filter"].ClickAsync();
            var row = page["filters"].GetByRole(AriaRole.Group).Last;
            await row.Locator("[name=filter]").FillAsync(name);
            await row.Locator("[name=is]").SelectOptionAsync(condition);
            await row.Locator("[name=type]").SelectOptionAsync(type);
            await row.Locator("[name=value]").FillAsync(value);
            await Press(page, "Run");
        }
    }

    [BrowserFact]
    public async Task Similar_items_are_listed_with_their_scores_and_long_lists_are_abbreviated()
    {
        await tables.Create("points", """
            'VectorIndexes':[{'IndexName':'near','VectorAttribute':{'AttributeName':'e'},'Dimensions':30,
              'DistanceFunction':'EUCLIDEAN','Projection':{'ProjectionType':'ALL'}}],
            """);
        foreach (var (id, x) in new[] { ("a", 1), ("b", 9), ("c", 3) })
            await tables.Put("points", id, $"'e':{{'L':[{{'N':'{x}'}}{string.Concat(Enumerable.Repeat(",{'N':'0'}", 29))}]}}");
        var page = await Open();
        await page.Go(tables.Node.Url, "tables/points/items?key0=a");
        await Expect(Column(page, "items", 3)).ToHaveTextAsync(["[1, 0, 0, … 27 more]"]);

        await Press(page, "Find items similar to item 1 by near");
        await Expect(Column(page, "items", 2)).ToHaveTextAsync(["0", "2", "8"]);
        await Expect(Column(page, "items", 3)).ToHaveTextAsync(["a", "c", "b"]);
        await Inspect(page, "table-similar");
        Assert.Empty(page.Errors);
    }

    [BrowserFact]
    public async Task A_double_click_deletes_nothing_and_leaving_an_edit_needs_a_confirmation()
    {
        await tables.Create("drafts");
        await tables.Put("drafts", "a", "'word':{'S':'one'}");
        var page = await Open();
        await page.Go(tables.Node.Url, "tables/drafts");
        await Press(page, "Open item 1");
        await page["item-delete"].DblClickAsync();
        await Replace(page, "one", "two");
        await OpenTab(page, "Details");
        await OpenTab(page, "Items");

        await Leave("location.hash = 'ring'", discards: false);
        await Expect(page.Page).ToHaveURLAsync($"{tables.Node.Url}/#tables/drafts/items");
        await Leave("location.reload()", discards: false);
        Assert.Contains("two", await page["item-text"].InputValueAsync());
        await Leave("location.hash = 'keys/drafts/a'", discards: true);
        await page["new-text"].FillAsync("unsaved");
        await Leave("history.back()", discards: false);
        await Expect(page["new-text"]).ToBeVisibleAsync();
        Assert.Contains("one", await tables.Get("drafts", "a"));
        Assert.Empty(page.Errors);

        async Task Leave(string script, bool discards)
        {
            var opened = new TaskCompletionSource<IDialog>(TaskCreationOptions.RunContinuationsAsynchronously);
            void OnDialog(object? sender, IDialog dialog) => opened.TrySetResult(dialog);
            page.Page.Dialog += OnDialog;
            var leaving = page.Page.EvaluateAsync($"() => {{ {script}; }}");
            var asked = await opened.Task.WaitAsync(TimeSpan.FromMinutes(1));
            page.Page.Dialog -= OnDialog;
            await (discards ? asked.AcceptAsync() : asked.DismissAsync());
            await leaving;
        }
    }

    [BrowserFact]
    public async Task The_stream_tab_opens_with_the_newest_100_records()
    {
        await tables.Create("ticks", "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'NEW_IMAGE'},");
        var page = await Open();
        await page.Go(tables.Node.Url, "tables/ticks/stream");
        await Expect(page["stream-status"]).ToHaveTextAsync("Following. There are no records yet.");
        for (var i = 1; i <= 130; i++) await tables.Put("ticks", "a", $"'n':{{'N':'{i}'}}");

        await page.Page.ReloadAsync();

        await Expect(page["stream-status"]).ToHaveTextAsync("Following. Showing 100 recent records.");
        await page["stream-records"].Locator("summary").First.ClickAsync();
        await page["stream-records"].Locator("summary").Last.ClickAsync();
        await Expect(page["stream-records"].Locator("pre")).ToContainTextAsync(["\"n\": 130", "\"n\": 31"]);
        Assert.Empty(page.Errors);
    }
}
