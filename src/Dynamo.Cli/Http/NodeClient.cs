using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Dynamo.Http;
using Dynamo.Platform;

namespace Dynamo.Cli.Http;

/// <summary>An HTTP client for one node's Riak-compatible API and admin endpoints.</summary>
/// <remarks>An error response is thrown as a <see cref="CommandFailure"/> with the node's own message.</remarks>
internal sealed class NodeClient : IDisposable
{
    private static readonly JsonSerializerOptions JsonStyle =
        new(StatusJson.Options) { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };

    /// <summary>The endpoint that returns a node's name, cluster id and membership.</summary>
    public const string ClusterPath = "/admin/cluster";

    // A timer can fire slightly before a stopwatch reaches its duration.
    private static readonly TimeSpan TimerTolerance = TimeSpan.FromMilliseconds(50);
    private readonly TimeSpan _connectTimeout;
    private readonly string _root;
    private readonly HttpClient _http;

    /// <param name="url">The node's address.</param>
    /// <param name="access">The credentials and TLS settings; null for none.</param>
    /// <param name="timeout">The response timeout. The default of a minute exceeds the node's own timeouts.</param>
    /// <param name="connectTimeout">The connect timeout, including the TLS handshake; 30 seconds by default.</param>
    /// <param name="headerEncoding">The encoding of response headers; UTF-8 by default.</param>
    public NodeClient(Uri url, NodeAccess? access = null, TimeSpan? timeout = null, TimeSpan? connectTimeout = null, Encoding? headerEncoding = null)
    {
        _connectTimeout = connectTimeout ?? HttpConnections.ConnectTimeout;
        Url = UrlCredentials.Strip(url);
        access ??= new NodeAccess();
        Access = access.Token is null && url is NodeUrl { Password: { } password }
            ? access with { User = "", Token = password }
            : access;
        _root = Url.GetLeftPart(UriPartial.Path).TrimEnd('/');
        var handler = HttpConnections.CreateHandler(Access, usesProxy: false);
        handler.ConnectTimeout = _connectTimeout;
        handler.RequestHeaderEncodingSelector = static (_, _) => Encoding.UTF8;
        handler.ResponseHeaderEncodingSelector = (_, _) => headerEncoding ?? Encoding.UTF8;
        _http = new HttpClient(handler) { Timeout = timeout ?? TimeSpan.FromMinutes(1) };
        _http.DefaultRequestHeaders.Authorization = Access.Authorization();
    }

    /// <summary>The node's address.</summary>
    public Uri Url { get; }

    /// <summary>The credentials in use, including a password from the URL.</summary>
    public NodeAccess Access { get; }

    /// <summary>The node that must respond; null to accept any.</summary>
    public ExpectedNode? Expected { get; init; }

    /// <summary>Returns whether the node is serving requests.</summary>
    public async Task<bool> Ping(CancellationToken cancel)
    {
        try
        {
            using var response = await SendUnchecked(HttpMethod.Get, "/ping", cancel);
            return response.IsSuccessStatusCode;
        }
        catch (CommandFailure)
        {
            return false;
        }
    }

    /// <summary>Reads a key. If it is not found, the result has no values.</summary>
    public async Task<KeyResponse> Get(string bucket, string key, string query, CancellationToken cancel)
    {
        using var request = Request(HttpMethod.Get, KeyPath(bucket, key) + query);
        using var response = await Send(request, cancel);
        return await response.ReadKey(cancel);
    }

    /// <summary>Stores a value. The result has values only if the query sets <c>returnbody</c>.</summary>
    public async Task<KeyResponse> Put(
        string bucket, string key, string query, string? context, StoredValue value, CancellationToken cancel,
        string? ttl = null, WriteMode mode = WriteMode.Ordinary)
    {
        using var request = Request(HttpMethod.Put, KeyPath(bucket, key) + query, context);
        if (ttl is not null) request.Headers.Add(TtlText.Header, ttl);
        if (mode == WriteMode.IfAbsent) request.Headers.IfNoneMatch.Add(EntityTagHeaderValue.Any);
        // Without this header, a put to a consistent bucket only creates. Other buckets ignore it.
        else if (context is null) request.Headers.Add(ConsistentWrites.OverwriteHeader, "true");
        request.Content = new ByteArrayContent(value.Bytes);
        AddHeader(request.Content.Headers, "Content-Type", value.ContentType, "The content type");
        foreach (var (name, text) in value.Metadata)
            if (!AddHeader(request.Headers, "X-Riak-Meta-" + name, text, $"The metadata '{name}'"))
                throw UsageError($"'{name}' is not a valid metadata name.");
        _ = Indexes.Write(value.Index.SelectMany(static field => field.Value.Select(term => (field.Key, term))), out var index);
        foreach (var (name, text) in index) AddHeader(request.Headers, name, text, "An index field");
        using var response = await Write(request, mode, cancel);
        var stored = await response.ReadKey(cancel);
        return ttl is null || response.Headers.Contains(TtlText.Header) ? stored : throw Failure(
            "The value was stored, but the node's version does not support --ttl, so it will not expire.");
    }

