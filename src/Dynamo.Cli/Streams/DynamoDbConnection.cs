using System.Net;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Amazon;
using Amazon.Runtime.Signing;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Streams;

/// <summary>Sends calls to a DynamoDB endpoint. The AWS SDK for DynamoDB lacks those of the Streams API.</summary>
/// <param name="url">The endpoint.</param>
/// <param name="access">The TLS settings.</param>
/// <param name="terminal">Provides the access key in the environment. Without one, calls are not signed.</param>
/// <param name="region">The region of a copy's source, which may be behind a proxy; null for a node.</param>
/// <param name="credentials">The credentials of a copy's source; null for a node.</param>
internal sealed class DynamoDbConnection(
    Uri url, NodeAccess access, Terminal terminal, string? region = null, SourceCredentials? credentials = null)
    : IDisposable
{
    private readonly HttpClient _http = new(CreateHandler(url, access, region, credentials))
    {
        Timeout = TimeSpan.FromSeconds(30),
    };

    /// <summary>The endpoint without any credentials or path.</summary>
    public string Address { get; } = url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <summary>Sends a call once, and returns its response.</summary>
    /// <exception cref="ApiException">The node has rejected the call.</exception>
    /// <exception cref="CommandFailure">The node is unreachable or unavailable, or does not serve this API.</exception>
    public async Task<JsonElement> Call(string target, JsonObject parameters, CancellationToken cancel)
    {
        var body = Encoding.UTF8.GetBytes(parameters.ToJsonString());
        using var request = SignedRequest.Create(credentials is null ? new Uri(Address) : url, target, body);
        if (credentials is null) Sign(request, body);
        try
        {
            using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
            var stream = await response.Content.ReadAsStreamAsync(cancel);
            return Read(response.StatusCode, (await stream.ReadToEnd(_http.Timeout, TimeProvider.System, cancel)).Span);
        }
        catch (Exception error) when (error is HttpRequestException or IOException or OperationCanceledException
            && !cancel.IsCancellationRequested)
        {
            var reason = error.InnerException is AuthenticationException tls ? tls.Message : error.Message;
            throw new CommandFailure(ExitCode.Unreachable, $"The DynamoDB API at {Address} does not respond: {reason}");
        }
    }

    public void Dispose() => _http.Dispose();

    private static HttpMessageHandler CreateHandler(
        Uri url, NodeAccess access, string? region, SourceCredentials? credentials)
    {
        var handler = HttpConnections.CreateHandler(access, usesProxy: region is not null && !url.IsLoopback);
        if (credentials is null) return handler;
        return new SigV4SigningHandler(credentials, RegionEndpoint.GetBySystemName(region), "dynamodb", handler);
    }

    private static JsonElement? TryParse(ReadOnlySpan<byte> body)
    {
        try
        {
            var json = JsonElement.Parse(body, SdkItems.ParseOptions);
            return json.ValueKind == JsonValueKind.Object ? json : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private JsonElement Read(HttpStatusCode status, ReadOnlySpan<byte> body)
    {
        var json = TryParse(body);
        if (status == HttpStatusCode.OK && json is { } response) return response;
        var code = Member("__type")?.Split('#')[^1];
        var message = TerminalText.Escape(Member("message") ?? Member("Message") ?? $"The status is {(int)status}.");
        if (credentials is not null && SourceCredentials.IsExpiry(code)) throw credentials.Expire(message);
        if (DynamoDbSource.IsThrottling(code))
            throw new CommandFailure(ExitCode.Unavailable, message) { IsThrottled = true };
        if (status >= HttpStatusCode.InternalServerError)
            throw new CommandFailure(ExitCode.Unavailable, message) { LacksErrorCode = code is null };
        if (code is not null) throw new ApiException(code, message);
        throw new CommandFailure(
            ExitCode.Failure,
            region is null
                ? $"{Address} does not serve the DynamoDB API. Name a node's DynamoDB port with --endpoint."
                : $"{Address} does not serve the DynamoDB Streams API. Name its endpoint with --from-streams.");

        string? Member(string name) => json is { } error ? JsonInput.Member(error, name)?.ToString() : null;
    }

    // A node accepts any region.
    private void Sign(HttpRequestMessage request, byte[] body)
    {
        if (terminal.Variable("AWS_ACCESS_KEY_ID") is not { } id
            || terminal.Variable("AWS_SECRET_ACCESS_KEY") is not { } secret) return;
        request.Sign(body, id, secret, region ?? TableDefinition.DefaultRegion, DateTimeOffset.UtcNow);
    }
}
