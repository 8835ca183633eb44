using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Dynamo.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Dynamo.Http;

/// <summary>The result of evaluating a read's preconditions.</summary>
internal enum PreconditionResult
{
    /// <summary>Respond normally.</summary>
    Proceed,

    /// <summary>304: the client's copy is current.</summary>
    NotModified,

    /// <summary>412: a precondition does not hold.</summary>
    Failed,
}

/// <summary>A request's conditional headers, evaluated in the order of RFC 9110, section 13.2.2.</summary>
/// <remarks>On a write they are advisory: two writers may both pass and leave siblings.</remarks>
internal sealed record Preconditions
{
    private readonly string _ifMatch, _ifNoneMatch;
    private readonly DateTimeOffset? _ifModifiedSince, _ifUnmodifiedSince;

    /// <summary>Parses the headers, ignoring invalid dates as the RFC requires.</summary>
    public Preconditions(IHeaderDictionary headers)
    {
        _ifMatch = headers.IfMatch.ToString();
        _ifNoneMatch = headers.IfNoneMatch.ToString();
        _ifModifiedSince = Date(headers.IfModifiedSince);
        _ifUnmodifiedSince = Date(headers.IfUnmodifiedSince);
    }

    /// <summary>Whether a write must be preceded by a read.</summary>
    public bool AppliesToWrites => HasIfMatch || HasIfNoneMatch || _ifUnmodifiedSince is not null;

    public bool HasIfMatch => _ifMatch.Length > 0;

    public bool HasIfNoneMatch => _ifNoneMatch.Length > 0;

    /// <summary>Evaluates the preconditions for a read of an existing value.</summary>
    /// <param name="etag">The ETag of the selected representation, without quotes.</param>
    /// <param name="modified">The modification time, in whole seconds.</param>
    public PreconditionResult OnRead(string etag, DateTimeOffset modified)
    {
        if (HasIfMatch ? !MatchesState(_ifMatch, Vtag.StateOf(etag)) : _ifUnmodifiedSince < modified) return PreconditionResult.Failed;
        var unchanged = HasIfNoneMatch ? MatchesTag(_ifNoneMatch, etag) : _ifModifiedSince >= modified;
        return unchanged ? PreconditionResult.NotModified : PreconditionResult.Proceed;
    }

    /// <summary>Returns whether a write may proceed. The ETag is null if there is no live value.</summary>
    public bool AllowWrite(string? etag, DateTimeOffset modified)
    {
        if (etag is null) return !HasIfMatch;
        if (HasIfMatch ? !MatchesState(_ifMatch, etag) : _ifUnmodifiedSince < modified) return false;
        return !HasIfNoneMatch || !MatchesState(_ifNoneMatch, etag);
    }

    // Matches the ETag of either representation: the sibling list or multipart.
    private static bool MatchesState(string list, string etag) => MatchesTag(list, etag) || MatchesTag(list, Vtag.AsMultipart(etag));

    // Parses a list of "tag", W/"tag" or *. Unquoted tags, which Riak writes in multipart parts, are accepted too.
    // Compressing proxies make tags weak (nginx) or add a suffix ("tag-gzip" in Apache, "tag--gzip" in Jetty, "tag;gz"
    // in LiteSpeed); these still identify the version.
    private static bool MatchesTag(string list, string etag)
    {
        foreach (var item in list.Split(','))
        {
            var tag = item.AsSpan().Trim();
            if (tag is "*") return true;
            if (tag.StartsWith("W/", StringComparison.OrdinalIgnoreCase)) tag = tag[2..];
            if (tag.Length >= 2 && tag[0] == '"' && tag[^1] == '"') tag = tag[1..^1];
            if (tag.StartsWith(etag) && (tag.Length == etag.Length || !char.IsAsciiLetterOrDigit(tag[etag.Length]))) return true;
        }

        return false;
    }

    private static DateTimeOffset? Date(string? text) =>
        HeaderUtilities.TryParseDate(text, out var date) ? date : null;
}

