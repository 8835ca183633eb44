using Dynamo.Telemetry;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Dynamo.Riak;

/// <summary>A node's Riak Protocol Buffers server, for Riak's official clients. Dispose it to stop it.</summary>
/// <remarks>
/// The counterpart of <see cref="DynamoHttp"/> on a separate port, with the same tokens, certificate and limits.
/// </remarks>
internal sealed class DynamoRiak : IAsyncDisposable
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5), DrainPollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly byte[] RejectionFrame = Frames.Encode(Reply.Error("This node has too many open connections."));
    private readonly KestrelServer _kestrel;
    private readonly RiakServerState _server;
    private readonly Secrets _secrets;
    private int _disposed;

    private DynamoRiak(KestrelServer kestrel, RiakServerState server, Secrets secrets)
    {
        _kestrel = kestrel;
        _server = server;
        _secrets = secrets;
    }

    /// <summary>The bound port, which is the assigned one if port 0 was requested.</summary>
    public int Port { get; private set; }

    /// <inheritdoc cref="Secrets.Prepare"/>
    internal Action PrepareTokens(IReadOnlyList<AccessToken> tokens) => _secrets.Prepare(tokens);

    /// <summary>Starts a Protocol Buffers server for a node.</summary>
    /// <param name="node">The node to serve. It is not disposed with the server.</param>
    /// <param name="options">The node's HTTP settings, with a different port.</param>
    /// <param name="cancel">Cancels startup.</param>
    /// <exception cref="HttpStartException">The options are invalid or the port cannot be bound.</exception>
    public static async Task<DynamoRiak> StartAsync(
        INodePort node, HttpOptions options, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(options);
        if (options.Validate() is { } error) throw new HttpStartException(error.Message);
        if (options is { RequireStartTls: true, Certificate: null })
            throw new HttpStartException(
                $"Cannot serve Protocol Buffers on port {options.Port}: StartTLS is required, "
                + "but no certificate is set.");
        var address = await DynamoHttp.Resolve(options).ConfigureAwait(false);
        var secrets = new Secrets(node, options, "The Protocol Buffers port");
        var server = new RiakServerState(node, options, secrets);
        var listen = new KestrelServerOptions();
        listen.Listen(address, options.Port, port => port.Run(async connection =>
        {
            var session = new Session(connection, server);
            await using var end = session.ConfigureAwait(false);
            await session.Run().ConfigureAwait(false);
        }));
        var transport = new SocketTransportFactory(
            Options.Create(new SocketTransportOptions { UnsafePreferInlineScheduling = true }),
            NullLoggerFactory.Instance);
        var kestrel = new KestrelServer(Options.Create(listen), options.Connections.Wrap(transport, options.Log, RejectionFrame), NullLoggerFactory.Instance);
        var started = new DynamoRiak(kestrel, server, secrets);
        try
        {
            await kestrel.StartAsync(new NoHttp(), cancel).ConfigureAwait(false);
        }
        catch (Exception ex)
        {
            await started.DisposeAsync().ConfigureAwait(false);
            if (ex is OperationCanceledException) throw;
            throw new HttpStartException(DynamoHttp.DescribeBindFailure(options, ex), ex);
        }

        started.Port = new Uri(kestrel.Features.Get<IServerAddressesFeature>()!.Addresses.First()).Port;
        var warning = PlaintextWarning(started.Port, options.Certificate is not null, options.RequireStartTls);
        if (warning.Length > 0)
            HttpLog.Write(
                options.Log,
                new NodeEvent(EventLevel.Warning, EventNames.Exposed, "dynamo.node", warning, ("node", node.Self)));
        return started;
    }

    /// <summary>Returns a warning if the port has a certificate but does not require TLS; otherwise "".</summary>
    internal static string PlaintextWarning(int port, bool hasCertificate, bool requiresTls) =>
        hasCertificate && !requiresTls
            ? $"TLS is enabled, but the Protocol Buffers port {port} also accepts tokens and data in plaintext. "
                + "Remove dynamo.riak.require-tls = off once all clients use StartTLS."
            : "";

    /// <summary>Rejects new requests and waits for in-flight requests. Call it before disposing.</summary>
    /// <param name="limit">Stops waiting when cancelled.</param>
    public async Task Drain(CancellationToken limit)
    {
        _server.Stop();
        while (_server.InFlight > 0 && !limit.IsCancellationRequested)
            await Task.Delay(DrainPollInterval, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Stops listening, gives in-flight requests up to five seconds, then aborts them.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 1) return;
        using var deadline = new CancellationTokenSource(DrainTimeout);
        await _kestrel.StopAsync(deadline.Token).ConfigureAwait(false);
        _kestrel.Dispose();
        _secrets.Dispose();
    }

    // Kestrel requires an HTTP application, although no connection ever reaches it.
    private sealed class NoHttp : IHttpApplication<IFeatureCollection>
    {
        public IFeatureCollection CreateContext(IFeatureCollection contextFeatures) => contextFeatures;

        public Task ProcessRequestAsync(IFeatureCollection context) => Task.CompletedTask;

        public void DisposeContext(IFeatureCollection context, Exception? exception)
        {
        }
    }
}
