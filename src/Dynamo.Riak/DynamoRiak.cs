using Dynamo.Http;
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

/// <summary>A node's side of Riak's protocol buffers, which most of Riak's official clients speak.</summary>
/// <remarks>
/// It is what <see cref="DynamoHttp"/> is for HTTP, on a port of its own, with the same tokens, certificate and limits.
/// Disposing it stops it.
/// </remarks>
public sealed class DynamoRiak : IAsyncDisposable
{
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(5), DrainCheckEvery = TimeSpan.FromMilliseconds(10);
    private static readonly byte[] NoConnectionLeft = Frames.Of(Reply.Error("This node can have no more connections at the moment."));
    private readonly KestrelServer _kestrel;
    private readonly Server _server;
    private readonly Secrets _secrets;
    private int _disposed;

    private DynamoRiak(KestrelServer kestrel, Server server, Secrets secrets)
    {
        _kestrel = kestrel;
        _server = server;
        _secrets = secrets;
    }

    /// <summary>The port it listens on, the real one when any free port was asked for.</summary>
    public int Port { get; private set; }

    /// <summary>Starts listening for a node.</summary>
    /// <param name="node">The node to speak for; it is not disposed with the server.</param>
    /// <param name="options">Where and how: those of the node's HTTP, with another port.</param>
    /// <param name="cancel">Gives up starting.</param>
    /// <exception cref="HttpStartException">The options are wrong or the port cannot be had: one sentence.</exception>
    public static async Task<DynamoRiak> StartAsync(
        INodePort node, HttpOptions options, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(options);
        if (options.Check() is { Length: > 0 } wrong) throw new HttpStartException(wrong);
        if (options is { RequireStartTls: true, Certificate: null })
            throw new HttpStartException(
                $"Cannot serve Protocol Buffers on port {options.Port}: StartTLS is required, "
                + "but no certificate is set.");
        var address = await DynamoHttp.Resolve(options).ConfigureAwait(false);
        var secrets = new Secrets(node, options, "The Protocol Buffers port");
        var server = new Server(node, options, secrets);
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
        var kestrel = new KestrelServer(Options.Create(listen), options.Connections.Before(transport, options.Log, NoConnectionLeft), NullLoggerFactory.Instance);
        var started = new DynamoRiak(kestrel, server, secrets);
        try
        {
            await kestrel.StartAsync(new NoHttp(), cancel).ConfigureAwait(false);
        }
        catch (Exception fault)
        {
            await started.DisposeAsync().ConfigureAwait(false);
            if (fault is OperationCanceledException) throw;
            throw new HttpStartException(DynamoHttp.WhyNot(options, fault), fault);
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
                + "Set dynamo.riak.require-tls = on once all clients use StartTLS."
            : "";

    /// <summary>
    /// Refuses everything new, and completes when the requests under way are answered or the limit is reached.
    /// Disposing follows.
    /// </summary>
    /// <param name="limit">Ends the waiting.</param>
    public async Task Drain(CancellationToken limit)
    {
        _server.Stop();
        while (_server.InFlight > 0 && !limit.IsCancellationRequested)
            await Task.Delay(DrainCheckEvery, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Stops listening, lets requests under way end for up to five seconds, then cuts them off.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 1) return;
        using var deadline = new CancellationTokenSource(DrainTime);
        await _kestrel.StopAsync(deadline.Token).ConfigureAwait(false);
        _kestrel.Dispose();
        _secrets.Dispose();
    }

    // Kestrel is given an application of HTTP, which no connection reaches.
    private sealed class NoHttp : IHttpApplication<IFeatureCollection>
    {
        public IFeatureCollection CreateContext(IFeatureCollection contextFeatures) => contextFeatures;

        public Task ProcessRequestAsync(IFeatureCollection context) => Task.CompletedTask;

        public void DisposeContext(IFeatureCollection context, Exception? exception)
        {
        }
    }
}
