using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Dynamo.Cli.Bench;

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
