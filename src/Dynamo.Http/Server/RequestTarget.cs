using System.Diagnostics;
using System.Globalization;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>A raw request target: the still percent-encoded path segments, and the query.</summary>
/// <remarks>
/// Keys are arbitrary bytes, so Kestrel's decoded path is unusable: it decodes or loses %2F, dot segments and invalid
/// UTF-8.
/// </remarks>
internal sealed class RequestTarget
{
    private readonly List<(string Name, string Value)> _query;

    private RequestTarget(string[] segments, string? type, List<(string Name, string Value)> query)
    {
        Segments = segments;
        Type = type;
        _query = query;
    }

    /// <summary>
    /// The path segments, without any <c>/types/{type}</c> prefix before <c>/buckets</c>. A trailing slash yields an
    /// empty last segment.
    /// </summary>
    public string[] Segments { get; }

    /// <summary>The bucket type from that prefix, still percent-encoded, or null.</summary>
    public string? Type { get; }

    /// <summary>Reads origin-form (<c>/path?query</c>) and absolute-form (<c>http://host/path?query</c>) targets.</summary>
    public static RequestTarget Parse(string raw)
    {
        var scheme = raw.StartsWith('/') ? -1 : raw.IndexOf("://", StringComparison.Ordinal);
        if (scheme >= 0)
        {
            var slash = raw.IndexOfAny(['/', '?'], scheme + 3);
            raw = slash < 0 ? "/" : raw[slash..];
        }

        var mark = raw.IndexOf('?');
        var path = mark < 0 ? raw : raw[..mark];
        var segments = path is "/" or "" ? [] : path[(path[0] == '/' ? 1 : 0)..].Split('/');
        var type = segments is ["types", var named, "buckets", ..] ? named : null;
        if (type is not null) segments = segments[2..];
        return new RequestTarget(segments, type, mark < 0 ? [] : ParseQuery(raw[(mark + 1)..]));
    }

    /// <summary>Returns the first value of a query parameter, or null if it is absent.</summary>
    public string? Query(string name)
    {
        foreach (var pair in _query)
            if (pair.Name == name) return pair.Value;
        return null;
    }

    private static List<(string Name, string Value)> ParseQuery(string query)
    {
        var pairs = new List<(string Name, string Value)>();
        foreach (var part in query.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            var equals = part.IndexOf('=');
            pairs.Add(equals < 0 ? (DecodeComponent(part), "") : (DecodeComponent(part[..equals]), DecodeComponent(part[(equals + 1)..])));
        }

        return pairs;
    }

    // Malformed encoding is left as is, so that the parameter's own validation reports it by name.
    private static string DecodeComponent(string text) =>
        text.AsSpan().IndexOfAny('%', '+') < 0 ? text
        : PercentEncoding.TryDecode(text, plusIsSpace: true, out var bytes) ? Encoding.UTF8.GetString(bytes) : text;
}

/// <summary>Percent-encoding of arbitrary bytes (RFC 3986, section 2.1).</summary>
internal static class PercentEncoding
{
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    /// <summary>Attempts to decode a path segment or query component. Fails on an invalid % escape.</summary>
    /// <param name="text">The encoded text; other characters stand for their UTF-8 bytes.</param>
    /// <param name="plusIsSpace">Whether + means a space, as in a query; in a path it is itself.</param>
    /// <param name="bytes">The decoded bytes.</param>
    public static bool TryDecode(ReadOnlySpan<char> text, bool plusIsSpace, out byte[] bytes)
    {
        var into = new byte[Encoding.UTF8.GetMaxByteCount(text.Length)];
        bytes = [];
        var length = 0;
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] == '%')
            {
                if (i + 2 >= text.Length || !char.IsAsciiHexDigit(text[i + 1]) || !char.IsAsciiHexDigit(text[i + 2]))
                    return false;
                into[length++] = byte.Parse(text.Slice(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
                i += 2;
            }
            else if (text[i] == '+' && plusIsSpace)
            {
                into[length++] = (byte)' ';
            }
            else
            {
                var run = text[i..].IndexOfAny('%', '+');
                if (run < 0) run = text.Length - i;
                if (run == 0) run = 1;
                length += Encoding.UTF8.GetBytes(text.Slice(i, run), into.AsSpan(length));
                i += run - 1;
            }
        }

        bytes = into.AsSpan(0, length).ToArray();
        return true;
    }

    /// <summary>Encodes everything but letters, digits, '-', '.', '_' and '~'.</summary>
    public static string Encode(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        foreach (var b in bytes)
        {
            if (char.IsAsciiLetterOrDigit((char)b) || b is (byte)'-' or (byte)'.' or (byte)'_' or (byte)'~')
                text.Append((char)b);
            else
                text.Append('%').Append(b.ToString("X2", CultureInfo.InvariantCulture));
        }

        return text.ToString();
    }

    /// <summary>Attempts to decode bytes as strict UTF-8.</summary>
    public static bool TryDecodeUtf8(ReadOnlySpan<byte> bytes, out string text)
    {
        if (!System.Text.Unicode.Utf8.IsValid(bytes))
        {
            text = "";
            return false;
        }

        text = StrictUtf8.GetString(bytes);
        return true;
    }
}

