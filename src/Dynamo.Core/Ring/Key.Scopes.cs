namespace Dynamo.Core;

// The scope of a range read is a key that stands for a run of adjacent keys in one group:
//
//   scope                                            covers                             bounds are
//   any key with a partition key                     the items of that partition key    sort keys
//   the empty partition key, at a chosen position    the bucket in one ring partition   whole names
//
// Clients cannot send the second kind, because a partition key is never empty.
public sealed partial class Key
{
    internal bool IsBucketScope => _name is [Separator];

    /// <summary>Returns the scope of all keys that a sorted bucket has in one of a ring's partitions.</summary>
    internal static Key ScopeOf(string bucket, PartitionId partition, int partitions) => new(
        bucket, TypedBucket.Utf8(bucket), [Separator],
        new Token(((UInt128.MaxValue / (uint)partitions) + 1) * (uint)partition.Index));

    /// <summary>Returns the part of a name in this scope that the bounds of a range refer to.</summary>
    internal ReadOnlySpan<byte> PlaceOf(ReadOnlySpan<byte> name) => IsBucketScope ? name : SortKeyOf(name);

    /// <summary>Returns the key of a name in this sorted bucket. The name is not validated.</summary>
    internal Key WithName(ReadOnlySpan<byte> name) =>
        !IsBucketScope && HashedPart(name).SequenceEqual(HashedPart(_name))
            ? new Key(Bucket, _bucketUtf8, name.ToArray(), Position)
            : new Key(Bucket, _bucketUtf8, name.ToArray());

    /// <summary>Returns the inclusive bound of the keys of this scope from a place on.</summary>
    internal Key LowerBound(ReadOnlySpan<byte> from) => BoundAt(IsBucketScope && from.IsEmpty ? [0, 0] : from);

    /// <summary>Returns the exclusive scan bound at a place or at the scope's end, or null for the bucket's end.</summary>
    internal Key? UpperBound(ReadOnlyMemory<byte>? to) =>
        to is { } place ? BoundAt(place.Span) : IsBucketScope ? null : AfterPartitionKey();

    private Key BoundAt(ReadOnlySpan<byte> place) =>
        IsBucketScope ? new Key(Bucket, _bucketUtf8, place.ToArray(), Position) : WithSortKey(place);
}
