using System.Collections.Immutable;
using System.Text;
using Dynamo.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Dynamo.Http;

/// <summary>GET and HEAD of a key.</summary>
internal static class ReadEndpoint
{
    public static async Task Get(HttpRequestContext ctx)
    {
        var error = OperationQuery.Read(ctx.Target, ctx.Node.Properties(ctx.Bucket).NVal, out var query);
        if (error.Length > 0)
        {
            await HttpResponses.Text(ctx, 400, error).ConfigureAwait(false);
            return;
        }

        var outcome = await DataTarget.ReadValue(ctx.Node, ctx.Key, query.Get with { PlainContext = true }).ConfigureAwait(false);
        if (outcome is Found { IsWithoutOwners: true }) HttpResponses.MarkWithoutOwners(ctx);
        await (outcome is Found found ? WriteFound(ctx, found, query.Vtag) : HttpResponses.Failure(ctx, outcome)).ConfigureAwait(false);
    }

    private static Task WriteFound(HttpRequestContext ctx, Found found, string? vtag)
    {
        var siblings = found.Siblings;
        if (!string.IsNullOrEmpty(vtag))
        {
            siblings = siblings.RemoveAll(sibling => Vtag.Of(sibling.Dot) != vtag);
            if (siblings.IsEmpty) return HttpResponses.NotFound(ctx);
        }

        var single = siblings.Length == 1;
        var best = single
            ? ContentNegotiation.Best(ctx.Request.Headers.Accept, ValueHeaders.ContentType(siblings[0].Value!))
            : ContentNegotiation.Best(ctx.Request.Headers.Accept, "text/plain", "multipart/mixed");
        if (best is null)
            return HttpResponses.Text(ctx, 406, single
                ? $"The value is {ValueHeaders.ContentType(siblings[0].Value!)}, which the Accept header excludes."
                : "There are siblings, shown as text/plain or multipart/mixed, which the Accept header excludes.");

        var etag = single || best == "text/plain" ? Vtag.Of(siblings) : Vtag.AsMultipart(Vtag.Of(siblings));
        switch (new Preconditions(ctx.Request.Headers).OnRead(etag, siblings.Max(ValueHeaders.Modified)))
        {
            case PreconditionResult.Failed:
                return HttpResponses.Text(ctx, 412, "Precondition failed.");
            case PreconditionResult.NotModified:
                return ObjectResponse.NotModified(ctx, siblings, found.Context, etag);
            default:
                return single
                    ? ObjectResponse.Single(ctx, siblings[0], found.Context)
                    : ObjectResponse.Siblings(ctx, siblings, found.Context, best == "text/plain"
                        ? SiblingsBody.List(siblings)
                        : SiblingsBody.Multipart(siblings, ctx.BucketPath(ctx.Bucket)));
        }
    }
}

/// <summary>Writes object responses: a single value, or siblings with status 300.</summary>
internal static class ObjectResponse
{
    public static async Task Single(HttpRequestContext ctx, Sibling sibling, ReadOnlyMemory<byte> context, int status = 200)
    {
        var value = sibling.Value!;
        ctx.Response.StatusCode = status;
        SetCommonHeaders(ctx, context, Vtag.Of(sibling.Dot));
        ctx.Response.Headers.LastModified = ValueHeaders.Modified(sibling).ToString("r");
        ctx.Response.Headers.Link = ValueHeaders.Links(value, ctx.BucketPath(ctx.Bucket));
        foreach (var (name, text) in ValueHeaders.Of(value)) ctx.Response.Headers[name] = text;
        SetTtlHeader(ctx, sibling);
        Sandbox(ctx);
        ctx.Response.ContentType = ValueHeaders.ContentType(value);
        ctx.Response.ContentLength = value.Body.Length;
        await ctx.Response.Body.WriteAsync(value.Body, ctx.Aborted).ConfigureAwait(false);
    }

    public static async Task Siblings(
        HttpRequestContext ctx, ImmutableArray<Sibling> siblings, ReadOnlyMemory<byte> context, SiblingsBody body)
    {
        ctx.Response.StatusCode = StatusCodes.Status300MultipleChoices;
        var etag = Vtag.Of(siblings);
        SetCommonHeaders(ctx, context, body.IsList ? etag : Vtag.AsMultipart(etag));
        ctx.Response.Headers.LastModified = siblings.Max(ValueHeaders.Modified).ToString("r");
        Sandbox(ctx);
        ctx.Response.ContentType = body.ContentType;
        ctx.Response.ContentLength = body.Length;
        await body.WriteTo(ctx.Response.Body, ctx.Aborted).ConfigureAwait(false);
    }

    /// <summary>Responds with 304, including the headers that can change while the value does not.</summary>
    public static Task NotModified(HttpRequestContext ctx, ImmutableArray<Sibling> siblings, ReadOnlyMemory<byte> context, string etag)
    {
        SetCommonHeaders(ctx, context, etag);
        if (siblings is [var single]) SetTtlHeader(ctx, single);
        return HttpResponses.Empty(ctx, 304);
    }

    private static void SetCommonHeaders(HttpRequestContext ctx, ReadOnlyMemory<byte> context, string etag)
    {
        HttpResponses.SetContext(ctx, context);
        ctx.Response.Headers.ETag = $"\"{etag}\"";
        // Accept selects among 200, 300 and 406 and controls sandboxing, so caches must key on it.
        ctx.Response.Headers.Vary = "Accept";
    }

