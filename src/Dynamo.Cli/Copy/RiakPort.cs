using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Google.Protobuf;

namespace Dynamo.Cli.Copy;

/// <summary>A pool of connections to Riak's Protocol Buffers port, which returns metadata exactly.</summary>
/// <param name="endpoint">The port's address.</param>
/// <param name="access">The credentials and trusted certificates.</param>
/// <param name="usesTls">Whether to start TLS, without which no credentials are sent.</param>
internal sealed class RiakPort(DnsEndPoint endpoint, NodeAccess access, bool usesTls) : IDisposable
{
    public const int DefaultPort = 8087;

    private const int HeaderBytes = 5, MaxResponseBytes = 64 << 20;

    private readonly ConcurrentBag<Stream> _idle = [];
    private volatile bool _hasConnected;

    public string Address => $"{endpoint.Host}:{endpoint.Port}";

    /// <summary>Parses HOST or HOST:PORT. Returns null if the text is neither.</summary>
    public static DnsEndPoint? Parse(string text) =>
        Uri.TryCreate($"pb://{text}", UriKind.Absolute, out var url)
        && url is { Host.Length: > 0, PathAndQuery: "/", UserInfo: "" }
            ? new DnsEndPoint(url.IdnHost, url.Port < 0 ? DefaultPort : url.Port)
            : null;

    /// <summary>Reads an object's siblings without their bodies. There are none only if no replica has any.</summary>
    /// <exception cref="InvalidDataException">Riak returns an error.</exception>
    /// <exception cref="CommandFailure">The port cannot be used.</exception>
    public async Task<IList<RpbContent>> ReadHeads(Key key, CancellationToken cancel)
    {
        var bucket = CopyBucket.Of(key);
        var get = new RpbGetReq
        {
            Bucket = ByteString.CopyFromUtf8(bucket.Name),
            Key = ByteString.CopyFrom(key.UserName),
            Head = true,
            NotfoundOk = false,
        };
        if (bucket.Type != TypedBucket.Default) get.Type = ByteString.CopyFromUtf8(bucket.Type);
        if (await Get(get, cancel) is { Count: > 0 } siblings) return siblings;

        // As over HTTP, only a read with r=1 waits for all replicas.
        (get.BasicQuorum, get.R, get.Pr) = (false, 1, 0);
        return await Get(get, cancel);
    }

    public void Dispose()
    {
        while (_idle.TryTake(out var stream)) stream.Dispose();
    }

    // Returns the response's body. A response's code follows that of its request, except for StartTLS.
    private static async Task<byte[]> Call(Stream stream, byte code, IMessage? request, CancellationToken cancel)
    {
        var header = new byte[HeaderBytes];
        var body = request?.ToByteArray() ?? [];
        BinaryPrimitives.WriteInt32BigEndian(header, body.Length + 1);
        header[^1] = code;
        await stream.WriteAsync((byte[])[.. header, .. body], cancel);
        await stream.ReadExactlyAsync(header, cancel);
        var length = BinaryPrimitives.ReadInt32BigEndian(header);
        if (length is < 1 or > MaxResponseBytes
            || (header[^1] != MessageCodes.Error && header[^1] != Math.Min(code + 1, MessageCodes.StartTls)))
            throw new IOException("The response is not one of Riak's Protocol Buffers API.");
        body = new byte[length - 1];
        if (body.Length > 0) await stream.ReadExactlyAsync(body, cancel);
        return header[^1] == MessageCodes.Error
            ? throw new InvalidDataException(RpbErrorResp.Parser.ParseFrom(body).Errmsg.ToStringUtf8())
            : body;
    }

    private async Task<IList<RpbContent>> Get(RpbGetReq get, CancellationToken cancel)
    {
        var stream = _idle.TryTake(out var idle) ? idle : await Connect(cancel);
        try
        {
            var response = RpbGetResp.Parser.ParseFrom(await Call(stream, MessageCodes.Get, get, cancel));
            _idle.Add(stream);
            return response.Content;
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }

    private async Task<Stream> Connect(CancellationToken cancel)
    {
        using var limit = TimeoutAfter(HttpConnections.ConnectTimeout, cancel);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(endpoint, limit.Token);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            if (usesTls) stream = await Secure(stream, limit.Token);
            await Call(stream, MessageCodes.Ping, null, limit.Token);
            _hasConnected = true;
            return stream;
        }
        catch (Exception error) when (error is SocketException or IOException or InvalidDataException
            or AuthenticationException or OperationCanceledException)
        {
            socket.Dispose();
            cancel.ThrowIfCancellationRequested();

            // A port that has worked is retried, as after a restart of its node.
            throw new CommandFailure(
                _hasConnected ? ExitCode.Unreachable : ExitCode.Failure,
                $"Riak's Protocol Buffers port at {Address} cannot be used: {error.Message.TrimEnd('.')}. The copy "
                + "reads metadata there, because HTTP headers lose some names and split index terms at \", \". "
                + "Name the port with --from-pb HOST:PORT, or accept that loss with --from-pb none.");
        }
    }

    private async Task<Stream> Secure(Stream plain, CancellationToken cancel)
    {
        await Call(plain, MessageCodes.StartTls, null, cancel);
        var (tls, options) = (new SslStream(plain), access.Tls());
        options.TargetHost = endpoint.Host;
        await tls.AuthenticateAsClientAsync(options, cancel);
        if (access.User is null) return tls;
        var login = new RpbAuthReq
        {
            User = ByteString.CopyFromUtf8(access.User),
            Password = ByteString.CopyFromUtf8(access.Token ?? ""),
        };
        await Call(tls, MessageCodes.Authenticate, login, cancel);
        return tls;
    }
}
