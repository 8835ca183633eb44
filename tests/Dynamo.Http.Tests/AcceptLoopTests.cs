using System.Net;
using System.Net.Sockets;
using Dynamo.Telemetry;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Dynamo.Http.Tests;

/// <summary>A failure on one connection must not end the accept loop, which Kestrel never restarts.</summary>
public sealed class AcceptLoopTests
{
    private readonly List<NodeEvent> _log = [];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_socket_that_rejects_keepalive_options_is_still_accepted(bool isDisposed)
    {
        // Setting a TCP option on a UDP socket fails everywhere, as it does on macOS for a connection that was reset.
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        if (isDisposed) socket.Dispose();
        await using var reset = new DefaultConnectionContext();
        await using var next = new DefaultConnectionContext();
        reset.Features.Set<IConnectionSocketFeature>(new SocketFeature(socket));
        await using var listener = await Listen(new ConnectionLimiter(static () => false), reset, next);

        Assert.Same(reset, await listener.AcceptAsync());
        Assert.Same(next, await listener.AcceptAsync());
        Assert.Empty(_log);
    }

    [Fact]
    public async Task A_failure_during_admission_closes_only_that_connection_and_is_logged_once()
    {
        var checks = 0;
        var limiter = new ConnectionLimiter(() => ++checks <= 2 ? throw new IOException("Too many open files") : false);
        TrackedConnection[] connections = [new(), new(), new()];
        await using var listener = await Listen(limiter, connections);

        Assert.Same(connections[2], await listener.AcceptAsync());
        Assert.Equal([true, true, false], connections.Select(static connection => connection.IsDisposed));
        Assert.Contains("Too many open files", Assert.Single(_log).Sentence, StringComparison.Ordinal);
    }

    private ValueTask<IConnectionListener> Listen(ConnectionLimiter limiter, params ConnectionContext[] pending) =>
        limiter.Wrap(new QueuedTransport(new(pending)), new HttpLog(_log.Add), [])
            .BindAsync(new IPEndPoint(IPAddress.Loopback, 0));

    private sealed record SocketFeature(Socket Socket) : IConnectionSocketFeature;

    private sealed class TrackedConnection : DefaultConnectionContext
    {
        public bool IsDisposed { get; private set; }

        // The base class aborts on the thread pool, which would race with disposal.
        public override void Abort(ConnectionAbortedException abortReason)
        {
        }

        public override ValueTask DisposeAsync()
        {
            IsDisposed = true;
            return base.DisposeAsync();
        }
    }

    private sealed class QueuedTransport(Queue<ConnectionContext> pending)
        : IConnectionListenerFactory, IConnectionListener
    {
        public EndPoint EndPoint { get; } = new IPEndPoint(IPAddress.Loopback, 0);

        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken) =>
            new(this);

        public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken) =>
            new(pending.TryDequeue(out var connection) ? connection : null);

        public ValueTask UnbindAsync(CancellationToken cancellationToken) => default;

        public ValueTask DisposeAsync() => default;
    }
}
