using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Dynamo.Cli.Bench;

/// <summary>A persistent connection on a raw socket, which keeps the benchmark's own overhead low.</summary>
/// <remarks>A broken connection is reopened for the next operation.</remarks>
internal abstract class SocketConnection(EndPoint endpoint) : IBenchConnection
{
    private Socket? _socket;
    private long _startedAt;
    private volatile bool _timedOut;

    public abstract ValueTask<BenchOutcome> Get(long key);

    public abstract ValueTask<BenchOutcome> Put(long key, bool withContext);

    public void TimeOutIfStartedBefore(long before)
    {
        var startedAt = Volatile.Read(ref _startedAt);
        if (startedAt == 0 || startedAt > before) return;
        _timedOut = true;
        _socket?.Dispose();
    }

    public void Dispose() => _socket?.Dispose();

    /// <summary>Sends a request and reads its response.</summary>
    protected async ValueTask<BenchOutcome> RoundTrip(ReadOnlyMemory<byte> request, bool keepContext)
    {
        _timedOut = false;
        Volatile.Write(ref _startedAt, Stopwatch.GetTimestamp());
        try
        {
            var socket = _socket ??= await Open();
            for (var sent = 0; sent < request.Length;) sent += await socket.SendAsync(request[sent..]);
            return await Receive(socket, keepContext);
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException or IOException)
        {
            Close();
            return _timedOut ? BenchOutcome.TimedOut : BenchOutcome.Failed;
        }
        finally
        {
            Volatile.Write(ref _startedAt, 0);
        }
    }

    /// <summary>Reads a response, and optionally keeps its context for the next put.</summary>
    protected abstract ValueTask<BenchOutcome> Receive(Socket socket, bool keepContext);

    /// <summary>Closes the socket, so that the next operation reconnects.</summary>
    protected void Close()
    {
        _socket?.Dispose();
        _socket = null;
    }

    private async Task<Socket> Open()
    {
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        _socket = socket;
        await socket.ConnectAsync(endpoint);
        await Handshake(socket);
        return socket;
    }

    /// <summary>Performs any handshake that must precede the first request.</summary>
    protected virtual ValueTask Handshake(Socket socket) => default;
}
