using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Chaos.Beds;

namespace Dynamo.Chaos.Watching;

/// <summary>The HTTP requests of the watch check on one bucket. Thread-safe.</summary>
/// <remarks>A request that fails returns null or false, because faults make that normal.</remarks>
/// <param name="urls">The URL of each node.</param>
/// <param name="handler">The handler that reaches the nodes, which this object disposes.</param>
/// <param name="consistentType">The bucket's consistent type, or null for an eventually consistent bucket.</param>
internal sealed class WatchedBucket(IReadOnlyList<string> urls, HttpMessageHandler handler, string? consistentType)
    : IDisposable
{
    /// <summary>The end of every value that was written with a TTL.</summary>
    public const string ExpiringSuffix = "-expiring";

    // Distinguishes values from the headers of a multipart response.
    private const string ValuePrefix = "value-";
    private readonly HttpClient _http = new(handler) { Timeout = TimeSpan.FromSeconds(3) };

    public string Path { get; } = $"{(consistentType is null ? "" : $"/types/{consistentType}")}/buckets/watched";

    public int Nodes => urls.Count;

    /// <summary>Sets the property <c>watch</c>, and waits until every node has it.</summary>
    public async Task Enable(CancellationToken cancel)
    {
        await Fleet.Until(Set, $"{Path} cannot be watched", cancel);
        for (var node = 0; node < urls.Count; node++)
            await Fleet.Until(() => IsSet(node), $"{Testbed.NameOf(node)} does not watch {Path}", cancel);

        async Task<bool> Set() =>
            await Send(HttpMethod.Put, 0, "/props", JsonContent.Create(new { props = new { watch = true } }))
                is { Status: HttpStatusCode.OK or HttpStatusCode.NoContent };

        async Task<bool> IsSet(int node) =>
            await Send(HttpMethod.Get, node, "/props") is { Status: HttpStatusCode.OK } response
            && (bool?)JsonNode.Parse(response.Body)?["props"]?["watch"] == true;
    }

    /// <summary>Reads from a majority of the owners. Returns the sorted siblings, or "" for a missing key.</summary>
    public async Task<string?> Read(int node, string key) =>
        await Send(HttpMethod.Get, node, $"/keys/{key}?pr=quorum") switch
        {
            { Status: HttpStatusCode.NotFound } => "",
            { Status: HttpStatusCode.OK or HttpStatusCode.MultipleChoices } found => string.Join(
                ' ',
                found.Body.Split('\n', StringSplitOptions.TrimEntries)
                    .Where(static line => line.StartsWith(ValuePrefix, StringComparison.Ordinal))
                    .Order(StringComparer.Ordinal)),
            _ => null,
        };

    public async Task<List<string>?> List(int node) =>
        await Send(HttpMethod.Get, node, "/keys?keys=true") is { Status: HttpStatusCode.OK } listing
            ? KeysOf(listing.Body)
            : null;

    /// <summary>Replaces what a key holds at one node. A TTL of 0 means none.</summary>
    public async Task<bool> Put(int node, string key, long number, int ttlSeconds)
    {
        var headers = await ReplacementHeaders(node, key);
        if (ttlSeconds > 0) headers.Add(("X-Dynamo-Ttl", $"{ttlSeconds}"));
        using var value = new StringContent($"{ValuePrefix}{number}{(ttlSeconds > 0 ? ExpiringSuffix : "")}");
        return await Send(HttpMethod.Put, node, $"/keys/{key}", value, headers) is { Status: HttpStatusCode.NoContent };
    }

    public async Task<bool> Delete(int node, string key) =>
        await Send(HttpMethod.Delete, node, $"/keys/{key}", null, await ReplacementHeaders(node, key))
            is { Status: HttpStatusCode.NoContent };

    /// <summary>Opens the event stream, and returns once the response's headers have arrived.</summary>
    public async Task<HttpResponseMessage> Watch(int node, string? cursor, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{urls[node]}{Path}/watch");
        if (cursor is not null) request.Headers.Add("Last-Event-ID", cursor);
        return await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
    }

    /// <summary>Returns the keys of a listing or of a <c>changed</c> event.</summary>
    public static List<string> KeysOf(string json)
    {
        using var document = JsonDocument.Parse(json);
        return [.. document.RootElement.GetProperty("keys").EnumerateArray().Select(static key => key.GetString()!)];
    }

    public void Dispose() => _http.Dispose();

    private async Task<List<(string, string)>> ReplacementHeaders(int node, string key)
    {
        if (consistentType is not null) return [("X-Dynamo-Overwrite", "true")];
        var read = await Send(HttpMethod.Get, node, $"/keys/{key}");
        return read.Header("X-Riak-Vclock") is { } context ? [("X-Riak-Vclock", context)] : [];
    }

    private Task<HttpReply> Send(
        HttpMethod method, int node, string path, HttpContent? body = null, List<(string, string)>? headers = null) =>
        HttpReply.Send(
            _http, method, urls[node] + Path + path, body,
            [("Accept", "multipart/mixed, */*;q=0.5"), .. headers ?? []]);
}
