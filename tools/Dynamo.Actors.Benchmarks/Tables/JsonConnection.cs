using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Dynamo.Chaos.Tables;

namespace Dynamo.Actors.Benchmarks.Tables;

/// <summary>A minimal HTTP/1.1 connection to the DynamoDB API of a node without access keys.</summary>
/// <remarks>It signs nothing and parses no JSON, because it shares its CPUs with the nodes.</remarks>
internal sealed class JsonConnection(Uri node) : IDisposable
{
    private readonly string _headers = $"Host: {node.Authority}\r\nContent-Type: application/x-amz-json-1.0\r\n"
        + $"X-Amz-Date: 20260101T000000Z\r\nAuthorization: {RawRequest.Authorization}\r\n";

    private Socket? _socket;
    private byte[] _output = [], _input = new byte[16 << 10];

    /// <summary>Sends a request and returns the response's body, which is valid until the next call.</summary>
    /// <exception cref="HttpRequestException">The status is not 200.</exception>
    public async ValueTask<ReadOnlyMemory<byte>> Send(string operation, string json)
    {
        var head = $"POST / HTTP/1.1\r\n{_headers}X-Amz-Target: DynamoDB_20120810.{operation}\r\n"
            + $"Content-Length: {json.Length}\r\n\r\n";
        if (_output.Length < head.Length + json.Length) _output = new byte[2 * (head.Length + json.Length)];
        var length = Encoding.ASCII.GetBytes(head, _output);
        length += Encoding.ASCII.GetBytes(json, _output.AsSpan(length));
        try
        {
            var socket = _socket ??= await Connect();
            for (var sent = 0; sent < length;) sent += await socket.SendAsync(_output.AsMemory(sent..length));
            return await Receive(socket, operation);
        }
        catch (Exception error) when (error is SocketException or IOException)
        {
            Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _socket?.Dispose();
        _socket = null;
    }

    private static int ContentLength(ReadOnlySpan<byte> head)
    {
        var name = "\r\nContent-Length: "u8;
        var start = head.IndexOf(name);
        if (start < 0) throw new IOException("The response has no Content-Length.");
        var value = head[(start + name.Length)..];
        return int.Parse(value[..value.IndexOf((byte)'\r')], CultureInfo.InvariantCulture);
    }

    private async Task<Socket> Connect()
    {
        _socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await _socket.ConnectAsync(IPAddress.Parse(node.Host), node.Port);
        return _socket;
    }

    private async ValueTask<ReadOnlyMemory<byte>> Receive(Socket socket, string operation)
    {
        var (filled, bodyStart, end) = (0, 0, int.MaxValue);
        while (filled < end)
        {
            if (filled == _input.Length) Array.Resize(ref _input, 2 * filled);
            var read = await socket.ReceiveAsync(_input.AsMemory(filled));
            if (read == 0) throw new IOException("The node closed the connection.");
            filled += read;
            if (bodyStart > 0 || _input.AsSpan(0, filled).IndexOf("\r\n\r\n"u8) is not (> 0 and var headEnd)) continue;
            bodyStart = headEnd + 4;
            end = bodyStart + ContentLength(_input.AsSpan(0, bodyStart));
        }

        var body = _input.AsMemory(bodyStart..end);
        if (_input.AsSpan().StartsWith("HTTP/1.1 200"u8)) return body;
        var message = $"{operation} returned {Encoding.UTF8.GetString(body.Span)}";
        throw _input.AsSpan().StartsWith("HTTP/1.1 503"u8) || body.Span.IndexOf("#ThrottlingException"u8) >= 0
            ? new OverloadedException(message)
            : new HttpRequestException(message);
    }
}

/// <summary>A request that was throttled or timed out without effect. A warm-up is repeated after it.</summary>
internal sealed class OverloadedException(string message) : HttpRequestException(message);
