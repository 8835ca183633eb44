using System.Text.RegularExpressions;

namespace Dynamo.Http.Tests;

/// <summary>Serving of the console's files. The tests in Console/ check their behaviour in a browser.</summary>
public sealed class ConsoleTests
{
    private const string Browser = "Accept: text/html,application/xhtml+xml,*/*;q=0.8";

    [Theory]
    [InlineData(Browser, "text/html; charset=utf-8")]
    [InlineData("Accept: application/json", "application/json")]
    [InlineData("Accept: application/json, text/html;q=0.5", "application/json")]
    public async Task Browsers_get_the_console_and_JSON_clients_get_the_resource_list(string accept, string type)
    {
        await using var service = await Service.Start();
        var response = await service.Request("GET", "/", "", accept);
        Assert.Equal((200, type, "Accept"), (response.Status, response.Header("Content-Type"), response.Header("Vary")));
        Assert.Equal(type == "application/json", response.Body.Contains("\"riak_kv_wm_ping\":\"/ping\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Every_file_has_a_content_type_a_strict_security_policy_and_an_ETag()
    {
        await using var service = await Service.Start();
        Assert.True(ConsoleFiles.Names.Count() > 10);
        foreach (var name in ConsoleFiles.Names)
        {
            var response = await service.Request("GET", "/console/" + name);
            var type = Path.GetExtension(name) switch
            {
                ".js" => "text/javascript; charset=utf-8", ".css" => "text/css; charset=utf-8", ".svg" => "image/svg+xml",
                _ => "text/html; charset=utf-8",
            };
            Assert.Equal((200, type, "nosniff", "no-cache"),
                (response.Status, response.Header("Content-Type"), response.Header("X-Content-Type-Options"), response.Header("Cache-Control")));
            var policy = response.Header("Content-Security-Policy")!;
            foreach (var rule in (string[])["default-src 'none'", "script-src 'self'", "frame-ancestors 'none'", "base-uri 'none'", "form-action 'none'"])
                Assert.Contains(rule, policy);
            Assert.DoesNotContain("unsafe", policy);
            var again = await service.Request("GET", "/console/" + name, "", $"If-None-Match: {response.Header("ETag")}");
            Assert.Equal((304, ""), (again.Status, again.Body));
            Assert.Equal(200, (await service.Request("GET", "/console/" + name, "", "If-None-Match: \"other\"")).Status);
            Assert.Equal((200, ""), ((await service.Request("HEAD", "/console/" + name)).Status, (await service.Request("HEAD", "/console/" + name)).Body));
        }

        Assert.Equal(404, (await service.Request("GET", "/console/nothing.js")).Status);
        Assert.Equal(404, (await service.Request("GET", "/console/..%2Fapp.js")).Status);
        Assert.Equal(405, (await service.Request("PUT", "/console/app.js", "x")).Status);
    }

    [Fact]
    public async Task There_is_no_inline_code_and_every_referenced_file_exists()
    {
        await using var service = await Service.Start();
        var page = (await service.Request("GET", "/", "", Browser)).Body;
        Assert.DoesNotMatch(@"<script(?![^>]*\bsrc=)|<style|\bstyle=|\son[a-z]+=|javascript:", page);
        var named = Regex.Matches(page, "(?:src|href)=\"/console/([^\"]+)\"").Select(static m => m.Groups[1].Value).ToList();
        Assert.True(named.Count >= 5);
        foreach (var name in ConsoleFiles.Names.Where(static n => n.EndsWith(".js", StringComparison.Ordinal)))
        {
            var script = (await service.Request("GET", "/console/" + name)).Body;
            named.AddRange(Regex.Matches(script, "from \"\\./([^\"]+)\"").Select(static m => m.Groups[1].Value));
            // Untrusted data must be rendered as text, and nothing may be fetched from another origin.
            Assert.DoesNotMatch(@"innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(|new Function", script);
            Assert.DoesNotMatch(@"https?://(?!www\.w3\.org/2000/svg)[a-z]", script);
        }

        Assert.Empty(named.Except(ConsoleFiles.Names));
        Assert.Empty(ConsoleFiles.Names.Except(named).Except(["index.html"]));
    }

    [Theory]
    [InlineData("/", Browser, 200)]
    [InlineData("/console/app.js", Browser, 200)]
    [InlineData("/", "Accept: application/json", 401)]
    [InlineData("/admin/cluster", Browser, 401)]
    [InlineData("/console/app.js/more", Browser, 401)]
    public async Task The_page_holds_no_data_and_needs_no_token(string target, string accept, int status)
    {
        await using var service = await Service.Start(new HttpOptions { BearerToken = "secret" });
        Assert.Equal(status, (await service.Request("GET", target, "", accept)).Status);
    }

    [Fact]
    public async Task The_page_is_served_while_the_node_is_down()
    {
        await using var service = await Service.Start();
        service.Node.StatusFault = static () => new IOException("down");
        Assert.Equal(200, (await service.Request("GET", "/", "", Browser)).Status);
    }
}
