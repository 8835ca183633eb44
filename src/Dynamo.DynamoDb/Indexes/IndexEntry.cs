using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Dynamo.DynamoDb;

/// <summary>An entry of a partitioned index, which names an item that has a term or may be about to get it.</summary>
/// <remarks>
/// <code>
///   partition key:  hash of the term up to the end of the index's partition key
///   sort key:       rest of the term | item's name, delimited | base (8 bytes)
///   value:          term | item's name | base
/// </code>
/// An entry never changes, so its puts and deletes may be repeated.
/// </remarks>
/// <param name="Index">The index, which has a build.</param>
/// <param name="Place">The term and the item's name.</param>
/// <param name="Base">The version of the item that the entry's write must replace.</param>
internal sealed record IndexEntry(IndexDefinition Index, IndexPlace Place, long Base)
{
    /// <summary>The length beyond which a sort key is replaced by a hash, and so is not in order.</summary>
    public const int MaxOrderedBytes = SortedBucket.MaxSortKeyBytes - HashBytes;

    public const string ContentType = "application/x.dynamo-entry";

    private const int HashBytes = 16;

    public Key Key
    {
        get
        {
            var prefix = IndexTerms.PartitionPrefixOf(Index, Place.Term.Span);
            byte[] name = [.. PositionOf(Place, prefix.Length), .. new byte[sizeof(long)]];
            BinaryPrimitives.WriteInt64BigEndian(name.AsSpan(^sizeof(long)), Base);
            if (name.Length > MaxOrderedBytes) name = [.. name[..MaxOrderedBytes], .. HashOf(name)];
            return ScopeOf(Index.Build!, prefix).WithSortKey(name);
        }
    }

    /// <summary>Returns a key with the partition key of the entries whose terms have a prefix.</summary>
    public static Key ScopeOf(IndexBuild build, ReadOnlySpan<byte> prefix) =>
        Key.OfSorted(TableType.Name, build.BucketId, Convert.ToHexStringLower(HashOf(prefix)), "");

    /// <summary>Returns the start of the sort keys of a place's entries, whatever their bases are.</summary>
    public static byte[] PositionOf(IndexPlace place, int prefixLength) =>
    [
        .. place.Term.Span[prefixLength..],
        .. KeyBytes.Delimited([AttributeValue.FromKeyBytes(AttributeType.B, place.Name)]),
    ];

    /// <summary>Returns the entry for which an item's terms have a receipt, or null.</summary>
    public static IndexEntry? Of(IndexDefinition index, ReadOnlySpan<byte> name, List<byte[]> terms) =>
        index.Build!.BaseIn(terms) is { } version && IndexTerms.Find(index, terms) is { } term
            ? new IndexEntry(index, new IndexPlace(term, name.ToArray()), version)
            : null;

    public static IndexEntry Decode(IndexDefinition index, Value value)
    {
        var from = new WireReader(value.Body.Span);
        var place = new IndexPlace(from.Bytes(value.Body.Length).ToArray(), from.Bytes(Key.MaxNameBytes).ToArray());
        var entry = new IndexEntry(index, place, from.Signed());
        return from.Failed ? throw new InvalidDataException($"An entry of the index {index.Name} is damaged.") : entry;
    }

    /// <summary>Returns the request that stores the entry or deletes it.</summary>
    public ConsistentWriteRequest Request(bool isPut, TimeSpan timeout) =>
        new(Key, isPut ? Encode() : null, WriteCondition.None, new() { Timeout = timeout }) { MayWriteTables = true };

    private static byte[] HashOf(ReadOnlySpan<byte> bytes) => SHA256.HashData(bytes)[..HashBytes];

    private Value Encode()
    {
        var to = new WireWriter();
        to.Bytes(Place.Term.Span);
        to.Bytes(Place.Name.Span);
        to.Signed(Base);
        return new Value { Body = to.ToArray(), ContentType = ContentType };
    }
}
