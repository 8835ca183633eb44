using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Dynamo.Platform;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The requests of the S3 client, and its reaction to servers that misbehave.</summary>
public sealed class S3RequestTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _time = new();
    private readonly List<WebApplication> _servers = [];
    private readonly List<ObjectStorage> _clients = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var client in _clients) client.Dispose();
        foreach (var server in _servers) await server.DisposeAsync();
    }

    [Fact]
    public async Task An_upload_has_an_MD5_and_no_chunks_trailer_or_unrequested_encryption()
    {
        Dictionary<string, string> seen = [];
        var server = await Serve(http =>
        {
            seen = http.Request.Headers.ToDictionary(h => h.Key.ToLowerInvariant(), h => h.Value.ToString());
            seen["path"] = http.Request.Path;
            return FlakyS3.Acknowledge(http, http.Request.Body);
        });
        await Open(server).Put("key", "abc"u8.ToArray(), default);
        Assert.Equal(("/bucket/prefix/key", "3"), (seen["path"], seen["content-length"]));
        Assert.Equal("kAFQmDzST7DWlj99KOF/cg==", seen["content-md5"]);
        Assert.Equal(Convert.ToHexStringLower(SHA256.HashData("abc"u8)), seen["x-amz-content-sha256"]);
        Assert.DoesNotMatch("trailer|checksum|encoding|encryption|owner", string.Join(' ', seen.Keys));

        await Open(server, new S3Headers("123456789012", "aws:kms", "key-1")).Put("key", new byte[1], default);
        Assert.Equal("123456789012", seen["x-amz-expected-bucket-owner"]);
        Assert.Equal("aws:kms", seen["x-amz-server-side-encryption"]);
        Assert.Equal("key-1", seen["x-amz-server-side-encryption-aws-kms-key-id"]);
    }

    [Fact]
    public async Task An_upload_whose_connection_is_reset_reports_the_missing_bucket()
    {
        var store = Open(await Serve(http =>
        {
            if (http.Request.Method == "PUT") http.Abort();
            http.Response.StatusCode = 404;
            return http.Response.WriteAsync("<Error><Code>NoSuchBucket</Code></Error>");
        }));
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => store.Put("key", new byte[1], default));
        Assert.Equal(ObjectFault.NoSuchBucket, error.Fault);
    }

    [Theory]
    [InlineData("PUT", "<Error><Code>InternalError</Code></Error>", false, "InternalError")]
    [InlineData("PUT", "<?xml version='1.0'?>\n <Error><Code>SlowDown</Code></Error>", true, "SlowDown")]
    [InlineData("PUT", "", false, "no ETag")]
    [InlineData("DELETE", "<Error><Code>InternalError</Code></Error>", false, "InternalError")]
    [InlineData("DELETE", "<!DOCTYPE html><html>Please sign in</html>", false, "a web page")]
    public async Task Status_200_alone_does_not_confirm_a_change(string method, string body, bool hasTag, string reason)
    {
        var store = Open(await Serve(async http =>
        {
            if (hasTag) await FlakyS3.Acknowledge(http, http.Request.Body);
            await http.Response.WriteAsync(
                http.Request.Method == method ? body : "<ListBucketResult><Name>b</Name></ListBucketResult>");
        }));

        var error = await Assert.ThrowsAsync<ObjectStoreException>(
            () => method == "PUT" ? store.Put("key", new byte[1], default) : store.Delete("key", default));

        Assert.Equal(ObjectFault.Unavailable, error.Fault);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(400, "ExpiredToken", "Unavailable")]
    [InlineData(409, "OperationAborted", "Unavailable")]
    [InlineData(403, "InvalidObjectState", "Archived")]
    [InlineData(403, "AccessDenied", "AccessDenied")]
    [InlineData(413, "EntityTooLarge", "Rejected")]
    public async Task The_error_code_decides_whether_a_job_retries(int status, string code, string fault)
    {
        var store = Open(await Serve(http =>
        {
            http.Response.StatusCode = status;
            return http.Response.WriteAsync($"<Error><Code>{code}</Code></Error>");
        }));
        Assert.Equal(fault, $"{(await Assert.ThrowsAsync<ObjectStoreException>(() => store.Get("k", default))).Fault}");
    }

    [Fact]
    public async Task Requests_go_through_the_configured_proxy()
    {
        var server = await Serve(http => http.Response.WriteAsync("direct"));
        var proxy = await Serve(http => http.Response.WriteAsync($"for {http.Request.Host}"));
        Dictionary<string, string> variables = new()
        {
            ["DYNAMO_S3_ENDPOINT"] = $"{server.Endpoint}",
            ["DYNAMO_S3_PROXY"] = $"{proxy.Endpoint}",
            ["DYNAMO_S3_ACCESS_KEY_ID"] = "id",
            ["DYNAMO_S3_SECRET"] = "secret",
        };
        var content = await Open(S3Settings.FromEnvironment(variables.GetValueOrDefault, out _)!).Get("key", default);
        Assert.Equal($"for {server.Endpoint.Authority}", System.Text.Encoding.ASCII.GetString(content!));

        variables["DYNAMO_S3_PROXY"] = "localhost:3128";
        Assert.Null(S3Settings.FromEnvironment(variables.GetValueOrDefault, out var error));
        Assert.Contains("DYNAMO_S3_PROXY must be a URL", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_redirect_is_not_followed()
    {
        var requests = 0;
        var other = await Serve(http => http.Response.WriteAsync($"Request {++requests}"));
        var store = Open(await Serve(http =>
        {
            http.Response.Redirect(other.Endpoint.ToString(), permanent: false, preserveMethod: true);
            return Task.CompletedTask;
        }));
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => store.Get("key", default));
        Assert.Equal((ObjectFault.Rejected, 0), (error.Fault, requests));
    }

    [Fact]
    public async Task A_listing_follows_its_pages_and_a_web_page_is_not_an_empty_listing()
    {
        var store = Open(await Serve(http => http.Response.WriteAsync(
            http.Request.Query["prefix"] == "prefix/web" ? "<html><body>Welcome</body></html>"
            : http.Request.Query["continuation-token"] == "next" ? Page("b", "")
            : Page("a", "<IsTruncated>true</IsTruncated><NextContinuationToken>next</NextContinuationToken>"))));
        Assert.Equal(["a", "b"], await store.List("", default).Select(o => o.Key).ToListAsync());
        await Assert.ThrowsAsync<ObjectStoreException>(() => store.List("web", default).ToListAsync().AsTask());

        static string Page(string key, string more) =>
            $"<ListBucketResult><Name>b</Name>{more}<Contents><Key>prefix/{key}</Key></Contents></ListBucketResult>";
    }

    [Fact]
    public async Task A_certificate_is_trusted_only_with_its_authority()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=s3", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var created = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UtcNow.AddDays(1));
        using var certificate = X509CertificateLoader.LoadPkcs12(created.Export(X509ContentType.Pfx), null);
        var server = await Serve(http => http.Response.WriteAsync("a"), certificate);

        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => Open(server).Get("key", default));
        Assert.Equal(ObjectFault.Certificate, error.Fault);
        Assert.Contains("dynamo.s3.ca-file", error.Message, StringComparison.Ordinal);
        Assert.Equal("a"u8.ToArray(), await Open(server with { Authorities = [certificate] }).Get("key", default));
    }

    // A block exceeds the sockets' buffers, so the client has made progress when the server has finished one.
    [Fact]
    public async Task A_slow_transfer_finishes_and_a_silent_one_times_out()
    {
        var block = new byte[48 << 20];
        byte[]? content = null;
        var store = Open(await Serve(async http =>
        {
            if (http.Request.Method == "PUT") await FlakyS3.Acknowledge(http, new MemoryStream(content!));
            for (var i = 0; i < 2; i++)
            {
                _time.Advance(S3IdleTimeout.Limit * 0.6);
                if (http.Request.Method == "PUT") await http.Request.Body.ReadExactlyAsync(block);
                else if (http.Request.Path == "/bucket/prefix/slow") await http.Response.Body.WriteAsync(block);
            }
        }));
        content = await store.Get("slow", default);
        Assert.Equal(2 * block.Length, content!.Length);
        await store.Put("slow", content, default);
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => store.Get("silent", default));
        Assert.Contains("no data for 30 seconds", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reloaded_access_key_signs_the_next_request()
    {
        List<string> seen = [];
        var settings = await Serve(http =>
        {
            seen.Add(http.Request.Headers.Authorization.ToString().Split('=', '/')[1]);
            return FlakyS3.Acknowledge(http, http.Request.Body);
        });
        var store = Open(settings with { Reloaded = () => settings });
        await store.Put("key", new byte[1], default);
        settings = settings with { KeyId = "next" };
        await store.Put("key", new byte[1], default);
        Assert.Equal(["id", "next"], seen);
    }

    private IObjectStore Open(S3Settings settings, S3Headers? headers = null)
    {
        _clients.Add(new ObjectStorage(settings, _time));
        return _clients[^1].Open(new ObjectLocation("bucket", "prefix"), headers);
    }

    private async Task<S3Settings> Serve(RequestDelegate handle, X509Certificate2? certificate = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener =>
        {
            kestrel.Limits.MaxRequestBodySize = null;
            if (certificate is not null) listener.UseHttps(certificate);
        }));
        var server = builder.Build();
        _servers.Add(server);
        server.Run(handle);
        await server.StartAsync();
        return new S3Settings(new Uri(server.Urls.Single())) { KeyId = "id", Secret = static () => "secret" };
    }
}
