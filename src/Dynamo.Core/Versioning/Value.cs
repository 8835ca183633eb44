using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Dynamo.Core;

/// <summary>A stored value: bytes with a content type and optional metadata.</summary>
/// <remarks>Immutable. <see cref="Body"/> is not copied, so do not modify its array afterwards.</remarks>
public sealed class Value : IEquatable<Value>
{
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    /// <summary>The content type of a value that was stored without one.</summary>
    public const string DefaultContentType = "application/octet-stream";

    /// <summary>The limits on metadata: 64 entries, and 8,192 UTF-8 bytes for all names and values together.</summary>
    public const int MaxMetadataEntries = 64, MaxMetadataBytes = 8192;

    /// <summary>The maximum length of the content type and of the content encoding, in characters.</summary>
    public const int MaxContentTypeLength = 255;

    /// <summary>The content, up to the node's value size limit (1 MiB by default). It may be empty.</summary>
    public ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>A media type such as <c>application/json; charset=utf-8</c>.</summary>
    public string ContentType { get; init; } = DefaultContentType;

    /// <summary>A content encoding such as <c>gzip</c>, or empty. It is stored and returned, never applied.</summary>
    public string ContentEncoding { get; init; } = "";

    /// <summary>User metadata, with names kept as given. Build it from <see cref="NoMetadata"/>.</summary>
    public ImmutableSortedDictionary<string, string> Metadata { get; init; } = NoMetadata;

    /// <summary>Returns a copy with the given terms in a secondary index field, replacing its previous terms.</summary>
    /// <param name="field">The field name, ending in <c>_bin</c> for strings or <c>_int</c> for integers.</param>
    /// <param name="terms">The terms by which to find the key. Duplicates are ignored; none removes the field.</param>
    /// <exception cref="ArgumentException">The field name is invalid, or an integer term is malformed.</exception>
    public Value WithIndex(string field, params IEnumerable<string> terms)
    {
        ArgumentNullException.ThrowIfNull(field);
        ArgumentNullException.ThrowIfNull(terms);
        var metadata = Metadata.ToBuilder();
        if (IndexText.SetTerms(metadata, field, terms.Select(StrictUtf8.GetBytes)) is { } error)
            throw new ArgumentException(error.Message);
        return new Value { Body = Body, ContentType = ContentType, ContentEncoding = ContentEncoding, Metadata = metadata.ToImmutable() };
    }

    /// <summary>Returns a copy with the given integers in a secondary index field, replacing its terms.</summary>
    /// <inheritdoc cref="WithIndex(string, IEnumerable{string})"/>
    /// <param name="field">The field, which ends with <c>_int</c>.</param>
    /// <param name="number">The first term.</param>
    /// <param name="others">Any further terms.</param>
    public Value WithIndex(string field, long number, params IEnumerable<long> others)
    {
        ArgumentNullException.ThrowIfNull(others);
        return WithIndex(field, others.Prepend(number).Select(static n => n.ToString(CultureInfo.InvariantCulture)));
    }

    /// <summary>Empty metadata, with the ordinal comparer that all metadata must use.</summary>
    public static ImmutableSortedDictionary<string, string> NoMetadata { get; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    public bool Equals(Value? other) =>
        ReferenceEquals(this, other)
        || (other is not null && ContentType == other.ContentType && ContentEncoding == other.ContentEncoding
            && Body.Span.SequenceEqual(other.Body.Span) && Metadata.SequenceEqual(other.Metadata));

    public override bool Equals(object? obj) => Equals(obj as Value);

    public override int GetHashCode() => (int)StableHash.Of(Body.Span, StableHash.Of(ContentType));

    public override string ToString() => $"{Body.Length} bytes of {ContentType}";

    /// <summary>Returns the first error in the content type, encoding and metadata, or null if all are valid.</summary>
    internal DynamoError? Validate()
    {
        if (ContentType.Length is 0 or > MaxContentTypeLength)
            return DynamoError.Invalid("The content type must have 1 to 255 characters.");
        if (ContentEncoding.Length > MaxContentTypeLength)
            return DynamoError.Invalid("The content encoding has more than 255 characters.");
        if (Metadata.Count > MaxMetadataEntries)
            return OverLimit($"There are {Metadata.Count} metadata entries; at most {MaxMetadataEntries} are allowed.");
        try
        {
            // An unpaired surrogate would not survive UTF-8, so other replicas would store a different string.
            _ = StrictUtf8.GetByteCount(ContentType) + StrictUtf8.GetByteCount(ContentEncoding);
            var bytes = 0;
            foreach (var (name, text) in Metadata)
                bytes += StrictUtf8.GetByteCount(name) + StrictUtf8.GetByteCount(text);
            return bytes > MaxMetadataBytes
                ? OverLimit($"The metadata has {bytes} bytes; at most {MaxMetadataBytes} are allowed.")
                : null;
        }
        catch (EncoderFallbackException)
        {
            return DynamoError.Invalid("The content type, encoding or metadata is not valid Unicode text.");
        }

        static DynamoError OverLimit(string message) => new(ErrorCode.LimitExceeded, message);
    }
}
