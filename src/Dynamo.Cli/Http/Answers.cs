using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Net.Http.Headers;

namespace Dynamo.Cli.Http;

/// <summary>One of a key's values.</summary>
/// <param name="Tag">Its entity tag, which tells siblings apart.</param>
/// <param name="ContentType">Its content type.</param>
/// <param name="LastModified">When it was written, as the node says it; "" when it does not.</param>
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
    /// <summary>The terms by which its key can be found, by index field.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Index { get; init; } = new Dictionary<string, IReadOnlyList<string>>();
}

/// <summary>What a node says about a key.</summary>
/// <param name="Context">The context to give back with the next put or delete; null when the node sent none.</param>
/// <param name="Values">None: not found. Several: siblings.</param>
/// <param name="Deleted">Not found because it was deleted.</param>
internal sealed record KeyAnswer(string? Context, IReadOnlyList<StoredValue> Values, bool Deleted);

/// <summary>Reads what a node answers.</summary>
internal static class AnswerReading
{
    /// <summary>A whole number.</summary>
    public static async Task<Int128?> ReadNumber(this HttpResponseMessage answer, CancellationToken cancel)
    {
        await answer.Check(cancel);
        var text = await answer.Content.ReadAsStringAsync(cancel);
        return Int128.TryParse(text, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new CommandFailure(ExitCode.Failure, $"The node answered with something that is no number: {text}");
    }

    /// <summary>What is said about a key.</summary>
    public static async Task<KeyAnswer> ReadKey(this HttpResponseMessage answer, CancellationToken cancel)
    {
        var context = answer.Header("X-Riak-Vclock");
        if (answer.StatusCode == HttpStatusCode.NotFound)
            return new KeyAnswer(context, [], answer.Header("X-Riak-Deleted") is not null);
        if (answer.StatusCode == HttpStatusCode.MultipleChoices)
        {
            await using var body = await answer.Content.ReadAsStreamAsync(cancel);
            var siblings = await Siblings.Read(answer.Header("Content-Type") ?? "", body, cancel);
            return new KeyAnswer(context, siblings, false);
        }

        await answer.Check(cancel);
        if (answer.StatusCode == HttpStatusCode.NoContent) return new KeyAnswer(context, [], false);
        var headers = answer.Headers.NonValidated.Select(h => KeyValuePair.Create(h.Key, h.Value.ToString()));
        var bytes = await answer.Content.ReadAsByteArrayAsync(cancel);
        var value = Siblings.Make(name => answer.Header(name), headers, bytes);
        return new KeyAnswer(context, [value], false);
    }

    /// <summary>Makes sure that nothing was refused.</summary>
    /// <exception cref="CommandFailure">It was; with the node's own sentence.</exception>
    public static async Task Check(this HttpResponseMessage answer, CancellationToken cancel)
    {
        if (answer.IsSuccessStatusCode) return;
        var body = (await answer.Content.ReadAsStringAsync(cancel)).Trim();
        var sentence = body.Length > 0 ? body : $"The node answered {(int)answer.StatusCode} without a sentence.";
        var code = answer.StatusCode == HttpStatusCode.ServiceUnavailable ? ExitCode.Unavailable : ExitCode.Failure;
        throw new CommandFailure(code, sentence);
    }

    /// <summary>A header of the answer or of its body; null when absent.</summary>
    public static string? Header(this HttpResponseMessage answer, string name) =>
        answer.Headers.NonValidated.TryGetValues(name, out var values)
        || answer.Content.Headers.NonValidated.TryGetValues(name, out values)
            ? values.ToString()
            : null;
}

/// <summary>A page of a streamed list of keys or buckets.</summary>
internal sealed record ListPage(IReadOnlyList<string>? Keys, IReadOnlyList<string>? Buckets, string? Error);

/// <summary><c>/admin/cluster</c>: the cluster as one node sees it.</summary>
internal sealed record ClusterAnswer(
    string Name, string Id, IReadOnlyList<MemberAnswer> Members, MembershipDocument? Membership = null, string? Self = null);

/// <summary>A ring member as one node sees it; the share is in partitions, the URL "" when it is not known.</summary>
internal sealed record MemberAnswer(string Name, int Weight, string Zone, int Share, bool Reachable, string Url, double RoundTripMs = 0);

/// <summary><c>/admin/ring</c>: the owner of every partition, in ring order.</summary>
internal sealed record RingAnswer(int Partitions, IReadOnlyList<string> Owners);

/// <summary><c>/admin/preflist/{bucket}/{key}</c>: where a key belongs.</summary>
internal sealed record PreferenceListAnswer(
    string Bucket,
    string Key,
    int NVal,
    int Partition,
    string Position,
    IReadOnlyList<PreferredNode> Primaries,
    IReadOnlyList<PreferredNode> Fallbacks);

/// <summary>A node of a preference list.</summary>
internal sealed record PreferredNode(string Node, bool Reachable);

/// <summary><c>/admin/cluster</c> as far as membership goes; null where the node cannot say.</summary>
internal sealed record ClusterMembershipAnswer(string Name, string Id, string Self, MembershipDocument? Membership);

/// <summary>The membership as one node knows it.</summary>
internal sealed record MembershipDocument(
    int Commits, VersionDocument Settled, VersionDocument? Next, int TransfersLeft, IReadOnlyList<StandingDocument> Nodes,
    IReadOnlyList<ChangeDocument> Staged, string? Absence = null);

/// <summary>A ring: how many commits made it, and what gave way in it.</summary>
internal sealed record VersionDocument(int Version, IReadOnlyList<string> Violations);

/// <summary>A node of the ring that is or of the one that is coming, and how far it has come.</summary>
internal sealed record StandingDocument(
    string Name, string Zone, int Weight, int WeightNext, int Partitions, int PartitionsNext, string Step, bool Reachable,
    string Url, double RoundTripMs = 0)
{
    /// <summary>Whether it is to become a member.</summary>
    public bool IsJoining => Weight == 0 && WeightNext > 0;

    /// <summary>Whether it is to become a member and nobody has ever heard of it.</summary>
    public bool IsMissing => IsJoining && !Reachable && Url.Length == 0;

    /// <summary>What to do about a node that is missing.</summary>
    public static string ToStart(string name) =>
        $"Start it (docs/operations/membership.md says how; 'dynamo up' does it when it is started again), or take its join back: 'dynamo cluster remove {name}', then commit.";
}

/// <summary>A change that is staged.</summary>
internal sealed record ChangeDocument(string By, string Sentence);

/// <summary>What answers a change that was staged, and clear.</summary>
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

/// <summary>What one node gets from another; from nobody when all who have it are removed.</summary>
internal sealed record MoveDocument(string? From, string To, int Replicas, long? Keys, long? Bytes);

/// <summary>Sets and maps of a node.</summary>
internal static class DataTypes
{
    /// <summary>Reads one; null when there is none.</summary>
    public static Task<JsonNode?> Data(
        this NodeClient node, string bucket, string key, string query, CancellationToken cancel) =>
        node.JsonIfFound(HttpMethod.Get, Path(node, bucket, key) + query, cancel);