    /// <summary>Deletes a key; false when there was nothing to delete.</summary>
    public async Task<bool> Delete(
        string bucket, string key, string query, string? context, CancellationToken cancel,
        WriteMode mode = WriteMode.Ordinary)
    {
        using var request = Request(HttpMethod.Delete, KeyPath(bucket, key) + query, context);
        using var response = await Write(request, mode, cancel);
        if (response.StatusCode == HttpStatusCode.NotFound) return false;
        await response.EnsureSuccess(cancel);
        return true;
    }

    /// <summary>Reads a counter; null when there is none.</summary>
    public async Task<Int128?> Counter(string bucket, string key, string query, CancellationToken cancel)
    {
        using var response = await SendUnchecked(HttpMethod.Get, CounterPath(bucket, key) + query, cancel);
        return response.StatusCode == HttpStatusCode.NotFound ? null : await response.ReadNumber(cancel);
    }

    /// <summary>Adds to a counter and returns its new value.</summary>
    public async Task<Int128?> AddToCounter(string bucket, string key, long delta, string query, CancellationToken cancel)
    {
        using var request = Request(HttpMethod.Post, CounterPath(bucket, key) + query);
        request.Content = new StringContent(delta.ToString(CultureInfo.InvariantCulture));
        using var response = await Send(request, cancel);
        return await response.ReadNumber(cancel);
    }

    /// <summary>Reads a JSON document.</summary>
    public Task<JsonNode> Json(string path, CancellationToken cancel) => Json(HttpMethod.Get, path, null, cancel);

    /// <summary>Reads and deserializes a JSON document.</summary>
    public Task<T> Json<T>(string path, CancellationToken cancel) => Json<T>(HttpMethod.Get, path, cancel);

    /// <summary>Sends a request with an optional JSON body, and returns the JSON response.</summary>
    public async Task<JsonNode> Json(HttpMethod method, string path, JsonNode? body, CancellationToken cancel)
    {
        using var response = await SendUnchecked(method, path, cancel, body);
        await response.EnsureSuccess(cancel);
        var document = await ReadJson(response, path, cancel);
        if (path == ClusterPath) VerifyIdentity(document["self"]?.ToString(), document["id"]?.ToString());
        return document;
    }

    /// <summary>Returns the JSON response: an empty object if there is no body, or null if not found.</summary>
    public async Task<JsonNode?> JsonIfFound(HttpMethod method, string path, CancellationToken cancel, JsonNode? body = null)
    {
        using var response = await SendUnchecked(method, path, cancel, body);
        // A 404 for an unknown bucket type has a different body, and is reported as an error.
        if (response.StatusCode == HttpStatusCode.NotFound && (await response.Content.ReadAsStringAsync(cancel)).Trim() is "not found" or ['{', ..]) return null;
        await response.EnsureSuccess(cancel);
        return response.StatusCode == HttpStatusCode.NoContent ? new JsonObject() : await ReadJson(response, path, cancel);
    }

    /// <summary>Sends a request without a body, and deserializes the JSON response.</summary>
    public async Task<T> Json<T>(HttpMethod method, string path, CancellationToken cancel) =>
        Deserialize<T>(await Json(method, path, null, cancel), path);

    /// <summary>Deserializes a JSON response. The path is used only in the error message.</summary>
    public T Deserialize<T>(JsonNode document, string path)
    {
        try
        {
            return document.Deserialize<T>(JsonStyle)!;
        }
        catch (JsonException e)
        {
            throw Failure($"The response from {_root}{path} has an unexpected format: {e.Message}");
        }
    }

