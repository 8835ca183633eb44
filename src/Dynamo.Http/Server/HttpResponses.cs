using System.Buffers;
using System.Collections.Immutable;
using System.IO.Compression;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Dynamo.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Dynamo.Http;

/// <summary>Helpers that write HTTP responses.</summary>
internal static class HttpResponses
{
    /// <summary>
    /// The Cache-Control value of every response. Without it, caches apply heuristics (even to 300, 404 and 501) and
    /// serve stale data.
    /// </summary>
    public static readonly StringValues NoCache = "no-cache";

    private static readonly JsonWriterOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly JsonWriterOptions Indented = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Indented = true,
        IndentSize = 4,
    };

    /// <summary>Responds with a status code and a plain-text message.</summary>
    public static Task Text(HttpContext http, int status, string message) =>
        Bytes(http, status, "text/plain", Encoding.UTF8.GetBytes(message + "\n"));

    /// <inheritdoc cref="Text(HttpContext, int, string)"/>
    public static Task Text(HttpRequestContext ctx, int status, string message) => Text(ctx.Http, status, message);

    /// <summary>Responds with 503 and a Retry-After header.</summary>
    public static Task Overloaded(HttpContext http, string message)
    {
        http.Response.Headers.RetryAfter = "1";
        return Text(http, 503, message);
    }

    public static Task Empty(HttpRequestContext ctx, int status)
    {
        ctx.Response.StatusCode = status;
        return Task.CompletedTask;
    }

    /// <summary>Responds with success and no body. Like Riak, it still sets the content type.</summary>
    public static Task Success(HttpRequestContext ctx, string? contentType, int status = 204)
    {
        ctx.Response.ContentType = contentType;
        return Empty(ctx, status);
    }

    public static Task Bytes(HttpContext http, int status, string contentType, ReadOnlyMemory<byte> body)
    {
        http.Response.StatusCode = status;
        http.Response.ContentType = contentType;
        http.Response.ContentLength = body.Length;
        return http.Response.Body.WriteAsync(body, http.RequestAborted).AsTask();
    }

    public static Task Json(HttpRequestContext ctx, Action<Utf8JsonWriter> write, int status = 200) =>
        Bytes(ctx.Http, status, "application/json", JsonBytes(write));

    /// <summary>Creates a JSON writer with the options that all responses use.</summary>
    public static Utf8JsonWriter JsonWriter(IBufferWriter<byte> to) => new(to, Plain);

    public static ReadOnlyMemory<byte> JsonBytes(Action<Utf8JsonWriter> write, bool indented = false)
    {
        var buffer = new ArrayBufferWriter<byte>(1024);
        using (var writer = new Utf8JsonWriter(buffer, indented ? Indented : Plain)) write(writer);
        return buffer.WrittenMemory;
    }

    /// <summary>Responds with Riak's 404 body, plus the deletion headers if there is a tombstone.</summary>
    public static Task NotFound(HttpRequestContext ctx, NotFound? outcome = null)
    {
        if (outcome is { DeletedAt: not null }) ctx.Response.Headers["X-Riak-Deleted"] = "true";
        if (outcome is { Context.Length: > 0 }) SetContext(ctx, outcome.Context);
        if (outcome is { IsWithoutOwners: true }) MarkWithoutOwners(ctx);
        return Text(ctx, 404, "not found");
    }

    /// <summary>Marks a response as served only by fallbacks, so it may lack the owners' data.</summary>
    public static void MarkWithoutOwners(HttpRequestContext ctx) => ctx.Response.Headers["X-Dynamo-Owners"] = "none";

    /// <summary>Sets the causal context header, unless the context is empty.</summary>
    public static void SetContext(HttpRequestContext ctx, ReadOnlyMemory<byte> context)
    {
        if (context.Length > 0) ctx.Response.Headers["X-Riak-Vclock"] = Convert.ToBase64String(context.Span);
    }

    /// <summary>Maps an unsuccessful outcome to an error response.</summary>
    public static Task Failure(HttpRequestContext ctx, Outcome outcome) => outcome switch
    {
        NotFound notFound => NotFound(ctx, notFound),
        Unavailable(var kind, var needed, var got, var mayApply) => Text(ctx, 503, $"{Unsatisfied(kind, needed, got, mayApply)}."),
        TimedOut(var kind, var needed, var got, var mayApply) =>
            Text(ctx, 503, $"request timed out: {Unsatisfied(kind, needed, got, mayApply)}."),
        Core.Overloaded => Overloaded(ctx.Http, outcome.Sentence),
        NotReady => Text(ctx, 503, outcome.Sentence),
        TooLarge => Text(ctx, 413, outcome.Sentence),
        BadContext or BadRequest => Text(ctx, 400, outcome.Sentence),
        _ => Text(ctx, 500, $"Unexpected outcome: {outcome.GetType().Name}."),
    };

    // Riak's wording, which some clients parse: "R-value unsatisfied: 1/2" is got/needed.
    private static string Unsatisfied(QuorumKind kind, int needed, int got, bool mayTakeEffect) =>
        $"{kind}-value unsatisfied: {got}/{needed}" + (mayTakeEffect ? "; the write may still take effect" : "");
}

