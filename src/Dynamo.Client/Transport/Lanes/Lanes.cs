using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Dispatch;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>Ways between actor systems beside Akka.Remote's associations, for the few messages that are most of the traffic.</summary>
/// <remarks>
/// <code>
///   Tell -. association:  EndpointManager, ReliableDeliverySupervisor, EndpointWriter | ProtocolStateActor, EndpointReader -. recipient
///        '- lane:         the thread that tells                                       | the thread that has read          -'
/// </code>
/// A message on a lane is written to a socket by the thread that sends it, and told to its recipient by the one that a blocking read has woken: a
/// thread is woken once, where an association wakes two and goes through five actors. A lane leads to another system's
/// <see cref="SocketTransport"/>, at the port that Akka.Remote listens on, and one way only. As long as there is none, or it is full, or the other end does
/// not say that it reads, everything goes over the association as it would anyway. Promises are those of <c>Tell</c> to a remote actor but for one:
/// messages may overtake each other where a lane begins or ends. There are none with TLS, which they do not speak, nor with
/// <c>applied-adapters</c>, since the multi-node test kit's cut links would not hold there, nor with
/// <c>akka.remote.dot-netty.tcp.lanes = off</c>.
/// </remarks>
public sealed class Lanes : IExtension
{
    private readonly ConcurrentDictionary<(Address To, bool IsLong), Lane> _lanes = new();
    private volatile SocketTransport? _transport;
    private long _sent;

    /// <summary>Messages that have left on lanes.</summary>
    internal long Sent => Volatile.Read(ref _sent);

    /// <summary>The most bytes of a message for <see cref="TryTellLong"/>.</summary>
    public const int MostLongBytes = LaneFormat.LongBytes - (16 << 10);

    /// <summary>Those of an actor system.</summary>
    public static Lanes Of(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return system.WithExtension<Lanes, LanesProvider>();
    }

    /// <summary>Tells an actor of another system something, on a lane when there is one.</summary>
    public void Tell(IActorRef to, ILaneMessage message, IActorRef? sender)
    {
        ArgumentNullException.ThrowIfNull(to);
        if (_transport is { } transport && to.Path.Address is { Port: not null } address && LaneTo(transport, address, isLong: false).TryWrite(to, message, sender))
            Interlocked.Increment(ref _sent);
        else
            to.Tell(message, sender);
    }

    /// <summary>
    /// Tells an actor of another system something that is too long for an association, on a lane for such messages, so that short ones pass.
    /// </summary>
    /// <returns>False when there is none, or the other end does not read it: then it was not sent.</returns>
    public bool TryTellLong(IActorRef to, ILaneMessage message, IActorRef? sender)
    {
        ArgumentNullException.ThrowIfNull(to);
        if (_transport is not { } transport || to.Path.Address is not { Port: not null } address) return false;
        // What the other end reads it says on the lane that is always in use.
        if (!LaneTo(transport, address, isLong: false).ReadsLong || !LaneTo(transport, address, isLong: true).TryWrite(to, message, sender))
            return false;
        Interlocked.Increment(ref _sent);
        return true;
    }

    /// <summary>Whether a lane leads to another system now.</summary>
    public bool LeadTo(Address address) => _lanes.TryGetValue((address, false), out var lane) && lane.IsOpen;

    /// <summary>From now on there are lanes.</summary>
    internal void Open(SocketTransport transport) => _transport = transport;

    /// <summary>From now on there are none.</summary>
    internal void Close()
    {
        _transport = null;
        foreach (var (_, lane) in _lanes) lane.Dispose();
        _lanes.Clear();
    }

    private Lane LaneTo(SocketTransport transport, Address address, bool isLong)
    {
        if (_lanes.TryGetValue((address, isLong), out var lane)) return lane;
        // Clients come and go, each at an address of its own.
        foreach (var (old, gone) in _lanes)
            if (gone.IsForgotten && _lanes.TryRemove(old, out _)) gone.Dispose();
        return _lanes.GetOrAdd((address, isLong), static (key, by) => new Lane(by, key.To), transport);
    }
}

