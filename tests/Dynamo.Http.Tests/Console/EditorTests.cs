using System.IO.Compression;
using System.Text;
using Dynamo.Core;
using Dynamo.Embedded;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Dynamo.Console.Tests;

/// <summary>The value editor changes only what the user has edited.</summary>
[Trait("Speed", "Slow")]
public sealed class EditorTests(ConsoleFixture fixture) : BrowserTest(fixture)
{
    private const string Bucket = "edited";
    private const long MinuteInMicroseconds = 60_000_000;

    private static readonly Dictionary<string, Value> Values = new()
    {
        ["binary"] = new() { Body = new byte[] { 0, 1, 0xFE, 0xFF } },
        ["gzip"] = new() { Body = Gzip("milk"), ContentType = "text/plain", ContentEncoding = "gzip" },
        ["large"] = Text(new string('x', 300_000)),
        ["crlf"] = Text("a\r\nb\r\n"),
        ["mixed"] = Text("a\r\nb\nc\r"),
        // Headers can express neither of these metadata entries.
        ["metadata"] = new Value { Metadata = Value.NoMetadata.Add("two words", "x").Add("Lines", "a\nb") }
            .WithIndex("name_bin", "c\nd", " e"),
    };

    [BrowserFact]
    public async Task Saving_an_unedited_value_keeps_its_bytes_headers_and_expiry()
    {
        var (cluster, page) = (await SharedCluster(), await Open());
        foreach (var (key, value) in Values)
        {
            var before = await Store(cluster, key, value, TimeSpan.FromDays(1));
            await Show(page, cluster, key);
            await page["put"].ClickAsync();
            await Expect(page["put-note"]).ToHaveTextAsync("Nothing was changed, so nothing was written.");
            var unedited = await Read(cluster, key);
            Assert.Equal((before.Value, before.ExpiresAt), (unedited.Value, unedited.ExpiresAt));

            await page["new-type"].FillAsync("x/edited");
            await page["put"].ClickAsync();
            await Expect(page.Page.Locator(".sibling")).ToContainTextAsync("x/edited");
            var after = await Read(cluster, key);
            Assert.Equal(value.Body.ToArray(), after.Value!.Body.ToArray());
            Assert.Equal(value.ContentEncoding, after.Value.ContentEncoding);
            Assert.Equal(value.Metadata, after.Value.Metadata);
            AssertSameExpiry(before, after);
        }

        Assert.Empty(page.Errors);
    }

    [BrowserFact]
    public async Task Edited_text_keeps_CRLF_and_the_TTL_is_set_and_removed()
    {
        var (cluster, page) = (await SharedCluster(), await Open());
        await Store(cluster, "lines", Values["crlf"]);
        await Show(page, cluster, "lines");
        await page["new-text"].FillAsync("a\nb\nc");
        await page["new-ttl"].FillAsync("soon");
        await page["put"].ClickAsync();
        await Expect(page["put-wrong"]).ToContainTextAsync("\"soon\" is not a valid TTL");
        await page["new-ttl"].FillAsync("30d");
        await page["put"].ClickAsync();
        await Expect(page["new-ttl"]).ToHaveAttributeAsync("placeholder", "unchanged: expires in 30 days");
        Assert.Equal("a\r\nb\r\nc"u8.ToArray(), (await Read(cluster, "lines")).Value!.Body.ToArray());

        await page["new-ttl"].FillAsync("none");
        await page["put"].ClickAsync();
        await Expect(page["new-ttl"]).ToHaveAttributeAsync("placeholder", "none");
        Assert.Equal(0, (await Read(cluster, "lines")).ExpiresAt);
    }

    [BrowserFact]
    public async Task Binary_siblings_are_not_merged_as_text_and_a_kept_sibling_keeps_its_expiry()
    {
        var (cluster, page) = (await SharedCluster(), await Open());
        var kept = await Store(cluster, "siblings", Values["gzip"], TimeSpan.FromDays(1));
        await cluster["node1"].Put(Key.Of(Bucket, "siblings"), Values["large"]);
        await Show(page, cluster, "siblings");
        await page["put"].ClickAsync();
        await Expect(page["put-wrong"]).ToContainTextAsync("Choose a file with the merged value");

        var siblings = page.Page.Locator(".sibling");
        await siblings.Filter(new() { HasText = "gzip" }).GetByRole(AriaRole.Button).ClickAsync();
        await Expect(siblings).ToHaveCountAsync(1);
        var after = await Read(cluster, "siblings");
        Assert.Equal(kept.Value, after.Value);
        AssertSameExpiry(kept, after);
    }

