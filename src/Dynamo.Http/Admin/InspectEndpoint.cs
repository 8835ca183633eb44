using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>GET /admin/inspect/{bucket}/{key}: the result of a get as one JSON document, for the console.</summary>
/// <remarks>
/// Accepts the parameters of a normal get. Values are base64; those over 64 KiB are reported only by length unless
/// <c>whole=true</c> is set. A deleted key still has a context.
/// </remarks>
internal static class InspectEndpoint
{
    private const int MaxShownBytes = 64 * 1024;

    public static async Task Get(HttpRequestContext ctx)
    {
        var properties = ctx.Node.Properties(ctx.Bucket);
        var error = OperationQuery.Read(ctx.Target, properties.NVal, out var query);
        if (error.Length > 0)
        {
            await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
            return;
        }

        var outcome = await ctx.Node.Execute(new GetRequest(ctx.Key, query.Get)).ConfigureAwait(false);
        if (outcome is not (Found or NotFound))
        {
            await HttpResponses.Failure(ctx, outcome).ConfigureAwait(false);
            return;
        }

        var siblings = outcome is Found found ? found.Siblings : [];
        var (context, deleted) = outcome switch
        {
            Found f => (f.Context, false),
            NotFound notFound => (notFound.Context, notFound.DeletedAt is not null),
            _ => default,
        };
        var limit = ctx.Target.Query("whole") == "true" ? int.MaxValue : MaxShownBytes;
        await HttpResponses.Json(ctx, json =>
        {
            json.WriteStartObject();
            json.WriteString("bucket", TypedBucket.BucketOf(ctx.Bucket));
            json.WriteString("key", KeyText.Of(ctx.Key.Name));
            json.WriteString("path", ctx.KeyPath(ctx.Key));
            json.WriteBoolean("deleted", deleted);
            json.WriteString("context", context.IsEmpty ? null : Convert.ToBase64String(context.Span));
            // Written as a string, because the sum can exceed JavaScript's integer precision.
            json.WriteString("counter", Counter.ValueOf(siblings)?.ToString(CultureInfo.InvariantCulture));
            json.WriteBoolean("last_write_wins", properties.IsLastWriteWins);
            json.WriteStartArray("siblings");
            foreach (var sibling in siblings) RecordJson.Write(json, sibling, limit);
            json.WriteEndArray();
            json.WriteEndObject();
        }).ConfigureAwait(false);
    }
}

/// <summary>Writes a record as diagnostic JSON: its clock and its siblings with their dots.</summary>
internal static class RecordJson
{
    /// <summary>Longer bodies are reported only by length.</summary>
    private const int MaxShownBytes = 1024;

