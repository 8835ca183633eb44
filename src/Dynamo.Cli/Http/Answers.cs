using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Net.Http.Headers;

namespace Dynamo.Cli.Http;

/// <summary>One of a key's values.</summary>
/// <param name="Tag">Its entity tag, which tells siblings apart.</param>
/// <param name="ContentType">Its content type.</param>
/// <param name="LastModified">The Last-Modified header; "" if absent.</param>
/// <param name="Metadata">The user's metadata, without the header's prefix.</param>
/// <param name="Deleted">Whether this is a tombstone.</param>
/// <param name="Bytes">The value.</param>
internal sealed record StoredValue(
    string Tag,
    string ContentType,
    string LastModified,
    IReadOnlyDictionary<string, string> Metadata,
    bool Deleted,
    byte[] Bytes)
{
    /// <summary>The secondary index terms, by field.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Index { get; init; } = new Dictionary<string, IReadOnlyList<string>>();
}

/// <summary>The result of reading or writing a key.</summary>
/// <param name="Context">The context for the next put or delete; null if the node sent none.</param>
/// <param name="Values">The values: none if the key was not found, several if it has siblings.</param>
/// <param name="Deleted">Whether the key was not found because it has been deleted.</param>
internal sealed record KeyResponse(string? Context, IReadOnlyList<StoredValue> Values, bool Deleted);