    [BrowserFact]
    public async Task A_value_is_downloaded_and_uploaded_byte_for_byte()
    {
        var (cluster, page) = (await SharedCluster(), await Open());
        await Store(cluster, "file", Values["gzip"]);
        await Show(page, cluster, "file");
        await Expect(page["new-text"]).ToBeHiddenAsync();
        Assert.Equal(Values["gzip"].Body.ToArray(), await Download(page));

        var bytes = Enumerable.Range(0, 300_000).Select(static i => (byte)(i * 7)).ToArray();
        await page["new-file"].SetInputFilesAsync(
            new FilePayload { Name = "f", MimeType = "image/png", Buffer = bytes });
        await Expect(page["new-encoding"]).ToHaveValueAsync("");
        await page["put"].ClickAsync();
        await Expect(page.Page.Locator(".sibling")).ToContainTextAsync("293 KiB");
        Assert.Equal(bytes, await Download(page));
        Assert.Empty(page.Errors);
    }

    [BrowserFact]
    public async Task An_edit_of_a_replaced_version_is_rejected_and_stays_in_the_form()
    {
        var (cluster, page) = (await SharedCluster(), await Open());
        await Store(cluster, "stale", Text("first"));
        await Show(page, cluster, "stale");
        var found = Assert.IsType<Found>(await cluster["node1"].Get(Bucket, "stale"));
        await cluster["node1"].Put(Bucket, "stale", "second", found.Context);
        await page["new-text"].FillAsync("mine");
        await page["put"].ClickAsync();
        await Expect(page["put-wrong"]).ToContainTextAsync("Not applied: the key was changed");
        await Expect(page["new-text"]).ToHaveValueAsync("mine");
        await page["put-wrong"].GetByRole(AriaRole.Button).ClickAsync();
        await Expect(page["new-text"]).ToHaveValueAsync("second");
    }

    [BrowserFact]
    public async Task A_write_with_an_unknown_outcome_is_explained()
    {
        var (cluster, page) = (await SharedCluster(), await Open());
        await Show(page, cluster, "unknown");
        await page.Page.RouteAsync("**/admin/edit/**", static route => route.FulfillAsync(new()
        {
            Status = 503,
            Headers = [new("X-Dynamo-Outcome", "unknown")],
            Body = "request timed out.",
        }));
        await page["put"].ClickAsync();
        await Expect(page["put-wrong"]).ToContainTextAsync("Outcome unknown (request timed out).");
        await page.Page.RouteAsync("**/admin/edit/**", static route => route.AbortAsync());
        await page["put"].ClickAsync();
        await Expect(page["put-wrong"]).ToContainTextAsync("Outcome unknown (the connection failed).");
    }

    [Theory]
    [InlineData("null", "must be a JSON object")]
    [InlineData("""{"valeu":""}""", "$.valeu")]
    [InlineData("""{"value":"not base64"}""", "$.value")]
    [InlineData("""{"metadata":{"header:Link":"x"}}""", "reserved")]
    [InlineData("""{"index":{"age_int":[null]}}""", "age_int")]
    public async Task A_malformed_edit_is_rejected(string body, string message)
    {
        var node = (await SharedCluster())["node1"];
        using var client = new HttpClient();
        using var content = new StringContent(body);
        using var response = await client.PostAsync(new Uri($"{node.Url}/admin/edit/{Bucket}/malformed"), content);
        Assert.Equal(400, (int)response.StatusCode);
        Assert.Contains(message, await response.Content.ReadAsStringAsync());
        Assert.IsType<NotFound>(await node.Get(Bucket, "malformed"));
    }

    // A copy is stored with the remaining TTL, so it expires later by the latency of its put.
    private static void AssertSameExpiry(Sibling before, Sibling after) =>
        Assert.InRange(after.ExpiresAt - before.ExpiresAt, -MinuteInMicroseconds, MinuteInMicroseconds);

    private static async Task Show(WatchedPage page, EmbeddedCluster cluster, string key)
    {
        await page.Go(cluster["node1"].Url, $"keys/{Bucket}/{key}");
        await Expect(page.Page.Locator(".crumbs")).ToHaveTextAsync($"Buckets / {Bucket} / {key}");
    }

    private static async Task<byte[]> Download(WatchedPage page)
    {
        var link = page.Page.GetByRole(AriaRole.Link, new() { Name = "Download" });
        var download = await page.Page.RunAndWaitForDownloadAsync(() => link.ClickAsync());
        return await File.ReadAllBytesAsync(await download.PathAsync());
    }

    private static async Task<Sibling> Store(EmbeddedCluster cluster, string key, Value value, TimeSpan? ttl = null)
    {
        var outcome = await cluster["node1"].Put(
            Key.Of(Bucket, key), value, options: PutOptions.None with { Ttl = ttl });
        Assert.True(outcome.IsSuccess, outcome.Message);
        return await Read(cluster, key);
    }

    private static async Task<Sibling> Read(EmbeddedCluster cluster, string key) =>
        Assert.Single(Assert.IsType<Found>(await cluster["node1"].Get(Bucket, key)).Siblings);

    private static Value Text(string text) => new() { Body = Encoding.UTF8.GetBytes(text), ContentType = "text/plain" };

    private static byte[] Gzip(string text)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest)) gzip.Write(Encoding.UTF8.GetBytes(text));
        return packed.ToArray();
    }
}
