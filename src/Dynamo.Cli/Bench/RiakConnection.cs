using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Google.Protobuf;

namespace Dynamo.Cli.Bench;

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
