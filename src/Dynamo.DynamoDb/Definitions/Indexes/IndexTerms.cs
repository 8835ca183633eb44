using System.Buffers.Binary;
using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>The terms under which an item is stored in the nodes' local indexes.</summary>
/// <remarks>
/// <code>
///   secondary index:  index id (4 bytes) | hash of the partition key (4 bytes) | key attributes, delimited | 00
///   time to live:     index id (4 bytes) | seconds since the Unix epoch (8 bytes)
///   marker:           0 (4 bytes) | time of its stamp (8 bytes)
///   receipt:          build id (4 bytes) | generation (8 bytes) | base version (8 bytes)
///   vector index:     see VectorLayout
/// </code>
/// A table never reuses an id, so a new index sees no term of a deleted one. The hash makes a segment of a Scan a range
/// of terms. The last byte keeps a term from being equal to the exclusive upper bound of a key condition.
/// </remarks>
internal static class IndexTerms
{
    private const int IdBytes = sizeof(int), PrefixBytes = IdBytes + sizeof(uint);
    private const int MaxPartitionKeyBytes = 2048, MaxSortKeyBytes = 1024;
    private const string Invalid = "One or more parameter values were invalid: ";

    /// <summary>Returns an item's terms. An index omits an item with a missing or invalid key attribute.</summary>
    public static List<byte[]> Of(TableDefinition table, Item item)
    {
        List<byte[]> terms = [];
        foreach (var index in table.Indexes)
            if (TermOf(index, item) is { } term) terms.Add(term);
        if (table.TimeToLive is { } ttl && ExpiryOf(ttl, item) is { } expiry) terms.Add(ExpiryTerm(ttl, expiry));
        return terms;
    }

    /// <summary>Returns an item's term in an index, or null if the index omits the item.</summary>
    public static byte[]? TermOf(IndexDefinition index, Item item)
    {
        if (index.Vector is not null) return VectorTerms.TermOf(index, item);
        if (ValuesOf(index.PartitionKeys, item, MaxPartitionKeyBytes) is not { } partition
            || ValuesOf(index.SortKeys, item, MaxSortKeyBytes) is not { } sort) return null;
        var partitionKey = KeyBytes.Delimited(partition);
        return [.. Prefix(index, HashOf(partitionKey)), .. partitionKey, .. KeyBytes.Delimited(sort), 0];
    }

    /// <summary>Returns whether an index has an item, without encoding a vector.</summary>
    public static bool Includes(IndexDefinition index, Item item) =>
        index.Vector is null ? TermOf(index, item) is not null : VectorTerms.VectorOf(index, item) is not null;

    /// <summary>Returns the bytes of each key attribute in a term of a secondary index.</summary>
    public static List<byte[]> KeyBytesOf(ReadOnlySpan<byte> term) => KeyBytes.Split(term[PrefixBytes..^1]);

    /// <summary>Returns the id of the index that a term belongs to.</summary>
    public static int IdOf(ReadOnlySpan<byte> term) =>
        BinaryPrimitives.TryReadInt32BigEndian(term, out var id) ? id : 0;

    /// <summary>Returns the one of an item's terms that belongs to an index, or null.</summary>
    public static byte[]? Find(IndexDefinition index, List<byte[]> terms) => terms.Find(term => IdOf(term) == index.Id);

    public static uint PartitionHashOf(byte[] term) => BinaryPrimitives.ReadUInt32BigEndian(term.AsSpan(IdBytes));

    /// <summary>Returns the start that a term shares with all others of its partition key.</summary>
    public static ReadOnlySpan<byte> PartitionPrefixOf(IndexDefinition index, ReadOnlySpan<byte> term)
    {
        ReadOnlySpan<byte> terminator = [0, 1];
        var length = PrefixBytes;
        foreach (var _ in index.PartitionKeys) length += term[length..].IndexOf(terminator) + terminator.Length;
        return term[..length];
    }

    /// <summary>Returns the start of all terms that can satisfy a key condition.</summary>
    public static byte[] PartitionPrefixOf(IndexDefinition index, KeySelection keys)
    {
        var partitionKey = KeyBytes.Delimited(keys.Partition.AsSpan());
        return [.. Prefix(index, HashOf(partitionKey)), .. partitionKey];
    }

    /// <summary>Returns the range of the terms that satisfy a key condition.</summary>
    public static IndexRange RangeOf(TableDefinition table, IndexDefinition index, KeySelection keys)
    {
        var prefix = Prefix(index, HashOf(KeyBytes.Delimited(keys.Partition.AsSpan())));
        var (from, to) = keys.DelimitedRange();
        return new IndexRange(table.Bucket, IndexedValue.Field, Bound(from), Bound(to));

        // Every term is shorter than the limit, so the rest of a longer bound decides no comparison.
        byte[] Bound(byte[] key) =>
            [.. prefix, .. key.AsSpan(0, Math.Min(key.Length, FindRequest.MaxTermBytes - PrefixBytes))];
    }

    /// <summary>Returns the range of the terms in a segment of a Scan.</summary>
    public static IndexRange RangeOf(TableDefinition table, IndexDefinition index, Segment segment)
    {
        // No term equals a bare prefix, so the upper bound is exclusive in effect.
        var to = segment.Index + 1 < segment.Count ? StartOf(segment.Index + 1) : Prefix(index.Id + 1, 0);
        return new IndexRange(table.Bucket, IndexedValue.Field, StartOf(segment.Index), to);

        byte[] StartOf(long number) => Prefix(index, (uint)((number << 32) / segment.Count));
    }