/// <summary>Makes <see cref="Lanes"/>, once a system.</summary>
public sealed class LanesProvider : ExtensionIdProvider<Lanes>
{
    /// <inheritdoc/>
    public override Lanes CreateExtension(ExtendedActorSystem system) => new();
}

/// <summary>Looks at the first bytes of a connection that has been accepted: whether it is to be a lane, or a client's (<see cref="ClientLine"/>).</summary>
/// <remarks>On a thread of its own that then is the lane's, with blocking reads alone: a socket that was once read without them is never the same again.</remarks>
internal sealed class ConnectionSorter(
    SocketTransport transport, TimeSpan patience, int mostFrameBytes, Action<Socket, byte[]> forAkka, Action<Socket> forClients)
{
    // Each has a thread. Systems beyond are served over associations.
    private const int MostThreads = 512;

    private int _threads;

    /// <summary>A client's whole greeting, or else the first bytes of what is for Akka.Remote.</summary>
    public static async Task<byte[]> FirstBytes(Stream stream, TimeSpan patience)
    {
        using var limit = new CancellationTokenSource(patience);
        var greeting = new byte[LaneFormat.GreetingBytes];
        await stream.ReadExactlyAsync(greeting.AsMemory(0, LaneFormat.Mark.Length), limit.Token).ConfigureAwait(false);
        if (!greeting.AsSpan().StartsWith(LaneFormat.Mark)) return greeting[..LaneFormat.Mark.Length];
        await stream.ReadExactlyAsync(greeting.AsMemory(LaneFormat.Mark.Length), limit.Token).ConfigureAwait(false);
        return greeting;
    }

    /// <summary>Takes a connection in; it becomes a lane, or is handed on.</summary>
    public void Admit(Socket socket)
    {
        if (Interlocked.Increment(ref _threads) <= MostThreads)
        {
            try
            {
                transport.StartThread(() => Run(socket));
                return;
            }
            catch (Exception fault) when (fault is OutOfMemoryException or ThreadStartException)
            {
                // The machine has none left at the moment, and an association needs none.
            }
        }

        Interlocked.Decrement(ref _threads);
        forAkka(socket, []);
    }

    private void Run(Socket socket)
    {
        try
        {
            if (Greet(socket) is not { } isLane) socket.Dispose();
            else if (isLane) Serve(socket);
        }
#pragma warning disable CA1031 // Whatever a stranger brings about here, it must not end the process, as it would on a thread of its own.
        catch (Exception)
        {
            transport.Forget(socket);
        }
#pragma warning restore CA1031
        finally
        {
            Interlocked.Decrement(ref _threads);
        }
    }

    // True for a lane, false for what was handed on, null for nothing of use.
    private bool? Greet(Socket socket)
    {
        try
        {
            socket.ReceiveTimeout = socket.SendTimeout = (int)patience.TotalMilliseconds;
            var greeting = new byte[LaneFormat.GreetingBytes];
            var first = greeting.AsSpan(0, LaneFormat.Mark.Length);
            Fill(socket, first);
            if (!first.SequenceEqual(LaneFormat.Mark))
            {
                socket.ReceiveTimeout = socket.SendTimeout = 0;
                forAkka(socket, first.ToArray());
                return false;
            }

            Fill(socket, greeting.AsSpan(first.Length));
            if (LineFormat.Greeting.SequenceEqual(greeting))
            {
                socket.ReceiveTimeout = socket.SendTimeout = 0;
                forClients(socket);
                return false;
            }

            if (LaneFormat.AddressBytes(greeting) is not { } length) return null;
            var address = new byte[length];
            Fill(socket, address);
            if (Encoding.UTF8.GetString(address) != transport.OwnAddress.ToString()) return null;
            socket.Send(LaneFormat.Answer());
            socket.ReceiveTimeout = 0;
            return true;
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException or InvalidDataException)
        {
            return null;
        }
    }

    private void Serve(Socket socket)
    {
        if (!transport.Keep(socket)) return;
        try
        {
            new LaneReader(transport, socket, mostFrameBytes).Run();
        }
        finally
        {
            transport.Forget(socket);
        }
    }

    private static void Fill(Socket socket, Span<byte> to)
    {
        while (!to.IsEmpty)
        {
            var read = socket.Receive(to);
            to = read > 0 ? to[read..] : throw new InvalidDataException("It has ended within its greeting.");
        }
    }
}

