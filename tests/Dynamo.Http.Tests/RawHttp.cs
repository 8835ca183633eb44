using System.Net.Sockets;
using System.Text;

namespace Dynamo.Http.Tests;

/// <summary>A raw HTTP response, decoded as Latin-1 to preserve its bytes.</summary>
internal sealed record RawResponse(int Status, List<(string Name, string Value)> Headers, string Body, string Wire)
{
    /// <summary>A header's value; null when absent.</summary>
    public string? Header(string name) =>
        Headers.Where(h => h.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Select(h => h.Value).FirstOrDefault();
}

/// <summary>A minimal HTTP client. HttpClient would normalize the very things under test.</summary>
internal static class RawHttp
{
    /// <summary>A timeout that only a hung server reaches.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>Sends a request, reads the response and closes the connection.</summary>
    public static Task<RawResponse> Request(int port, string method, string target, string body = "", params string[] headers)
    {
        List<string> lines = [$"{method} {target} HTTP/1.1", "Host: localhost", "Connection: close", .. headers];
        if (body.Length > 0 || method is "PUT" or "POST") lines.Add($"Content-Length: {body.Length}");
        return Send(port, string.Join("\r\n", lines) + "\r\n\r\n" + body);
    }

    /// <summary>Sends text as Latin-1 bytes, then reads one response.</summary>
    public static async Task<RawResponse> Send(int port, string request)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", port, deadline.Token);
        var stream = client.GetStream();
        await stream.WriteAsync(Encoding.Latin1.GetBytes(request), deadline.Token);
        var wire = new StringBuilder();
        var buffer = new byte[64 * 1024];
        while (!IsComplete(wire.ToString(), request.StartsWith("HEAD ", StringComparison.Ordinal)))
        {
            var length = await stream.ReadAsync(buffer, deadline.Token);
            if (length == 0) break;
            wire.Append(Encoding.Latin1.GetString(buffer, 0, length));
        }

        return Parse(wire.ToString());
    }

    /// <summary>Sends text as Latin-1 bytes, half-closes the connection and waits for the server to close it.</summary>
    public static async Task SendAndDisconnect(int port, string request)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", port, deadline.Token);
        var stream = client.GetStream();
        await stream.WriteAsync(Encoding.Latin1.GetBytes(request), deadline.Token);
        client.Client.Shutdown(SocketShutdown.Send);
        try
        {
            var buffer = new byte[1024];
            while (await stream.ReadAsync(buffer, deadline.Token) > 0)
            {
            }
        }
        catch (IOException)
        {
            // The server reset the connection.
        }
    }

    // A server that rejects a body may reset the connection later, so do not read to the end of the stream.
    private static bool IsComplete(string wire, bool isHead)
    {
        var end = wire.IndexOf("\r\n\r\n", StringComparison.Ordinal);
        if (end < 0) return false;
        if (wire.StartsWith("HTTP/1.1 100", StringComparison.Ordinal)) return IsComplete(wire[(end + 4)..], isHead);
        var head = wire[..end];
        if (isHead || head.StartsWith("HTTP/1.1 204", StringComparison.Ordinal) || head.StartsWith("HTTP/1.1 304", StringComparison.Ordinal))
            return true;
        if (head.Contains("Transfer-Encoding: chunked", StringComparison.Ordinal)) return wire.EndsWith("\r\n0\r\n\r\n", StringComparison.Ordinal);
        var at = head.IndexOf("Content-Length: ", StringComparison.Ordinal);
        return at >= 0 && wire.Length >= end + 4 + int.Parse(head[(at + 16)..].Split('\r')[0]);
    }

    /// <summary>Parses a response, skipping 100 Continue.</summary>
    public static RawResponse Parse(string wire)
    {
        var end = wire.IndexOf("\r\n\r\n", StringComparison.Ordinal);
        Assert.True(end > 0, $"Not an HTTP response: {wire}");
        var lines = wire[..end].Split("\r\n");
        var status = int.Parse(lines[0].Split(' ')[1]);
        if (status == 100) return Parse(wire[(end + 4)..]);
        var headers = lines.Skip(1).Select(static line =>
        {
            var colon = line.IndexOf(':');
            return (line[..colon], line[(colon + 1)..].Trim());
        }).ToList();
        var response = new RawResponse(status, headers, wire[(end + 4)..], wire);
        return response.Header("Transfer-Encoding") == "chunked" ? response with { Body = string.Concat(Chunks(response)) } : response;
    }

    /// <summary>Returns the chunks of a chunked response.</summary>
    public static IEnumerable<string> Chunks(RawResponse response)
    {
        var rest = response.Wire[(response.Wire.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4)..];
        while (true)
        {
            var end = rest.IndexOf("\r\n", StringComparison.Ordinal);
            var length = Convert.ToInt32(rest[..end], 16);
            if (length == 0) yield break;
            yield return rest.Substring(end + 2, length);
            rest = rest[(end + 2 + length + 2)..];
        }
    }
}
