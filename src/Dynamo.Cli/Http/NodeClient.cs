using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Http;
using Dynamo.Platform;

namespace Dynamo.Cli.Http;

/// <summary>Asks one node over HTTP, in Riak's dialect and the admin endpoints.</summary>
/// <remarks>Whatever a node refuses ends in a <see cref="CommandFailure"/> with the node's own sentence.</remarks>
internal sealed class NodeClient : IDisposable
{
    private static readonly JsonSerializerOptions JsonStyle = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
    };

    /// <summary>Where a node tells its name and its cluster's id.</summary>
    public const string ClusterPath = "/admin/cluster";

    private static readonly TimeSpan UsualConnectLimit = TimeSpan.FromSeconds(5);
    private readonly TimeSpan _connectLimit;
    private readonly string _root;
    private readonly HttpClient _http;

    /// <param name="url">The node's address.</param>
    /// <param name="access">What it asks for, and how it is known; null for nothing.</param>
    /// <param name="limit">How long an answer may take; a minute by default, above any request's own time-out.</param>
    /// <param name="connectLimit">How long a connection may take, TLS with it; five seconds by default.</param>
    /// <param name="headers">How texts in headers of answers are read; UTF-8 by default.</param>
    public NodeClient(Uri url, NodeAccess? access = null, TimeSpan? limit = null, TimeSpan? connectLimit = null, Encoding? headers = null)
    {
        _connectLimit = connectLimit ?? UsualConnectLimit;
        Url = UrlCredentials.Strip(url);
        access ??= new NodeAccess();
        Access = access.Token is null && url is NodeUrl { Password: { } password }
            ? access with { User = "", Token = password }
            : access;
        _root = Url.GetLeftPart(UriPartial.Path).TrimEnd('/');
        var handler = new SocketsHttpHandler
        {
            ConnectTimeout = _connectLimit,
            UseProxy = false,
            SslOptions = Access.Tls(),
            AllowAutoRedirect = false,
            RequestHeaderEncodingSelector = static (_, _) => Encoding.UTF8,
            ResponseHeaderEncodingSelector = (_, _) => headers ?? Encoding.UTF8,
        };
        _http = new HttpClient(handler) { Timeout = limit ?? TimeSpan.FromMinutes(1) };
        _http.DefaultRequestHeaders.Authorization = Access.Authorization();
    }

    /// <summary>The node's address.</summary>
    public Uri Url { get; }

    /// <summary>The credentials in use, including a password from the URL.</summary>
    public NodeAccess Access { get; }

    /// <summary>Which node is to answer; null for whichever does.</summary>
    public Meant? Meant { get; init; }

    /// <summary>Whether the node serves requests.</summary>
    public async Task<bool> Ping(CancellationToken cancel)
    {
        try
        {
            using var answer = await Send(HttpMethod.Get, "/ping", cancel);
            return answer.IsSuccessStatusCode;
        }
        catch (CommandFailure)
        {
            return false;
        }
    }

    /// <summary>Reads a key; one that is not found is an answer without values.</summary>
    public async Task<KeyAnswer> Get(string bucket, string key, string query, CancellationToken cancel)
    {
        using var request = Request(HttpMethod.Get, KeyPath(bucket, key) + query);
        using var answer = await Send(request, cancel);
        return await answer.ReadKey(cancel);
    }

    /// <summary>Stores a value; values come back when the query asks for the body.</summary>
    public async Task<KeyAnswer> Put(
        string bucket, string key, string query, string? context, StoredValue value, CancellationToken cancel, string? ttl = null)
    {
        using var request = Request(HttpMethod.Put, KeyPath(bucket, key) + query, context);
        if (ttl is not null) request.Headers.Add(TtlText.Header, ttl);
        request.Content = new ByteArrayContent(value.Bytes);
        Add(request.Content.Headers, "Content-Type", value.ContentType, "The content type");
        foreach (var (name, text) in value.Metadata)
            if (!Add(request.Headers, "X-Riak-Meta-" + name, text, $"The metadata '{name}'"))
                throw new CommandFailure(ExitCode.Usage, $"'{name}' cannot be the name of metadata.");
        _ = Indexes.Write(value.Index.SelectMany(static field => field.Value.Select(term => (field.Key, term))), out var index);
        foreach (var (name, text) in index) Add(request.Headers, name, text, "An index field");
        using var answer = await Send(request, cancel);
        var stored = await answer.ReadKey(cancel);
        return ttl is null || answer.Headers.Contains(TtlText.Header) ? stored : throw new CommandFailure(
            ExitCode.Failure, "The value is stored, but that node's version does not know --ttl: it stays until it is deleted.");
    }

    /// <summary>Deletes a key; false when there was nothing to delete.</summary>
    public async Task<bool> Delete(string bucket, string key, string query, string? context, CancellationToken cancel)
    {
        using var request = Request(HttpMethod.Delete, KeyPath(bucket, key) + query, context);
        using var answer = await Send(request, cancel);
        if (answer.StatusCode == HttpStatusCode.NotFound) return false;
        await answer.Check(cancel);
        return true;
    }

    /// <summary>Reads a counter; null when there is none.</summary>
    public async Task<Int128?> Counter(string bucket, string key, string query, CancellationToken cancel)
    {
        using var answer = await Send(HttpMethod.Get, CounterPath(bucket, key) + query, cancel);
        return answer.StatusCode == HttpStatusCode.NotFound ? null : await answer.ReadNumber(cancel);
    }

    /// <summary>Adds to a counter and gives what it comes to.</summary>
    public async Task<Int128?> AddToCounter(string bucket, string key, long delta, string query, CancellationToken cancel)
    {
        using var request = Request(HttpMethod.Post, CounterPath(bucket, key) + query);
        request.Content = new StringContent(delta.ToString(CultureInfo.InvariantCulture));
        using var answer = await Send(request, cancel);
        return await answer.ReadNumber(cancel);
    }

    /// <summary>Reads a JSON document.</summary>
    public Task<JsonNode> Json(string path, CancellationToken cancel) => Json(HttpMethod.Get, path, null, cancel);

    /// <summary>Reads a JSON document of a known shape.</summary>
    public Task<T> Json<T>(string path, CancellationToken cancel) => Json<T>(HttpMethod.Get, path, cancel);

    /// <summary>Sends a JSON document, or nothing, and reads the JSON document that answers.</summary>
    public async Task<JsonNode> Json(HttpMethod method, string path, JsonNode? body, CancellationToken cancel)
    {
        using var request = Request(method, path);
        if (body is not null) request.Content = Content(body);
        using var answer = await Send(request, cancel);
        await answer.Check(cancel);
        var document = await ReadJson(answer, path, cancel);
        if (path == ClusterPath) Expect(document["self"]?.ToString(), document["id"]?.ToString());
        return document;
    }

    /// <summary>A JSON document, or an empty one for an answer without a body; null when there is nothing.</summary>
    public async Task<JsonNode?> JsonIfFound(HttpMethod method, string path, CancellationToken cancel, JsonNode? body = null)
    {
        using var request = Request(method, path);
        if (body is not null) request.Content = Content(body);
        using var answer = await Send(request, cancel);
        // Of an unknown bucket type it says so.
        if (answer.StatusCode == HttpStatusCode.NotFound && (await answer.Content.ReadAsStringAsync(cancel)).Trim() is "not found" or ['{', ..]) return null;
        await answer.Check(cancel);
        return answer.StatusCode == HttpStatusCode.NoContent ? new JsonObject() : await ReadJson(answer, path, cancel);
    }

    /// <summary>Asks for something without a body; the answer is a JSON document of a known shape.</summary>
    public async Task<T> Json<T>(HttpMethod method, string path, CancellationToken cancel)
    {
        return Shape<T>(await Json(method, path, null, cancel), path);
    }

    /// <summary>A JSON document as a known shape; the path is for the sentence when it has another.</summary>
    public T Shape<T>(JsonNode document, string path)
    {
        try
        {
            return document.Deserialize<T>(JsonStyle)!;
        }
        catch (JsonException e)
        {
            throw new CommandFailure(
                ExitCode.Failure, $"{_root}{path} answered in another shape than expected: {e.Message}");
        }
    }

    /// <summary>Sends a JSON document, or nothing, and expects no answer but success.</summary>
    public async Task Send(HttpMethod method, string path, JsonNode? body, CancellationToken cancel)
    {
        using var request = Request(method, path);
        if (body is not null) request.Content = Content(body);
        using var answer = await Send(request, cancel);
        await answer.Check(cancel);
    }

    /// <summary>Sends bytes, and reads those that answer.</summary>
    public async Task<byte[]> Post(string path, string contentType, byte[] body, CancellationToken cancel)
    {
        using var answer = await Open(path, contentType, body, cancel);
        return await answer.Content.ReadAsByteArrayAsync(cancel);
    }

    /// <summary>Sends bytes, and leaves those that answer to be read as they come.</summary>
    public async Task<HttpResponseMessage> Open(string path, string contentType, byte[] body, CancellationToken cancel)
    {
        using var request = Request(HttpMethod.Post, path);
        request.Content = new ByteArrayContent(body);
        request.Content.Headers.TryAddWithoutValidation("Content-Type", contentType);
        var answer = await Send(request, cancel);
        await answer.Check(cancel);
        return answer;
    }

    /// <summary>Asks for something as it is, unless it is what its tag names already.</summary>
    public async Task<HttpResponseMessage> Ask(HttpMethod method, string path, string tag, CancellationToken cancel)
    {
        using var request = Request(method, path);
        if (tag.Length > 0) request.Headers.TryAddWithoutValidation("If-None-Match", $"\"{tag}\"");
        return await Send(request, cancel);
    }

    /// <summary>Reads a list that the node streams as one JSON document after the other.</summary>
    public async IAsyncEnumerable<ListPage> Stream(
        string path, [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancel)
    {
        using var answer = await Send(HttpMethod.Get, path, cancel);
        await answer.Check(cancel);
        await using var body = await answer.Content.ReadAsStreamAsync(cancel);
        var pages = JsonSerializer.DeserializeAsyncEnumerable<ListPage>(body, topLevelValues: true, JsonStyle, cancel);
        await foreach (var page in pages)
        {
            if (page is null) continue;
            if (page.Error is not null)
                throw new CommandFailure(ExitCode.Unavailable, $"The list is incomplete: {page.Error}");
            yield return page;
        }
    }

    /// <summary>What is said to whoever reaches nobody there.</summary>
    public string Advice { get; init; } = "'dynamo up' starts a cluster; --url names another node.";

    /// <summary>The type of the buckets that are asked for; null for those without one.</summary>
    public string? BucketType { get; init; }

    /// <summary>Where the buckets are.</summary>
    public string BucketsPath => BucketType is null ? "/buckets" : $"/types/{Uri.EscapeDataString(BucketType)}/buckets";

    /// <summary>The path of a bucket.</summary>
    public string BucketPath(string bucket) => $"{BucketsPath}/{Uri.EscapeDataString(bucket)}";

    public void Dispose() => _http.Dispose();

    private async Task<JsonNode> ReadJson(HttpResponseMessage answer, string path, CancellationToken cancel)
    {
        try
        {
            await using var document = await answer.Content.ReadAsStreamAsync(cancel);
            return await JsonNode.ParseAsync(document, cancellationToken: cancel) ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw new CommandFailure(ExitCode.Failure, $"What {_root}{path} answered is not JSON: {e.Message}");
        }
    }

    private static StringContent Content(JsonNode body) => new(body.ToJsonString(), Encoding.UTF8, "application/json");

    private string KeyPath(string bucket, string key) =>
        $"{BucketPath(bucket)}/keys/{Uri.EscapeDataString(key)}";

    private string CounterPath(string bucket, string key) =>
        $"{BucketPath(bucket)}/counters/{Uri.EscapeDataString(key)}";

    private HttpRequestMessage Request(HttpMethod method, string path, string? context = null)
    {
        // The path is sent as it was escaped: the keys "." and ".." would otherwise be taken for folders.
        var exact = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        var request = new HttpRequestMessage(method, new Uri(_root + path, exact));
        // Only siblings come as multipart/mixed; a single value comes as it was stored, whatever it is.
        request.Headers.TryAddWithoutValidation("Accept", "multipart/mixed, */*;q=0.5");
        if (context is not null) Add(request.Headers, "X-Riak-Vclock", context, "The context");
        if (Meant is null) return request;
        request.Headers.Add(MeantFor.Node, Meant.Node);
        request.Headers.Add(MeantFor.Cluster, Meant.Cluster);
        return request;
    }

    // Blanks about a header's text are no part of it; the end of a line within would begin another header. False when no header can have the name.
    private static bool Add(HttpHeaders to, string name, string text, string what) => !text.Trim().Any(static c => char.IsControl(c) && c != '\t')
        ? to.TryAddWithoutValidation(name, text.Trim())
        : throw new CommandFailure(ExitCode.Usage, $"{what} has several lines or a control character, which HTTP cannot carry. Nothing was sent.");

    private async Task<HttpResponseMessage> Send(HttpMethod method, string path, CancellationToken cancel)
    {
        using var request = Request(method, path);
        return await Send(request, cancel);
    }

    private async Task<HttpResponseMessage> Send(HttpRequestMessage request, CancellationToken cancel)
    {
        var began = Stopwatch.GetTimestamp();
        try
        {
            var answer = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
            if (answer.StatusCode == HttpStatusCode.MisdirectedRequest) Expect(answer.Header(MeantFor.Node), null);
            return answer;
        }
        catch (HttpRequestException e)
        {
            if (e.InnerException is AuthenticationException)
                throw new CommandFailure(
                    ExitCode.Unreachable,
                    $"The node at {_root} is not trusted: {e.InnerException.Message.TrimEnd('.')}. --ca-file FILE names who signed its certificate.");
            var why = e.InnerException?.Message ?? e.Message;
            throw new CommandFailure(
                ExitCode.Unreachable,
                $"No node answers at {_root} ({why}). {Advice}");
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // Both limits end a request in the same way, and only the time tells which it was.
            throw new CommandFailure(
                ExitCode.Unreachable,
                Stopwatch.GetElapsedTime(began) < _http.Timeout
                    ? $"There was no connection to {_root} within {_connectLimit.TotalSeconds:0.#} seconds: the node is very busy, or something on the way is silent."
                    : $"The node at {_root} did not answer within {_http.Timeout.TotalSeconds:0.#} seconds.");
        }
    }

    private void Expect(string? self, string? cluster)
    {
        if (Meant?.Another(self, cluster) is not { } another) return;
        var sentence = $"{_root} is answered by {another}. Set dynamo.http.url at {Meant.Node} to an address that leads to it.";
        throw new CommandFailure(ExitCode.Unreachable, sentence) { IsOfAnother = true };
    }
}