/// <summary>Extension methods that parse a node's HTTP responses.</summary>
internal static class NodeResponseExtensions
{
    /// <summary>Reads the body as an integer.</summary>
    public static async Task<Int128?> ReadNumber(this HttpResponseMessage response, CancellationToken cancel)
    {
        await response.EnsureSuccess(cancel);
        var text = await response.Content.ReadAsStringAsync(cancel);
        return Int128.TryParse(text, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new CommandFailure(ExitCode.Failure, $"The node's response is not a number: {text}");
    }

    /// <summary>Reads a key's context and values.</summary>
    public static async Task<KeyResponse> ReadKey(this HttpResponseMessage response, CancellationToken cancel)
    {
        var context = response.Header("X-Riak-Vclock");
        if (response.StatusCode == HttpStatusCode.NotFound)
            return new KeyResponse(context, [], response.Header("X-Riak-Deleted") is not null);
        if (response.StatusCode == HttpStatusCode.MultipleChoices)
        {
            await using var body = await response.Content.ReadAsStreamAsync(cancel);
            var siblings = await Siblings.Read(response.Header("Content-Type") ?? "", body, cancel);
            return new KeyResponse(context, siblings, false);
        }

        await response.EnsureSuccess(cancel);
        if (response.StatusCode == HttpStatusCode.NoContent) return new KeyResponse(context, [], false);
        var headers = response.Headers.NonValidated.Select(h => KeyValuePair.Create(h.Key, h.Value.ToString()));
        var bytes = await response.Content.ReadAsByteArrayAsync(cancel);
        var value = Siblings.Make(name => response.Header(name), headers, bytes);
        return new KeyResponse(context, [value], false);
    }

    /// <summary>Checks that the request succeeded.</summary>
    /// <exception cref="CommandFailure">It failed. The message is the response body.</exception>
    public static async Task EnsureSuccess(this HttpResponseMessage response, CancellationToken cancel)
    {
        if (response.IsSuccessStatusCode) return;
        var body = (await response.Content.ReadAsStringAsync(cancel)).Trim();
        var message = body.Length > 0 ? body : $"The node returned status {(int)response.StatusCode} without a message.";
        var code = response.StatusCode == HttpStatusCode.ServiceUnavailable ? ExitCode.Unavailable : ExitCode.Failure;
        throw new CommandFailure(code, message);
    }

    /// <summary>Returns a response header or content header; null if absent.</summary>
    public static string? Header(this HttpResponseMessage response, string name) =>
        response.Headers.NonValidated.TryGetValues(name, out var values)
        || response.Content.Headers.NonValidated.TryGetValues(name, out values)
            ? values.ToString()
            : null;
}

/// <summary>A page of a streamed list of keys or buckets.</summary>
internal sealed record ListPage(IReadOnlyList<string>? Keys, IReadOnlyList<string>? Buckets, string? Error);

/// <summary><c>/admin/cluster</c>: the cluster as one node sees it.</summary>
internal sealed record ClusterResponse(
    string Name, string Id, IReadOnlyList<MemberResponse> Members, MembershipDocument? Membership = null, string? Self = null);

/// <summary>A ring member as one node sees it; the share is in partitions, the URL "" when it is not known.</summary>
internal sealed record MemberResponse(string Name, int Weight, string Zone, int Share, bool Reachable, string Url, double RoundTripMs = 0);

/// <summary><c>/admin/ring</c>: the owner of every partition, in ring order.</summary>
internal sealed record RingResponse(int Partitions, IReadOnlyList<string> Owners);

/// <summary><c>/admin/preflist/{bucket}/{key}</c>: a key's preference list.</summary>
internal sealed record PreferenceListResponse(
    string Bucket,
    string Key,
    int NVal,
    int Partition,
    string Position,
    IReadOnlyList<PreferredNode> Primaries,
    IReadOnlyList<PreferredNode> Fallbacks);

/// <summary>A node of a preference list.</summary>
internal sealed record PreferredNode(string Node, bool Reachable);

/// <summary>The membership part of <c>/admin/cluster</c>, which is null if the node cannot report it.</summary>
internal sealed record ClusterMembershipResponse(string Name, string Id, string Self, MembershipDocument? Membership);

/// <summary>The membership as one node knows it.</summary>
internal sealed record MembershipDocument(
    int Commits, VersionDocument Settled, VersionDocument? Next, int TransfersLeft, IReadOnlyList<NodeStepDocument> Nodes,
    IReadOnlyList<ChangeDocument> Staged, string? Absence = null);

/// <summary>A ring's version (its number of commits) and the placement rules that it violates.</summary>
internal sealed record VersionDocument(int Version, IReadOnlyList<string> Violations);

/// <summary>A node of the current or pending ring, and its step in the membership change.</summary>
internal sealed record NodeStepDocument(
    string Name, string Zone, int Weight, int WeightNext, int Partitions, int PartitionsNext, string Step, bool Reachable,
    string Url, double RoundTripMs = 0)
{
    /// <summary>Whether the node is in the pending ring only.</summary>
    public bool IsJoining => Weight == 0 && WeightNext > 0;

    /// <summary>Whether the node is joining but has never contacted the cluster.</summary>
    public bool IsMissing => IsJoining && !Reachable && Url.Length == 0;

    /// <summary>Returns the remedy for a node that is missing.</summary>
    public static string MissingNodeRemedy(string name) =>
        $"Start it (see docs/operations/membership.md, or restart 'dynamo up'), or cancel the join with 'dynamo cluster remove {name}', then commit.";
}

/// <summary>A staged change: its author and description.</summary>
internal sealed record ChangeDocument(string By, string Sentence);

/// <summary>The response to staging or clearing changes.</summary>
internal sealed record StagedDocument(IReadOnlyList<ChangeDocument> Staged);

/// <summary><c>/admin/cluster/plan</c>: what committing would do.</summary>
internal sealed record PlanDocument(
    string BasedOn,
    IReadOnlyList<ChangeDocument> Changes,
    IReadOnlyList<PlannedNodeDocument> Nodes,
    int PartitionsMoved,
    int ReplicasMoved,
    long? KeysMoved,
    long? BytesMoved,
    IReadOnlyList<MoveDocument> Moves,
    IReadOnlyList<string> Violations,
    IReadOnlyList<string> Warnings);

/// <summary>A node's row in a plan.</summary>
internal sealed record PlannedNodeDocument(
    string Name, string Zone, string State, int Weight, int WeightNext, int Partitions, int PartitionsNext);

/// <summary>A planned transfer between two nodes. It has no source if all its replicas are being removed.</summary>
internal sealed record MoveDocument(string? From, string To, int Replicas, long? Keys, long? Bytes);

/// <summary>Extension methods for a node's set and map API.</summary>
internal static class DataTypes
{
    /// <summary>Reads a set or map; returns null if it does not exist.</summary>
    public static Task<JsonNode?> Data(
        this NodeClient node, string bucket, string key, string query, CancellationToken cancel) =>
        node.JsonIfFound(HttpMethod.Get, Path(node, bucket, key) + query, cancel);

