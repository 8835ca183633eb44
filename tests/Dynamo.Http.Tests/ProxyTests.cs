using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>Compatibility with proxies, caches and libraries that modify requests or cache responses.</summary>
public sealed class ProxyTests
{
    private const string Target = "/buckets/b/keys/k", AcceptMultipart = "Accept: multipart/mixed";

    [Theory]
    [InlineData("\"{0}\"")]
    [InlineData("W/\"{0}\"")] // nginx, HAProxy, Varnish
    [InlineData("\"{0}-gzip\"")] // Apache's mod_deflate, lighttpd, Caddy
    [InlineData("\"{0}-br\"")]
    [InlineData("\"{0}--gzip\"")] // Jetty
    [InlineData("\"{0};gz\"")] // LiteSpeed
    [InlineData("W/\"{0};gzip\"")]
    [InlineData("\"x-gzip\", \"{0}-gzip\"")]
    public async Task An_ETag_matches_after_a_proxy_has_modified_it(string written)
    {
        await using var service = await Service.Start();
        await service.Put(Target, "one");
        var tag = string.Format(written, (await service.Request("GET", Target)).Header("ETag")!.Trim('"'));
        Assert.Equal(304, (await service.Request("GET", Target, "", $"If-None-Match: {tag}")).Status);
        Assert.Equal(200, (await service.Request("GET", Target, "", $"If-Match: {tag}")).Status);
        Assert.Equal(412, (await service.Put(Target, "two", $"If-None-Match: {tag}")).Status);
        Assert.Equal(204, (await service.Put(Target, "two", $"If-Match: {tag}")).Status);
        Assert.Equal("two", (await service.Request("GET", Target)).Body);
        Assert.Equal(412, (await service.Request("DELETE", Target, "", $"If-Match: {tag}")).Status);
    }

    [Theory]
    [InlineData("\"{0}x\"")]
    [InlineData("\"{0}gzip\"")]
    [InlineData("\"gzip-{0}\"")]
    public async Task A_merely_similar_ETag_does_not_match(string written)
    {
        await using var service = await Service.Start();
        await service.Put(Target, "one");
        var tag = string.Format(written, (await service.Request("GET", Target)).Header("ETag")!.Trim('"'));
        Assert.Equal(200, (await service.Request("GET", Target, "", $"If-None-Match: {tag}")).Status);
        Assert.Equal(412, (await service.Put(Target, "two", $"If-Match: {tag}")).Status);
    }

    [Fact]
    public async Task Every_response_has_Cache_Control_no_cache()
    {
        await using var service = await Service.Start();
        (string Method, string Path, int Status)[] requests =
        [
            ("GET", Target, 404), ("PUT", Target, 204), ("GET", Target, 200), ("HEAD", Target, 200), ("PUT", Target, 204), ("GET", Target, 300),
            ("GET", Target + "?r=9", 400), ("PATCH", Target, 405), ("GET", "/nothing", 404), ("GET", "/mapred", 501), ("GET", "/stats", 200),
            ("GET", "/buckets/b/props", 200), ("GET", "/buckets/b/datatypes/x", 404), ("GET", "/buckets/b/keys?keys=true", 200),
            ("GET", Target + "?" + new string('x', 33_000), 414),
        ];
        foreach (var (method, path, status) in requests)
        {
            var response = await service.Request(method, path, method == "PUT" ? "v" : "", "Content-Type: text/plain");
            Assert.Equal((path, status, "no-cache"), (path, response.Status, response.Header("Cache-Control")));
        }

        service.Node.Intercept = static _ => throw new InvalidOperationException("A fault.");
        Assert.Equal("no-cache", (await service.Request("GET", Target)).Header("Cache-Control"));
    }

    [Fact]
    public async Task A_304_response_carries_the_headers_that_may_have_changed()
    {
        await using var service = await Service.Start();
        await service.Put(Target, "one");
        var ends = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeMilliseconds() * 1000;
        var found = (Found)await service.Node.Execute(new GetRequest(Key.Of("b", "k"), GetOptions.None));
        service.Node.Intercept = _ => Task.FromResult<Outcome>(found with { Siblings = [found.Siblings[0] with { ExpiresAt = ends }] });
        var shown = await service.Request("GET", Target);
        var again = await service.Request("GET", Target, "", $"If-None-Match: {shown.Header("ETag")}");
        Assert.Equal(304, again.Status);
        foreach (var name in (string[])["ETag", "X-Riak-Vclock", "Vary", "Cache-Control"])
            Assert.Equal((name, shown.Header(name)), (name, again.Header(name)));
        Assert.Equal("Accept", again.Header("Vary"));
        Assert.NotNull(again.Header("X-Dynamo-Ttl"));
    }

    // A cache that holds both representations revalidates with both ETags and serves the one that we return.
    [Fact]
    public async Task The_sibling_list_and_the_multipart_response_have_different_ETags()
    {
        await using var service = await Service.Start();
        await service.Put(Target, "one");
        await service.Put(Target, "two");
        var list = (await service.Request("GET", Target)).Header("ETag")!;
        var multipart = (await service.Request("GET", Target, "", AcceptMultipart)).Header("ETag")!;
        Assert.NotEqual(list, multipart);
        Assert.Equal(300, (await service.Request("GET", Target, "", AcceptMultipart, $"If-None-Match: {list}")).Status);
        Assert.Equal(300, (await service.Request("GET", Target, "", $"If-None-Match: {multipart}")).Status);
        Assert.Equal(list, (await service.Request("GET", Target, "", $"If-None-Match: {list}, {multipart}")).Header("ETag"));
        Assert.Equal(multipart, (await service.Request("GET", Target, "", AcceptMultipart, $"If-None-Match: {list}, {multipart}")).Header("ETag"));
        foreach (var tag in (string[])[list, multipart])
        {
            Assert.Equal(300, (await service.Request("GET", Target, "", AcceptMultipart, $"If-Match: {tag}")).Status);
            Assert.Equal(412, (await service.Put(Target, "three", $"If-None-Match: {tag}")).Status);
        }

        Assert.Equal(204, (await service.Put(Target, "three", $"If-Match: {multipart}")).Status);
    }

