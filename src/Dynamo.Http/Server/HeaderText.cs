using System.Text;
using Dynamo.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Dynamo.Http;

/// <summary>Converts between text and raw header values, which hold one byte per character.</summary>
/// <remarks>
/// HTTP does not specify an encoding. Most clients send UTF-8; others, including Python's standard library, send and
/// expect Latin-1, which is decoded as Windows-1252 as browsers do.
/// </remarks>
internal static class HeaderText
{
    /// <summary>Decodes a raw header value.</summary>
    /// <param name="bytes">The raw value, one byte per character.</param>
    /// <param name="isLatin">Whether it was invalid UTF-8 and was therefore decoded as Latin-1.</param>
    public static string Read(string bytes, out bool isLatin)
    {
        isLatin = false;
        if (Ascii.IsValid(bytes)) return bytes;
        var raw = Encoding.Latin1.GetBytes(bytes);
        isLatin = !PercentEncoding.TryDecodeUtf8(raw, out var text);
        return isLatin ? LatinText.Read(raw) : text;
    }

    /// <inheritdoc cref="Read(string, out bool)"/>
    public static string Read(string bytes) => Read(bytes, out _);

    /// <summary>Encodes a header value. Control characters become spaces, to prevent header injection.</summary>
    /// <param name="text">The text, which may be untrusted.</param>
    /// <param name="asLatin">Whether to use Latin-1; text that it cannot represent falls back to UTF-8.</param>
    public static string Write(string text, bool asLatin = false)
    {
        if (text.AsSpan().ContainsAnyInRange('\0', '\x1F') || text.Contains('\x7F'))
            text = string.Concat(text.Select(static c => c is < ' ' or '\x7F' ? ' ' : c));
        return Ascii.IsValid(text) ? text : Encoding.Latin1.GetString(Bytes(text, asLatin));
    }

    /// <summary>Returns the original bytes that the text was decoded from.</summary>
    /// <inheritdoc cref="Write" path="/param"/>
    public static byte[] Bytes(string text, bool asLatin) => asLatin ? LatinText.BytesOf(text) : Encoding.UTF8.GetBytes(text);
}

/// <summary>
/// Normalizes single-valued headers. A client and a proxy may each add the same header, so equal duplicates are
/// collapsed and conflicting ones are rejected.
/// </summary>
internal static class SingleValueHeaders
{
    private const string ContentType = "Content-Type";

    // Commas is the maximum number of unquoted commas in one valid value.
    private static readonly (string Name, int Commas)[] All =
    [
        (ContentType, 0), ("Authorization", int.MaxValue), ("If-Modified-Since", 1), ("If-Unmodified-Since", 1),
        ("X-Riak-Vclock", 0), ("X-Riak-If-Not-Modified", 0), (TtlText.Header, int.MaxValue),
        (TargetNodeCheck.Node, 0), (TargetNodeCheck.Cluster, 0),
    ];

    /// <summary>Reduces each of these headers to one value. Returns an error message, or "".</summary>
    public static string Normalize(IHeaderDictionary headers)
    {
        foreach (var (name, commas) in All)
        {
            if (!headers.TryGetValue(name, out var texts) || (texts is [var only] && only?.Contains(',') != true)) continue;
            if (One(texts, commas, name == ContentType) is not { } single) return $"The request has several values for {name}; only one is allowed.";
            headers[name] = single;
        }

        return "";
    }

    /// <summary>Returns the single distinct, comma-free value, or null if there are several.</summary>
    public static string? One(StringValues texts) => One(texts, 0, isType: false);

    /// <summary>Returns the single distinct content type, or null if there are several.</summary>
    public static string? SingleContentType(string header) => header.Contains(',') ? One(header, 0, isType: true) : header;

    private static string? One(StringValues texts, int commas, bool isType)
    {
        string? single = null;
        foreach (var text in texts)
        {
            if (string.IsNullOrWhiteSpace(text)) continue;
            var value = CollapseRepeats(text, isType);
            if (single is not null && !IsSame(single, value, isType)) return null;
            single ??= value;
        }

        return single is null || Commas(single) <= commas ? single ?? "" : null;
    }

    // Collapses "a, a" to "a". The repeated value may itself contain a comma, as dates do.
    private static string CollapseRepeats(string text, bool isType)
    {
        var parts = text.Split(',');
        for (var length = 1; length <= parts.Length / 2; length++)
            if (parts.Length % length == 0 && parts.Select((part, i) => IsSame(part, parts[i % length], isType)).All(static same => same))
                return string.Join(',', parts[..length]).Trim();
        return text.Trim();
    }

    // Spaces and letter case are not significant in a content type.
    private static bool IsSame(string a, string b, bool isType) => isType
        ? a.Replace(" ", "").Equals(b.Replace(" ", ""), StringComparison.OrdinalIgnoreCase)
        : a.AsSpan().Trim().SequenceEqual(b.AsSpan().Trim());

    private static int Commas(string text)
    {
        var (count, isQuoted) = (0, false);
        foreach (var c in text)
        {
            if (c == '"') isQuoted = !isQuoted;
            else if (c == ',' && !isQuoted) count++;
        }

        return count;
    }
}
