using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Core.Copying;
using Dynamo.Http;

namespace Dynamo.Cli.Copy;

/// <summary>A Riak cluster, read over HTTP.</summary>
/// <remarks>
/// Plain values are read conditionally, by ETag. Data types are always read in full, from <c>/datatypes</c> or
/// <c>/counters</c>: when Riak merges their replicas it keeps the ETag of one, so the value can change without it.
/// The headers of a value without siblings are ambiguous, so its metadata comes from the <see cref="RiakPort"/>.
/// </remarks>
internal sealed class RiakSource : ICopySource
{
    // Checkpoints from before version 0.4.0 hold bare ETags, of values that may have been copied without some metadata.
    // They lack these prefixes, so those values are read once more, as are those that were copied over HTTP alone.
    private const string HttpPrefix = "etag:", ExactPrefix = "exact:", DataTypeTag = "crdt";

    private const int MaxReads = 3;

    private readonly NodeClient _node;
    private readonly RiakClient _client;
    private readonly RiakValues _values;
    private readonly TransientRetry _retry;
    private readonly SemaphoreSlim _slots;

    private RiakSource(
        NodeClient node, NodeAccess access, RiakValues values, List<string> members, int parallel,
        TransientRetry retry)
    {
        (_node, _values, _retry) = (node, values, retry);
        _client = new RiakClient(node, access);
        _slots = new SemaphoreSlim(parallel);
        Members = [.. members.Order(StringComparer.Ordinal).DefaultIfEmpty(node.Url.Authority).Select(IdOf)];
        Id = Members[0];
    }

    public string Name => $"Riak at {_node.Url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped)}";

    /// <summary>The identity that names the dots of counters: by default that of the first ring member.</summary>
    public string Id { get; set; }

    /// <summary>The identities that the ring members would give the cluster, in order.</summary>
    public IReadOnlyList<string> Members { get; }

    /// <summary>The identities that earlier copies may have used; empty if the operator has chosen one.</summary>
    public IReadOnlyList<string> Aliases { get; set; } = [];

    /// <summary>The Protocol Buffers port, which the source disposes; null to read only over HTTP.</summary>
    public RiakPort? Port { private get; set; }

    private string ETagPrefix => Port is null ? HttpPrefix : ExactPrefix;

    /// <summary>Returns the identity for a node name, or for a name chosen by the operator.</summary>
    public static string IdOf(string name) => $"riak {name}";

    /// <summary>Connects to Riak and reads its ring members.</summary>
    /// <param name="node">Any node, with headers decoded as Latin-1 and no credentials in its URL.</param>
    /// <param name="access">The credentials and trusted certificates.</param>
    /// <param name="parallel">The maximum number of concurrent requests.</param>
    /// <param name="retry">The retry policy.</param>
    /// <param name="cancel">Cancels the request.</param>
    public static async Task<RiakSource> Open(
        NodeClient node, NodeAccess access, int parallel, TransientRetry retry, CancellationToken cancel)
    {
        using var stats = await node.SendUnchecked(HttpMethod.Get, "/stats", cancel);
        if (stats.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
            or HttpStatusCode.UpgradeRequired)
        {
            throw Failure(
                $"{node.Url.Host} requires HTTPS and a valid user and password. Use --from https://USER@HOST:PORT, "
                + "and pass the password with --from-token-file.");
        }

        List<string> members = [];
        try
        {
            if (stats.IsSuccessStatusCode)
                members = JsonNode.Parse(await stats.Content.ReadAsStringAsync(cancel))?["ring_members"]
                    .Deserialize<List<string>>() ?? [];
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            throw Failure($"{node.Url.Authority} is neither Riak nor Dynamo: its /stats is not a JSON object.");
        }

        var values = new RiakValues(RiakClient.HeadersOf(stats).Select(static header => header.Name));
        return new RiakSource(node, access, values, members, parallel, retry);
    }

    public IEnumerable<string> Remarks(CopyOptions options) => options.Types.Count > 0 ? [] :
        ["Riak does not list its bucket types over HTTP. Name each with --type (see 'riak admin bucket-type list')."];

