using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Web;

namespace Dynamo.Cli.Tests.Copy;

/// <summary>A Riak KV node with mutable contents that follows the behaviour of riak_kv's HTTP resources.</summary>
/// <remarks>
/// The rules come from riak_kv_wm_object and riak_kv_wm_utils (headers, siblings), riak_kv_get_core (quorums),
/// riak_kv_crdt (ETags of data types) and riak_kv_wm_keylist (listings). Strings hold one byte per character.
/// </remarks>
internal sealed class MockRiak : IAsyncDisposable
{
    public const int NVal = 3;

    private const string Date = "Fri, 20 Nov 2026 07:40:10 GMT";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _accepting;
    private TaskCompletionSource _keyRead = new();

    public MockRiak()
    {
        _listener.Start();
        _accepting = Accept();
        ProtocolBuffers = new MockRiakPort(Objects);
    }

    public MockRiakPort ProtocolBuffers { get; }

    public string Url => $"http://{_listener.LocalEndpoint}";

    public string[] Members { get; set; } = ["riak@10.0.0.5", "riak@10.0.0.6", "riak@10.0.0.7"];

    /// <summary>The objects by bucket type, bucket and key. The types "sets" and "counters" hold data types.</summary>
    public ConcurrentDictionary<(string Type, string Bucket, string Key), RiakObject> Objects { get; } = new();

    /// <summary>The status with which riak_control serves <c>/admin/cluster</c>; 404 when it is disabled.</summary>
    public int ControlStatus { get; set; } = 404;

    /// <summary>A header that a reverse proxy adds to every response.</summary>
    public string? ProxyHeader { get; set; }

    /// <summary>Whether a key listing times out if the client reads keys before it has consumed the listing.</summary>
    public bool ListingExpires { get; set; }

    /// <summary>Whether a key listing takes longer than Riak's default timeout.</summary>
    public bool ListingIsSlow { get; set; }

    /// <summary>Runs after each complete key listing.</summary>
    public Action? AfterListing { get; set; }

    public RiakObject this[string key]
    {
        get => Objects[("default", "b", key)];
        set => Objects[("default", "b", key)] = value;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _listener.Stop();
        await _accepting;
        await ProtocolBuffers.DisposeAsync();
        _stop.Dispose();
    }

