using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Dynamo.Http;

/// <summary>A node's HTTP server: the Riak-compatible API, administration and metrics. Dispose it to stop it.</summary>
/// <remarks>
/// Runs Kestrel without a generic host. Configuration files, environment variables, console logging and signal handling
/// are left to the application.
/// </remarks>
public sealed class DynamoHttp : IAsyncDisposable
{
    /// <summary>Limits on the request line and total header size (in bytes), and on the header count.</summary>
    internal const int MaxRequestLineBytes = 32 * 1024, MaxHeaderBytes = 128 * 1024, MaxHeaders = 200;

    private const string TooManyConnections = "This node has too many open connections.\n";

    private static readonly byte[] RejectionResponse = Encoding.ASCII.GetBytes(
        "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: 1\r\nCache-Control: no-cache\r\n"
        + $"Content-Type: text/plain\r\nContent-Length: {TooManyConnections.Length}\r\n\r\n{TooManyConnections}");

    /// <summary>The time that in-flight requests get to finish at shutdown.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5);

    // HTTPS needs metrics services that only Kestrel's own registration can create. This host is never started.
    private static readonly Lazy<IServiceProvider> HttpsServices = new(static () =>
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        return builder.Build().Services;
    });

    private readonly KestrelServer _server;
    private readonly Dispatcher _dispatcher;
    private readonly Secrets _secrets;
    private int _disposed;

    private DynamoHttp(KestrelServer server, Dispatcher dispatcher, Secrets secrets)
    {
        _server = server;
        _dispatcher = dispatcher;
        _secrets = secrets;
    }

    /// <summary>
    /// The base URL, such as <c>http://127.0.0.1:8098</c> (https with a certificate). A wildcard address is reported as
    /// 127.0.0.1.
    /// </summary>
    public string Url { get; private set; } = "";

    /// <summary>The bound address as a URL. Unlike <see cref="Url"/>, it can be a wildcard such as 0.0.0.0.</summary>
    internal string ListenUrl { get; private set; } = "";

    /// <summary>The bound port, which is the assigned one if port 0 was requested.</summary>
    public int Port { get; private set; }

    /// <summary>Starts an HTTP server for a node.</summary>
    /// <remarks>The node is not disposed with the server.</remarks>
    /// <exception cref="HttpStartException">The options are invalid or the port cannot be bound.</exception>
    public static async Task<DynamoHttp> StartAsync(INodePort node, HttpOptions options, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(options);
        if (options.Validate() is { } error) throw new HttpStartException(error.Message);
        var address = await Resolve(options).ConfigureAwait(false);
        var secrets = new Secrets(node, options, "The HTTP port");
        var hasTls = secrets.Tls is not null;
        var kestrel = new KestrelServerOptions { AddServerHeader = false };
        if (hasTls) kestrel.ApplicationServices = HttpsServices.Value;
        SetLimits(kestrel.Limits);
        // Latin-1 maps each header byte to one character; see HeaderText.
        kestrel.RequestHeaderEncodingSelector = static _ => Encoding.Latin1;
        kestrel.ResponseHeaderEncodingSelector = static _ => Encoding.Latin1;
        kestrel.Listen(address, options.Port, listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            if (hasTls) listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = _ => ValueTask.FromResult(secrets.Tls!) });
            listen.Use(RequestLineInterceptor.Intercept);
        });

        var transport = new SocketTransportFactory(
            // Handlers never block, so they can run on the I/O thread. That saves a thread pool hop, which is most of
            // the cost of rejecting a request.
            Options.Create(new SocketTransportOptions { UnsafePreferInlineScheduling = true }), NullLoggerFactory.Instance);
        var server = new KestrelServer(
            Options.Create(kestrel), options.Connections.Wrap(transport, options.Log, options.Certificate is null ? RejectionResponse : []), NullLoggerFactory.Instance);
        var started = new DynamoHttp(server, new Dispatcher(node, options, secrets), secrets);
        try
        {
            await server.StartAsync(new Application(started._dispatcher), cancel).ConfigureAwait(false);
        }
        catch (Exception ex)
        {
            await started.DisposeAsync().ConfigureAwait(false);
            if (ex is OperationCanceledException) throw;
            throw new HttpStartException(DescribeBindFailure(options, ex), ex);
        }

        var bound = new Uri(server.Features.Get<IServerAddressesFeature>()!.Addresses.First());
        started.Port = bound.Port;
        started.ListenUrl = $"{bound.Scheme}://{bound.Host}:{bound.Port}";
        started.Url = address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)
            ? $"{bound.Scheme}://127.0.0.1:{bound.Port}"
            : $"{bound.Scheme}://{bound.Authority}";
        return started;
    }

    /// <summary>
    /// Rejects new requests with 503, closing their connections, and waits for in-flight requests. Call it before
    /// disposing.
    /// </summary>
    /// <param name="limit">Stops waiting when cancelled.</param>
    public Task Drain(CancellationToken limit) => _dispatcher.Drain(limit);

    /// <summary>Checks a request of the .NET client against this server's tokens.</summary>
    internal DynamoError? Authorize(BucketAdminRequest request, bool isLocalOnly) =>
        ClientAuthorization.Check(request, _secrets, isLocalOnly);

    /// <summary>Stops listening, gives in-flight requests up to five seconds, then aborts them.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 1) return;
        await _dispatcher.DisposeAsync().ConfigureAwait(false);
        using var deadline = new CancellationTokenSource(DrainTimeout);
        await _server.StopAsync(deadline.Token).ConfigureAwait(false);
        _server.Dispose();
        _secrets.Dispose();
    }

    // The request line must fit a fully percent-encoded 4 KiB key, and the headers a 64 KiB context in base64. Body
    // size is limited while reading: Kestrel's own limit would close the connection before a client that is still
    // sending could read the 413.
    private static void SetLimits(KestrelServerLimits limits)
    {
        limits.MaxRequestLineSize = MaxRequestLineBytes;
        limits.MaxRequestHeadersTotalSize = MaxHeaderBytes;
        limits.MaxRequestHeaderCount = MaxHeaders;
        limits.MaxRequestBodySize = null;
    }

    internal static async Task<IPAddress> Resolve(HttpOptions options)
    {
        if (options.Host == "*") return IPAddress.Any;
        if (options.Host == "localhost") return IPAddress.Loopback;
        if (IPAddress.TryParse(options.Host.Trim('[', ']'), out var address)) return address;
        var noAddress = $"Cannot listen on port {options.Port}: the host {options.Host} has no address.";
        try
        {
            var found = await Dns.GetHostAddressesAsync(options.Host).ConfigureAwait(false);
            return found.Length > 0 ? found[0] : throw new HttpStartException(noAddress);
        }
        catch (Exception ex) when (ex is SocketException or ArgumentException)
        {
            throw new HttpStartException(noAddress, ex);
        }
    }

    internal static string DescribeBindFailure(HttpOptions options, Exception ex)
    {
        for (var cause = ex; cause is not null; cause = cause.InnerException)
        {
            if (cause is AddressInUseException or SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse })
                return $"Port {options.Port} on {options.Host} is in use by another process.";
            if (cause is SocketException { SocketErrorCode: SocketError.AccessDenied })
                return $"Port {options.Port} on {options.Host} may not be used by this user.";
            if (cause is SocketException { SocketErrorCode: SocketError.AddressNotAvailable })
                return $"Cannot listen on port {options.Port}: {options.Host} is not an address of this machine.";
        }

        return $"Cannot listen on port {options.Port} of {options.Host}: {ex.Message}";
    }

    private sealed class Application(Dispatcher dispatcher) : IHttpApplication<HttpContext>
    {
        public HttpContext CreateContext(IFeatureCollection contextFeatures)
        {
            var http = new DefaultHttpContext(contextFeatures);
            var isChunked = http.Request.Headers.ContainsKey("Transfer-Encoding");
            contextFeatures.Get<RequestLineInterceptor>()?.Begin(isChunked ? null : http.Request.ContentLength ?? 0);
            return http;
        }

        public async Task ProcessRequestAsync(HttpContext context)
        {
            var activity = HttpTraces.Begin(context);
            await dispatcher.Handle(context).ConfigureAwait(false);
            HttpTraces.End(activity, context);
        }

        public void DisposeContext(HttpContext context, Exception? exception) =>
            context.Features.Get<RequestLineInterceptor>()?.End();
    }
}
