using System.Net;
using System.Security.Authentication;
using System.Text;
using System.Text.RegularExpressions;
using Amazon.Runtime;
using Amazon.S3;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>The SDK's client for the configured S3 server, with timeouts and error messages. Thread-safe.</summary>
internal sealed partial class S3Connection : IDisposable
{
    private const int MaxConfirmationBytes = 64 << 10;

    // A retry can succeed, although these have a status below 500.
    private static readonly string[] TransientCodes =
    [
        "BadDigest", "ConditionalRequestConflict", "ExpiredToken", "IncompleteBody", "OperationAborted",
        "RequestTimeout", "TokenRefreshRequired",
    ];

    private readonly S3Settings _settings;
    private readonly TimeProvider _time;
    private readonly HttpClient _http;
    private readonly Lazy<AmazonS3Client> _client;

    public S3Connection(S3Settings settings, TimeProvider time)
    {
        _settings = settings;
        _time = time;
        var sockets = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseProxy = settings.Proxy is not null,
            Proxy = settings.Proxy is null ? null : new WebProxy(settings.Proxy),
            PooledConnectionLifetime = TimeSpan.FromMinutes(5),
            ConnectTimeout = S3IdleTimeout.Limit,
            SslOptions = { CertificateChainPolicy = TrustedAuthorities.PolicyOf(settings.Authorities) },
        };
        _http = new HttpClient(new EndpointGuard(this, sockets)) { Timeout = Timeout.InfiniteTimeSpan };
        _client = new(CreateClient, LazyThreadSafetyMode.PublicationOnly);
    }

    private string Server => _settings.Endpoint.GetLeftPart(UriPartial.Authority);

    /// <summary>Sends a request. Its location, verb and key are for the error message.</summary>
    /// <exception cref="ObjectStoreException">The request has failed.</exception>
    public async Task<T> Send<T>(
        ObjectLocation location, string verb, string key, Func<AmazonS3Client, S3IdleTimeout, Task<T>> send,
        CancellationToken cancel)
    {
        using var idle = new S3IdleTimeout(_time, cancel);
        try
        {
            // The SDK reads the body of a listing or an error without the token.
            return await send(_client.Value, idle).WaitAsync(idle.Token);
        }
        catch (Exception error) when (error is not (ObjectStoreException or OutOfMemoryException))
        {
            cancel.ThrowIfCancellationRequested();
            var (fault, reason) = Explain(error, location.Bucket!);
            var message = TerminalText.EscapeMessage($"Cannot {verb} {location}/{key}: {reason}");
            throw new ObjectStoreException(fault, message);
        }
    }

    /// <summary>Returns the error for a response that is not S3's.</summary>
    public ObjectStoreException NotS3() =>
        new(ObjectFault.Rejected, $"{Server} does not respond like an S3 server. {Check("endpoint")}");

    public void Dispose()
    {
        if (_client.IsValueCreated) _client.Value.Dispose();
        _http.Dispose();
    }

    private AmazonS3Client CreateClient()
    {
        var config = new AmazonS3Config
        {
            ServiceURL = Server,
            AuthenticationRegion = _settings.Region,
            ForcePathStyle = _settings.PathStyle,
            HttpClientFactory = new SharedClient(_http),
            MaxErrorRetry = 2,

            // Not every server accepts checksum trailers.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,

            // Otherwise the environment decides, and the mode "auto" queries the instance metadata service.
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            UseFIPSEndpoint = false,
            UseDualstackEndpoint = false,
        };
        return _settings.UsesCredentialChain ? new(config) : new(new CurrentKey(_settings), config);
    }

    private string Check(params string[] settings) =>
        $"Check {string.Join(" and ", settings.Select(_settings.NameOf))}.";

    private (ObjectFault, string) Explain(Exception error, string bucket)
    {
        var key = _settings.UsesCredentialChain ? "the credential chain's key"
            : $"the access key {_settings.Latest().KeyId}";
        return error switch
        {
            AmazonS3Exception { ErrorCode: "NoSuchBucket" } =>
                (ObjectFault.NoSuchBucket, $"The bucket {bucket} does not exist at {Server}. Create it first."),
            AmazonS3Exception { ErrorCode: "InvalidAccessKeyId" } =>
                (ObjectFault.AccessDenied, $"{Server} does not know {key}. {Check("access-key.id")}"),
            AmazonS3Exception { ErrorCode: "SignatureDoesNotMatch" } => (ObjectFault.AccessDenied,
                $"{Server} rejects the secret of {key}. {Check("access-key.secret", "access-key.secret-file")}"),
            AmazonS3Exception { ErrorCode: "AuthorizationHeaderMalformed" or "InvalidRegion" } =>
                (ObjectFault.Rejected, $"{error.Message} {Check("region")}"),
            AmazonS3Exception { ErrorCode: "InvalidObjectState" } =>
                (ObjectFault.Archived, "It is in an archive storage class. Restore it in the storage first."),
            AmazonS3Exception { ErrorCode: var code } when TransientCodes.Contains(code) =>
                (ObjectFault.Unavailable, $"{Server} has responded with {code}: {error.Message}"),
            AmazonS3Exception { StatusCode: HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized } =>
                (ObjectFault.AccessDenied, $"{Server} denies the request of {key}: {error.Message}"),
            AmazonServiceException { StatusCode: >= HttpStatusCode.BadRequest and var status } => (
                (int)status is 408 or 429 or (>= 500 and not 501) ? ObjectFault.Unavailable : ObjectFault.Rejected,
                $"{Server} has responded with status {(int)status}: {error.Message}"),
            HttpRequestException { InnerException: AuthenticationException tls } => (ObjectFault.Certificate,
                $"TLS with {Server} has failed. It must serve HTTPS with a trusted certificate for this host name. "
                + $"{Check("endpoint", "ca-file")} {tls.Message}"),
            OperationCanceledException or TimeoutException => (ObjectFault.Unavailable,
                $"{Server} has transferred no data for {S3IdleTimeout.Limit.TotalSeconds} seconds."),
            _ => (ObjectFault.Unavailable, $"The request to {Server} has failed: {error.GetBaseException().Message}"),
        };
    }

    // Gateways report failures with status 200 too, which the SDK takes for a success.
    private static async Task<HttpResponseMessage> Confirmed(
        HttpMethod method, HttpResponseMessage response, CancellationToken cancel)
    {
        if (!response.IsSuccessStatusCode || (method != HttpMethod.Put && method != HttpMethod.Delete)) return response;
        try
        {
            await response.Content.LoadIntoBufferAsync(MaxConfirmationBytes, cancel);
            var body = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(cancel));
            var hasTag = response.Headers.NonValidated.TryGetValues("ETag", out var tag) && $"{tag}".Trim('"') != "";
            var problem = ErrorBody().Match(body) is { Success: true } error ? $"the error {error.Groups[1]}".TrimEnd()
                : body.Contains("<html", StringComparison.OrdinalIgnoreCase) ? "a web page"
                : method == HttpMethod.Put && !hasTag ? "no ETag"
                : null;
            return problem is null ? response
                : throw new InvalidDataException($"The response has status {(int)response.StatusCode}, but {problem}.");
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }

    [GeneratedRegex(@"<Error\b(?:.*?<Code>\s*([\w.]{1,64}))?", RegexOptions.Singleline)]
    private static partial Regex ErrorBody();

    private sealed class CurrentKey(S3Settings settings) : AWSCredentials
    {
        public override ImmutableCredentials GetCredentials()
        {
            var latest = settings.Latest();
            return new(latest.KeyId, latest.Secret(), null);
        }
    }

    private sealed class SharedClient(HttpClient http) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => http;

        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

        public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;
    }

    /// <summary>Keeps requests at the endpoint. The SDK follows redirects, and probes other regions, itself.</summary>
    private sealed class EndpointGuard(S3Connection owner, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var (url, endpoint) = (request.RequestUri!, owner._settings.Endpoint);
            if (url.Scheme == endpoint.Scheme
                && $".{url.Authority}".EndsWith($".{endpoint.Authority}", StringComparison.OrdinalIgnoreCase))
            {
                var response = await base.SendAsync(request, cancellationToken);
                if ((int)response.StatusCode is < 300 or >= 400)
                    return await Confirmed(request.Method, response, cancellationToken);
                response.Dispose();
            }

            throw new ObjectStoreException(
                ObjectFault.Rejected,
                $"{owner.Server} redirects the request, which is not allowed. {owner.Check("endpoint", "region")}");
        }
    }
}
