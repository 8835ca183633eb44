using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Google.Protobuf;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>The Protocol Buffers port of a <see cref="MockRiak"/>, which serves logins, pings and gets.</summary>
internal sealed class MockRiakPort : IAsyncDisposable
{
    private const string IndexPrefix = "x-riak-index-";

    private readonly IReadOnlyDictionary<(string Type, string Bucket, string Key), RiakObject> _objects;
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _accepting;

    public MockRiakPort(IReadOnlyDictionary<(string Type, string Bucket, string Key), RiakObject> objects)
    {
        _objects = objects;
        _listener.Start();
        _accepting = Accept();
    }

    public string Address => $"{_listener.LocalEndpoint}";

    /// <summary>Whether each connection is closed at once, as by a proxy without a backend.</summary>
    public bool ClosesConnections { get; set; }

    /// <summary>The certificate for StartTLS, or null if Riak security is off.</summary>
    public X509Certificate2? Certificate { get; set; }

    /// <summary>The last user and password that a client has sent, as USER:PASSWORD.</summary>
    public string? Login { get; private set; }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _stop.Dispose();
    }

    private static RpbContent ContentOf(RiakSibling sibling, bool isHead)
    {
        var content = new RpbContent
        {
            Value = Bytes(isHead ? "" : sibling.Body),
            ContentType = Bytes(sibling.ContentType),
            Vtag = Bytes(sibling.Vtag),
        };
        foreach (var header in sibling.Headers.Select(static header => header.Split(": ", 2)))
        {
            var isIndex = header[0].StartsWith(IndexPrefix, StringComparison.Ordinal);
            var name = isIndex ? header[0][IndexPrefix.Length..] : header[0];
            (isIndex ? content.Indexes : content.Usermeta).Add(
                new RpbPair { Key = Bytes(name), Value = Bytes(header[1]) });
        }

        return content;
    }

    private static ByteString Bytes(string text) => ByteString.CopyFrom(text, Encoding.Latin1);

    private async Task Accept()
    {
        List<Task> connections = [];
        try
        {
            while (true) connections.Add(Serve(await _listener.AcceptTcpClientAsync(_stop.Token)));
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task Serve(TcpClient client)
    {
        using var connection = client;
        client.NoDelay = true;
        var (stream, header) = ((Stream)client.GetStream(), new byte[5]);
        try
        {
            while (!ClosesConnections)
            {
                await stream.ReadExactlyAsync(header, _stop.Token);
                var request = new byte[BinaryPrimitives.ReadInt32BigEndian(header) - 1];
                if (request.Length > 0) await stream.ReadExactlyAsync(request, _stop.Token);
                if (header[4] == MessageCodes.StartTls)
                {
                    if (Certificate is null) return;
                    await stream.WriteAsync(header, _stop.Token);
                    var tls = new SslStream(stream);
                    await tls.AuthenticateAsServerAsync(Certificate);
                    stream = tls;
                    continue;
                }

                if (header[4] == MessageCodes.Authenticate && RpbAuthReq.Parser.ParseFrom(request) is var login)
                    Login = $"{login.User.ToStringUtf8()}:{login.Password.ToStringUtf8()}";
                var body = header[4] == MessageCodes.Get ? Get(RpbGetReq.Parser.ParseFrom(request)).ToByteArray() : [];
                BinaryPrimitives.WriteInt32BigEndian(header, body.Length + 1);
                header[4]++;
                await stream.WriteAsync((byte[])[.. header, .. body], _stop.Token);
            }
        }
        catch (Exception error) when (error is OperationCanceledException or IOException or AuthenticationException)
        {
            // The client has disconnected, or the test is over.
        }
    }

    // The quorums are those of the HTTP port.
    private RpbGetResp Get(RpbGetReq get)
    {
        var type = get.HasType ? get.Type.ToStringUtf8() : "default";
        var r = get.HasR ? (int)get.R : 2;
        var needed = get is { HasNotfoundOk: true, NotfoundOk: false } ? MockRiak.NVal - r + 1 : r;
        var response = new RpbGetResp();
        if (_objects.GetValueOrDefault((type, get.Bucket.ToStringUtf8(), get.Key.ToStringUtf8())) is
            { IsDeleted: false } stored && MockRiak.NVal - stored.Replicas < needed)
            response.Content.AddRange(stored.Siblings.Select(sibling => ContentOf(sibling, get.Head)));
        return response;
    }
}
