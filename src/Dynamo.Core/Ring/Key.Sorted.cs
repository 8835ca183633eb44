using System.Text;

namespace Dynamo.Core;

// Keys of sorted buckets. A name is the partition key, a slash and the sort key. Only the part before the first slash
// is hashed, so the items of a partition key share a position and are adjacent in key order. In the partition key, '/'
// and '%' are written as %2F and %25, so names stay readable and both parts can be arbitrary bytes.
public sealed partial class Key
{
    private const byte Separator = (byte)'/', Escape = (byte)'%';

    [ThreadStatic]
    private static Key? t_previousSorted;

    /// <summary>Whether the key belongs to a <see cref="SortedBucket"/>.</summary>
    public bool IsSorted => SortedBucket.Is(_bucketUtf8);

    /// <summary>The part of a sorted key that determines its owners. For any other key, its whole name.</summary>
    public ReadOnlySpan<byte> PartitionKey => IsSorted ? Unescaped(HashedPart(_name)) : UserName;

    /// <summary>The part of a sorted key that orders the items of its partition key. Empty for any other key.</summary>
    public ReadOnlySpan<byte> SortKey => IsSorted ? SortKeyOf(_name) : default;

    /// <summary>Creates a key in a sorted bucket from strings, which are ordered by their UTF-8 bytes.</summary>
    /// <inheritdoc cref="OfSorted(string, string, ReadOnlySpan{byte}, ReadOnlySpan{byte})"/>
    public static Key OfSorted(string type, string bucket, string partitionKey, string sortKey) =>
        OfSorted(type, bucket, StrictUtf8.GetBytes(partitionKey), StrictUtf8.GetBytes(sortKey));

    /// <summary>Creates a key in a sorted bucket.</summary>
    /// <param name="type">A consistent bucket type.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="partitionKey">The partition key, 1 to 2,048 bytes. Each '/' and '%' counts as three.</param>
    /// <param name="sortKey">The sort key, 0 to 1,024 bytes.</param>
    /// <exception cref="ArgumentException">An argument is empty, too long or not valid UTF-16.</exception>
    public static Key OfSorted(
        string type, string bucket, ReadOnlySpan<byte> partitionKey, ReadOnlySpan<byte> sortKey) =>
        CreateSorted(SortedBucket.Name(type, bucket), partitionKey, sortKey, out var key) is { } error
            ? throw new ArgumentException(error.Message)
            : key;

    /// <summary>Creates a key in a sorted bucket; returns an error if an argument is invalid.</summary>
    /// <remarks>The bucket is an encoded name, either of the sorted bucket or of the plain one.</remarks>
    internal static DynamoError? CreateSorted(
        string bucket, ReadOnlySpan<byte> partitionKey, ReadOnlySpan<byte> sortKey, out Key key)
    {
        key = null!;
        var escaped = Escaped(partitionKey);
        if (ValidateSortedParts(escaped.Length, sortKey.Length) is { } invalid) return invalid;
        Span<byte> name = stackalloc byte[escaped.Length + 1 + sortKey.Length];
        escaped.CopyTo(name);
        name[escaped.Length] = Separator;
        sortKey.CopyTo(name[(escaped.Length + 1)..]);

        // Validating and encoding the bucket costs more than the rest of the key.
        if (t_previousSorted is { } previous && previous.Bucket == bucket)
            return CreateInValidBucket(previous._bucketUtf8, previous.Bucket, name, out key);
        TypedBucket.TrySplit(bucket, out var type, out var untyped);
        if (untyped is not [SortedBucket.Mark, ..]) untyped = SortedBucket.Mark + untyped;
        var error = Create(type, untyped, name, out key);
        t_previousSorted = key;
        return error;
    }

    /// <summary>Returns the key of a transaction record, which clients cannot create.</summary>
    internal static Key OfReserved(string type, ReadOnlySpan<byte> name) =>
        Bound(SortedBucket.ReservedOf(type), [.. Escaped(name)]);

