using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Net.Http.Headers;

namespace Dynamo.Cli.Http;

/// <summary>Parses the siblings in a <c>multipart/mixed</c> response.</summary>
internal static class Siblings
{
    private const string MetadataPrefix = "X-Riak-Meta-";

    /// <summary>Returns the siblings, in the order of the response.</summary>
    /// <exception cref="CommandFailure">The body is not valid multipart content.</exception>
    public static async Task<IReadOnlyList<StoredValue>> Read(string contentType, Stream body, CancellationToken cancel) =>
        [.. (await Parts(contentType, body, cancel)).Select(static part => Make(part.Headers.GetValueOrDefault, part.Headers, part.Body))];

    /// <summary>Returns the headers and body of each part.</summary>
    /// <exception cref="CommandFailure">The body is not valid multipart content.</exception>
    public static async Task<List<(Dictionary<string, string> Headers, byte[] Body)>> Parts(string contentType, Stream body, CancellationToken cancel)
    {
        if (!MediaTypeHeaderValue.TryParse(contentType, out var type)
            || !type.MediaType.Equals("multipart/mixed", StringComparison.OrdinalIgnoreCase)
            || HeaderUtilities.RemoveQuotes(type.Boundary) is not { Length: > 0 } boundary)
            throw Failure($"The node sent siblings as '{contentType}', not as multipart/mixed.");

        var reader = new MultipartReader(boundary.ToString(), body)
        {
            // User metadata is sent as headers, which can exceed the default limits for form data.
            HeadersCountLimit = 1024,
            HeadersLengthLimit = 1 << 20,
        };
        List<(Dictionary<string, string>, byte[])> parts = [];
        try
        {
            while (await reader.ReadNextSectionAsync(cancel) is { } part)
            {
                using var bytes = new MemoryStream();
                await part.Body.CopyToAsync(bytes, cancel);
                var headers = (part.Headers ?? []).ToDictionary(
                    h => h.Key, h => h.Value.ToString(), StringComparer.OrdinalIgnoreCase);
                parts.Add((headers, bytes.ToArray()));
            }
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            throw Failure($"The node's list of siblings cannot be read: {e.Message}");
        }

        return parts;
    }

    /// <summary>Creates a value from its headers and bytes.</summary>
    /// <param name="header">Looks a header up; null when it is absent.</param>
    /// <param name="all">Every header, for the metadata.</param>
    /// <param name="bytes">The value.</param>
    public static StoredValue Make(
        Func<string, string?> header, IEnumerable<KeyValuePair<string, string>> all, byte[] bytes)
    {
        var metadata = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var headers = all.ToList();
        foreach (var (name, value) in headers)
            if (name.StartsWith(MetadataPrefix, StringComparison.OrdinalIgnoreCase))
                metadata[name[MetadataPrefix.Length..]] = value;
        return new StoredValue(
            (header("ETag") ?? "").Trim('"'),
            header("Content-Type") ?? "application/octet-stream",
            header("Last-Modified") ?? "",
            metadata,
            header("X-Riak-Deleted") is not null,
            bytes)
        {
            Index = Indexes.Read(headers),
        };
    }
}
