using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Google.Protobuf;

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

/// <summary>A minimal HTTP/1.1 connection.</summary>
/// <remarks>It supports only what nodes return for a key: a status, headers, and a body with Content-Length.</remarks>
internal sealed class HttpConnection(HttpTarget target, EndPoint endpoint, string head) : SocketConnection(endpoint)
{
    private readonly byte[] _value = target.Value;
    private byte[] _out = new byte[1024 + target.Value.Length];
    private byte[] _in = new byte[16 * 1024];
    private byte[] _context = [];

    public override ValueTask<BenchOutcome> Get(long key)
    {
        var length = Write(0, $"GET /buckets/{target.Bucket}/keys/{key:d10} HTTP/1.1\r\n{head}Accept: */*\r\n\r\n");
        return RoundTrip(_out.AsMemory(0, length), keepContext: true);
    }

    public override ValueTask<BenchOutcome> Put(long key, bool withContext)
    {
        if (!withContext) _context = [];
        var need = 1024 + _context.Length + _value.Length;
        if (_out.Length < need) _out = new byte[need];
        var length = Write(0, $"PUT /buckets/{target.Bucket}/keys/{key:d10} HTTP/1.1\r\n{head}");
        if (_context.Length > 0)
        {
            length = Write(length, "X-Riak-Vclock: ");
            _context.CopyTo(_out, length);
            length = Write(length + _context.Length, "\r\n");
        }

        length = Write(length, $"Content-Type: application/octet-stream\r\nContent-Length: {_value.Length}\r\n\r\n");
        _value.CopyTo(_out, length);
        return RoundTrip(_out.AsMemory(0, length + _value.Length), keepContext: false);
    }

    private int Write(int at, string text) => at + Encoding.ASCII.GetBytes(text, 0, text.Length, _out, at);

    protected override async ValueTask<BenchOutcome> Receive(Socket socket, bool keepContext)
    {
        var (filled, end) = (0, -1);
        while (end < 0)
        {
            if (filled == _in.Length) Array.Resize(ref _in, _in.Length * 2);
            var read = await socket.ReceiveAsync(_in.AsMemory(filled));
            if (read == 0) throw new IOException("The node closed the connection.");
            filled += read;
            end = _in.AsSpan(0, filled).IndexOf("\r\n\r\n"u8);
        }

        var response = ParseHeaders(_in.AsSpan(0, end + 2));
        if (keepContext) _context = response.Context.Equals(default(Range)) ? [] : _in[response.Context];
        // Read and discard the body.
        for (var rest = response.Length - (filled - end - 4); rest > 0;)
        {
            var read = await socket.ReceiveAsync(_in.AsMemory(0, (int)Math.Min(rest, _in.Length)));
            if (read == 0) throw new IOException("The node closed the connection.");
            rest -= read;
        }

        if (response.MustClose) Close();
        return response.Ending;
    }

    private static ResponseHeaders ParseHeaders(ReadOnlySpan<byte> head)
    {
        var response = new ResponseHeaders(OutcomeOf(head));
        var at = head.IndexOf("\r\n"u8) + 2;
        while (at < head.Length)
        {
            var line = head[at..];
            line = line[..line.IndexOf("\r\n"u8)];
            var colon = line.IndexOf((byte)':');
            if (colon < 0) throw new IOException("The node returned a malformed header.");
            var name = line[..colon];
            var value = line[(colon + 1)..].Trim((byte)' ');
            if (Ascii.EqualsIgnoreCase(name, "Content-Length"u8))
                response.Length = long.Parse(value, System.Globalization.CultureInfo.InvariantCulture);
            else if (Ascii.EqualsIgnoreCase(name, "X-Riak-Vclock"u8))
                response.Context = (at + line.Length - value.Length)..(at + line.Length);
            else if (Ascii.EqualsIgnoreCase(name, "Connection"u8) && Ascii.EqualsIgnoreCase(value, "close"u8))
                response.MustClose = true;
            else if (response.Ending == BenchOutcome.Unavailable && Ascii.EqualsIgnoreCase(name, "Retry-After"u8))
                response.Ending = BenchOutcome.Refused;
            else if (Ascii.EqualsIgnoreCase(name, "Transfer-Encoding"u8))
                throw new IOException("The node returned an unexpected chunked response.");
            at += line.Length + 2;
        }

        return response;
    }