    /// <summary>Returns an error if this is a sorted key that <see cref="CreateSorted"/> would not return.</summary>
    internal DynamoError? ValidateSorted()
    {
        if (!IsSorted) return null;
        var hashed = HashedPart(_name);
        if (hashed.Length == _name.Length)
            return DynamoError.Invalid($"{this} has no '/'. Name a sorted key as PARTITION-KEY/SORT-KEY.");
        return hashed.Contains(Escape) && !Escaped(Unescaped(hashed)).SequenceEqual(hashed)
            ? DynamoError.Invalid($"The partition key of {this} has a stray '%'. Write '%' as %25, and '/' as %2F.")
            : ValidateSortedParts(hashed.Length, SortKey.Length);
    }

    /// <summary>Returns the key with the same partition key and another sort key, which is not validated.</summary>
    internal Key WithSortKey(ReadOnlySpan<byte> sortKey) =>
        new(Bucket, _bucketUtf8, [.. HashedPart(_name), Separator, .. sortKey], Position);

    /// <summary>Returns a scan bound that follows every lower key of the bucket, and precedes this one.</summary>
    /// <param name="length">The bound's length. A shorter bound may miss longer keys that start with it.</param>
    internal Key Predecessor(int length = MaxNameBytes)
    {
        if (_name[^1] == 0) return new Key(Bucket, _bucketUtf8, _name[..^1], Position);
        var name = new byte[Math.Min(length, MaxNameBytes)];
        name.AsSpan().Fill(byte.MaxValue);
        _name.CopyTo(name, 0);
        name[_name.Length - 1]--;
        return new Key(Bucket, _bucketUtf8, name, Position);
    }

    /// <summary>Returns the lowest scan bound above all keys with this one's partition key.</summary>
    internal Key AfterPartitionKey() => new(Bucket, _bucketUtf8, [.. HashedPart(_name), Separator + 1], Position);

    /// <summary>Returns whether a key is in the same sorted bucket as this one, with the same partition key.</summary>
    internal bool SharesPartitionKeyWith(Key other) => BucketUtf8.SequenceEqual(other.BucketUtf8)
        && other.Name.StartsWith(_name.AsSpan(0, _name.Length - SortKey.Length));

    // The items of a partition key are read consecutively, so only the first one is hashed.
    private static Key OfItem(InternedName bucket, ReadOnlySpan<byte> name)
    {
        var previous = t_previousRow;
        return t_previousRow = previous is not null && ReferenceEquals(previous._bucketUtf8, bucket.Utf8)
            && HashedPart(previous._name).SequenceEqual(HashedPart(name))
            ? new Key(previous.Bucket, previous._bucketUtf8, name.ToArray(), previous.Position)
            : new Key(bucket.Text, bucket.Utf8, name.ToArray());
    }

    private static ReadOnlySpan<byte> HashedPart(ReadOnlySpan<byte> name) =>
        name.IndexOf(Separator) is >= 0 and var length ? name[..length] : name;

    private static ReadOnlySpan<byte> SortKeyOf(ReadOnlySpan<byte> name) =>
        name[Math.Min(HashedPart(name).Length + 1, name.Length)..];

    // Latin-1 maps each byte to one character and back.
    private static ReadOnlySpan<byte> Escaped(ReadOnlySpan<byte> part) => !part.ContainsAny(Separator, Escape) ? part
        : Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(part)
            .Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal));

    private static ReadOnlySpan<byte> Unescaped(ReadOnlySpan<byte> part) => !part.Contains(Escape) ? part
        : Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(part)
            .Replace("%2F", "/", StringComparison.Ordinal).Replace("%25", "%", StringComparison.Ordinal));

    private static DynamoError? ValidateSortedParts(int partitionKeyBytes, int sortKeyBytes) =>
        partitionKeyBytes == 0
            ? DynamoError.Invalid($"The partition key is empty; it needs 1 to {SortedBucket.MaxPartitionKeyBytes} bytes.")
        : partitionKeyBytes > SortedBucket.MaxPartitionKeyBytes ? new(ErrorCode.LimitExceeded,
            $"The partition key has {partitionKeyBytes} bytes; at most {SortedBucket.MaxPartitionKeyBytes} are allowed.")
        : sortKeyBytes > SortedBucket.MaxSortKeyBytes ? new(ErrorCode.LimitExceeded,
            $"The sort key has {sortKeyBytes} bytes; at most {SortedBucket.MaxSortKeyBytes} are allowed.")
        : null;
}
