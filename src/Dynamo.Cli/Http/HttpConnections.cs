using System.Net.Sockets;

namespace Dynamo.Cli.Http;

/// <summary>Creates the handlers of the tool's HTTP clients.</summary>
/// <remarks>
/// A host that drops packets is reported quickly. The TLS handshake gets longer, because it needs CPU time on both
/// machines, and the first one of a process also loads its cryptography.
/// </remarks>
internal static class HttpConnections
{
    /// <summary>The limit for connecting, including the TLS handshake.</summary>
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Creates a handler that follows no redirects.</summary>
    /// <param name="access">The TLS settings.</param>
    /// <param name="usesProxy">Whether to use the proxy of the environment.</param>
    /// <param name="acceptSeconds">The limit for the TCP connection alone.</param>
    public static SocketsHttpHandler CreateHandler(NodeAccess access, bool usesProxy, int acceptSeconds = 5) => new()
    {
        AllowAutoRedirect = false,
        ConnectCallback = (context, cancel) => Connect(context, acceptSeconds, cancel),
        ConnectTimeout = ConnectTimeout,
        SslOptions = access.Tls(),
        UseProxy = usesProxy,
    };

    private static async ValueTask<Stream> Connect(
        SocketsHttpConnectionContext context, int seconds, CancellationToken cancel)
    {
        using var limit = TimeoutAfter(TimeSpan.FromSeconds(seconds), cancel);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, limit.Token);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (Exception error)
        {
            socket.Dispose();
            if (error is not OperationCanceledException || cancel.IsCancellationRequested) throw;
            throw new TimeoutException($"The connection was not accepted within {seconds} seconds");
        }
    }
}