    public async Task<IReadOnlyList<CopyType>> Types(IReadOnlyList<string> named, CancellationToken cancel)
    {
        var types = new List<CopyType>();
        foreach (var type in named.Count == 0 ? [TypedBucket.Default] : named.Distinct())
        {
            if (type == TypedBucket.Default)
            {
                types.Add(new CopyType(type, []));
                continue;
            }

            using var response = await _node.SendUnchecked(HttpMethod.Get, $"{CopyBucket.PathOf(type)}/props", cancel);
            if (response.StatusCode == HttpStatusCode.NotFound)
                throw Failure($"Riak has no active bucket type {type}.");
            await response.EnsureSuccess(cancel);
            var document = JsonNode.Parse(await response.Content.ReadAsStringAsync(cancel));
            types.Add(new CopyType(type, document?["props"] as JsonObject ?? []));
        }

        return types;
    }

    public async IAsyncEnumerable<string> Buckets(
        string type, string query, [EnumeratorCancellation] CancellationToken cancel)
    {
        await foreach (var page in _node.Stream($"{CopyBucket.PathOf(type)}/buckets?buckets=stream{query}", cancel))
            foreach (var bucket in page.Buckets ?? []) yield return bucket;
    }

    public async Task<JsonObject> Properties(string type, string bucket, CancellationToken cancel)
    {
        var path = $"{new CopyBucket(type, bucket, null).Path}/props";
        return (await _retry.Try(token => _node.Json(path, token), cancel))["props"] as JsonObject ?? [];
    }

    public async IAsyncEnumerable<IReadOnlyList<byte[]>> Keys(
        CopyBucket bucket, string query, [EnumeratorCancellation] CancellationToken cancel)
    {
        await foreach (var page in _node.Stream($"{bucket.Path}/keys?keys=stream{query}", cancel))
            yield return [.. (page.Keys ?? []).Select(Encoding.UTF8.GetBytes)];
    }

    public DynamoError? PartsOf(CopyBucket bucket, byte[] name, ICollection<Key> parts)
    {
        var error = bucket.DataType is null or DataKind.Counter
            ? Key.Create(bucket.Type, bucket.Name, name, out var key)
            : Key.CreateData(bucket.Type, bucket.Name, name, out key);
        if (error is null) parts.Add(key);
        return error;
    }

    public async Task<IReadOnlyList<ReadResponse>> Read(
        IReadOnlyList<ReadRequest> requests, ulong stamp, CancellationToken cancel) =>
        await Task.WhenAll(requests.Select(async request =>
        {
            await _slots.WaitAsync(cancel);
            try
            {
                return await _retry.Try(token => Read(request, new ForeignVersions(Id, stamp), token), cancel);
            }
            catch (Exception error) when (error is InvalidDataException or JsonException or ArgumentException
                or InvalidOperationException)
            {
                // The last two exception types come from JSON of an unexpected shape, and from names that Dynamo cannot store.
                return ReadResponse.Failed($"Riak's response cannot be read: {error.Message}");
            }
            finally
            {
                _slots.Release();
            }
        }));

    public void Dispose()
    {
        Port?.Dispose();
        _client.Dispose();
        _node.Dispose();
        _slots.Dispose();
    }

    private async Task<ReadResponse> Read(ReadRequest request, ForeignVersions versions, CancellationToken cancel)
    {
        for (var i = 0; i < MaxReads; i++)
            if (await TryRead(request, versions, cancel) is { } response) return response;
        return ReadResponse.Failed(
            $"Its version at {Port!.Address} differs from that over HTTP. Run the copy again if the key is being "
            + "written, or else name a node of the same cluster with --from-pb.");
    }