    public static void Write(Utf8JsonWriter json, Record record)
    {
        json.WriteStartObject();
        json.WriteStartArray("clock");
        foreach (var range in record.Clock.Ranges)
        {
            json.WriteStartObject();
            WriteReplica(json, range.Replica);
            json.WriteNumber("first", range.First);
            json.WriteNumber("last", range.Last);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteBoolean("deleted", record.IsDeleted);
        json.WriteStartArray("siblings");
        foreach (var sibling in record.Siblings) Write(json, sibling, MaxShownBytes);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>Writes one sibling, omitting its body if that exceeds the given size.</summary>
    public static void Write(Utf8JsonWriter json, Sibling sibling, int maxShownBytes)
    {
        json.WriteStartObject();
        json.WriteStartObject("dot");
        WriteReplica(json, sibling.Dot.Replica);
        json.WriteNumber("counter", sibling.Dot.Counter);
        json.WriteEndObject();
        json.WriteString("vtag", Vtag.Of(sibling.Dot));
        json.WriteNumber("timestamp", sibling.Timestamp);
        json.WriteBoolean("tombstone", sibling.IsTombstone);
        if (sibling.Value is { } value)
        {
            json.WriteString("content_type", value.ContentType);
            json.WriteString("content_encoding", value.ContentEncoding);
            json.WriteStartObject("metadata");
            foreach (var (name, text) in value.Metadata) json.WriteString(name, text);
            json.WriteEndObject();
            WriteIndex(json, value);
            json.WriteStartObject("headers");
            foreach (var (name, text) in HeadersOf(value)) json.WriteString(name, text);
            json.WriteEndObject();
            json.WriteNumber("bytes", value.Body.Length);
            if (value.Body.Length <= maxShownBytes) json.WriteBase64String("value", value.Body.Span);
        }

        json.WriteEndObject();
    }

    private static void WriteIndex(Utf8JsonWriter json, Value value)
    {
        var fields = new SortedDictionary<string, List<string>>(StringComparer.Ordinal);
        var latin = StoredHeader.Latin(value);
        foreach (var (name, text) in value.Metadata)
        {
            var entryTerms = IndexText.TermsOf(name, text, latin.Contains(name), out var field);
            if (field.Length == 0) continue;
            if (!fields.TryGetValue(field, out var terms)) fields.Add(field, terms = []);
            terms.AddRange(entryTerms.Select(static term => KeyText.Of(term)));
        }

        json.WriteStartObject("index");
        foreach (var (field, terms) in fields)
        {
            json.WriteStartArray(field);
            foreach (var term in terms) json.WriteStringValue(term);
            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    // The headers needed to put the same value back. Browser scripts also pass header bytes as characters.
    private static IEnumerable<(string Name, string Text)> HeadersOf(Value value)
    {
        yield return ("Content-Type", ValueHeaders.ContentType(value));
        if (LinkHeader.Of(value) is { Length: > 0 } links)
            yield return ("Link", HeaderText.Write(links, StoredHeader.Latin(value).Contains(LinkHeader.Entry)));
        foreach (var header in ValueHeaders.Of(value)) yield return header;
    }

    // The 64-bit generation is written in hexadecimal, because JSON parsers would round it.
    private static void WriteReplica(Utf8JsonWriter json, ReplicaId replica)
    {
        json.WriteString("node", replica.Node.Name);
        json.WriteString("generation", replica.Generation.ToString("x16", CultureInfo.InvariantCulture));
    }
}

/// <summary>The contents of one node's local store for a key.</summary>
/// <param name="Status">The result of reading the partition replica; Missing if there are only hints.</param>
/// <param name="Record">The replica's record when Status is Found, else null.</param>
/// <param name="Hints">Records kept here for other nodes, sorted by owner; often empty.</param>
public sealed record LocalRecord(StoreReadStatus Status, Record? Record, ImmutableArray<LocalHint> Hints);

/// <summary>A hint: a record stored on behalf of another node.</summary>
/// <param name="Owner">The node it is intended for.</param>
/// <param name="Record">The record.</param>
public sealed record LocalHint(NodeId Owner, Record Record);

/// <summary>A key's active preference list as Riak reports it, with fallbacks for unreachable owners.</summary>
internal static class Preflist
{
    /// <summary>Returns the key's partition and the nodes that currently serve it.</summary>
    public static async Task<(PartitionId Partition, List<(NodeId Node, bool IsOwner)> Nodes)> Of(
        INodePort node, Key key)
    {
        var status = await node.Status().ConfigureAwait(false);
        var reachable = status.Nodes.Where(static other => other.Reachable).Select(static other => other.Node)
            .ToHashSet();
        var ring = node.Ring;
        var n = node.Properties(key.Bucket).NVal;
        var partition = ring.PartitionOf(key);
        var nodes = ring.PreferenceList(partition, ring.Nodes.Length)
            .Select((other, rank) => (Node: other, IsOwner: rank < n))
            .Where(other => other.Node == node.Self || reachable.Contains(other.Node)).Take(n);
        return (partition, [.. nodes]);
    }

    /// <summary>Handles GET /buckets/{bucket}/keys/{key}/preflist.</summary>
    public static async Task Get(HttpRequestContext ctx)
    {
        var (partition, nodes) = await Of(ctx.Node, ctx.Key).ConfigureAwait(false);
        await HttpResponses.Json(ctx, json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("preflist");
            foreach (var (node, isOwner) in nodes)
            {
                json.WriteStartObject();
                json.WriteNumber("partition", partition.Index);
                json.WriteString("node", node.Name);
                json.WriteBoolean("primary", isOwner);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }).ConfigureAwait(false);
    }
}

/// <summary>Writes a ring as JSON: owners by name, and replicas as indexes into the node list.</summary>
internal static class RingJson
{
    /// <summary>
    /// Writes the ring with <paramref name="n"/> replicas per partition, plus any ownership changes in progress. The
    /// membership is null if the node does not know it yet.
    /// </summary>
    public static void Write(Utf8JsonWriter json, Ring ring, int n, MembershipStatus? membership)
    {
        json.WriteStartObject();
        json.WriteNumber("partitions", ring.PartitionCount);
        WriteOwners(json, "owners", ring);
        json.WriteStartArray("nodes");
        foreach (var node in ring.Nodes) json.WriteStringValue(node.Name);
        json.WriteEndArray();
        WriteReplicas(json, ring, n);
        if (membership?.Next is { } next) WriteChange(json, membership.Settled.Ring, next.Ring);
        else json.WriteNull("change");
        json.WriteEndObject();
    }

    private static void WriteOwners(Utf8JsonWriter json, string name, Ring ring)
    {
        json.WriteStartArray(name);
        for (var p = 0; p < ring.PartitionCount; p++) json.WriteStringValue(ring.OwnerOf(new PartitionId(p)).Name);
        json.WriteEndArray();
    }

    private static void WriteReplicas(Utf8JsonWriter json, Ring ring, int n)
    {
        json.WriteStartArray("replicas");
        for (var p = 0; p < ring.PartitionCount; p++)
        {
            json.WriteStartArray();
            foreach (var owner in ring.PreferenceList(new PartitionId(p), Math.Min(n, ring.Nodes.Length)))
                json.WriteNumberValue(ring.IndexOf(owner));
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    private static void WriteChange(Utf8JsonWriter json, Ring settled, Ring next)
    {
        json.WriteStartObject("change");
        WriteOwners(json, "owners", settled);
        WriteOwners(json, "owners_next", next);
        json.WriteStartArray("moved");
        for (var p = 0; p < next.PartitionCount; p++)
            if (settled.OwnerOf(new PartitionId(p)) != next.OwnerOf(new PartitionId(p))) json.WriteNumberValue(p);
        json.WriteEndArray();
        json.WriteEndObject();
    }
}
