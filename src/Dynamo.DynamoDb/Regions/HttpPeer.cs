using System.Net;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>The connection to the DynamoDB ports of another region. It is thread-safe.</summary>
internal sealed class HttpPeer(PeerRegion peer, TimeProvider time) : IDisposable
{
    private const int MaxResponseBytes = 256 << 20;

    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        AllowAutoRedirect = false,
        UseProxy = false,
        ConnectTimeout = TimeSpan.FromSeconds(3),
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        SslOptions = { CertificateChainPolicy = PolicyOf(peer.Authorities) },
    })
    {
        Timeout = TimeSpan.FromSeconds(15),
        MaxResponseContentBufferSize = MaxResponseBytes,
    };

    private volatile int _preferred = (int)(TableRuntime.NextUInt64() % (ulong)peer.Endpoints.Count);

    /// <summary>Sends a call to the endpoint that responded last, and to the others while they are down.</summary>
    public async Task<JsonElement> Call(ApiOperation operation, byte[] body)
    {
        var count = peer.Endpoints.Count;
        for (var (index, attempt) = (_preferred, 1); ; attempt++)
        {
            try
            {
                return await Send(peer.Endpoints[index], operation.Target, body).ConfigureAwait(false);
            }
            catch (ApiException error)
            {
                // Any error can be that of a single node, such as one that has not been upgraded.
                _preferred = index = (index + 1) % count;
                if (attempt == count || error.Status < 500) throw;
            }
        }
    }

    public void Dispose() => _http.Dispose();

    // Missing certificates are not downloaded, so that the node contacts only its configured endpoints.
    private static X509ChainPolicy PolicyOf(X509Certificate2Collection? authorities)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = authorities is null ? X509ChainTrustMode.System : X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities ?? []);
        return policy;
    }

    private static JsonElement Read(Uri endpoint, HttpStatusCode status, byte[] body)
    {
        var json = body is [(byte)'{', ..] ? JsonElement.Parse(body) : throw NotDynamoDb();
        if (status == HttpStatusCode.OK) return json;
        var code = JsonInput.Member(json, "__type")?.ToString().Split('#')[^1] ?? throw NotDynamoDb();
        var message = JsonInput.Member(json, "message") ?? JsonInput.Member(json, "Message");
        throw new ApiException(code, ResponseBody.Shorten($"{message}"), (int)status);

        ApiException NotDynamoDb() => status >= HttpStatusCode.InternalServerError
            ? ApiException.Unavailable($"{endpoint} has responded with status {(int)status}.")
            : ApiException.Validation($"{endpoint} does not serve the DynamoDB API. Use a node's DynamoDB port.");
    }

    private async Task<JsonElement> Send(Uri endpoint, string target, byte[] body)
    {
        using var request = SignedRequest.Create(endpoint, target, body);
        if (peer.KeyId.Length > 0) request.Sign(body, peer.KeyId, peer.Secret(), peer.Name, time.GetUtcNow());
        try
        {
            using var response = await _http.SendAsync(request).ConfigureAwait(false);
            var bytes = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
            return Read(endpoint, response.StatusCode, bytes);
        }
        catch (HttpRequestException error) when (error.InnerException is AuthenticationException tls)
        {
            throw ApiException.Validation(
                $"TLS with {endpoint} has failed. Check that it serves HTTPS, that its certificate has this host name, "
                + $"and dynamo.dynamodb.peers.{peer.Name}.ca-file. {tls.Message}");
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException or JsonException
            or ObjectDisposedException)
        {
            throw ApiException.Unavailable($"{endpoint} does not respond: {error.GetBaseException().Message}");
        }
    }
}