    [Theory]
    [InlineData("Content-Type: application/json, application/json", "application/json")]
    [InlineData("Content-Type: application/json\r\nContent-Type: application/json", "application/json")]
    [InlineData("Content-Type: text/plain; charset=utf-8,Text/Plain;charset=UTF-8", "text/plain; charset=utf-8")]
    [InlineData("Content-Type: a/b; x=\"1, 2\"", "a/b; x=\"1, 2\"")]
    [InlineData("Content-Type: a/b; x=\"1, 2\", a/b; x=\"1, 2\"", "a/b; x=\"1, 2\"")]
    [InlineData("Content-Type: application/json, text/plain", null)]
    [InlineData("Content-Type: application/json\r\nContent-Type: text/plain", null)]
    public async Task A_repeated_content_type_is_accepted_only_if_the_values_agree(string headers, string? stored)
    {
        await using var service = await Service.Start();
        var put = await service.Request("PUT", Target, "{}", headers);
        Assert.Equal(stored is null ? 400 : 204, put.Status);
        if (stored is null) Assert.Equal("The request has several values for Content-Type; only one is allowed.\n", put.Body);
        else Assert.Equal(stored, (await service.Request("GET", Target, "", $"Accept: {stored.Split(';')[0]}")).Header("Content-Type"));
        Assert.Equal(stored is null ? 404 : 200, (await service.Request("GET", Target)).Status);
    }

    [Fact]
    public async Task A_repeated_single_value_header_is_accepted_only_if_the_values_agree()
    {
        await using var service = await Service.Start(new HttpOptions { BearerToken = "secret" });
        const string login = "Authorization: Bearer secret", type = "Content-Type: text/plain";
        Assert.Equal(204, (await service.Request("PUT", Target, "one", login, login, type)).Status);
        var shown = await service.Request("GET", Target, "", "Authorization: Bearer secret, Bearer secret");
        Assert.Equal(200, shown.Status);
        Assert.Equal(400, (await service.Request("GET", Target, "", login, "Authorization: Bearer other")).Status);

        var (date, seen) = (shown.Header("Last-Modified")!, shown.Header("X-Riak-Vclock")!);
        const string later = "Sat, 21 Nov 2026 07:40:10 GMT";
        Assert.Equal(304, (await service.Request("GET", Target, "", login, $"If-Modified-Since: {date}, {date}")).Status);
        Assert.Equal(304, (await service.Request("GET", Target, "", login, $"If-Modified-Since: {date}", $"If-Modified-Since: {date}")).Status);
        Assert.Equal(400, (await service.Request("GET", Target, "", login, $"If-Unmodified-Since: {date}, {later}")).Status);
        Assert.Equal(400, (await service.Request("PUT", Target, "x", login, type, $"X-Riak-Vclock: {seen}", "X-Riak-Vclock: AAAA")).Status);
        Assert.Equal(400, (await service.Request("PUT", Target, "x", login, type, "X-Dynamo-Ttl: 5", "X-Dynamo-Ttl: 6")).Status);
        Assert.Equal(403, (await service.Request("PUT", Target, "x", login, type, "Origin: http://localhost", "Origin: http://a")).Status);
        Assert.Equal(204, (await service.Request("PUT", Target, "one", login, type, $"X-Riak-Vclock: {seen}", "Origin: http://localhost, http://localhost")).Status);
        seen = (await service.Request("GET", Target, "", login)).Header("X-Riak-Vclock")!;
        Assert.Equal(204, (await service.Request("PUT", Target, "two", login, type, $"X-Riak-Vclock: {seen}, {seen}", "X-Dynamo-Ttl: 1h, 1h")).Status);
        Assert.Equal("two", (await service.Request("GET", Target, "", login)).Body);
    }

    [Fact]
    public async Task Headers_that_are_lists_stay_lists()
    {
        await using var service = await Service.Start();
        await service.Put(Target, "one", "X-Riak-Meta-N: a", "X-Riak-Meta-N: a", "X-Riak-Meta-M: b, b");
        var shown = await service.Request("GET", Target, "", "Accept: image/png", "Accept: text/plain", "If-None-Match: \"x\"", "If-None-Match: \"y\"");
        Assert.Equal((200, "a, a", "b, b"), (shown.Status, shown.Header("X-Riak-Meta-N"), shown.Header("X-Riak-Meta-M")));
    }

    // The first release stored both values.
    [Fact]
    public async Task A_type_that_was_stored_twice_is_shown_once()
    {
        await using var service = await Service.Start();
        var value = new Value { ContentType = "application/json, application/json" };
        await service.Node.Execute(new PutRequest(Key.Of("b", "k"), default, value, PutOptions.None));
        var shown = await service.Request("GET", Target, "", "Accept: application/json");
        Assert.Equal((200, "application/json"), (shown.Status, shown.Header("Content-Type")));
    }
}