/// <summary>Reads the bucket and the key that a path names.</summary>
internal static class PathParameters
{
    // The plus_in_keys setting is agreed as soon as a new cluster's nodes connect. A node that lost its disk learns it
    // from its peers.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(6), PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns whether the path contains '+' while the plus_in_keys setting is still unknown.</summary>
    public static bool NeedsPlusSetting(HttpRequestContext ctx, Route route) =>
        route.BucketSegment > 0 && Array.Exists(ctx.Target.Segments, static segment => segment.Contains('+')) && PlusSetting(ctx.Node) == PlusInKeys.Undecided;

    /// <summary>Waits for the plus_in_keys setting. After the timeout, '+' is treated as a literal.</summary>
    public static async Task WaitForPlusSetting(HttpRequestContext ctx)
    {
        for (var started = Stopwatch.GetTimestamp(); PlusSetting(ctx.Node) == PlusInKeys.Undecided && Stopwatch.GetElapsedTime(started) < MaxWait;)
            await Task.Delay(PollInterval, ctx.Aborted).ConfigureAwait(false);
    }

    /// <summary>Returns the cluster's plus_in_keys setting.</summary>
    public static PlusInKeys PlusSetting(INodePort node) => ClusterSettings.PlusOf(node.Properties(ClusterSettings.Bucket));

    /// <summary>Validates a client's bucket name. Returns an error message, or "".</summary>
    public static string CheckBucket(string bucket) =>
        bucket == ClusterSettings.Bucket ? "This bucket name is reserved for the cluster's settings." : Key.CheckBucket(bucket);

    /// <summary>Decodes the bucket type. Returns "" if it is active, otherwise Riak's error message.</summary>
    public static string ReadType(HttpRequestContext ctx, Route route)
    {
        var typeName = ctx.Target.Type is { } segment ? Decode(ctx, segment) : TypedBucket.Default;
        // The admin key endpoints take the type as a query parameter.
        if (ctx.Target.Segments is ["admin", ..] && route.BucketSegment > 0 && ctx.Target.Query("type") is { Length: > 0 } named) typeName = named;
        if (typeName == TypedBucket.Default) return "";
        ctx.Type = typeName;
        return ctx.Node.BucketTypes.GetValueOrDefault(typeName) is { IsActive: true } ? "" : BucketTypes.UnknownTypeMessage(typeName);
    }

    /// <summary>Decodes a bucket type name. An undecodable segment is returned as is and matches no type.</summary>
    public static string Decode(HttpRequestContext ctx, string segment) =>
        PercentEncoding.TryDecode(segment, PlusSetting(ctx.Node) == PlusInKeys.Blank, out var bytes) && PercentEncoding.TryDecodeUtf8(bytes, out var text) ? text : segment;

    /// <summary>Decodes the bucket and key into the request context. Returns an error message, or "".</summary>
    public static string Read(HttpRequestContext ctx, Route route)
    {
        if (route.BucketSegment == 0) return "";
        var plusIsSpace = PlusSetting(ctx.Node) == PlusInKeys.Blank;
        if (!PercentEncoding.TryDecode(ctx.Target.Segments[route.BucketSegment], plusIsSpace, out var bucket))
            return "The bucket has a % that is not followed by two hexadecimal digits.";
        if (!PercentEncoding.TryDecodeUtf8(bucket, out var text))
            return "The bucket is not valid UTF-8 text; a bucket's name must be, while a key may have any bytes.";
        if (CheckBucket(text) is { Length: > 0 } error) return error;
        error = TypedBucket.TryName(ctx.Type, text, out var named);
        if (error.Length > 0) return error;
        ctx.Bucket = named;
        if (route.KeySegment == 0) return "";
        if (!PercentEncoding.TryDecode(ctx.Target.Segments[route.KeySegment], plusIsSpace, out var name))
            return "The key has a % that is not followed by two hexadecimal digits.";
        if (!Key.TryCreate(ctx.Type, text, KeyText.Bytes(name), out var key, out var keyError)) return keyError;
        ctx.NamedKey = key;
        return "";
    }
}
