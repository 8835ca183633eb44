using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>Bucket and key listings, either buffered or streamed page by page.</summary>
/// <remarks>
/// A failure before the first page becomes an error status. A later failure ends the stream with <c>{"error":"…"}</c>.
/// </remarks>
internal static class ListEndpoints
{
    public static Task Buckets(HttpRequestContext ctx) => ctx.Target.Query("buckets") switch
    {
        "true" or "stream" => List(
            ctx, ctx.Type == TypedBucket.Default ? null : TypedBucket.OfType(ctx.Type), "buckets", ctx.Target.Query("buckets")!, null),
        _ => HttpResponses.Text(ctx, 400, "To list buckets, specify buckets=true or buckets=stream."),
    };

    public static Task Keys(HttpRequestContext ctx) => ctx.Target.Query("keys") switch
    {
        "true" or "stream" => List(ctx, ctx.Bucket, "keys", ctx.Target.Query("keys")!, null),
        _ => HttpResponses.Json(ctx, static json =>
        {
            json.WriteStartObject();
            json.WriteEndObject();
        }),
    };

    /// <summary>Handles GET /riak/{bucket}: properties unless props=false, and keys if requested.</summary>
    /// <remarks>A stream always starts with a properties object, even an empty one, because clients skip it.</remarks>
    public static Task LegacyBucket(HttpRequestContext ctx)
    {
        var props = ctx.Target.Query("props") == "false" ? null : ctx.Node.Properties(ctx.Bucket);
        return ctx.Target.Query("keys") switch
        {
            "true" or "stream" => List(ctx, ctx.Bucket, "keys", ctx.Target.Query("keys")!, props, propsFirst: true),
            _ => HttpResponses.Json(ctx, json =>
            {
                json.WriteStartObject();
                if (props is not null) PropertiesEndpoint.Write(json, ctx.Bucket, props);
                json.WriteEndObject();
            }),
        };
    }

    private static async Task List(HttpRequestContext ctx, string? bucket, string label, string mode, BucketProperties? props, bool propsFirst = false)
    {
        if (OperationQuery.Timeout(ctx.Target, out var timeout) is { Length: > 0 } error)
        {
            await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
            return;
        }

        // Listing is expensive, and HEAD needs no results.
        if (ctx.IsMethod("HEAD"))
        {
            ctx.Response.ContentType = "application/json";
            return;
        }

        var pages = ctx.Node.List(new ListRequest(bucket, timeout), ctx.Aborted);
        await (mode == "stream" ? Stream(ctx, pages, label, props, propsFirst) : SendBuffered(ctx, pages, label, props)).ConfigureAwait(false);
    }

    private static async Task SendBuffered(HttpRequestContext ctx, IAsyncEnumerable<Outcome> pages, string label, BucketProperties? props)
    {
        using var reservation = new ResponseBufferReservation();
        var body = new ArrayBufferWriter<byte>(1024);
        var json = HttpResponses.JsonWriter(body);
        await using var end = json.ConfigureAwait(false);
        Begin(json, ctx.Bucket, label, props);
        await foreach (var page in pages.WithCancellation(ctx.Aborted))
        {
            if (page is not Listing listing)
            {
                await HttpResponses.Failure(ctx, page).ConfigureAwait(false);
                return;
            }

            foreach (var name in listing.Names) json.WriteStringValue(Text(label, name.Span));
            json.Flush();
            if (!reservation.TryGrow(body.WrittenCount))
            {
                await HttpResponses.Text(ctx, 503, $"The list is too large to buffer; use {label}=stream.").ConfigureAwait(false);
                return;
            }

            if (listing.Last) break;
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.Flush();
        await ChunkedWriter.SendJson(ctx, body.WrittenMemory).ConfigureAwait(false);
    }

    private static async Task Stream(
        HttpRequestContext ctx, IAsyncEnumerable<Outcome> pages, string label, BucketProperties? props, bool propsFirst)
    {
        var hasStarted = false;
        await foreach (var page in pages.WithCancellation(ctx.Aborted))
        {
            if (!hasStarted && page is not Listing)
            {
                await HttpResponses.Failure(ctx, page).ConfigureAwait(false);
                return;
            }

            if (!hasStarted) ctx.Response.ContentType = "application/json";
            if (!hasStarted && propsFirst) await Chunk(ctx, json => Write(json, ctx.Bucket, null, [], props)).ConfigureAwait(false);
            hasStarted = true;
            if (page is not Listing listing)
            {
                await Chunk(ctx, json => WriteError(json, page.Sentence)).ConfigureAwait(false);
                return;
            }

            if (!await Names(ctx, label, listing.Names).ConfigureAwait(false) || listing.Last) return;
        }
    }

    // Splits a large page into several objects, so that the write timeout applies to each one.
    private static async Task<bool> Names(HttpRequestContext ctx, string label, ImmutableArray<ReadOnlyMemory<byte>> names)
    {
        foreach (var part in ChunkedWriter.SplitPage(names, static name => name.Length))
            if (!await Chunk(ctx, json => Write(json, ctx.Bucket, label, part, null)).ConfigureAwait(false)) return false;
        return true;
    }

    // Clients parse one object per HTTP chunk, hence a single write. Returns false if the client is gone.
    private static Task<bool> Chunk(HttpRequestContext ctx, Action<Utf8JsonWriter> write) => ChunkedWriter.SendChunk(ctx, HttpResponses.JsonBytes(write));

    private static void Write(
        Utf8JsonWriter json, string bucket, string? label, IEnumerable<ReadOnlyMemory<byte>> names, BucketProperties? props)
    {
        Begin(json, bucket, label, props);
        if (label is not null)
        {
            foreach (var name in names) json.WriteStringValue(Text(label, name.Span));
            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    // Bucket names are always text; keys may need escaping.
    private static string Text(string label, ReadOnlySpan<byte> name) =>
        label == "buckets" ? Encoding.UTF8.GetString(name) : KeyText.Of(name);

    private static void Begin(Utf8JsonWriter json, string bucket, string? label, BucketProperties? props)
    {
        json.WriteStartObject();
        if (props is not null) PropertiesEndpoint.Write(json, bucket, props);
        if (label is not null) json.WriteStartArray(label);
    }

    private static void WriteError(Utf8JsonWriter json, string message)
    {
        json.WriteStartObject();
        json.WriteString("error", message);
        json.WriteEndObject();
    }
}