    private async Task Accept()
    {
        var connections = new List<Task>();
        try
        {
            while (true) connections.Add(Serve(await _listener.AcceptTcpClientAsync(_stop.Token)));
        }
        catch (Exception error) when (error is OperationCanceledException or SocketException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task Serve(TcpClient client)
    {
        using var connection = client;
        client.NoDelay = true;
        try
        {
            var stream = client.GetStream();
            using var reader = new StreamReader(stream, Encoding.Latin1);
            while (await reader.ReadLineAsync(_stop.Token) is { Length: > 0 } line)
            {
                var etag = "";
                while (await reader.ReadLineAsync(_stop.Token) is { Length: > 0 } header)
                    if (header.Split(": ", 2) is ["If-None-Match", var value]) etag = value.Trim('"');
                var url = new Uri(Url + line.Split(' ')[1]);
                await foreach (var part in Respond(url, etag))
                {
                    var end = line.StartsWith("HEAD", StringComparison.Ordinal)
                        ? part.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4 : part.Length;
                    await stream.WriteAsync(Encoding.Latin1.GetBytes(part[..end]), _stop.Token);
                }
            }
        }
        catch (Exception error) when (error is OperationCanceledException or IOException)
        {
            // The client has disconnected, a request handler has crashed, or the test is over.
        }
    }

    private IAsyncEnumerable<string> Respond(Uri url, string etag)
    {
        var path = url.AbsolutePath.Split('/')[1..].Select(Uri.UnescapeDataString).ToArray();
        var (type, rest) = path is ["types", var name, .. var tail] ? (name, tail) : ("default", path);
        if (rest is ["buckets", var listed, "keys"]) return ListKeys(type, listed, url.Query.Contains("timeout="));
        var datatype = type is "sets" or "counters" ? $",\"datatype\":\"{type[..^1]}\"" : "";
        var buckets = Objects.Keys.Where(key => key.Type == type).Select(static key => key.Bucket).Distinct();
        var response = rest switch
        {
            ["ping"] => Response(200, "OK", "Content-Type: text/html"),
            ["stats"] => Json(new { ring_members = Members }),
            ["admin", "cluster"] when ControlStatus == 200 => Json(new { cluster = new { current = Members } }),
            ["admin", "cluster"] => Response(ControlStatus, ""),
            ["props"] or ["buckets", _, "props"] =>
                Response(200, $"{{\"props\":{{\"allow_mult\":true,\"n_val\":{NVal}{datatype}}}}}"),
            ["buckets"] => Json(new { buckets }),
            ["buckets", var bucket, var resource, var key] =>
                Read(Objects.GetValueOrDefault((type, bucket, key)), resource, url.Query, etag),
            _ => Response(404, "not found\n"),
        };
        return new[] { response }.ToAsyncEnumerable();
    }

    private async IAsyncEnumerable<string> ListKeys(string type, string bucket, bool hasTimeout)
    {
        var keys = Objects.Keys.Where(key => (key.Type, key.Bucket) == (type, bucket))
            .Select(static key => key.Key).Order(StringComparer.Ordinal).ToArray();
        var read = (_keyRead = new TaskCompletionSource()).Task;
        yield return "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Type: application/json\r\n\r\n"
            + Chunk(new { keys = keys[..(keys.Length / 2)] });

        // A client that spools the listing reads no key meanwhile, so it passes however long this takes.
        var expired = ListingExpires && await Task.WhenAny(read, Task.Delay(500)) == read;
        if (expired || (ListingIsSlow && !hasTimeout))
        {
            yield return Chunk(new { error = "timeout" }) + "0\r\n\r\n";
            yield break;
        }

        AfterListing?.Invoke();
        yield return Chunk(new { keys = keys[(keys.Length / 2)..] }) + Chunk(new { keys = keys[..0] }) + "0\r\n\r\n";

        static string Chunk(object page) =>
            JsonSerializer.Serialize(page) is var json ? $"{json.Length:x}\r\n{json}\r\n" : "";
    }

    private string Read(RiakObject? stored, string resource, string query, string etag)
    {
        _keyRead.TrySetResult();
        if (stored is null) return Response(404, "not found\n");
        if (stored.Crashes) throw new IOException("The request handler has crashed.");

        // Replicas without the object respond first. They count towards R, or else towards the failure threshold.
        var options = HttpUtility.ParseQueryString(query);
        var r = int.Parse(options["r"] ?? "2");
        var needed = options["notfound_ok"] == "false" ? NVal - r + 1 : r;
        if (NVal - stored.Replicas >= needed) return Response(404, "not found\n");
        if (stored.IsDeleted) return Response(404, "not found\n", "X-Riak-Deleted: true");
        if (resource != "keys")
            return stored.Crdt is null ? Response(500, "Error:\n{badmatch,error}\n") : Response(200, stored.Crdt);

        var tag = string.Concat(stored.Siblings.Select(static sibling => sibling.Vtag));
        if (etag == tag) return Response(304, "");
        string[] common = ["X-Riak-Vclock: a85hYGBgzGDKBVI8", $"ETag: \"{tag}\"", $"Last-Modified: {Date}"];
        if (stored.Siblings is [var only])
        {
            // Repeated names are merged into one header, and metadata keeps the name it was stored under.
            // Webmachine replaces the header Server.
            var merged = only.Headers.Select(static header => header.Split(": ", 2))
                .Where(static header => header[0] != "Server")
                .GroupBy(static header => header[0], static header => header[1])
                .Select(static values => $"{values.Key}: {string.Join(", ", values)}");
            return Response(200, only.Body,
                [.. common, .. merged, "Link: </buckets/b>; rel=\"up\"", $"Content-Type: {only.ContentType}"]);
        }

        var parts = stored.Siblings.Select(static sibling =>
            $"\r\n--B0undary\r\nContent-Type: {sibling.ContentType}\r\nLink: </buckets/b>; rel=\"up\"\r\n"
            + $"Etag: {sibling.Vtag}\r\nLast-Modified: {Date}\r\n"
            + string.Concat(sibling.Headers.Select(static header => header + "\r\n")) + "\r\n" + sibling.Body);
        return Response(300, string.Concat(parts) + "\r\n--B0undary--\r\n",
            [.. common, "Content-Type: multipart/mixed; boundary=B0undary"]);
    }

    private string Json(object document) => Response(200, JsonSerializer.Serialize(document));

    private string Response(int status, string body, params string[] headers)
    {
        string?[] all =
        [
            .. headers, ProxyHeader, "Vary: Accept-Encoding", "Server: MochiWeb/3.0.0 WebMachine/3.2.3",
            $"Date: {Date}", $"Content-Length: {body.Length}",
        ];
        var head = string.Join("\r\n", all.OfType<string>());
        return $"HTTP/1.1 {status} {(HttpStatusCode)status}\r\n{head}\r\n\r\n{body}";
    }
}

/// <summary>An object in <see cref="MockRiak"/>.</summary>
internal sealed record RiakObject(params RiakSibling[] Siblings)
{
    /// <summary>The number of replicas, out of three, that have the object.</summary>
    public int Replicas { get; init; } = 3;

    public bool IsDeleted { get; init; }

    /// <summary>Whether reading the object closes the connection.</summary>
    public bool Crashes { get; init; }

    /// <summary>The body of the <c>/counters</c> or <c>/datatypes</c> resource; null for a 500.</summary>
    public string? Crdt { get; init; }

    public static RiakObject Text(string body, params string[] headers) =>
        new(new RiakSibling($"v{body}", body, headers));

    // Merging replicas of a data type keeps the metadata of one of them, so the vtag need not change with the value.
    public static RiakObject DataType(string kind, string? body) =>
        new(new RiakSibling("crdt", "E\u0002") { ContentType = $"application/riak_{kind}" }) { Crdt = body };

    public static RiakObject Counter(int value) => DataType("counter", JsonSerializer.Serialize(value));

    public static RiakObject Set(params string[] value) =>
        DataType("set", JsonSerializer.Serialize(new { type = "set", value }));
}

/// <summary>One value of a <see cref="RiakObject"/>, with its metadata and index terms as header lines.</summary>
internal sealed record RiakSibling(string Vtag, string Body, params string[] Headers)
{
    public string ContentType { get; init; } = "text/plain";
}
