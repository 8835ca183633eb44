using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json;
using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>The connection to the DynamoDB ports of another region. It is thread-safe.</summary>
internal sealed class HttpPeer(PeerRegion peer, TimeProvider time) : IDisposable
{
    /// <summary>The longest time without data. The size of a response varies, so its duration has no limit.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(15);

    // A host that is down is given up quickly. The first TLS handshake of a busy node can take several seconds.
    private static readonly TimeSpan TcpTimeout = TimeSpan.FromSeconds(3), TlsTimeout = TimeSpan.FromSeconds(9);

    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        AllowAutoRedirect = false,
        UseProxy = false,
        ConnectCallback = (context, cancel) => Connect(context.InitialRequestMessage.RequestUri!, peer, time, cancel),
        ConnectTimeout = TcpTimeout + TlsTimeout,
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
    })
    {
        Timeout = IdleTimeout,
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

    // The handler's own TLS options cannot change, but the CA file can. Given an SslStream, it skips its handshake.
    private static async ValueTask<Stream> Connect(
        Uri endpoint, PeerRegion peer, TimeProvider time, CancellationToken cancel)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        SslStream? tls = null;
        try
        {
            await socket.ConnectAsync(endpoint.IdnHost, endpoint.Port, cancel).AsTask()
                .WaitAsync(TcpTimeout, time, cancel).ConfigureAwait(false);
            var stream = new NetworkStream(socket, ownsSocket: true);
            if (endpoint.Scheme != Uri.UriSchemeHttps) return stream;
            tls = new SslStream(stream);
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = endpoint.IdnHost,
                CertificateChainPolicy = TrustedAuthorities.PolicyOf(peer.Authorities?.Current),
                AllowTlsResume = false,
            };
            await tls.AuthenticateAsClientAsync(options, cancel).ConfigureAwait(false);
            return tls;
        }
        catch
        {
            if (tls is not null) await tls.DisposeAsync().ConfigureAwait(false);
            socket.Dispose();
            throw;
        }
    }

    private static JsonElement Read(Uri endpoint, HttpStatusCode status, ReadOnlySpan<byte> body)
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
            using var response =
                await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).ConfigureAwait(false);
            var stream = await response.Content.ReadAsStreamAsync().ConfigureAwait(false);
            var bytes = await stream.ReadToEnd(IdleTimeout, time, CancellationToken.None).ConfigureAwait(false);
            return Read(endpoint, response.StatusCode, bytes.Span);
        }
        catch (HttpRequestException error) when (error.InnerException is AuthenticationException tls)
        {
            throw ApiException.Validation(
                $"TLS with {endpoint} has failed. Check that it serves HTTPS, that its certificate has this host name, "
                + $"and dynamo.dynamodb.peers.{peer.Name}.ca-file. {tls.Message}");
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException or JsonException
            or IOException or ObjectDisposedException)
        {
            throw ApiException.Unavailable($"{endpoint} does not respond: {error.GetBaseException().Message}");
        }
    }
}
