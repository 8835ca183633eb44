using System.Collections.Immutable;
using System.Globalization;
using Dynamo.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Dynamo.Http;

/// <summary>Converts between headers and a value's content type, encoding, metadata, links and index entries.</summary>
/// <remarks>
/// Links and index entries are stored as metadata under names that no <c>X-Riak-Meta-</c> header can have
/// (<see cref="StoredHeader"/>), so nodes of every version preserve them.
/// </remarks>
internal static class ValueHeaders
{
    private const string MetaPrefix = "X-Riak-Meta-";

    /// <summary>Builds a value, without its body, from request headers. Returns an error message, or "".</summary>
    public static string Read(HttpRequest request, out Value value) => Read(request.Headers, out value);

    /// <summary>Does the same for raw headers with one byte per character; see <see cref="HeaderText"/>.</summary>
    public static string Read(IHeaderDictionary headers, out Value value)
    {
        var metadata = new ValueMetadataBuilder();
        var indexes = new IndexHeader();
        var error = "";
        foreach (var (name, text) in headers)
        {
            if (name.Length > MetaPrefix.Length && name.StartsWith(MetaPrefix, StringComparison.OrdinalIgnoreCase))
                metadata.Add(name[MetaPrefix.Length..], string.Join(", ", text.ToArray()));
            else if (IndexHeader.IsIndexHeader(name) && error.Length == 0)
                error = indexes.Read(name, text);
        }

        if (error.Length == 0) error = indexes.WriteTo(metadata);
        var links = "";
        if (error.Length == 0) error = LinkHeader.Read(headers.Link, out links);
        metadata.AddLinks(links);
        var encoding = HeaderText.Read(headers.ContentEncoding.ToString());
        value = new Value
        {
            // SingleValueHeaders has already reduced this to one value.
            ContentType = HeaderText.Read(headers.ContentType.ToString()),
            ContentEncoding = encoding.Equals("identity", StringComparison.OrdinalIgnoreCase) ? "" : encoding,
            Metadata = metadata.Build(),
        };
        return value.ContentType.Length == 0 ? "Missing Content-Type request header" : error.Length > 0 ? error : value.Check();
    }

    /// <summary>Returns the Content-Type header, including a charset set separately via Protocol Buffers.</summary>
    public static string ContentType(Value value) =>
        value.ContentType.Length == 0 ? Value.DefaultContentType
            : value.Metadata.TryGetValue(StoredHeader.CharsetEntry, out var charset) ? HeaderText.Write($"{value.ContentType}; charset={charset}")
            : HeaderText.Write(SingleValueHeaders.SingleContentType(value.ContentType) ?? value.ContentType);

    /// <summary>
    /// Returns the encoding, metadata and index headers. Values can be written through other APIs, so names and
    /// contents are sanitized.
    /// </summary>
    public static IEnumerable<(string Name, string Text)> Of(Value value)
    {
        if (value.ContentEncoding.Length > 0) yield return ("Content-Encoding", HeaderText.Write(value.ContentEncoding));
        if (value.Metadata.IsEmpty) yield break;
        var latin = StoredHeader.Latin(value);
        foreach (var (name, text) in value.Metadata)
            if (StoredHeader.IsToken(name)) yield return (MetaPrefix + name, HeaderText.Write(text, latin.Contains(name)));
        foreach (var index in IndexHeader.Of(value)) yield return index;
    }

    /// <summary>Returns the Link header: the value's links, plus the rel="up" bucket link that Riak adds.</summary>
    public static string Links(Value value, string bucketPath)
    {
        var up = $"<{bucketPath}>; rel=\"up\"";
        var links = LinkHeader.Of(value);
        if (links.Length == 0) return up;
        links = LinkHeader.ToUrlStyle(bucketPath, links);
        return $"{HeaderText.Write(links, StoredHeader.Latin(value).Contains(LinkHeader.Entry))}, {up}";
    }

    /// <summary>Returns a version's modification time, truncated to seconds for HTTP dates.</summary>
    public static DateTimeOffset Modified(Sibling sibling)
    {
        const long latest = 253_402_300_799; // 9999-12-31T23:59:59Z
        return DateTimeOffset.FromUnixTimeSeconds(Math.Clamp(sibling.Timestamp / 1_000_000, 0, latest));
    }
}

/// <summary>Parses and formats the <c>Link</c> header. The rel="up" link is generated, not stored.</summary>
internal static class LinkHeader
{
    /// <summary>The metadata entry that stores a value's links.</summary>
    public const string Entry = StoredHeader.Prefix + "Link";

    /// <summary>The entry used instead when the links are compressed; see <see cref="MetadataCompression"/>.</summary>
    public const string CompressedEntry = Entry + "-deflate";

