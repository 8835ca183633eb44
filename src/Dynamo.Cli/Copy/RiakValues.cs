using System.Net;
using System.Text;
using System.Text.Unicode;
using Dynamo.Core;
using Dynamo.Http;
using Dynamo.Riak;
using Dynamo.Riak.Messages;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Dynamo.Cli.Copy;

/// <summary>Converts Riak's representations of an object to values.</summary>
/// <remarks>
/// Riak returns user metadata under the name that it was stored with. Only HTTP clients add the prefix
/// <c>X-Riak-Meta-</c>, so every header that belongs neither to Riak nor to HTTP is metadata.
/// </remarks>
/// <param name="commonHeaders">The names of headers that unrelated responses have too, such as those a proxy adds.</param>
internal sealed class RiakValues(IEnumerable<string> commonHeaders)
{
    private const string MetaPrefix = "X-Riak-Meta-", IndexPrefix = "x-riak-index-";

    private static readonly string[] ValueHeaderNames =
        ["Content-Type", "Content-Encoding", "Link", "ETag", "Last-Modified", "X-Riak-Deleted"];

    private readonly HashSet<string> _responseHeaders = new(
        [
            "Server", "Date", "Vary", "Content-Length", "Transfer-Encoding", "Connection", "Keep-Alive", "Via",
            "X-Riak-Vclock", .. commonHeaders,
        ],
        StringComparer.OrdinalIgnoreCase);

    /// <summary>Splits a 200 or 300 response into its siblings, leaving out tombstones.</summary>
    /// <exception cref="InvalidDataException">The multipart body is malformed.</exception>
    public static List<RiakResponse> SiblingsOf(RiakResponse response)
    {
        if (response.Status == HttpStatusCode.OK) return response.IsTombstone ? [] : [response];
        if (!MediaTypeHeaderValue.TryParse(response.Header("Content-Type"), out var type)
            || HeaderUtilities.RemoveQuotes(type.Boundary) is not { Length: > 0 } boundary)
            throw new InvalidDataException("The siblings are not a multipart body.");

        // MultipartReader decodes headers as UTF-8 and trims them, but metadata and index terms are arbitrary bytes.
        var parts = ("\r\n" + Encoding.Latin1.GetString(response.Body)).Split($"\r\n--{boundary}");
        if (parts.Length < 3 || !parts[^1].StartsWith("--", StringComparison.Ordinal))
            throw new InvalidDataException("The multipart body is truncated.");
        return [.. parts[1..^1].Select(Parse).Where(static sibling => !sibling.IsTombstone)];

        RiakResponse Parse(string part)
        {
            if (part.Split("\r\n\r\n", 2) is not [var head, var body])
                throw new InvalidDataException("A sibling has no body.");
            var headers = head.Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Select(static line =>
                line.Split(": ", 2) is [var name, var value] ? (name, value)
                    : throw new InvalidDataException("A sibling's metadata contains a line break."));
            return response with { Headers = [.. headers], Body = Encoding.Latin1.GetBytes(body) };
        }
    }

    /// <summary>Converts one result of <see cref="SiblingsOf"/>. Fails if Dynamo cannot store it.</summary>
    public DynamoError? Convert(RiakResponse sibling, out Value value)
    {
        // A part of a multipart body has only the value's headers, and one line per index term.
        var isPart = sibling.Status == HttpStatusCode.MultipleChoices;
        var headers = new HeaderDictionary();
        var unprefixed = sibling.Headers.Select(static header => header.Name).ToHashSet(StringComparer.OrdinalIgnoreCase);
        unprefixed.ExceptWith(ValueHeaderNames);
        if (!isPart) unprefixed.ExceptWith(_responseHeaders);
        foreach (var (name, text) in sibling.Headers)
        {
            if (ValueHeaderNames.Contains(name, StringComparer.OrdinalIgnoreCase) && !(isPart && headers.ContainsKey(name)))
                Add(name, text);
            else if (HasPrefix(name, IndexPrefix) && isPart)
                Add($"X-Dynamo-Index-{name[IndexPrefix.Length..]}",
                    IndexText.WriteExact([Encoding.Latin1.GetBytes(text)]));
            else if (HasPrefix(name, IndexPrefix))
                Add(name, text);
            else if (HasPrefix(name, MetaPrefix) && !unprefixed.Contains(name[MetaPrefix.Length..]))
                Add(HeaderText.Read(name), text);
            else if (isPart || unprefixed.Contains(name))
                Add(MetaPrefix + HeaderText.Read(name), text);
        }

        var error = ValueHeaders.Parse(headers, out var head);
        value = new Value
        {
            ContentType = head.ContentType,
            ContentEncoding = head.ContentEncoding,
            Metadata = head.Metadata,
            Body = sibling.Body,
        };
        return error;

        void Add(string name, string text) => headers[name] = StringValues.Concat(headers[name], text);
    }

    /// <summary>Converts a body and its head from the Protocol Buffers port. Fails if Dynamo cannot store it.</summary>
    /// <remarks>The charset and the names of metadata take the form that they have after a copy over HTTP.</remarks>
    public static DynamoError? Convert(RpbContent head, byte[] body, out Value value)
    {
        head.Value = UnsafeByteOperations.UnsafeWrap(body);
        if (head.Charset.Length > 0)
        {
            head.ContentType = ByteString.CopyFrom([.. head.ContentType.Span, .. "; charset="u8, .. head.Charset.Span]);
            head.ClearCharset();
        }

        if (head.ContentEncoding.Span.SequenceEqual("identity"u8)) head.ClearContentEncoding();
        var names = head.Usermeta.Select(static pair => pair.Key.ToStringUtf8())
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var pair in head.Usermeta)
        {
            if (pair.Key.ToStringUtf8() is var name && HasPrefix(name, MetaPrefix)
                && !names.Contains(name[MetaPrefix.Length..]))
                pair.Key = ByteString.CopyFrom(pair.Key.Span[MetaPrefix.Length..]);
        }

        // Riak allows a name several times, and joins its values in a header.
        List<RpbPair> joined =
            [.. head.Usermeta.GroupBy(static pair => pair.Key, static pair => pair.Value).Select(Join)];
        head.Usermeta.Clear();
        head.Usermeta.AddRange(joined);
        if (joined.TrueForAll(static pair => Utf8.IsValid(pair.Key.Span))) return RiakContents.Read(head, out value);
        value = new Value();
        return DynamoError.Invalid("The name of a metadata entry is not UTF-8. Rename it in Riak.");

        static RpbPair Join(IGrouping<ByteString, ByteString> values) => new()
        {
            Key = values.Key,
            Value = values.Aggregate(static (x, y) => ByteString.CopyFrom([.. x.Span, .. ", "u8, .. y.Span])),
        };
    }

    private static bool HasPrefix(string name, string prefix) =>
        name.Length > prefix.Length && name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase);
}