/// <summary>The end of a lane: a thread of its own that tells actors of this system what has come.</summary>
/// <remarks>A blocking read wakes one thread for a frame; the pool's would be woken by another one that polls.</remarks>
internal sealed class LaneReader
{
    private static readonly TimeSpan TakeAgainAfter = TimeSpan.FromSeconds(1);
    private static readonly byte[] s_said = [LaneFormat.ReadsLong];
    private readonly SocketTransport _transport;
    private readonly Socket _socket;
    private readonly FrameReader _frames;
    private readonly Action _tell;
    private byte[] _lastRoute = [];
    private long _taken;
    private LaneRoute _route;
    private IActorRef _recipient = ActorRefs.Nobody;
    private IActorRef? _sender = ActorRefs.NoSender;

    public LaneReader(SocketTransport transport, Socket socket, int mostFrameBytes)
    {
        (_transport, _socket) = (transport, socket);
        _frames = new FrameReader(Math.Max(mostFrameBytes, LaneFormat.LongBytes));
        _tell = Tell;
    }

    /// <summary>Reads until the end, on the calling thread.</summary>
    public void Run()
    {
        try
        {
            while (true)
            {
                var read = _socket.Receive(_frames.GetMemory().Span);
                if (read == 0) return;
                _frames.Advance(read);
                _transport.Deliver(_tell);
            }
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException or InvalidDataException or RejectedExecutionException)
        {
            // The other end is gone, or speaks something else, or this system has ended: what was lost is as if it never came.
        }
    }

    private void Tell()
    {
        while (_frames.TryRead(out var frame))
        {
            LaneFormat.Split(frame, out var flags, out var route, out var message);
            if ((flags & LaneFormat.Acknowledge) != 0) _socket.Send(s_said);
            // An actor may have ended, and another one taken its name.
            if (!route.SequenceEqual(_lastRoute) || Environment.TickCount64 - _taken > TakeAgainAfter.TotalMilliseconds) Take(route);
            if (_recipient.IsNobody() || Read(message) is not ILaneMessage read) continue;
            _recipient.Tell(read, _sender);
        }
    }

    private void Take(ReadOnlySpan<byte> route)
    {
        _route = LaneFormat.ReadRoute(route);
        _lastRoute = route.ToArray();
        _taken = Environment.TickCount64;
        // By a path that is no text: Akka remembers what a text has led to, also when that has ended (LruBoundedCache).
        var provider = ((ExtendedActorSystem)_transport.System).Provider;
        var recipient = Resolve(provider, _route.Recipient);
        // Nothing is passed on to a third system.
        _recipient = recipient is IActorRefScope { IsLocal: true } ? recipient : ActorRefs.Nobody;
        _sender = _route.Sender.Length == 0 ? ActorRefs.NoSender : Resolve(provider, _route.Sender);
    }

    private static IActorRef Resolve(IActorRefProvider provider, string path) =>
        ActorPath.TryParse(path, out var parsed) ? provider.ResolveActorRef(parsed) : throw new InvalidDataException("An actor on a lane has no path.");

    private object? Read(ReadOnlySpan<byte> message)
    {
        try
        {
            return _transport.System.Serialization.Deserialize(Copy.Of(message), _route.Serializer, _route.Manifest);
        }
        catch (SerializationException fault)
        {
            throw new InvalidDataException("A message on a lane cannot be read.", fault);
        }
    }
}

/// <summary>A message that may travel on a lane (see <see cref="Lanes"/>): it needs no order among others, and may be lost as any may.</summary>
public interface ILaneMessage;
