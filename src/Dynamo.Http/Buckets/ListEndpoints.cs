using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;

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
        _ => HttpResponses.JsonObject(ctx, static json => { }),
    };

    /// <summary>Handles GET /riak/{bucket}: properties unless props=false, and keys if requested.</summary>
    /// <remarks>A stream always starts with a properties object, even an empty one, because clients skip it.</remarks>
    public static Task LegacyBucket(HttpRequestContext ctx)
    {
        var props = ctx.Target.Query("props") == "false" ? null : ctx.Node.Properties(ctx.Bucket);
        return ctx.Target.Query("keys") switch
        {
            "true" or "stream" => List(ctx, ctx.Bucket, "keys", ctx.Target.Query("keys")!, props, propsFirst: true),
            _ => HttpResponses.JsonObject(ctx, json =>
            {
                if (props is not null) PropertiesEndpoint.Write(json, ctx.Bucket, props);
            }),
        };
    }

    private static async Task List(HttpRequestContext ctx, string? bucket, string field, string mode, BucketProperties? props, bool propsFirst = false)
    {
        if (OperationQuery.ParseTimeout(ctx.Target, out var timeout) is { } error)
        {
            await HttpResponses.Error(ctx, 400, error).ConfigureAwait(false);
            return;
        }

        // Listing is expensive, and HEAD needs no results.
        if (ctx.IsMethod("HEAD"))
        {
            ctx.Response.ContentType = "application/json";
            return;
        }

        var pages = ctx.Node.List(new ListRequest(bucket, timeout), ctx.Aborted);
        if (field == "buckets")
            pages = pages.Select(
                page => page is Listing all ? all with { Names = [.. ctx.Scope.Select(all.Names)] } : page);
        await (mode == "stream" ? Stream(ctx, pages, field, props, propsFirst) : SendBuffered(ctx, pages, field, props)).ConfigureAwait(false);
    }

    private static async Task SendBuffered(HttpRequestContext ctx, IAsyncEnumerable<Outcome> pages, string field, BucketProperties? props)
    {
        using var reservation = new ResponseBufferReservation();
        var body = new ArrayBufferWriter<byte>(1024);
        var json = HttpResponses.JsonWriter(body);
        await using var end = json.ConfigureAwait(false);
        Begin(json, ctx.Bucket, field, props);
        await foreach (var page in pages.WithCancellation(ctx.Aborted))
        {
            if (page is not Listing listing)
            {
                await HttpResponses.Failure(ctx, page).ConfigureAwait(false);
                return;
            }

            foreach (var name in listing.Names) json.WriteStringValue(FormatName(field, name.Span));
            json.Flush();
            if (!reservation.TryGrow(body.WrittenCount))
            {
                await HttpResponses.Text(ctx, 503, $"The list is too large to buffer; use {field}=stream.").ConfigureAwait(false);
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
        HttpRequestContext ctx, IAsyncEnumerable<Outcome> pages, string field, BucketProperties? props, bool propsFirst)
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
            if (!hasStarted && propsFirst) await SendJsonChunk(ctx, json => Write(json, ctx.Bucket, null, [], props)).ConfigureAwait(false);
            hasStarted = true;
            if (page is not Listing listing)
            {
                await SendJsonChunk(ctx, json => WriteError(json, page.Message)).ConfigureAwait(false);
                return;
            }

            if (!await SendNames(ctx, field, listing.Names).ConfigureAwait(false) || listing.Last) return;
        }
    }

    // Splits a large page into several objects, so that the write timeout applies to each one.
    private static async Task<bool> SendNames(HttpRequestContext ctx, string field, ImmutableArray<ReadOnlyMemory<byte>> names)
    {
        foreach (var part in ChunkedWriter.SplitPage(names, static name => name.Length))
            if (!await SendJsonChunk(ctx, json => Write(json, ctx.Bucket, field, part, null)).ConfigureAwait(false)) return false;
        return true;
    }

    // Clients parse one object per HTTP chunk, hence a single write. Returns false if the client is gone.
    private static Task<bool> SendJsonChunk(HttpRequestContext ctx, Action<Utf8JsonWriter> write) =>
        ChunkedWriter.SendChunk(ctx, HttpResponses.JsonBytes(write));

    private static void Write(
        Utf8JsonWriter json, string bucket, string? field, IEnumerable<ReadOnlyMemory<byte>> names, BucketProperties? props)
    {
        Begin(json, bucket, field, props);
        if (field is not null)
        {
            foreach (var name in names) json.WriteStringValue(FormatName(field, name.Span));
            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    // Bucket names are always text; keys may need escaping.
    private static string FormatName(string field, ReadOnlySpan<byte> name) =>
        field == "buckets" ? Encoding.UTF8.GetString(name) : KeyText.Of(name);

    private static void Begin(Utf8JsonWriter json, string bucket, string? field, BucketProperties? props)
    {
        json.WriteStartObject();
        if (props is not null) PropertiesEndpoint.Write(json, bucket, props);
        if (field is not null) json.WriteStartArray(field);
    }

    private static void WriteError(Utf8JsonWriter json, string message)
    {
        json.WriteStartObject();
        json.WriteString("error", message);
        json.WriteEndObject();
    }
}
