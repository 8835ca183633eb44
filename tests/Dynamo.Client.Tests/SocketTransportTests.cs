using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Dynamo.Actors.Testing;
using Google.Protobuf;

namespace Dynamo.Client.Tests;

/// <summary>The socket transport, alone and between actor systems.</summary>
public sealed class SocketTransportTests : IAsyncLifetime
{
    private const string StockTransport = "akka.remote.dot-netty.tcp.transport-class = \"" + ClientProtocol.AkkaTransport + "\"\n";
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);
    private readonly List<ActorSystem> _systems = [];
    private readonly List<SocketTransport> _transports = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var transport in _transports) await transport.Shutdown();
        await Task.WhenAll(_systems.Select(static s => s.Terminate()));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Messages_arrive_complete_and_in_order_when_either_system_uses_the_stock_transport(bool firstIsStock, bool secondIsStock)
    {
        var first = System(firstIsStock ? StockTransport : "");
        var second = System(secondIsStock ? StockTransport : "");
        second.ActorOf(Props.Create(static () => new Echo()), "echo");
        var echo = await first.ActorSelection($"{AddressOf(second)}/user/echo").ResolveOne(TestTimeout);
        const int count = 5_000;
        var done = new TaskCompletionSource<List<string>>(TaskCreationOptions.RunContinuationsAsynchronously);
        var requester = first.ActorOf(Props.Create(() => new Requester(echo, count, done)));
        Assert.NotNull(requester);
        var responses = await done.Task.WaitAsync(TestTimeout);
        Assert.Equal(Enumerable.Range(0, count).Select(Requester.Text), responses);
    }

    [Fact]
    public async Task An_association_without_a_reader_thread_is_read_asynchronously()
    {
        var (first, second) = (System(""), System("akka.remote.dot-netty.tcp.max-reader-threads = 0"));
        second.ActorOf(Props.Create(static () => new Echo()), "echo");
        var echo = first.ActorSelection($"{AddressOf(second)}/user/echo");
        Assert.Equal("hello", await echo.Ask<string>("hello", TestTimeout));
    }

    [Fact]
    public async Task A_peer_that_does_not_read_causes_backpressure_and_does_not_block_shutdown()
    {
        var (transport, _, _) = await Listening();
        using var stalledPeer = new TcpListener(IPAddress.Loopback, 0);
        stalledPeer.Start();
        var handle = await transport.Associate(At((IPEndPoint)stalledPeer.LocalEndpoint));
        using var accepted = await stalledPeer.AcceptSocketAsync();
        var frame = ByteString.CopyFrom(new byte[64 * 1024]);
        var written = 0;
        while (handle.Write(frame)) Assert.True(++written < 1_000, "The transport applies no backpressure.");
        Assert.True(written > 16, $"Backpressure began after only {written} frames.");
        // Reading frees buffer space, and every accepted frame arrives.
        var buffer = new byte[1024 * 1024];
        for (long left = (long)written * (frame.Length + 4); left > 0;)
        {
            var read = await accepted.ReceiveAsync(buffer);
            Assert.True(read > 0, $"{left} bytes are missing.");
            left -= read;
        }

        Assert.True(handle.Write(frame));
        while (handle.Write(frame))
        {
        }

        Assert.True(await transport.Shutdown().WaitAsync(TestTimeout));
    }

    [Theory]
    [InlineData(typeof(OutOfMemoryException))]
    [InlineData(typeof(InvalidOperationException))]
    public async Task The_transport_keeps_accepting_connections_after_a_transient_failure(Type fault)
    {
        var (transport, address, inbound) = await Listening();
        var (start, left) = (transport.StartThread, 3);
        transport.StartThread = run =>
        {
            if (Interlocked.Decrement(ref left) >= 0) throw (Exception)Activator.CreateInstance(fault)!;
            start(run);
        };
        for (var i = 0; i < 3; i++) await transport.Associate(address);
        await Eventually("three thread starts have failed", () => Volatile.Read(ref left) <= 0);
        var handle = await transport.Associate(address);
        Assert.True(handle.Write(ByteString.CopyFromUtf8("x")));
        Assert.NotNull(await inbound.Task.WaitAsync(TestTimeout));
    }

    [Fact]
    public async Task Listening_on_a_port_in_use_fails()
    {
        var (_, address, _) = await Listening();
        var fault = await Assert.ThrowsAsync<SocketException>(Transport($"port = {address.Port}").Listen);
        Assert.Equal(SocketError.AddressAlreadyInUse, fault.SocketErrorCode);
    }

    [Theory]
    [InlineData("enable-ssl = true", "needs ssl.certificate.path")]
    [InlineData("enable-ssl = true\nssl.certificate.path = no-such-file", "no-such-file cannot be read")]
    [InlineData("byte-order = big-endian", "little-endian")]
    [InlineData("maximum-frame-size = 100b", "maximum-frame-size")]
    public void Unsupported_settings_fail_at_startup(string setting, string message)
    {
        var fault = Assert.Throws<ConfigurationException>(() => Transport(setting));
        Assert.Contains(message, fault.Message, StringComparison.Ordinal);
    }

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static Address At(IPEndPoint end) => new("tcp", "test", end.Address.ToString(), end.Port);

    private ActorSystem System(string hocon)
    {
        var system = ActorSystem.Create("test", ConfigurationFactory.ParseString("akka.loglevel = ERROR\n" + hocon)
            .WithFallback(ConfigurationFactory.ParseString("akka.actor.serialize-messages = off"))
            .WithFallback(PrivateActorSystem.Settings("127.0.0.1")));
        _systems.Add(system);
        return system;
    }

    private SocketTransport Transport(string settings)
    {
        var system = System("");
        var transport = new SocketTransport(system, ConfigurationFactory.ParseString("hostname = 127.0.0.1\nport = 0\n" + settings)
            .WithFallback(system.Settings.Config.GetConfig("akka.remote.dot-netty.tcp")));
        _transports.Add(transport);
        return transport;
    }

    private async Task<(SocketTransport Transport, Address Address, TaskCompletionSource<AssociationHandle> Inbound)> Listening()
    {
        var transport = Transport("");
        var (address, listener) = await transport.Listen();
        var inbound = new Inbound();
        listener.SetResult(inbound);
        return (transport, address, inbound.First);
    }

    private sealed class Inbound : IAssociationEventListener
    {
        public TaskCompletionSource<AssociationHandle> First { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Notify(IAssociationEvent ev) => First.TrySetResult(((InboundAssociation)ev).Association);
    }

    private sealed class Echo : ReceiveActor
    {
        public Echo() => ReceiveAny(message => Sender.Tell(message));
    }

    private sealed class Requester : ReceiveActor
    {
        private readonly List<string> _responses = [];

        public Requester(IActorRef echo, int count, TaskCompletionSource<List<string>> done)
        {
            for (var i = 0; i < count; i++) echo.Tell(Text(i));
            Receive<string>(text =>
            {
                _responses.Add(text);
                if (_responses.Count == count) done.TrySetResult(_responses);
            });
        }

        // Most messages are short; a few are close to the maximum frame size.
        public static string Text(int i) => $"{i} {new string('x', i % 500 == 0 ? 100_000 : i % 97)}";
    }
}
