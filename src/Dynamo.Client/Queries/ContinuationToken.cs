using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The encoding of <see cref="DynamoPage{T}.Continuation"/>: the position of a page's last result.</summary>
/// <remarks>
/// <code>
///   base64url of:  checksum (8 bytes)  version (1)  term length (2)  term  key
/// </code>
/// The checksum also covers the bucket, index, values and direction, so it detects a token of another query as well as
/// a damaged one. It leaves out the bounds, which may move between pages, as in "the last seven days". A forged token
/// gains nothing, because a position can only narrow the query's range.
/// </remarks>
internal static class ContinuationToken
{
    private const byte Version = 1;
    private const int ChecksumBytes = 8, HeaderBytes = ChecksumBytes + 1 + sizeof(ushort);
    private const int MaxBytes = HeaderBytes + FindRequest.MaxTermBytes + Key.MaxNameBytes;

    /// <summary>Returns the token that resumes a query after a position.</summary>
    public static string Encode(IndexRange range, IndexQuery query, IndexPlace last)
    {
        // In the index of keys, the term is the key.
        var term = IndexField.IsBuiltIn(range.Field) ? default : last.Term.Span;
        byte[] token = [.. new byte[HeaderBytes], .. term, .. last.Name.Span];
        token[ChecksumBytes] = Version;
        BinaryPrimitives.WriteUInt16BigEndian(token.AsSpan(ChecksumBytes + 1), (ushort)term.Length);
        Checksum(range, query, token.AsSpan(ChecksumBytes)).CopyTo(token);
        return Base64Url.EncodeToString(token);
    }

    /// <summary>Returns the position in a token.</summary>
    /// <exception cref="ArgumentException">The token is damaged or belongs to another query.</exception>
    public static IndexPlace Decode(IndexRange range, IndexQuery query, string continuation)
    {
        var isDecodable = Base64Url.IsValid(continuation, out var length) && length is > HeaderBytes and <= MaxBytes;
        var token = new byte[isDecodable ? length : 0].AsMemory();
        if (isDecodable && Base64Url.DecodeFromChars(continuation, token.Span, out _, out _) == OperationStatus.Done
            && token.Span[ChecksumBytes] == Version
            && token.Span.StartsWith(Checksum(range, query, token.Span[ChecksumBytes..])))
        {
            var termBytes = BinaryPrimitives.ReadUInt16BigEndian(token.Span[(ChecksumBytes + 1)..]);
            var nameBytes = length - HeaderBytes - termBytes;
            if (termBytes <= FindRequest.MaxTermBytes && nameBytes is > 0 and <= Key.MaxNameBytes)
            {
                var name = token[^nameBytes..];
                var term = IndexField.IsBuiltIn(range.Field) ? name : token.Slice(HeaderBytes, termBytes);
                return new IndexPlace(term, name);
            }
        }

        throw new ArgumentException(
            "The continuation is damaged or belongs to another query. Pass the previous page's Continuation unchanged, "
            + "with the same bucket, index, values and direction, or pass null for the first page.",
            nameof(continuation));
    }

    private static ReadOnlySpan<byte> Checksum(IndexRange range, IndexQuery query, ReadOnlySpan<byte> position)
    {
        var input = new WireWriter();
        input.Bytes(TypedBucket.Utf8(range.Bucket));
        input.Text(range.Field);
        input.Bool(range.IsDescending);
        input.Count(query.Values.Count);
        foreach (var value in query.Values) input.Text(Terms.Write(value));
        input.Bytes(position);
        return SHA256.HashData(input.ToArray()).AsSpan(0, ChecksumBytes);
    }
}