    /// <summary>Sends a request with an optional JSON body, and checks that it succeeded.</summary>
    public async Task Send(HttpMethod method, string path, JsonNode? body, CancellationToken cancel)
    {
        using var response = await SendUnchecked(method, path, cancel, body);
        await response.EnsureSuccess(cancel);
    }

    /// <summary>Posts a binary body and returns the response body.</summary>
    public async Task<byte[]> Post(string path, string contentType, byte[] body, CancellationToken cancel)
    {
        using var response = await Open(path, contentType, body, cancel);
        return await response.Content.ReadAsByteArrayAsync(cancel);
    }

    /// <summary>Posts a binary body and returns the response, whose body can be streamed.</summary>
    public async Task<HttpResponseMessage> Open(string path, string contentType, byte[] body, CancellationToken cancel)
    {
        using var request = Request(HttpMethod.Post, path);
        request.Content = new ByteArrayContent(body);
        request.Content.Headers.TryAddWithoutValidation("Content-Type", contentType);
        var response = await Send(request, cancel);
        await response.EnsureSuccess(cancel);
        return response;
    }

    /// <summary>Sends a call in the DynamoDB protocol, and returns the response without checking its status.</summary>
    public async Task<HttpResponseMessage> CallTables(string target, JsonObject body, CancellationToken cancel)
    {
        using var request = Request(HttpMethod.Post, "/admin/dynamodb");
        request.Headers.Add("X-Amz-Target", target);
        request.Content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/x-amz-json-1.0");
        return await Send(request, cancel);
    }

    /// <summary>Posts a binary body that writes to a consistent bucket, and checks that it succeeded.</summary>
    public async Task PostConsistent(string path, string contentType, byte[] body, CancellationToken cancel)
    {
        using var request = Request(HttpMethod.Post, path);
        request.Content = new ByteArrayContent(body) { Headers = { ContentType = new(contentType) } };
        using var response = await Write(request, WriteMode.Consistent, cancel);
        await response.EnsureSuccess(cancel);
    }

    /// <summary>Sends a request with an optional JSON body. The status is not checked.</summary>
    public async Task<HttpResponseMessage> SendUnchecked(
        HttpMethod method, string path, CancellationToken cancel, JsonNode? body = null)
    {
        using var request = Request(method, path);
        if (body is not null)
            request.Content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        return await Send(request, cancel);
    }

