namespace Dynamo.Http.Tests;

/// <summary>Protection against cross-origin requests and DNS rebinding.</summary>
public sealed class SameOriginTests
{
    [Theory]
    [InlineData("http://localhost:{port}", 202)]
    [InlineData("https://localhost:{port}", 202)]
    [InlineData("http://LOCALHOST:{port}", 202)]
    [InlineData("http://localhost", 403)]
    [InlineData("http://localhost:1", 403)]
    [InlineData("http://127.0.0.1:{port}", 403)]
    [InlineData("http://evil.example", 403)]
    [InlineData("http://localhost.evil.example:{port}", 403)]
    [InlineData("null", 403)]
    [InlineData("", 403)]
    [InlineData("localhost:{port}", 403)]
    [InlineData("file://localhost:{port}", 403)]
    public async Task A_change_is_accepted_only_from_the_same_origin(string origin, int status)
    {
        await using var service = await Service.Start();
        var response = await Send(service, "POST", "/admin/repair", $"localhost:{service.Port}", $"Origin: {origin.Replace("{port}", $"{service.Port}")}");
        Assert.Equal(status, response.Status);
        Assert.Equal(status == 202 ? 30 : 0, service.Node.Progress!.PairsOfRepair);
        if (status == 403) Assert.Contains("Cross-origin writes are not allowed", response.Body);
    }

    [Theory]
    [InlineData("POST", "/admin/cluster/clear")]
    [InlineData("POST", "/admin/cluster/commit")]
    [InlineData("POST", "/buckets/b/keys")]
    [InlineData("POST", "/buckets/b/keys/k")]
    [InlineData("PUT", "/buckets/b/keys/k")]
    [InlineData("DELETE", "/riak/b/k")]
    [InlineData("POST", "/buckets/b/counters/k")]
    [InlineData("PUT", "/buckets/b/props")]
    public async Task Every_mutating_endpoint_rejects_cross_origin_requests(string method, string target)
    {
        await using var service = await Service.Start();
        Assert.Equal(403, (await Send(service, method, target, "localhost", "Origin: http://evil.example")).Status);
        Assert.Empty(service.Node.Requests);
        // Clients other than browsers send no Origin header.
        Assert.NotEqual(403, (await Send(service, method, target, "localhost", "Content-Type: application/json")).Status);
    }

    [Fact]
    public async Task The_default_port_may_be_omitted()
    {
        await using var service = await Service.Start();
        Assert.Equal(202, (await Send(service, "POST", "/admin/repair", "127.0.0.1", "Origin: http://127.0.0.1")).Status);
        Assert.Equal(202, (await Send(service, "POST", "/admin/repair", "127.0.0.1:443", "Origin: https://127.0.0.1")).Status);
        Assert.Equal(202, (await Send(service, "POST", "/admin/repair", "[::1]:8098", "Origin: http://[::1]:8098")).Status);
        Assert.Equal(403, (await Send(service, "POST", "/admin/repair", "127.0.0.1:443", "Origin: http://127.0.0.1")).Status);
    }

    [Fact]
    public async Task Conflicting_Origin_headers_are_rejected()
    {
        await using var service = await Service.Start();
        var response = await Send(service, "POST", "/admin/repair", "localhost", "Origin: http://localhost\r\nOrigin: http://evil.example");
        Assert.Equal(403, response.Status);
    }

    [Theory]
    [InlineData("127.0.0.1:8098", 200)]
    [InlineData("[::1]:8098", 200)]
    [InlineData("localhost:8098", 200)]
    [InlineData("node1.localhost", 200)]
    [InlineData("10.1.2.3", 200)]
    [InlineData("rebound.evil.example:8098", 403)]
    [InlineData("127.0.0.1.evil.example", 403)]
    [InlineData("localhost.evil.example", 403)]
    public async Task DNS_rebinding_to_loopback_is_rejected(string host, int status)
    {
        await using var service = await Service.Start();
        foreach (var target in (string[])["/admin/cluster", "/buckets?buckets=true", "/"])
        {
            Assert.Equal(status, (await Send(service, "GET", target, host, "Accept-Language: en")).Status);
            Assert.Equal(status, (await Send(service, "GET", target, host, "Accept-Language: ")).Status);
            // Without Accept-Language the client is not a browser, so rebinding does not apply.
            Assert.Equal(200, (await Send(service, "GET", target, host, "Accept: */*")).Status);
        }

        var origin = await Send(service, "POST", "/admin/repair", host, $"Origin: http://{host}");
        Assert.Equal(status == 200 ? 202 : 403, origin.Status);
    }

    [Fact]
    public async Task Any_host_name_is_accepted_when_a_token_is_required()
    {
        await using var service = await Service.Start(new HttpOptions { BearerToken = "secret" });
        Assert.Equal(200, (await Send(service, "GET", "/stats", "db.example.org", "Authorization: Bearer secret\r\nAccept-Language: en")).Status);
        Assert.Equal(403, (await Send(
            service, "POST", "/admin/repair", "db.example.org", "Authorization: Bearer secret\r\nOrigin: https://evil.example")).Status);
        Assert.Equal(202, (await Send(
            service, "POST", "/admin/repair", "db.example.org", "Authorization: Bearer secret\r\nOrigin: https://db.example.org")).Status);
    }

    private static Task<RawResponse> Send(Service service, string method, string target, string host, string headers) => RawHttp.Send(
        service.Port,
        $"{method} {target} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n{headers}\r\n"
        + (method is "GET" ? "\r\n" : "Content-Length: 0\r\n\r\n"));
}
