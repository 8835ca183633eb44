using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Dynamo.Bench.Processes;

/// <summary>A TCP proxy on loopback that delays the bytes of each direction, and can be cut.</summary>
internal sealed class DelayProxy : IDisposable
{
    private readonly TcpListener _listener;
    private readonly TimeSpan _delay;

    public DelayProxy(TimeSpan oneWay, int port = 0)
    {
        _listener = new TcpListener(IPAddress.Loopback, port);
        _delay = oneWay;
        _listener.Start();
    }

    public string Url => $"http://{_listener.LocalEndpoint}";

    /// <summary>The loopback address to which connections are forwarded.</summary>
    public IPAddress Target { get; init; } = IPAddress.Loopback;

    /// <summary>Whether every connection is closed instead of carrying data.</summary>
    public bool IsCut { get; set; }

    /// <summary>Forwards connections to a port of loopback. The task fails once the proxy is disposed.</summary>
    public async Task Forward(int port)
    {
        while (true) _ = Serve(await _listener.AcceptTcpClientAsync(), port);
    }

    public void Dispose() => _listener.Dispose();

    private async Task Serve(TcpClient accepted, int port)
    {
        using TcpClient client = accepted, server = new();
        client.NoDelay = server.NoDelay = true;
        await server.ConnectAsync(Target, port);
        await Task.WhenAny(Pump(client.GetStream(), server.GetStream()), Pump(server.GetStream(), client.GetStream()));
    }

    private async Task Pump(NetworkStream from, NetworkStream to)
    {
        var inFlight = Channel.CreateUnbounded<(Task Due, byte[] Bytes)>();
        var (delivery, buffer) = (Deliver(), new byte[64 << 10]);
        while (await from.ReadAsync(buffer) is > 0 and var count && !IsCut)
            inFlight.Writer.TryWrite((Task.Delay(_delay), buffer[..count]));
        inFlight.Writer.Complete();
        await delivery;

        async Task Deliver()
        {
            await foreach (var (due, bytes) in inFlight.Reader.ReadAllAsync())
            {
                await due;
                await to.WriteAsync(bytes);
            }
        }
    }
}