    /// <summary>Reads a listing that the node streams as a sequence of JSON documents.</summary>
    public async IAsyncEnumerable<ListPage> Stream(
        string path, [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancel)
    {
        using var response = await SendUnchecked(HttpMethod.Get, path, cancel);
        await response.EnsureSuccess(cancel);
        await using var body = await response.Content.ReadAsStreamAsync(cancel);
        var pages = JsonSerializer.DeserializeAsyncEnumerable<ListPage>(body, topLevelValues: true, JsonStyle, cancel);
        await foreach (var page in pages)
        {
            if (page is null) continue;
            if (page.Error is not null)
                throw new CommandFailure(ExitCode.Unavailable, $"The list is incomplete: {page.Error}");
            yield return page;
        }
    }

    /// <summary>The remedy appended to the error message if the node is unreachable.</summary>
    public string Advice { get; init; } = "Start a cluster with 'dynamo up', or specify another node with --url.";

    /// <summary>The bucket type of requests; null for the default type.</summary>
    public string? BucketType { get; init; }

    /// <summary>The path of the bucket type's buckets.</summary>
    public string BucketsPath => BucketType is null ? "/buckets" : $"/types/{Uri.EscapeDataString(BucketType)}/buckets";

    /// <summary>Returns the path of a bucket.</summary>
    public string BucketPath(string bucket) => $"{BucketsPath}/{Uri.EscapeDataString(bucket)}";

    public void Dispose() => _http.Dispose();

    private async Task<JsonNode> ReadJson(HttpResponseMessage response, string path, CancellationToken cancel)
    {
        try
        {
            await using var document = await response.Content.ReadAsStreamAsync(cancel);
            return await JsonNode.ParseAsync(document, cancellationToken: cancel) ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw Failure($"The response from {_root}{path} is not JSON: {e.Message}");
        }
    }

    private string KeyPath(string bucket, string key) =>
        $"{BucketPath(bucket)}/keys/{Uri.EscapeDataString(key)}";

    private string CounterPath(string bucket, string key) =>
        $"{BucketPath(bucket)}/counters/{Uri.EscapeDataString(key)}";

    private HttpRequestMessage Request(HttpMethod method, string path, string? context = null)
    {
        // Without this option, the keys "." and ".." would be treated as path segments.
        var exact = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        var request = new HttpRequestMessage(method, new Uri(_root + path, exact));
        // Only siblings come as multipart/mixed; a single value comes as it was stored, whatever it is.
        request.Headers.TryAddWithoutValidation("Accept", "multipart/mixed, */*;q=0.5");
        if (context is not null) AddHeader(request.Headers, "X-Riak-Vclock", context, "The context");
        if (Expected is null) return request;
        request.Headers.Add(TargetNodeCheck.Node, Expected.Node);
        request.Headers.Add(TargetNodeCheck.Cluster, Expected.Cluster);
        return request;
    }

    // Rejects line breaks, which would inject another header. Returns false if the header name is invalid.
    private static bool AddHeader(HttpHeaders to, string name, string text, string subject) => !text.Trim().Any(static c => char.IsControl(c) && c != '\t')
        ? to.TryAddWithoutValidation(name, text.Trim())
        : throw UsageError(
            $"{subject} contains a line break or control character, which HTTP headers cannot carry. "
            + "Nothing was sent.");

    private Task<HttpResponseMessage> Write(HttpRequestMessage request, WriteMode mode, CancellationToken cancel)
    {
        if (mode == WriteMode.Ordinary) return Send(request, cancel);
        // If the connection closes before the response, HttpClient resends a request that has no content.
        request.Content ??= new ByteArrayContent([]);
        return ConsistentOutcome.Of(() => Send(request, cancel), cancel);
    }

    private async Task<HttpResponseMessage> Send(HttpRequestMessage request, CancellationToken cancel)
    {
        // HttpClient's timeouts are in real time.
        var started = TimeProvider.System.GetTimestamp();
        try
        {
            var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
            if (response.StatusCode == HttpStatusCode.MisdirectedRequest) VerifyIdentity(response.Header(TargetNodeCheck.Node), null);
            return response;
        }
        catch (HttpRequestException e)
        {
            if (e.InnerException is AuthenticationException)
                throw new CommandFailure(
                    ExitCode.Unreachable,
                    $"The node at {_root} is not trusted: {e.InnerException.Message.TrimEnd('.')}. Specify its CA with --ca-file FILE."
                    + $" If the port does not use TLS, use http{_root[Url.Scheme.Length..]}.");
            var reason = e.InnerException?.Message ?? e.Message;
            // A TLS port accepts the connection, then closes it without an HTTP response.
            var advice = Url.Scheme == Uri.UriSchemeHttp && !IsConnectFailure(e)
                ? $"If the node uses TLS, use https{_root[Url.Scheme.Length..]}."
                : Advice;
            throw new CommandFailure(ExitCode.Unreachable, $"No node responded at {_root} ({reason}). {advice}")
            {
                MayHaveBeenReceived = !IsConnectFailure(e),
            };
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // Both timeouts throw the same exception, so only the elapsed time distinguishes them.
            var isConnectTimeout = TimeProvider.System.GetElapsedTime(started) < _http.Timeout - TimerTolerance;
            throw new CommandFailure(
                ExitCode.Unreachable,
                isConnectTimeout
                    ? $"Could not connect to {_root} within {_connectTimeout.TotalSeconds:0.#} seconds: the node is overloaded, or the network is dropping packets."
                    : $"The node at {_root} did not respond within {_http.Timeout.TotalSeconds:0.#} seconds.")
            {
                MayHaveBeenReceived = !isConnectTimeout,
            };
        }
    }

    private static bool IsConnectFailure(HttpRequestException failure) => failure.HttpRequestError
        is HttpRequestError.NameResolutionError or HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError;

    private void VerifyIdentity(string? self, string? cluster)
    {
        if (Expected?.DescribeMismatch(self, cluster) is not { } actual) return;
        var message = $"The node at {_root} is {actual}. Set dynamo.http.url on {Expected.Node} to an address that reaches it.";
        throw new CommandFailure(ExitCode.Unreachable, message) { IsWrongNode = true };
    }
}