    private static BenchOutcome OutcomeOf(ReadOnlySpan<byte> head)
    {
        if (head.Length < 12) return BenchOutcome.Failed;
        return head[9..12] switch
        {
            [(byte)'2', _, _] or [(byte)'3', (byte)'0', (byte)'0'] => BenchOutcome.Ok,
            [(byte)'4', (byte)'0', (byte)'4'] => BenchOutcome.NotFound,
            [(byte)'5', (byte)'0', (byte)'3'] => BenchOutcome.Unavailable,
            _ => BenchOutcome.Failed,
        };
    }

    // The parsed response headers. Context is the position of the X-Riak-Vclock value in the buffer.
    private record struct ResponseHeaders(BenchOutcome Ending)
    {
        public long Length { get; set; }

        public Range Context { get; set; }

        public bool MustClose { get; set; }
    }
}

/// <summary>A connection to Riak's Protocol Buffers API.</summary>
internal sealed class RiakConnection(HttpTarget target, EndPoint endpoint, string? token) : SocketConnection(endpoint)
{
    private const int HeaderBytes = 5;
    private readonly ByteString _bucket = ByteString.CopyFromUtf8(target.Bucket), _value = UnsafeByteOperations.UnsafeWrap(target.Value);
    private byte[] _out = new byte[1024 + target.Value.Length], _in = new byte[16 * 1024];
    private ByteString _context = ByteString.Empty;

    public override ValueTask<BenchOutcome> Get(long key) =>
        RoundTrip(Frame(MessageCodes.Get, new RpbGetReq { Bucket = _bucket, Key = Name(key) }), keepContext: true);

    public override ValueTask<BenchOutcome> Put(long key, bool withContext)
    {
        var put = new RpbPutReq { Bucket = _bucket, Key = Name(key), Content = new RpbContent { Value = _value } };
        if (withContext && _context.Length > 0) put.Vclock = _context;
        return RoundTrip(Frame(MessageCodes.Put, put), keepContext: false);
    }

    protected override async ValueTask<BenchOutcome> Receive(Socket socket, bool keepContext)
    {
        var filled = 0;
        for (var need = HeaderBytes; filled < need;)
        {
            var read = await socket.ReceiveAsync(_in.AsMemory(filled));
            if (read == 0) throw new IOException("The node closed the connection.");
            filled += read;
            if (filled < HeaderBytes) continue;
            need = 4 + BinaryPrimitives.ReadInt32BigEndian(_in);
            if (need > _in.Length) Array.Resize(ref _in, need);
        }

        var message = _in.AsSpan(HeaderBytes..filled);
        switch (_in[HeaderBytes - 1])
        {
            case MessageCodes.Error:
                return RpbErrorResp.Parser.ParseFrom(message).Errmsg.ToStringUtf8() switch
                {
                    "overload" => BenchOutcome.Refused,
                    "timeout" => BenchOutcome.Unavailable,
                    var other => other.Contains("unsatisfied", StringComparison.Ordinal) ? BenchOutcome.Unavailable : BenchOutcome.Failed,
                };
            case MessageCodes.Get + 1:
                if (message.IsEmpty) return BenchOutcome.NotFound;
                if (keepContext) _context = RpbGetResp.Parser.ParseFrom(message).Vclock;
                return BenchOutcome.Ok;
            default:
                return BenchOutcome.Ok;
        }
    }

    protected override async ValueTask Handshake(Socket socket)
    {
        if (token is null) return;
        await socket.SendAsync(Frame(MessageCodes.Authenticate, new RpbAuthReq { User = ByteString.Empty, Password = ByteString.CopyFromUtf8(token) }).ToArray());
        if (await Receive(socket, keepContext: false) != BenchOutcome.Ok) throw new IOException("The node rejected the token.");
    }

    private static ByteString Name(long key) => ByteString.CopyFromUtf8(key.ToString("d10", CultureInfo.InvariantCulture));

    private ReadOnlyMemory<byte> Frame(byte code, IMessage message)
    {
        var size = message.CalculateSize();
        if (_out.Length < size + HeaderBytes) _out = new byte[size + HeaderBytes];
        BinaryPrimitives.WriteInt32BigEndian(_out, size + 1);
        _out[HeaderBytes - 1] = code;
        message.WriteTo(_out.AsSpan(HeaderBytes, size));
        return _out.AsMemory(0, HeaderBytes + size);
    }
}
