using Dynamo.DynamoDb;
using Dynamo.Platform;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Cli.Tests;

public sealed class TriggerSenderTests
{
    private static readonly List<TriggerRecord> Batch =
        [.. Enumerable.Range(1, 3).Select(static number => new TriggerRecord(default, $"{number}", [.. "{}"u8]))];

    private static readonly TriggerTarget Loopback = new(Prefix: null);

    [Theory]
    [InlineData("https://a.invalid/hooks", true)]
    [InlineData("https://A.invalid:443/hooks/orders", true)]
    [InlineData("http://localhost:1/any", true)]
    [InlineData("http://a.invalid:443/hooks", false)]
    [InlineData("https://a.invalid:444/hooks", false)]
    [InlineData("https://a.invalid.invalid/hooks", false)]
    [InlineData("https://a.invalid/hooks2", false)]
    [InlineData("https://a.invalid/hooks/%2e%2e/other", false)]
    [InlineData("https://a.invalid/hooks/..%2fother", false)]
    [InlineData("https://user:secret@a.invalid/hooks", false)]
    public void A_prefix_matches_the_scheme_host_port_and_whole_segments(string text, bool isAllowed)
    {
        TriggerTarget[] targets = [Loopback, TriggerTarget.Parse("https://a.invalid/hooks")!];
        Assert.Equal(isAllowed, TriggerTarget.ParseUrl(text) is { } url && TriggerTarget.Find(targets, url) != null);
    }

    [Theory]
    [InlineData("OK", 3)]
    [InlineData("{'batchItemFailures':[],'errorType':null}", 3)]
    [InlineData("{'batchItemFailures':[{'itemIdentifier':'3'},{'itemIdentifier':'2'}]}", 1)]
    [InlineData("\uFEFF {'BatchItemFailures':[{'ItemIdentifier':'3'}]}", 2)]
    [InlineData("{'batchItemFailures':[{'itemIdentifier':'3'},{'itemIdentifier':'secret'}]}", 0)]
    [InlineData("{'batchItemFailures':['3']}", 0)]
    [InlineData("{'batchItemFailures':[", 0)]
    [InlineData("{'errorMessage':'secret'}", 0)]
    public void A_response_acknowledges_the_records_before_its_first_failure(string body, int expected)
    {
        var result = BatchResult.Of("url", new(200, body.Replace('\'', '"')), Batch);
        Assert.Equal((expected, expected < 3), (result.Acknowledged, result.Fault == BatchFault.Handler));
        Assert.DoesNotContain("secret", $"{result.Error}");
    }

    [Theory]
    [InlineData(200, "null", "None", "None")]
    [InlineData(200, "'Task timed out after 1.00 seconds'", "None", "None")]
    [InlineData(200, "{'batchItemFailures':[]}", "None", "None")]
    [InlineData(200, "Task timed out after 1.00 seconds", "Ambiguous", "None")]
    [InlineData(200, "", "Ambiguous", "None")]
    [InlineData(202, "", "Ambiguous", "None")]
    [InlineData(200, "{'errorType':'TypeError'}", "Handler", "Handler")]
    [InlineData(200, "{'batchItemFailures':[{'itemIdentifier':''}]}", "Handler", "Handler")]
    [InlineData(200, "{'errorType':'Runtime.ImportModuleError'}", "Ambiguous", "Handler")]
    [InlineData(400, "", "Outage", "Handler")]
    [InlineData(500, "", "Ambiguous", "Handler")]
    [InlineData(502, "", "Ambiguous", "Ambiguous")]
    [InlineData(503, "", "Outage", "Outage")]
    public void A_Lambda_invoke_route_has_stricter_rules(int status, string body, string onLambda, string elsewhere)
    {
        var response = new HandlerResponse(status, body.Replace('\'', '"'));
        Assert.Equal(onLambda, FaultAt("2015-03-31/functions/function/invocations"));
        Assert.Equal(onLambda, FaultAt("proxy/2015-03-31/functions/Stack/Orders/invocations"));
        Assert.Equal(elsewhere, FaultAt("invocations"));

        string FaultAt(string path) => $"{BatchResult.Of($"http://localhost/{path}", response, Batch).Fault}";
    }

