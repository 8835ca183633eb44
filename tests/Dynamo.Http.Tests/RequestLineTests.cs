using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Dynamo.Core;

namespace Dynamo.Http.Tests;

/// <summary>Targets that Kestrel would reject are accepted, and only the request line is ever rewritten.</summary>
public sealed class RequestLineTests
{
    // A body that looks like a request line that needs rewriting.
    private const string RequestLikeBody = "PUT /buckets/b/keys/%00\u00e9 HTTP/1.1\r\nHost: h\r\n\r\n";

    private static readonly string[] Requests =
    [
        Put("%00", $"Content-Length: {RequestLikeBody.Length}\r\n\r\n{RequestLikeBody}"),
        Put("a\u00e9", $"Transfer-Encoding: chunked\r\n\r\n{RequestLikeBody.Length:x}\r\n{RequestLikeBody}\r\n0\r\n\r\n"),
        "\r\n" + Put("plain", $"Content-Length: {RequestLikeBody.Length}\r\n\r\n{RequestLikeBody}"),
        // Rejected without reading the body, which must be skipped.
        $"PUT /nothing/%00 HTTP/1.1\r\nHost: h\r\nContent-Length: {RequestLikeBody.Length}\r\n\r\n{RequestLikeBody}",
        Put("%00%00", "Content-Length: 1\r\n\r\nx"),
        "GET /buckets/b/keys/%00%00 HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n",
    ];

    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(100)]
    public async Task Pipelined_requests_keep_their_keys_and_bodies(int pieces)
    {
        await using var service = await Service.Start();
        var wire = await SendInPieces(service.Port, string.Concat(Requests), pieces);
        Assert.Equal(["204", "204", "204", "404", "204", "200"], Regex.Matches(wire, @"HTTP/1\.1 (\d+) ").Select(static m => m.Groups[1].Value));
        Assert.EndsWith("\r\n\r\nx", wire);
        var puts = service.Node.Requests.OfType<PutRequest>().ToList();
        Assert.Equal(["00", "61E9", "706C61696E", "0000"], puts.Select(static p => Convert.ToHexString(p.Key.Name)));
        Assert.All(puts.Take(3), static put => Assert.Equal(RequestLikeBody, Encoding.Latin1.GetString(put.Value!.Body.Span)));
    }

    [Theory]
    [InlineData("GET /a b HTTP/1.1\r\nHost: h\r\n\r\n", "400")]
    [InlineData("GET / HTTP/1.1\r\n\r\n", "400")]
    [InlineData("GET / HTTP/1.1\r\nHost: h\r\nno colon\r\n\r\n", "400")]
    [InlineData("rubbish\r\n\r\n", "400")]
    [InlineData("\u0016\u0003\u0001\u0002\r\n\r\n", "400")]
    public async Task A_malformed_request_is_rejected_with_a_message(string request, string status)
    {
        await using var service = await Service.Start();
        var response = await RawHttp.Send(service.Port, request);
        Assert.StartsWith($"HTTP/1.1 {status} ", response.Wire);
        Assert.Equal("text/plain", response.Header("Content-Type"));
        Assert.Contains("not well-formed", response.Body);
    }

    private static string Put(string key, string rest) => $"PUT /buckets/b/keys/{key} HTTP/1.1\r\nHost: h\r\nContent-Type: a/b\r\n{rest}";

    // Sends bytes in pieces and reads until the server closes.
    private static async Task<string> SendInPieces(int port, string text, int size)
    {
        using var deadline = new CancellationTokenSource(RawHttp.Timeout);
        using var client = new TcpClient { NoDelay = true };
        await client.ConnectAsync("127.0.0.1", port, deadline.Token);
        var stream = client.GetStream();
        foreach (var piece in Encoding.Latin1.GetBytes(text).Chunk(size)) await stream.WriteAsync(piece, deadline.Token);
        using var reader = new StreamReader(stream, Encoding.Latin1);
        return await reader.ReadToEndAsync(deadline.Token);
    }
}
