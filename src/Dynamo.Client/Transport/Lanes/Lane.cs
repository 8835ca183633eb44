using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Serialization;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The way to one other actor system, opened again when it has ended and somebody has something to say.</summary>
/// <param name="transport">Makes connections.</param>
/// <param name="to">The other system.</param>
internal sealed class Lane(SocketTransport transport, Address to) : IDisposable
{
    /// <summary>An end that has not said for so long that it reads is taken for gone: the kernel would go on trying for minutes.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    // Who closes the connection again and again speaks no lanes, and would log each attempt; at first it may be one that is just starting.
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1), RetryRefused = TimeSpan.FromMinutes(2), ForgetAfter = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan AcknowledgeEvery = TimeSpan.FromMilliseconds(250);
    private readonly object _gate = new();
    private Connection? _connection;
    private long _nextTry, _lastWrite = Environment.TickCount64;
    private TimeSpan _retryClosed = RetryAfter;
    private bool _isOpening, _isDisposed;

    // The head of the last message's frame: most messages go to the same actor.
    private byte[] _head = [];
    private IActorRef? _recipient, _sender;
    private string _manifest = "";

    /// <summary>Whether nothing was to be sent for so long that it is not worth keeping.</summary>
    public bool IsForgotten => Environment.TickCount64 - Volatile.Read(ref _lastWrite) > ForgetAfter.TotalMilliseconds;

    /// <summary>Whether the other end has said that it reads long frames.</summary>
    public bool ReadsLong => Volatile.Read(ref _connection)?.ReadsLong == true;

    /// <summary>Whether it is connected.</summary>
    public bool IsOpen => Volatile.Read(ref _connection) is not null;

    /// <summary>Sends a message; false when there is no way, and then it was not sent.</summary>
    public bool TryWrite(IActorRef recipient, ILaneMessage message, IActorRef? sender)
    {
        lock (_gate)
        {
            var now = Environment.TickCount64;
            _lastWrite = now;
            if (_connection is not { } connection)
            {
                if (_isOpening || _isDisposed || now < _nextTry) return false;
                _isOpening = true;
                _ = Open();
                return false;
            }

            if (connection.AskedSince is { } since && now - since > MaxWait.TotalMilliseconds)
            {
                Drop(connection);
                return false;
            }

            // Whoever has bound it to something else keeps it on the association.
            if (transport.System.Serialization.FindSerializerFor(message) is not SerializerWithStringManifest serializer) return false;
            if (HeadFor(recipient, sender, serializer, serializer.Manifest(message)) is not { } head) return false;
            var asks = connection.AskedSince is null && now - connection.SaidSo >= AcknowledgeEvery.TotalMilliseconds;
            head[0] = asks ? LaneFormat.Acknowledge : (byte)0;
            var bytes = serializer.ToBinary(message);
            if (!(bytes.Length > Chunks.MaxBytes ? connection.Sender.WriteBehind([.. head], bytes) : connection.Sender.Write(head, bytes))) return false;
            if (asks) connection.AskedSince = now;
            return true;
        }
    }

    /// <summary>Ends it for good.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            if (_connection is { } connection) Drop(connection);
        }
    }

    private byte[]? HeadFor(IActorRef recipient, IActorRef? sender, Serializer serializer, string manifest)
    {
        if (ReferenceEquals(recipient, _recipient) && ReferenceEquals(sender, _sender) && manifest == _manifest) return _head;
        var path = sender is null || sender.IsNobody() ? "" : sender.Path.ToSerializationFormatWithAddress(transport.OwnAddress);
        if (LaneFormat.Head(new LaneRoute(serializer.Identifier, manifest, recipient.Path.ToSerializationFormat(), path)) is not { } head) return null;
        (_head, _recipient, _sender, _manifest) = (head, recipient, sender, manifest);
        return head;
    }

    private async Task Open()
    {
        Socket? socket = null;
        var retry = RetryAfter;
        try
        {
            socket = await transport.Connect(to).ConfigureAwait(false);
            using var limit = new CancellationTokenSource(MaxWait);
            await socket.SendAsync(LaneFormat.Greeting(to.ToString()), limit.Token).ConfigureAwait(false);
            var answer = new byte[LaneFormat.AnswerBytes];
            for (var got = 0; got < answer.Length;)
            {
                var read = await socket.ReceiveAsync(answer.AsMemory(got), limit.Token).ConfigureAwait(false);
                got = read > 0 ? got + read : throw new EndOfStreamException();
            }

            if (!answer.AsSpan().SequenceEqual(LaneFormat.Answer())) throw new InvalidDataException("It speaks another version.");
            Begin(socket);
            socket = null;
        }
        catch (Exception fault) when (fault is EndOfStreamException or SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            retry = _retryClosed;
            _retryClosed = _retryClosed * 2 < RetryRefused ? _retryClosed * 2 : RetryRefused;
        }
        catch (InvalidDataException)
        {
            retry = RetryRefused;
        }
        catch (Exception fault) when (fault is SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // Nobody is there, for the time being.
        }
        finally
        {
            socket?.Dispose();
            lock (_gate)
            {
                _isOpening = false;
                if (_connection is null) _nextTry = Environment.TickCount64 + (long)retry.TotalMilliseconds;
            }
        }
    }

    private void Begin(Socket socket)
    {
        var connection = new Connection(this, socket, transport.MostPending);
        lock (_gate)
        {
            (_connection, _retryClosed) = (connection, RetryAfter);
            if (_isDisposed) Drop(connection);
        }

        _ = connection.Read();
    }

    private void End(Connection connection)
    {
        lock (_gate) Drop(connection);
    }

    // Within the gate.
    private void Drop(Connection connection)
    {
        connection.Dispose();
        if (!ReferenceEquals(_connection, connection)) return;
        _connection = null;
        _nextTry = Environment.TickCount64 + (long)RetryAfter.TotalMilliseconds;
    }

    private sealed class Connection : IDisposable
    {
        private readonly Lane _lane;
        private readonly NetworkStream _stream;

        public Connection(Lane lane, Socket socket, int mostPending)
        {
            (_lane, _stream) = (lane, new NetworkStream(socket, ownsSocket: true));
            Sender = new FrameSender(_stream, mostPending, () => lane.End(this));
        }

        public FrameSender Sender { get; }

        /// <summary>Since when the other end has been asked to say that it reads; null when it has said so.</summary>
        public long? AskedSince { get; set; }

        /// <summary>Whether it has said that it reads long frames.</summary>
        public bool ReadsLong { get; private set; }

        /// <summary>When it last said so.</summary>
        public long SaidSo { get; private set; }

        /// <summary>Reads what the other end says, until the end.</summary>
        public async Task Read()
        {
            var said = new byte[16];
            try
            {
                while (await _stream.ReadAsync(said).ConfigureAwait(false) > 0)
                {
                    ReadsLong = said[0] == LaneFormat.ReadsLong;
                    lock (_lane._gate) (AskedSince, SaidSo) = (null, Environment.TickCount64);
                }
            }
            catch (Exception fault) when (fault is IOException or ObjectDisposedException)
            {
                // It has ended, and not in order.
            }

            _lane.End(this);
        }

        public void Dispose()
        {
            _stream.Dispose();
            Sender.Dispose();
        }
    }
}