    [Theory]
    [InlineData("10", " Retry-After is 10 s.")]
    [InlineData("1.9", " Retry-After is 2 s.")]
    [InlineData("99999999999999", " Retry-After is 300 s.")]
    [InlineData("Mon, 04 May 2026 09:30:20 GMT", " Retry-After is 20 s.")]
    [InlineData("Mon, 04 May 2026 09:29:00 GMT", "")]
    [InlineData("-1", "")]
    [InlineData("soon", "")]
    public async Task Retry_After_is_a_number_or_a_date(string header, string expected)
    {
        await using var handler = await MockHandler.Start();
        handler.Respond = http =>
        {
            (http.Response.StatusCode, http.Response.Headers.RetryAfter) = (503, header);
            http.Response.Headers.Date = "Mon, 04 May 2026 09:30:00 GMT";
            return Task.CompletedTask;
        };
        Assert.EndsWith($"status 503.{expected}", await Post(handler.Url, Loopback));
    }

    [Fact]
    public async Task Unlisted_targets_and_redirects_get_no_request()
    {
        await using MockHandler listed = await MockHandler.Start(), other = await MockHandler.Start();
        listed.Respond = http =>
        {
            http.Response.Redirect(other.Url, permanent: false, preserveMethod: true);
            return Task.CompletedTask;
        };
        Assert.Contains("Redirects are not followed", await Post(listed.Url, Loopback));
        Assert.Contains("is not allowed", await Post(other.Url, TriggerTarget.Parse(listed.Url)!));
        Assert.Empty(other.Records);
    }

    [Fact]
    public async Task A_long_or_endless_response_fails()
    {
        await using var handler = await MockHandler.Start();
        handler.Respond = static http => http.Response.WriteAsync(new string(' ', HandlerResponse.MaxBytes + 1));
        Assert.Contains("exceeds 256 KiB", await Post(handler.Url, Loopback));
        handler.Respond = static async http =>
        {
            await http.Response.WriteAsync("{");
            await Task.Delay(Timeout.Infinite, http.RequestAborted);
        };
        await Assert.ThrowsAsync<TimeoutException>(() => Post(handler.Url, Loopback, seconds: 0.3));
    }

    [Fact]
    public async Task A_wrong_certificate_or_token_is_named()
    {
        using var temporary = new TemporaryFolder();
        var folder = temporary.File("certificates");
        DevelopmentCertificates.Create(new() { Folder = folder, Hosts = ["127.0.0.1"] }, DateTimeOffset.UtcNow);
        await using var handler = await MockHandler.Start(DevelopmentCertificates.NodeFile(folder, "node"));
        handler.Respond = static http =>
        {
            if (http.Request.Headers.Authorization != "Bearer right") http.Response.StatusCode = 401;
            return Task.CompletedTask;
        };
        var authorities = TrustedAuthorities.Open(DevelopmentCertificates.AuthorityFile(folder), out _)!;
        var trusting = Loopback with { Authorities = authorities.Current };
        Assert.Contains("ca-file", await Post(handler.Url, Loopback));
        Assert.Contains("token-file", await Post(handler.Url, trusting with { Token = static () => "wrong" }));
        Assert.Null(await Post(handler.Url, trusting with { Token = static () => "right" }));
    }

    [Fact]
    public async Task A_node_rejects_a_call_that_reaches_its_ports()
    {
        await using var cluster = await Embedded.EmbeddedCluster.StartAsync(
            new() { Nodes = 1, Partitions = 8, HttpPort = 0, DynamoDbPort = 0 });
        Assert.Contains("a node's own port", await Post(cluster.DynamoDbUrl, Loopback));
        Assert.Contains("a node's own port", await Post($"{cluster["node1"].Url}/buckets/b/keys", Loopback));
    }

    // Returns the error, or null.
    private static async Task<string?> Post(string url, TriggerTarget target, double seconds = 120)
    {
        using var sender = new HttpTriggerSender(new() { TriggerTargets = () => [target] });
        try
        {
            var (body, timeout) = (TriggerRecord.EventOf(Batch), TimeSpan.FromSeconds(seconds));
            return BatchResult.Of(url, await sender.Post(new(url), body, timeout, default), Batch).Error;
        }
        catch (IOException error)
        {
            return error.Message;
        }
    }
}