    /// <summary>Updates a set or map. Without a context, removes apply to the state that the node reads.</summary>
    public static Task Update(
        this NodeClient node, string bucket, string key, string query, JsonObject update, string? context,
            CancellationToken cancel)
    {
        if (context is not null) update["context"] = context;
        return node.Send(HttpMethod.Post, Path(node, bucket, key) + query, update, cancel);
    }

    /// <summary>Deletes a set or map, or the part that a context covers. Returns false if it was not found.</summary>
    public static async Task<bool> DeleteData(
        this NodeClient node, string bucket, string key, string query, string? context, CancellationToken cancel) =>
        await node.JsonIfFound(
            HttpMethod.Delete, Path(node, bucket, key) + query, cancel,
            context is null ? null : new JsonObject { ["context"] = context }) is not null;

    private static string Path(NodeClient node, string bucket, string key) =>
        $"{node.BucketPath(bucket)}/datatypes/{Uri.EscapeDataString(key)}";
}

/// <summary>Parses the siblings in a <c>multipart/mixed</c> response.</summary>
internal static class Siblings
{
    private const string MetadataPrefix = "X-Riak-Meta-";

    /// <summary>Returns the siblings, in the order of the response.</summary>
    /// <exception cref="CommandFailure">The body is not valid multipart content.</exception>
    public static async Task<IReadOnlyList<StoredValue>> Read(string contentType, Stream body, CancellationToken cancel) =>
        [.. (await Parts(contentType, body, cancel)).Select(static part => Make(part.Headers.GetValueOrDefault, part.Headers, part.Body))];

    /// <summary>Returns the headers and body of each part.</summary>
    /// <exception cref="CommandFailure">The body is not valid multipart content.</exception>
    public static async Task<List<(Dictionary<string, string> Headers, byte[] Body)>> Parts(string contentType, Stream body, CancellationToken cancel)
    {
        if (!MediaTypeHeaderValue.TryParse(contentType, out var type)
            || !type.MediaType.Equals("multipart/mixed", StringComparison.OrdinalIgnoreCase)
            || HeaderUtilities.RemoveQuotes(type.Boundary) is not { Length: > 0 } boundary)
            throw new CommandFailure(
                ExitCode.Failure, $"The node sent siblings as '{contentType}', not as multipart/mixed.");

        var reader = new MultipartReader(boundary.ToString(), body)
        {
            // User metadata is sent as headers, which can exceed the default limits for form data.
            HeadersCountLimit = 1024,
            HeadersLengthLimit = 1 << 20,
        };
        List<(Dictionary<string, string>, byte[])> parts = [];
        try
        {
            while (await reader.ReadNextSectionAsync(cancel) is { } part)
            {
                using var bytes = new MemoryStream();
                await part.Body.CopyToAsync(bytes, cancel);
                var headers = (part.Headers ?? []).ToDictionary(
                    h => h.Key, h => h.Value.ToString(), StringComparer.OrdinalIgnoreCase);
                parts.Add((headers, bytes.ToArray()));
            }
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            throw new CommandFailure(ExitCode.Failure, $"The node's list of siblings cannot be read: {e.Message}");
        }

        return parts;
    }

    /// <summary>Creates a value from its headers and bytes.</summary>
    /// <param name="header">Looks a header up; null when it is absent.</param>
    /// <param name="all">Every header, for the metadata.</param>
    /// <param name="bytes">The value.</param>
    public static StoredValue Make(
        Func<string, string?> header, IEnumerable<KeyValuePair<string, string>> all, byte[] bytes)
    {
        var metadata = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var headers = all.ToList();
        foreach (var (name, value) in headers)
            if (name.StartsWith(MetadataPrefix, StringComparison.OrdinalIgnoreCase))
                metadata[name[MetadataPrefix.Length..]] = value;
        return new StoredValue(
            (header("ETag") ?? "").Trim('"'),
            header("Content-Type") ?? "application/octet-stream",
            header("Last-Modified") ?? "",
            metadata,
            header("X-Riak-Deleted") is not null,
            bytes)
        {
            Index = Indexes.Read(headers),
        };
    }
}