    /// <summary>Parses a request's links. Returns Riak's error message, or "".</summary>
    public static string Read(StringValues header, out string links)
    {
        links = "";
        if (header.Count == 0) return "";
        var parsed = new List<string>();
        foreach (var link in header.SelectMany(static text => Split(text ?? "")))
        {
            // An unclosed bracket or quote would swallow the links that follow.
            if (link[0] != '<' || !link.Contains('>') || new Reader().IsOpenAfter(link))
                return "Invalid Link header. Links must be of the form\n</buckets/BUCKET/keys/KEY>; riaktag=\"TAG\"";
            if (!IsUp(link)) parsed.Add(link);
        }

        links = string.Join(", ", parsed);
        return "";
    }

    /// <summary>Returns a value's stored links, or "".</summary>
    public static string Of(Value value) =>
        value.Metadata.TryGetValue(CompressedEntry, out var packed) ? MetadataCompression.Decompress(packed) : value.Metadata.GetValueOrDefault(Entry, "");

    /// <summary>Formats a link to a key.</summary>
    public static string Write(ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> key, ReadOnlySpan<byte> tag) =>
        $"</buckets/{PercentEncoding.Encode(bucket)}/keys/{PercentEncoding.Encode(key)}>; riaktag=\"{PercentEncoding.Encode(tag)}\"";

    /// <summary>Extracts the links that point to keys. Other links can be represented only in the header.</summary>
    public static IEnumerable<(byte[] Bucket, byte[] Key, byte[] Tag)> ToKeys(string links)
    {
        const string tagged = "riaktag=";
        foreach (var link in Split(links))
        {
            var end = Math.Max(1, link.IndexOf('>'));
            var (bucket, key) = link[1..end].Split('/') switch
            {
                ["", "buckets", var b, "keys", var k] => (b, k),
                ["", "riak", var b, var k] => (b, k),
                _ => ("", ""),
            };
            var at = link.IndexOf(tagged, end, StringComparison.OrdinalIgnoreCase);
            var tag = at < 0 ? "" : link[(at + tagged.Length)..].Split(';')[0].Trim().Trim('"');
            if (bucket.Length > 0 && PercentEncoding.TryDecode(bucket, false, out var bucketBytes) && PercentEncoding.TryDecode(key, false, out var keyBytes)
                && PercentEncoding.TryDecode(tag, false, out var tagBytes)) yield return (bucketBytes, keyBytes, tagBytes);
        }
    }

    /// <summary>Rewrites links to keys in the request's URL style, /buckets/b/keys/k or /riak/b/k.</summary>
    public static string ToUrlStyle(string bucketPath, string links)
    {
        var isLegacy = bucketPath.StartsWith("/riak/", StringComparison.Ordinal);
        return string.Join(", ", Split(links).Select(link =>
        {
            var end = link.IndexOf('>');
            if (end < 0) return link;
            return link[1..end].Split('/') switch
            {
                ["", "buckets", var bucket, "keys", var key] when isLegacy => $"</riak/{bucket}/{key}{link[end..]}",
                ["", "riak", var bucket, var key] when !isLegacy => $"</buckets/{bucket}/keys/{key}{link[end..]}",
                _ => link,
            };
        }));
    }

    // Matches </buckets/b>; rel="up" and </riak/b>; rel="up", which clients echo back.
    private static bool IsUp(string link)
    {
        var end = link.IndexOf('>');
        return link[1..end].Split('/') is ["", "buckets" or "riak", _]
            && link[end..].Replace(" ", "").Replace("\"", "").Equals(">;rel=up", StringComparison.OrdinalIgnoreCase);
    }

    // Splits at commas outside angle brackets and quotes.
    private static IEnumerable<string> Split(string text)
    {
        var begin = 0;
        var reader = new Reader();
        for (var i = 0; i <= text.Length; i++)
        {
            if (i < text.Length && (reader.IsOpenAfter(text.AsSpan(i, 1)) || text[i] != ',')) continue;
            if (text[begin..i].Trim() is { Length: > 0 } link) yield return link;
            begin = i + 1;
        }
    }

    /// <summary>Tracks whether a position in the header is inside angle brackets or quotes.</summary>
    private struct Reader
    {
        private bool _isQuoted, _isAddress;

        /// <summary>Consumes text and returns whether a bracket or quote is still open.</summary>
        public bool IsOpenAfter(ReadOnlySpan<char> text)
        {
            foreach (var c in text)
            {
                if (c == '"' && !_isAddress) _isQuoted = !_isQuoted;
                else if (!_isQuoted && c is '<' or '>') _isAddress = c == '<';
            }

            return _isQuoted || _isAddress;
        }
    }
}