    private static void SetTtlHeader(HttpRequestContext ctx, Sibling sibling)
    {
        if (sibling.ExpiresAt <= 0) return;
        var left = DateTimeOffset.UnixEpoch.AddMicroseconds(sibling.ExpiresAt) - DateTimeOffset.UtcNow;
        ctx.Response.Headers[TtlText.Header] = TtlText.Write(left > TimeSpan.Zero ? left : TimeSpan.Zero);
    }

    // Stored HTML must not run with the console's origin when a browser opens it.
    private static void Sandbox(HttpRequestContext ctx)
    {
        if (!ctx.Request.Headers.Accept.ToString().Contains("html", StringComparison.OrdinalIgnoreCase)) return;
        ctx.Response.Headers.ContentSecurityPolicy = "sandbox";
        ctx.Response.Headers.XContentTypeOptions = "nosniff";
    }
}

/// <summary>The body of a 300 response: either a list of vtags or all siblings as multipart/mixed.</summary>
/// <remarks>
/// <code>
///   CRLF --boundary CRLF headers CRLF CRLF body     once per sibling
///   CRLF --boundary-- CRLF
/// </code>
/// This matches Riak's layout. Values are written directly from their buffers, without concatenation.
/// </remarks>
internal sealed class SiblingsBody
{
    private readonly List<ReadOnlyMemory<byte>> _pieces = [];

    private SiblingsBody(string contentType) => ContentType = contentType;

    public string ContentType { get; }

    /// <summary>Whether the body lists only vtags.</summary>
    public bool IsList { get; private init; }

    public long Length { get; private set; }

    /// <summary>Creates a body with one vtag per line.</summary>
    public static SiblingsBody List(ImmutableArray<Sibling> siblings)
    {
        var body = new SiblingsBody("text/plain") { IsList = true };
        var text = new StringBuilder("Siblings:\n");
        foreach (var sibling in siblings) text.Append(Vtag.Of(sibling.Dot)).Append('\n');
        body.Add(text.ToString());
        return body;
    }

    /// <summary>Creates a multipart body. The boundary is random, so that no value can contain it.</summary>
    public static SiblingsBody Multipart(ImmutableArray<Sibling> siblings, string bucketPath)
    {
        var boundary = Vtag.Random();
        var body = new SiblingsBody($"multipart/mixed; boundary={boundary}");
        foreach (var sibling in siblings)
        {
            if (sibling.Value is not { } value) continue;
            var head = new StringBuilder()
                .Append("\r\n--").Append(boundary)
                .Append("\r\nContent-Type: ").Append(ValueHeaders.ContentType(value))
                .Append("\r\nLink: ").Append(ValueHeaders.Links(value, bucketPath))
                .Append("\r\nEtag: ").Append(Vtag.Of(sibling.Dot))
                .Append("\r\nLast-Modified: ").Append(ValueHeaders.Modified(sibling).ToString("r"));
            foreach (var (name, text) in ValueHeaders.Of(value))
                head.Append("\r\n").Append(name).Append(": ").Append(text);
            body.Add(head.Append("\r\n\r\n").ToString());
            body.Add(value.Body);
        }

        body.Add($"\r\n--{boundary}--\r\n");
        return body;
    }

    public async Task WriteTo(Stream stream, CancellationToken cancel)
    {
        foreach (var piece in _pieces) await stream.WriteAsync(piece, cancel).ConfigureAwait(false);
    }

    // Header values are already encoded, one byte per character.
    private void Add(string text) => Add(Encoding.Latin1.GetBytes(text));

    private void Add(ReadOnlyMemory<byte> piece)
    {
        _pieces.Add(piece);
        Length += piece.Length;
    }
}

/// <summary>Content negotiation based on the Accept header.</summary>
internal static class ContentNegotiation
{
    /// <summary>
    /// Returns the offered type with the highest quality, breaking ties by specificity and then by order. Returns null
    /// if none is acceptable.
    /// </summary>
    /// <remarks>A missing or malformed header accepts everything.</remarks>
    public static string? Best(StringValues accept, params ReadOnlySpan<string> offered)
    {
        if (StringValues.IsNullOrEmpty(accept) || accept is ["*/*"]) return offered[0];
        if (!MediaTypeHeaderValue.TryParseList([.. accept.OfType<string>()], out var ranges)) return offered[0];
        if (ranges.Count == 0) return offered[0];
        string? best = null;
        var bestRank = (0.0, int.MaxValue);
        foreach (var type in offered)
        {
            var rank = Rank(ranges, type);
            if (rank.Quality <= 0 || rank.CompareTo(bestRank) <= 0) continue;
            bestRank = rank;
            best = type;
        }

        return best;
    }

    // The most specific range that matches decides.
    private static (double Quality, int Specificity) Rank(IList<MediaTypeHeaderValue> ranges, string type)
    {
        var semicolon = type.IndexOf(';');
        var name = (semicolon < 0 ? type : type[..semicolon]).Trim();
        var slash = name.IndexOf('/');
        var major = slash < 0 ? name : name[..slash];
        var (quality, specificity) = (0.0, 0);
        foreach (var range in ranges)
        {
            var matches = range.MatchesAllTypes ? 1
                : range.MatchesAllSubTypes && range.Type.Equals(major, StringComparison.OrdinalIgnoreCase) ? 2
                : range.MediaType.Equals(name, StringComparison.OrdinalIgnoreCase) ? 3
                : 0;
            if (matches > specificity) (quality, specificity) = (range.Quality ?? 1.0, matches);
        }

        return (quality, specificity);
    }
}
