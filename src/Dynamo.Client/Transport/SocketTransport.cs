using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Akka.Remote.Transport.DotNetty;
using Dynamo.Platform;

namespace Dynamo.Client;

/// <summary>TCP for Akka.Remote that wakes one thread for a frame that comes and none for one that goes.</summary>
/// <remarks>
/// On the wire it is Akka's own transport (DotNetty's): frames with four bytes of length before them, so systems with either talk to each other.
/// Akka's hands every frame from the thread that polls sockets to one of the pool, from there to an event loop and then to an
/// actor's; and every frame that leaves to an event loop as well. Here a frame leaves on the thread that writes it, and where
/// <c>akka.remote.use-dispatcher</c> names a dispatcher of <see cref="RequestThreads"/>, as <see cref="ClientProtocol.Hocon"/> does, the thread that has
/// read one carries out what it asks for. It takes the place of Akka's, and reads the settings of that:
/// <code>
/// akka.remote.dot-netty.tcp.transport-class = "Dynamo.Client.SocketTransport, Dynamo.Client"
/// </code>
/// These are hostname, port, public-hostname, public-port, dns-use-ipv6, connection-timeout, maximum-frame-size, send- and receive-buffer-size,
/// write-buffer-high-water-mark, backlog, tcp-nodelay and tcp-keepalive, enable-ssl with what <see cref="TlsHandshake"/> reads, and one of its own, lanes (on), see <see cref="Lanes"/>.
/// </remarks>
public sealed class SocketTransport : Transport
{
    // Whoever starts, stops or is busy ends a connection now and then before TLS has begun; who speaks none ends each.
    private const int EndsThatTell = 20, MostEnding = 1024;
    private static readonly TimeSpan AcceptAgainAfter = TimeSpan.FromMilliseconds(10), CheckEvery = TimeSpan.FromSeconds(1);
    private readonly SocketTransportSettings _settings;
    private readonly ConcurrentDictionary<FrameAssociation, byte> _open = new();
    private readonly ConcurrentDictionary<Socket, byte> _lanes = new();
    private readonly ConcurrentDictionary<Address, int> _ending = new();
    private readonly ConnectionSorter _sorter;
    private readonly Turnstile _turnstile;
    private readonly TaskCompletionSource<IAssociationEventListener> _listener = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string _dispatcher;
    private RequestThreads? _threads;
    private Address? _local;
    private Socket? _server;
    private Timer? _looking;
    private volatile bool _isShut;