    /// <summary>Returns the range of the terms of items that expire between two times, both inclusive.</summary>
    public static IndexRange RangeOf(TableDefinition table, TimeToLiveDefinition ttl, long from, long to) =>
        new(table.Bucket, IndexedValue.Field, ExpiryTerm(ttl, from), ExpiryTerm(ttl, to));

    /// <summary>Returns the term of a deleted item's marker in a global table.</summary>
    public static byte[] MarkerTerm(long time) => TimeTerm(0, time);

    public static IndexRange RangeOfMarkers(TableDefinition table) =>
        new(table.Bucket, IndexedValue.Field, MarkerTerm(0), MarkerTerm(long.MaxValue));

    /// <summary>Returns an item's expiry time in seconds since the Unix epoch, or null if it has none.</summary>
    public static long? ExpiryOf(TimeToLiveDefinition ttl, Item item) =>
        item[ttl.Attribute] is { Type: AttributeType.N } value
        && value.AsNumber().ToInt64Saturating() is > 0 and var seconds ? seconds : null;

    /// <summary>Returns the expiry time in a term of the TTL index.</summary>
    public static long ExpiryOf(ReadOnlySpan<byte> term) => BinaryPrimitives.ReadInt64BigEndian(term[IdBytes..]);

    /// <summary>Checks the index keys of an item that a client puts.</summary>
    /// <exception cref="ApiException">A key attribute has the wrong type, is empty or is too long.</exception>
    public static void Validate(TableDefinition table, Item item) => Validate(table, null, item, isUpdate: false);

    /// <summary>Checks the index keys that an update changes. The others may be older than their index.</summary>
    /// <exception cref="ApiException">A key attribute has the wrong type, is empty or is too long.</exception>
    public static void ValidateUpdate(TableDefinition table, Item? old, Item item) =>
        Validate(table, old, item, isUpdate: true);

    private static void Validate(TableDefinition table, Item? old, Item item, bool isUpdate)
    {
        foreach (var index in table.Indexes)
        {
            Check(index, index.PartitionKeys, MaxPartitionKeyBytes);
            Check(index, index.SortKeys, index.Vector is null ? MaxSortKeyBytes : int.MaxValue);
            if (index.Vector is not null) VectorTerms.Validate(index, old, item);
        }

        void Check(IndexDefinition index, ImmutableArray<KeyAttribute> keys, int maxBytes)
        {
            var bytes = 0;
            string? changed = null;
            foreach (var key in keys)
            {
                if (item[key.Name] is not { } value) continue;
                if (value.Type == key.Type) bytes += value.Size;
                if (old?[key.Name] is { } before && before.Equals(value)) continue;
                changed = key.Name;
                if (value.Type != key.Type)
                {
                    throw ApiException.Validation($"{Invalid}Type mismatch for Index Key {key.Name} "
                        + $"Expected: {key.Type} Actual: {value.Type} IndexName: {index.Name}");
                }

                if (value.Bytes.IsEmpty) throw EmptyKey(index, key, isUpdate);
            }

            if (changed is null || bytes <= maxBytes) return;
            throw ApiException.Validation($"{Invalid}Size limit exceeded for Index Key {changed} "
                + $"Actual Size: {bytes} bytes Max Size: {maxBytes} bytes IndexName: {index.Name}");
        }
    }

    private static ApiException EmptyKey(IndexDefinition index, KeyAttribute key, bool isUpdate)
    {
        var reason = "The AttributeValue for a key attribute cannot contain an empty "
            + (key.Type == AttributeType.B ? "binary value." : "string value.");
        return ApiException.Validation("One or more parameter values are not valid. " + (isUpdate
            ? "The update expression attempted to update a secondary index key to a value that is not supported. "
                + reason
            : $"A value specified for a secondary index key is not supported. {reason} "
                + $"IndexName: {index.Name}, IndexKey: {key.Name}"));
    }

    // Returns null unless all attributes are present and valid. The limit applies to their sum.
    private static AttributeValue[]? ValuesOf(ImmutableArray<KeyAttribute> keys, Item item, int maxBytes)
    {
        AttributeValue[] values = keys.IsEmpty ? [] : new AttributeValue[keys.Length];
        for (var i = 0; i < values.Length; i++)
        {
            if (item[keys[i].Name] is not { } value || value.Type != keys[i].Type || value.Bytes.IsEmpty) return null;
            values[i] = value;
            maxBytes -= value.Size;
        }

        return maxBytes >= 0 ? values : null;
    }

    private static uint HashOf(byte[] partitionKey) => (uint)(VersionsHash.Mix(StableHash.Of(partitionKey)) >> 32);

    private static byte[] Prefix(IndexDefinition index, uint hash) => Prefix(index.Id, hash);

    private static byte[] Prefix(int id, uint hash)
    {
        var prefix = new byte[PrefixBytes];
        BinaryPrimitives.WriteInt32BigEndian(prefix, id);
        BinaryPrimitives.WriteUInt32BigEndian(prefix.AsSpan(IdBytes), hash);
        return prefix;
    }

    private static byte[] ExpiryTerm(TimeToLiveDefinition ttl, long seconds) => TimeTerm(ttl.IndexId, seconds);

    private static byte[] TimeTerm(int id, long time)
    {
        var term = new byte[IdBytes + sizeof(long)];
        BinaryPrimitives.WriteInt32BigEndian(term, id);
        BinaryPrimitives.WriteInt64BigEndian(term.AsSpan(IdBytes), time);
        return term;
    }
}