/// <summary>Writes large responses with backpressure, and aborts the connection if the client stalls.</summary>
internal static class ChunkedWriter
{
    /// <summary>The maximum time that a client may take to read one chunk.</summary>
    public static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(60);

    /// <summary>The chunk size, in bytes.</summary>
    public const int ChunkBytes = 16 << 10;

    /// <summary>Writes bytes in chunks of <see cref="ChunkBytes"/>. Returns false if the client is gone.</summary>
    public static async Task<bool> Send(HttpRequestContext ctx, ReadOnlyMemory<byte> bytes)
    {
        for (var at = 0; at < bytes.Length; at += ChunkBytes)
            if (!await SendChunk(ctx, bytes.Slice(at, Math.Min(ChunkBytes, bytes.Length - at))).ConfigureAwait(false)) return false;
        return true;
    }

    /// <summary>Writes a JSON document of any size, with a Content-Length.</summary>
    public static Task SendJson(HttpRequestContext ctx, ReadOnlyMemory<byte> json)
    {
        ctx.Response.ContentType = "application/json";
        ctx.Response.ContentLength = json.Length;
        return Send(ctx, json);
    }

    /// <summary>
    /// Splits a page into parts of about <see cref="ChunkBytes"/>, so that the timeout applies to each part and a slow
    /// client is not taken for a stalled one. An empty page yields one part.
    /// </summary>
    public static IEnumerable<ImmutableArray<T>> SplitPage<T>(ImmutableArray<T> page, Func<T, int> lengthOf)
    {
        var next = 0;
        do
        {
            var (first, bytes) = (next, 0);
            while (next < page.Length && bytes < ChunkBytes) bytes += lengthOf(page[next++]);
            yield return page[first..next];
        }
        while (next < page.Length);
    }

    /// <summary>Writes bytes in a single write. Returns false if the client is gone.</summary>
    public static async Task<bool> SendChunk(HttpRequestContext ctx, ReadOnlyMemory<byte> bytes)
    {
        var sending = ctx.Response.BodyWriter.WriteAsync(bytes, ctx.Aborted);
        if (sending.IsCompletedSuccessfully) return !sending.Result.IsCompleted;
        try
        {
            return !(await sending.AsTask().WaitAsync(WriteTimeout, ctx.Aborted).ConfigureAwait(false)).IsCompleted;
        }
        catch (TimeoutException)
        {
            ctx.Http.Abort();
            return false;
        }
    }
}

/// <summary>The memory reserved for a large buffered response. Disposing releases it.</summary>
internal sealed class ResponseBufferReservation : IDisposable
{
    /// <summary>The limit for one response; larger results must be streamed.</summary>
    private const int MaxBytes = 64 << 20;

    /// <summary>The limit for all buffered responses in this process together.</summary>
    private const long MaxTotalBytes = 256 << 20;

    private static long s_totalBytes;

    private long _bytes;

    /// <summary>Sets the reservation to a new total. Returns false if that exceeds a limit.</summary>
    public bool TryGrow(long bytes)
    {
        var more = bytes - _bytes;
        _bytes = bytes;
        return Interlocked.Add(ref s_totalBytes, more) <= MaxTotalBytes && bytes <= MaxBytes;
    }

    public void Dispose()
    {
        Interlocked.Add(ref s_totalBytes, -_bytes);
        _bytes = 0;
    }
}

/// <summary>
/// Compresses long metadata text (deflate, then base64). Metadata size is limited, and some clients send hundreds of
/// similar links.
/// </summary>
internal static class MetadataCompression
{
    private const int MinLengthToCompress = 1024, MaxBytes = 128 * 1024;

    /// <summary>Returns the compressed text, or null if it is too short to need compression.</summary>
    public static string? Compress(string text)
    {
        if (text.Length < MinLengthToCompress) return null;
        var packed = new MemoryStream();
        using (var deflate = new DeflateStream(packed, CompressionLevel.Optimal, leaveOpen: true)) deflate.Write(Encoding.UTF8.GetBytes(text));
        return Convert.ToBase64String(packed.GetBuffer(), 0, (int)packed.Length);
    }

    /// <summary>Decompresses an untrusted entry. Returns "" if it is invalid or too large.</summary>
    public static string Decompress(string entry)
    {
        var packed = new byte[entry.Length];
        if (!Convert.TryFromBase64String(entry, packed, out var length)) return "";
        try
        {
            using var inflate = new DeflateStream(new MemoryStream(packed, 0, length), CompressionMode.Decompress);
            var text = new byte[MaxBytes];
            var read = inflate.ReadAtLeast(text, MaxBytes, throwOnEndOfStream: false);
            return read < MaxBytes ? Encoding.UTF8.GetString(text, 0, read) : "";
        }
        catch (InvalidDataException)
        {
            return "";
        }
    }
}