    // Returns null if the two ports have returned different versions.
    private async Task<ReadResponse?> TryRead(ReadRequest request, ForeignVersions versions, CancellationToken cancel)
    {
        var key = request.Key;
        var etag = request.Tag.StartsWith(ETagPrefix, StringComparison.Ordinal) ? request.Tag[ETagPrefix.Length..] : "";

        // The body of a set or map is in an Erlang format, so it is needed only to look at siblings.
        var response = await _client.Read(
            key.IsData ? HttpMethod.Head : HttpMethod.Get, PathOf(key, "keys"), etag, cancel);
        if (key.IsData && response.Status == HttpStatusCode.MultipleChoices)
            response = await _client.Read(HttpMethod.Get, PathOf(key, "keys"), "", cancel);
        if (response.Status is not (HttpStatusCode.OK or HttpStatusCode.MultipleChoices)) return WithoutValue(response);

        var siblings = RiakValues.SiblingsOf(response);
        if (siblings.Count == 0) return ReadResponse.Absent;
        var plain = siblings.FindAll(sibling => !IsDataType(sibling.Header("Content-Type"), key));
        if (key.IsData && plain.Count > 0)
            return ReadResponse.Failed("It has a plain value in a bucket of data types. Remove that in Riak.");

        if (Port is not null && response.Status == HttpStatusCode.OK && plain.Count == 1)
            return await WithExactMetadata(Port, key, response, cancel);

        var values = new List<(string, long, Value)>();
        foreach (var sibling in plain)
        {
            if (_values.Convert(sibling, out var value) is { } error) return ReadResponse.Failed(error.Message);
            values.Add((sibling.ETag, sibling.Timestamp, value));
        }

        var record = ForeignVersions.Of(values);
        if (plain.Count == siblings.Count) return ReadResponse.Found(record, ETagPrefix + response.ETag);
        var data = await ReadDataType(request, versions, response.Timestamp, cancel);
        return data.Status == ReadStatus.Found ? data with { Record = data.Record.Merge(record) } : data;
    }

    private static async Task<ReadResponse?> WithExactMetadata(
        RiakPort port, Key key, RiakResponse response, CancellationToken cancel)
    {
        // Metadata with the name ETag is appended to that header.
        var vtag = response.ETag.Split('"')[0];
        if (await port.ReadHeads(key, cancel) is not [var head] || head.Vtag.ToStringUtf8() != vtag) return null;
        return RiakValues.Convert(head, response.Body, out var value) is { } error
            ? ReadResponse.Failed(error.Message)
            : ReadResponse.Found(ForeignVersions.Of([(vtag, response.Timestamp, value)]), ExactPrefix + vtag);
    }

    private async Task<ReadResponse> ReadDataType(
        ReadRequest request, ForeignVersions versions, long timestamp, CancellationToken cancel)
    {
        // Counters in the default type predate data types and have a resource of their own.
        var key = request.Key;
        var isLegacy = CopyBucket.Of(key).Type == TypedBucket.Default;
        var response = await _client.Read(HttpMethod.Get, PathOf(key, isLegacy ? "counters" : "datatypes"), "", cancel);
        if (response.Status != HttpStatusCode.OK) return WithoutValue(response);
        var document = JsonNode.Parse(Encoding.UTF8.GetString(response.Body)) ?? throw new JsonException("It is null.");
        if (key.IsData)
        {
            return RiakData.Read(document, out var update) is { } error ? ReadResponse.Failed(error.Message)
                : ReadResponse.Found(versions.Of(update, request.Before, timestamp), DataTypeTag);
        }

        return RiakData.TryEntry(isLegacy ? document : document["value"], out var entry)
            ? ReadResponse.Found(versions.Of(entry, request.Before, timestamp), DataTypeTag)
            : ReadResponse.Failed(RiakData.CounterOutOfRange);
    }

    private static ReadResponse WithoutValue(RiakResponse response) => response.Status switch
    {
        HttpStatusCode.NotModified => ReadResponse.Unchanged,
        HttpStatusCode.NotFound => response.IsTombstone ? ReadResponse.Absent : ReadResponse.Missing,
        HttpStatusCode.ServiceUnavailable => ReadResponse.Unavailable("Too few of its replicas in Riak respond."),
        _ => ReadResponse.Failed($"Riak returned {(int)response.Status} {response.Reason}."),
    };

    private static bool IsDataType(string contentType, Key key) => key.IsData
        ? contentType.StartsWith("application/riak_", StringComparison.Ordinal)
        : contentType == "application/riak_counter";

    private static string PathOf(Key key, string resource) =>
        $"{CopyBucket.Of(key).Path}/{resource}/{PercentEncoding.Encode(key.UserName)}";
}
