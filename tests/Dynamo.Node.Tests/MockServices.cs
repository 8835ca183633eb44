using System.Collections.Concurrent;
using System.Net;
using Dynamo.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Dynamo.Node.Tests;

/// <summary>A trigger's handler, AWS STS, and an S3 server without buckets, all on one loopback port.</summary>
internal sealed class MockServices : IAsyncDisposable
{
    public const string RoleKey = "key-of-role", Poison = "poison";

    private const string Credentials = $"""
        <AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
          <AssumeRoleWithWebIdentityResult>
            <AssumedRoleUser><Arn>arn:aws:sts::123456789012:assumed-role/node/test</Arn></AssumedRoleUser>
            <Credentials>
              <AccessKeyId>{RoleKey}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
              <SessionToken>token</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration>
            </Credentials>
          </AssumeRoleWithWebIdentityResult>
        </AssumeRoleWithWebIdentityResponse>
        """;

    private readonly int _port = FreePorts.Next(1)[0];
    private readonly string _tokenFile = Path.GetTempFileName();
    private readonly WebApplication _server;

    public MockServices()
    {
        File.WriteAllText(_tokenFile, "web-identity");
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, _port));
        _server = builder.Build();
        _server.Run(Respond);
    }

    public string Url => $"http://127.0.0.1:{_port}";

    /// <summary>The authorization header and the body of each request.</summary>
    public ConcurrentQueue<string> Requests { get; } = [];

    /// <summary>An environment in which the SDK finds only a web identity, and reaches only loopback.</summary>
    public Dictionary<string, string> Environment => new()
    {
        ["AWS_WEB_IDENTITY_TOKEN_FILE"] = _tokenFile,
        ["AWS_ROLE_ARN"] = "arn:aws:iam::123456789012:role/node",
        ["AWS_REGION"] = "us-east-1",
        ["AWS_ENDPOINT_URL_STS"] = Url,
        ["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"] = "false",
        ["AWS_EC2_METADATA_DISABLED"] = "true",
        ["AWS_ACCESS_KEY_ID"] = "",
        ["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "",
        ["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "",
        ["AWS_CONFIG_FILE"] = $"{_tokenFile}.missing",
        ["AWS_SHARED_CREDENTIALS_FILE"] = $"{_tokenFile}.missing",
        ["http_proxy"] = Url,
        ["https_proxy"] = Url,
        ["no_proxy"] = "127.0.0.1",
    };

    public Task Start() => _server.StartAsync();

    public ValueTask DisposeAsync()
    {
        File.Delete(_tokenFile);
        return _server.DisposeAsync();
    }

    private async Task Respond(HttpContext http)
    {
        using var reader = new StreamReader(http.Request.Body);
        var body = await reader.ReadToEndAsync();
        Requests.Enqueue($"{http.Request.Headers.Authorization} {body}");
        (http.Response.StatusCode, var response) = http.Request.Path.Value switch
        {
            "/trigger" => (200, body.Contains(Poison) ? """{"errorType":"Error"}""" : """{"batchItemFailures":[]}"""),
            "/" => (200, Credentials),
            _ => (404, "<Error><Code>NoSuchBucket</Code><Message>The bucket does not exist</Message></Error>"),
        };
        await http.Response.WriteAsync(response);
    }
}