/// <summary>Version tags: a 22-character base-62 hash of a version's dot, identical on every node.</summary>
internal static class Vtag
{
    private const string Digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    private const int Length = 22;
    private const char Multipart = 'm';

    public static string Of(Dot dot)
    {
        var node = dot.Replica.Node.Name;
        Span<byte> input = stackalloc byte[16 + Encoding.UTF8.GetMaxByteCount(NodeId.MaxLength)];
        BinaryPrimitives.WriteUInt64BigEndian(input, dot.Replica.Generation);
        BinaryPrimitives.WriteUInt64BigEndian(input[8..], dot.Counter);
        return node.Length > NodeId.MaxLength
            ? Of(Encoding.UTF8.GetBytes($"{dot.Replica.Generation}/{dot.Counter}/{node}"))
            : Of(input[..(16 + Encoding.UTF8.GetBytes(node, input[16..]))]);
    }

    /// <summary>Returns the unquoted ETag: the vtag of a single version, or a hash of all siblings' vtags.</summary>
    public static string Of(ImmutableArray<Sibling> siblings) => siblings.Length == 1
        ? Of(siblings[0].Dot)
        : Of(Encoding.ASCII.GetBytes(string.Concat(siblings.Select(static s => Of(s.Dot)))));

    /// <summary>
    /// Returns the ETag of the multipart representation. It must differ from the sibling list's, because a cache may
    /// store both and revalidates by ETag.
    /// </summary>
    public static string AsMultipart(string etag) => etag + Multipart;

    /// <summary>Strips the multipart suffix, leaving the tag of the underlying state.</summary>
    public static string StateOf(string etag) => etag.Length == Length + 1 && etag[^1] == Multipart ? etag[..^1] : etag;

    /// <summary>Returns a random base-62 string, for generated keys and multipart boundaries.</summary>
    public static string Random() => RandomNumberGenerator.GetString(Digits, 27);

    private static string Of(ReadOnlySpan<byte> input)
    {
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(input, digest);
        var number = BinaryPrimitives.ReadUInt128BigEndian(digest);
        return string.Create(Length, number, static (text, rest) =>
        {
            for (var i = text.Length - 1; i >= 0; i--)
            {
                (rest, var digit) = UInt128.DivRem(rest, 62);
                text[i] = Digits[(int)digit];
            }
        });
    }
}

/// <summary>A key's state according to a quorum read just before a conditional write.</summary>
/// <remarks>Conditions are advisory: two writers may both find the state they ask for, and leave siblings.</remarks>
/// <param name="Etag">The current ETag, or null if there is no live value.</param>
/// <param name="Modified">The modification time.</param>
/// <param name="Context">The causal context for replacing this state. A tombstone has one too.</param>
/// <param name="Failure">The failure of the read, or null if it succeeded.</param>
internal sealed record CurrentKeyState(string? Etag, DateTimeOffset Modified, ReadOnlyMemory<byte> Context, Outcome? Failure = null)
{
    public static async Task<CurrentKeyState> Read(INodePort node, Key key, GetOptions options) =>
        await DataTarget.ReadValue(node, key, options with { PlainContext = true }).ConfigureAwait(false) switch
        {
            Found found => new CurrentKeyState(Vtag.Of(found.Siblings), found.Siblings.Max(ValueHeaders.Modified), found.Context),
            // Only fallbacks responded, and the owners may hold a value.
            NotFound { IsWithoutOwners: true } => new CurrentKeyState(null, default, default, new Unavailable(QuorumKind.PR, 1, 0)),
            NotFound notFound => new CurrentKeyState(null, default, notFound.Context),
            var failure => new CurrentKeyState(null, default, default, failure),
        };

    /// <summary>Returns whether a live value exists and has exactly the versions of the given context.</summary>
    public bool MatchesContext(ReadOnlyMemory<byte> context) => Etag is not null && ContextCodec.AreOfSameVersions(Context.Span, context.Span);
}