    /// <summary>A transport of an actor system; Akka.Remote makes it.</summary>
    /// <param name="system">The system.</param>
    /// <param name="config">The section that names it.</param>
    /// <exception cref="ConfigurationException">A setting cannot be used.</exception>
    public SocketTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        _dispatcher = system.Settings.Config.GetString("akka.remote.use-dispatcher", "");
        _settings = SocketTransportSettings.Read(config, system.Settings.Setup.Get<DotNettySslSetup>().GetOrElse(null!));
        _turnstile = new Turnstile(system);
        _sorter = new ConnectionSorter(this, _settings.ConnectTimeout, _settings.MostFrameBytes, Welcome, socket => _ = Serve(socket, new NetworkStream(socket)));
        MaximumPayloadBytes = _settings.MostFrameBytes;
        SchemeIdentifier = _settings.Tls is null ? "tcp" : "ssl.tcp";
    }

    /// <inheritdoc/>
    public override bool IsResponsibleFor(Address remote) => true;

    /// <inheritdoc/>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        try
        {
            var at = new IPEndPoint((await _settings.Resolve(_settings.Host, default).ConfigureAwait(false))[0], _settings.Port);
            var server = new Socket(at.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            _server = server;
            if (at.Address.Equals(IPAddress.IPv6Any)) server.DualMode = true;
            server.Bind(at);
            server.Listen(_settings.Backlog);
            var bound = (IPEndPoint)server.LocalEndPoint!;
            var address = AddressOf(_settings.PublicHost, bound, _settings.PublicPort);
            _local = address;
            _ = Accept(server);
            if (_settings.Tls is { } tls) _looking = Every(CheckEvery, () => CheckAt(tls));
            return (address, _listener);
        }
        catch (Exception)
        {
            await Shutdown().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc/>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        if (_isShut) throw new InvalidAssociationException("The transport has been shut down.");
        try
        {
            var socket = await Connect(remoteAddress).ConfigureAwait(false);
            var local = AddressOf(_settings.Host, (IPEndPoint)socket.LocalEndPoint!, port: null);
            Prepare(socket);
            Stream stream = _settings.Tls is { } tls
                ? await tls.Call(socket, remoteAddress.Host, _settings.ConnectTimeout).ConfigureAwait(false) : new NetworkStream(socket, ownsSocket: true);
            _ending.TryRemove(remoteAddress, out _);
            return Open(new FrameAssociation(this, stream, local, remoteAddress, hasCalled: true));
        }
        catch (Exception fault) when (fault is AuthenticationException or IOException)
        {
            if (fault is AuthenticationException) Tell(remoteAddress, null, $"there is no connection with TLS: {fault.Message}");
            else if (HasEndedEach(remoteAddress)) Tell(remoteAddress, null, "whoever answers there ends each connection with TLS, and may speak none");
            throw new InvalidAssociationException($"{fault.Message} {remoteAddress}", fault);
        }
        catch (Exception fault)
        {
            throw new InvalidAssociationException(
                fault is OperationCanceledException
                    ? $"{remoteAddress} has not taken the connection within {_settings.ConnectTimeout.TotalSeconds:0.#} s."
                    : $"{fault.Message} {remoteAddress}",
                fault);
        }
    }

    /// <inheritdoc/>
    public override Task<bool> Shutdown()
    {
        _isShut = true;
        _server?.Dispose();
        _looking?.Dispose();
        Lanes.Of(System).Close();
        foreach (var (lane, _) in _lanes) lane.Dispose();
        var closing = _open.Keys.Select(static association => association.Close()).ToArray();
        return Task.WhenAll(closing).ContinueWith(
            static all => all.IsCompletedSuccessfully, default, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    /// <summary>Tells those that listen what has come, from the thread that has read it.</summary>
    internal void Deliver(Action tell)
    {
        _threads ??= RequestThreads.Of(System, _dispatcher);
        if (_threads is null) tell();
        else _threads.Lend(tell);
    }

    internal void Forget(FrameAssociation association) => _open.TryRemove(association, out _);

    /// <summary>
    /// Closes a lane's connection, or a client's, with the transport; false when that has been shut down, and then it is
    /// closed.
    /// </summary>
    internal bool Keep(Socket lane)
    {
        lane.NoDelay = true;
        LostPeer.Notice(lane);
        _lanes.TryAdd(lane, 0);
        if (_isShut) Forget(lane);
        return !_isShut;
    }

    internal void Forget(Socket lane)
    {
        _lanes.TryRemove(lane, out _);
        lane.Dispose();
    }

    /// <summary>The address that others know this system by, from <see cref="Listen"/> on.</summary>
    internal Address OwnAddress => _local!.WithProtocol($"akka.{SchemeIdentifier}");

    /// <summary>The longest frame, in bytes, its length not counted.</summary>
    internal int MostFrameBytes => _settings.MostFrameBytes;

    /// <summary>Bytes that may wait for another system before whoever writes must look for another way.</summary>
    internal int MostPending => _settings.MostPending;

    /// <summary>Starts a thread for a connection; tests do without.</summary>
    internal Action<ThreadStart> StartThread { get; set; } = static run => new Thread(run) { IsBackground = true, Name = "dynamo-lane" }.Start();

    /// <summary>Connects to another system, at whichever of its host's addresses takes the connection.</summary>
    internal async Task<Socket> Connect(Address remote)
    {
        ObjectDisposedException.ThrowIf(_isShut, this);
        using var limit = new CancellationTokenSource(_settings.ConnectTimeout);
        var addresses = await _settings.Resolve(remote.Host, limit.Token).ConfigureAwait(false);
        for (var i = 0; ; i++)
        {
            var ip = addresses[i].Equals(IPAddress.Any) ? IPAddress.Loopback : addresses[i].Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback : addresses[i];
            var socket = new Socket(ip.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = _settings.NoDelay };
            try
            {
                await socket.ConnectAsync(new IPEndPoint(ip, remote.Port ?? 0), limit.Token).ConfigureAwait(false);
                return socket;
            }
            catch (SocketException) when (i + 1 < addresses.Count)
            {
                // A name may stand for several, of which not each is listened on: localhost for ::1 as well.
                socket.Dispose();
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        }
    }

    /// <summary>Tells who is interested what has answered at an address that this system has called, see <see cref="Answered"/>.</summary>
    internal void Tell(Address called, Address? by, string fault) => System.EventStream.Publish(
        new Answered(called.WithProtocol($"akka.{SchemeIdentifier}"), by?.WithProtocol($"akka.{SchemeIdentifier}"), fault));

    private bool HasEndedEach(Address remote)
    {
        if (_ending.Count >= MostEnding) _ending.Clear();
        return _ending.AddOrUpdate(remote, 1, static (_, ends) => ends + 1) == EndsThatTell;
    }

    private static Timer Every(TimeSpan time, Action act) => new(_ => act(), null, time, time);

    private void CheckAt(TlsHandshake tls)
    {
        if (tls.Check() is { } read) System.EventStream.Publish(read);
    }

    private async Task Accept(Socket server)
    {
        // Nobody can be told of a connection before.
        await _listener.Task.ConfigureAwait(false);
        if (_settings.HasLanes) Lanes.Of(System).Open(this);
        for (var hasFailed = false; !_isShut;)
        {
            Socket? socket = null;
            try
            {
                // It was gone before it was taken, or the machine lacks handles, threads or memory: the next may be luckier, a little later.
                if (hasFailed) await Task.Delay(AcceptAgainAfter).ConfigureAwait(false);
                hasFailed = false;
                socket = await server.AcceptAsync().ConfigureAwait(false);
                if (!_turnstile.Passes(socket, _local)) continue;
                if (_settings.HasLanes) _sorter.Admit(socket);
                else _ = Welcome(socket);
            }
#pragma warning disable CA1031 // Whoever stopped here would be reached by nobody any more, and not know it.
            catch (Exception fault)
            {
                hasFailed = true;
                socket?.Dispose();
                if (!_isShut) _turnstile.Complain(_local, fault.Message);
            }
#pragma warning restore CA1031
        }
    }

    // A connection that Akka.Remote is to have, and what was read of it already.
    private void Welcome(Socket socket, byte[] first)
    {
        try
        {
            Prepare(socket);
            Introduce(new NetworkStream(socket, ownsSocket: true), RemoteOf(socket), first);
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            socket.Dispose();
        }
    }

    // Where there are no lanes: a client's connection, or one that Akka.Remote is to have.
    private async Task Welcome(Socket socket)
    {
        if (!_settings.HasClients && _settings.Tls is null)
        {
            Welcome(socket, []);
            return;
        }

        try
        {
            Prepare(socket);
            var remote = RemoteOf(socket);
            Stream stream = _settings.Tls is { } tls
                ? await tls.Answer(socket, _settings.ConnectTimeout).ConfigureAwait(false) : new NetworkStream(socket, ownsSocket: true);
            var first = _settings.HasClients ? await ConnectionSorter.FirstBytes(stream, _settings.ConnectTimeout).ConfigureAwait(false) : [];
            if (LineFormat.Greeting.SequenceEqual(first)) await Serve(socket, stream).ConfigureAwait(false);
            else Introduce(stream, remote, first);
        }
#pragma warning disable CA1031 // Whatever a stranger brings about here, it concerns this connection alone.
        catch (Exception)
        {
            socket.Dispose();
        }
#pragma warning restore CA1031
    }

    private async Task Serve(Socket socket, Stream stream)
    {
        try
        {
            if (Keep(socket)) await ClientDoor.Of(System).Serve(socket, stream, Deliver).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is IOException or SocketException or ObjectDisposedException)
        {
            // It was over before it began.
        }
        finally
        {
            Forget(socket);
            await stream.DisposeAsync().ConfigureAwait(false);
        }
    }

    private void Introduce(Stream stream, Address remote, byte[] first) => _listener.Task.Result.Notify(
        new InboundAssociation(Open(new FrameAssociation(this, stream, _local!, remote, hasCalled: false, first))));

    private Address RemoteOf(Socket socket) => AddressOf("", (IPEndPoint)socket.RemoteEndPoint!, port: null);

    private void Prepare(Socket socket)
    {
        socket.NoDelay = _settings.NoDelay;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, _settings.KeepAlive);
        if (_settings.SendBuffer is { } send) socket.SendBufferSize = send;
        if (_settings.ReceiveBuffer is { } receive) socket.ReceiveBufferSize = receive;
    }

    private FrameAssociation Open(FrameAssociation association)
    {
        _open.TryAdd(association, 0);
        association.Begin();
        if (_isShut) _ = association.Close();
        return association;
    }

    // As Akka's transport names itself: an address of IPv6 in brackets.
    private Address AddressOf(string host, IPEndPoint at, int? port)
    {
        var name = host.Length == 0 ? TextOf(at.Address) : IPAddress.TryParse(host, out var ip) ? TextOf(ip) : host;
        return new Address(SchemeIdentifier, System.Name, name, port ?? at.Port);
    }

    private static string TextOf(IPAddress ip) => ip.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{ip}]" : ip.ToString();
}