/// <summary>What travels on a lane.</summary>
/// <remarks>
/// <code>
///   from whoever opens it:  "DYNL" | version, 1 byte | length, 2 bytes | the address that it means to have reached, UTF-8
///   in answer:              "DYNL" | version
///   then frames:            length, 4 bytes | flags, 1 byte | length of the route, 2 bytes | route | the message's bytes
///   for a flag "say so":    one byte of any value; 2 when frames may have up to <see cref="LongBytes"/>
///
///   route:  serializer, 4 bytes | manifest | recipient | sender, each with 2 bytes of length, UTF-8
/// </code>
/// Numbers are little-endian. Read as the length of a frame of Akka's, "DYNL" is longer than any may be, so an end that knows no lanes closes the connection.
/// </remarks>
internal static class LaneFormat
{
    public const byte Version = 1;
    public const int GreetingBytes = 7, AnswerBytes = 5, FrameHeadBytes = 3;

    /// <summary>The flag of a frame whose reading the other end is to acknowledge.</summary>
    public const byte Acknowledge = 1;

    /// <summary>The answer to it of an end that reads long frames, too.</summary>
    public const byte ReadsLong = 2;

    /// <summary>The longest frame for an end that reads long ones.</summary>
    public const int LongBytes = 4 << 20;

    private const int MostTextBytes = 1000;

    public static ReadOnlySpan<byte> Mark => "DYNL"u8;