    /// <summary>Changes one.</summary>
    /// <param name="node">The node.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="query">Options.</param>
    /// <param name="update">What to change.</param>
    /// <param name="context">What was seen, for removes; null to take what the node sees.</param>
    /// <param name="cancel">Ends the waiting.</param>
    public static Task Update(
        this NodeClient node, string bucket, string key, string query, JsonObject update, string? context,
            CancellationToken cancel)
    {
        if (context is not null) update["context"] = context;
        return node.Send(HttpMethod.Post, Path(node, bucket, key) + query, update, cancel);
    }

    /// <summary>Deletes one, or what a context has seen of it; false when there was none.</summary>
    public static async Task<bool> DeleteData(
        this NodeClient node, string bucket, string key, string query, string? context, CancellationToken cancel) =>
        await node.JsonIfFound(
            HttpMethod.Delete, Path(node, bucket, key) + query, cancel,
            context is null ? null : new JsonObject { ["context"] = context }) is not null;

    private static string Path(NodeClient node, string bucket, string key) =>
        $"{node.BucketPath(bucket)}/datatypes/{Uri.EscapeDataString(key)}";
}

/// <summary>Reads the siblings of a <c>multipart/mixed</c> answer.</summary>
internal static class Siblings
{
    private const string MetadataPrefix = "X-Riak-Meta-";

    /// <summary>Every part of the body, in the node's order.</summary>
    /// <exception cref="CommandFailure">The body is not what its content type says.</exception>
    public static async Task<IReadOnlyList<StoredValue>> Read(string contentType, Stream body, CancellationToken cancel) =>
        [.. (await Parts(contentType, body, cancel)).Select(static part => Make(part.Headers.GetValueOrDefault, part.Headers, part.Body))];

    /// <summary>The same with all headers.</summary>
    /// <exception cref="CommandFailure">The body is not what its content type says.</exception>
    public static async Task<List<(Dictionary<string, string> Headers, byte[] Body)>> Parts(string contentType, Stream body, CancellationToken cancel)
    {
        if (!MediaTypeHeaderValue.TryParse(contentType, out var type)
            || !type.MediaType.Equals("multipart/mixed", StringComparison.OrdinalIgnoreCase)
            || HeaderUtilities.RemoveQuotes(type.Boundary) is not { Length: > 0 } boundary)
            throw new CommandFailure(
                ExitCode.Failure, $"The node sent siblings as '{contentType}', not as multipart/mixed.");

        var reader = new MultipartReader(boundary.ToString(), body)
        {
            // A value carries its user's metadata in headers, and there may be far more of them than a form field has.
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

    /// <summary>A value from its headers and bytes.</summary>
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
