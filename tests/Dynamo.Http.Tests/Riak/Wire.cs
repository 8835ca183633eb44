using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Dynamo.Riak.Messages;
using Google.Protobuf;

namespace Dynamo.Riak.Tests;

/// <summary>A minimal Protocol Buffers client that sends and receives raw frames.</summary>
internal sealed class Wire : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private readonly TcpClient _client = new();
    private Stream _stream;

    public Wire(int port)
    {
        _client.Connect("127.0.0.1", port);
        _stream = _client.GetStream();
    }

    public static byte[] Frame(byte code, IMessage? message = null)
    {
        var body = message.ToByteArrayOrNone();
        var frame = new byte[5 + body.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame, body.Length + 1);
        frame[4] = code;
        body.CopyTo(frame, 5);
        return frame;
    }

    public async Task Send(ReadOnlyMemory<byte> bytes) => await _stream.WriteAsync(bytes).AsTask().WaitAsync(Timeout);

    /// <summary>The next frame; null when the other side has closed the connection.</summary>
    public async Task<(byte Code, byte[] Message)?> Read()
    {
        var head = new byte[5];
        if (await _stream.ReadAtLeastAsync(head, 5, throwOnEndOfStream: false).AsTask().WaitAsync(Timeout) < 5) return null;
        var message = new byte[BinaryPrimitives.ReadInt32BigEndian(head) - 1];
        await _stream.ReadExactlyAsync(message).AsTask().WaitAsync(Timeout);
        return (head[4], message);
    }

    /// <summary>Sends a request and parses the response. Throws if the response is an error.</summary>
    public async Task<T> Request<T>(byte code, IMessage? message, MessageParser<T> parser)
        where T : IMessage<T>
    {
        await Send(Frame(code, message));
        var (response, bytes) = await Read() ?? throw new IOException("The connection has ended.");
        return response == MessageCodes.Error ? throw new InvalidOperationException(RpbErrorResp.Parser.ParseFrom(bytes).Errmsg.ToStringUtf8()) : parser.ParseFrom(bytes);
    }

    /// <summary>Sends a request that must fail, and returns the error message.</summary>
    public async Task<string> ExpectError(byte code, IMessage? message = null) =>
        (await Assert.ThrowsAsync<InvalidOperationException>(() => Request(code, message, RpbErrorResp.Parser))).Message;

    public async Task StartTls(X509Certificate2 expected)
    {
        await Send(Frame(MessageCodes.StartTls));
        Assert.Equal(MessageCodes.StartTls, (await Read())!.Value.Code);
        var tls = new SslStream(_stream, leaveInnerStreamOpen: false, (_, shown, _, _) => shown?.GetCertHashString() == expected.Thumbprint);
        await tls.AuthenticateAsClientAsync("localhost");
        _stream = tls;
    }

    public void Dispose()
    {
        _stream.Dispose();
        _client.Dispose();
    }
}

internal static class Messages
{
    public static byte[] ToByteArrayOrNone(this IMessage? message) => message is null ? [] : message.ToByteArray();
}
