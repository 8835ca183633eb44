namespace Dynamo.Cli.Http;

/// <summary>One of a key's values.</summary>
/// <param name="Tag">Its entity tag, which tells siblings apart.</param>
/// <param name="ContentType">Its content type.</param>
/// <param name="LastModified">The Last-Modified header; "" if absent.</param>
/// <param name="Metadata">The user's metadata, without the header's prefix.</param>
/// <param name="Deleted">Whether this is a tombstone.</param>
/// <param name="Bytes">The value.</param>
internal sealed record StoredValue(
    string Tag,
    string ContentType,
    string LastModified,
    IReadOnlyDictionary<string, string> Metadata,
    bool Deleted,
    byte[] Bytes)
{
    /// <summary>The secondary index terms, by field.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Index { get; init; } = new Dictionary<string, IReadOnlyList<string>>();
}

/// <summary>The result of reading or writing a key.</summary>
/// <param name="Context">The context for the next put or delete; null if the node sent none.</param>
/// <param name="Values">The values: none if the key was not found, several if it has siblings.</param>
/// <param name="Deleted">Whether the key was not found because it has been deleted.</param>
internal sealed record KeyResponse(string? Context, IReadOnlyList<StoredValue> Values, bool Deleted);

/// <summary>A page of a streamed list of keys or buckets.</summary>
internal sealed record ListPage(IReadOnlyList<string>? Keys, IReadOnlyList<string>? Buckets, string? Error);