    /// <summary>The answer to a greeting.</summary>
    public static byte[] Answer() => [.. Mark, Version];

    /// <summary>The greeting of whoever wants to reach an address.</summary>
    public static byte[] Greeting(string address)
    {
        var text = Encoding.UTF8.GetBytes(address);
        var greeting = new byte[GreetingBytes + text.Length];
        Mark.CopyTo(greeting);
        greeting[Mark.Length] = Version;
        BinaryPrimitives.WriteUInt16LittleEndian(greeting.AsSpan(Mark.Length + 1), (ushort)text.Length);
        text.CopyTo(greeting, GreetingBytes);
        return greeting;
    }

    /// <summary>The length of the address that follows the first <see cref="GreetingBytes"/> of a greeting; null when they are none.</summary>
    public static int? AddressBytes(ReadOnlySpan<byte> greeting)
    {
        if (!greeting.StartsWith(Mark) || greeting[Mark.Length] != Version) return null;
        var length = BinaryPrimitives.ReadUInt16LittleEndian(greeting[(Mark.Length + 1)..]);
        return length is > 0 and <= MostTextBytes ? length : null;
    }

    /// <summary>A frame's flags, none of which is set, and route, to be written before the message; null when a text is too long.</summary>
    public static byte[]? Head(LaneRoute route)
    {
        byte[][] texts = [Encoding.UTF8.GetBytes(route.Manifest), Encoding.UTF8.GetBytes(route.Recipient), Encoding.UTF8.GetBytes(route.Sender)];
        if (texts.Any(static text => text.Length > MostTextBytes)) return null;
        var length = sizeof(int) + texts.Sum(static text => sizeof(ushort) + text.Length);
        var head = new byte[FrameHeadBytes + length];
        BinaryPrimitives.WriteUInt16LittleEndian(head.AsSpan(1), (ushort)length);
        var at = head.AsSpan(FrameHeadBytes);
        BinaryPrimitives.WriteInt32LittleEndian(at, route.Serializer);
        at = at[sizeof(int)..];
        foreach (var text in texts)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(at, (ushort)text.Length);
            text.CopyTo(at[sizeof(ushort)..]);
            at = at[(sizeof(ushort) + text.Length)..];
        }

        return head;
    }

    /// <summary>Takes a frame apart.</summary>
    /// <exception cref="InvalidDataException">It is none.</exception>
    public static void Split(ReadOnlySpan<byte> frame, out byte flags, out ReadOnlySpan<byte> route, out ReadOnlySpan<byte> message)
    {
        if (frame.Length < FrameHeadBytes) throw Nonsense();
        flags = frame[0];
        int length = BinaryPrimitives.ReadUInt16LittleEndian(frame[1..]);
        if (frame.Length < FrameHeadBytes + length) throw Nonsense();
        route = frame.Slice(FrameHeadBytes, length);
        message = frame[(FrameHeadBytes + length)..];
    }

    /// <summary>Reads a route.</summary>
    /// <exception cref="InvalidDataException">It is none.</exception>
    public static LaneRoute ReadRoute(ReadOnlySpan<byte> route)
    {
        if (route.Length < sizeof(int)) throw Nonsense();
        var serializer = BinaryPrimitives.ReadInt32LittleEndian(route);
        route = route[sizeof(int)..];
        var read = new LaneRoute(serializer, Text(ref route), Text(ref route), Text(ref route));
        return route.IsEmpty ? read : throw Nonsense();
    }

    private static string Text(ref ReadOnlySpan<byte> from)
    {
        if (from.Length < sizeof(ushort)) throw Nonsense();
        int length = BinaryPrimitives.ReadUInt16LittleEndian(from);
        if (length > MostTextBytes || from.Length < sizeof(ushort) + length) throw Nonsense();
        var text = Encoding.UTF8.GetString(from.Slice(sizeof(ushort), length));
        from = from[(sizeof(ushort) + length)..];
        return text;
    }

    private static InvalidDataException Nonsense() => new("What has come on a lane is no frame of a lane.");
}

/// <summary>How a message is read and whom it is for.</summary>
/// <param name="Serializer">The number that Akka knows its serializer by.</param>
/// <param name="Manifest">What that calls the message's class.</param>
/// <param name="Recipient">The recipient's whole path.</param>
/// <param name="Sender">The sender's, "" for none.</param>
internal readonly record struct LaneRoute(int Serializer, string Manifest, string Recipient, string Sender);