/// <summary>Builds a value's metadata from user entries, links and index entries.</summary>
internal sealed class ValueMetadataBuilder
{
    private readonly ImmutableSortedDictionary<string, string>.Builder _entries = Value.NoMetadata.ToBuilder();
    private readonly List<string> _latin = [];

    /// <summary>Adds an entry from a raw value with one byte per character; see <see cref="HeaderText"/>.</summary>
    public void Add(string entry, string bytes)
    {
        _entries[entry] = HeaderText.Read(bytes, out var isLatin);
        if (isLatin && !_latin.Contains(entry)) _latin.Add(entry);
    }

    /// <summary>Adds the terms, in client form, of a lowercase index field. Returns an error message, or "".</summary>
    public string AddIndex(string field, IEnumerable<byte[]> terms) =>
        IndexHeader.Check(field) is { Length: > 0 } error ? error : IndexText.Write(_entries, field, terms);

    /// <summary>Adds links in header format, compressing them if they are long.</summary>
    public void AddLinks(string links)
    {
        if (links.Length == 0) return;
        Add(LinkHeader.Entry, links);
        if (MetadataCompression.Compress(_entries[LinkHeader.Entry]) is not { } packed) return;
        _entries.Remove(LinkHeader.Entry);
        _entries[LinkHeader.CompressedEntry] = packed;
    }

    public ImmutableSortedDictionary<string, string> Build()
    {
        if (_latin.Count > 0) _entries[StoredHeader.LatinEntry] = string.Join('\n', _latin);
        return _entries.ToImmutable();
    }
}

/// <summary>Metadata entries, prefixed with <c>header:</c>, that store headers other than X-Riak-Meta-*.</summary>
/// <remarks>
/// A header name cannot contain a colon, so older nodes preserve these entries without exposing them.
/// </remarks>
internal static class StoredHeader
{
    public const string Prefix = "header:";

    /// <summary>The entry that lists, one per line, the entries received and returned as Latin-1.</summary>
    public const string LatinEntry = Prefix + "latin-1";

    /// <summary>The entry for a charset that was supplied separately from the content type.</summary>
    public const string CharsetEntry = Prefix + "charset";

    /// <summary>Returns the names of the entries that were received as Latin-1.</summary>
    public static string[] Latin(Value value) =>
        value.Metadata.TryGetValue(LatinEntry, out var names) ? names.Split('\n') : [];

    /// <summary>Returns whether a string is a valid HTTP header name.</summary>
    public static bool IsToken(ReadOnlySpan<char> name)
    {
        foreach (var c in name)
            if (!char.IsAsciiLetterOrDigit(c) && !"!#$%&'*+-.^_`|~".Contains(c)) return false;
        return name.Length > 0;
    }
}

/// <summary>Parses and formats a TTL: seconds, or a number with a unit, such as 90, 1.5h or 30 min.</summary>
internal static class TtlText
{
    /// <summary>The TTL header of requests and responses.</summary>
    public const string Header = "X-Dynamo-Ttl";

    private static readonly (string Name, double Seconds)[] Units =
    [
        ("ms", 0.001), ("s", 1), ("sec", 1), ("second", 1), ("m", 60), ("min", 60), ("minute", 60), ("h", 3600), ("hour", 3600),
        ("d", 86_400), ("day", 86_400), ("w", 604_800), ("week", 604_800),
    ];

    /// <summary>Parses a TTL. Returns an error message, or "".</summary>
    public static string Read(string text, out TimeSpan ttl)
    {
        ttl = default;
        var normalized = text.Trim().ToLowerInvariant();
        var digits = normalized.TrimEnd([.. "abcdefghijklmnopqrstuvwxyz"]);
        var unit = normalized[digits.Length..];
        var seconds = unit.Length == 0 ? 1 : Array.Find(Units, u => u.Name == unit || (u.Name.Length > 2 && u.Name + "s" == unit)).Seconds;
        if (seconds == 0 || !double.TryParse(digits, NumberStyles.AllowDecimalPoint | NumberStyles.AllowTrailingWhite, CultureInfo.InvariantCulture, out var number)
            || !(number * seconds < TimeSpan.MaxValue.TotalSeconds / 2))
            return $"\"{(text.Length <= 32 ? text : text[..32] + "…")}\" is not a valid TTL: use seconds, or a number with ms, s, m, h, d or w.";
        ttl = TimeSpan.FromSeconds(number * seconds);
        return "";
    }

    /// <summary>Formats a TTL as seconds, with up to three decimals.</summary>
    public static string Write(TimeSpan ttl) => ttl.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);
}
