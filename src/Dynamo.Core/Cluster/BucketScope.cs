namespace Dynamo.Core.Contracts;

/// <summary>The plain or the sorted buckets of a type, for interfaces whose bucket names are only text.</summary>
/// <remarks>
/// Every string is already a valid bucket name, so the sorted buckets of the consistent type <c>shop</c> are addressed
/// as those of the type <c>shop:sorted</c>. A type that really has that name takes precedence.
/// </remarks>
/// <param name="Type">The bucket type.</param>
/// <param name="IsSorted">Whether the scope holds the type's sorted buckets.</param>
internal readonly record struct BucketScope(string Type, bool IsSorted = false)
{
    private const string Suffix = ":sorted";

    /// <summary>Resolves a type name from a request. The resulting type need not exist.</summary>
    public static BucketScope Parse(string name, IReadOnlyDictionary<string, BucketType> types)
    {
        if (!name.EndsWith(Suffix, StringComparison.Ordinal) || types.ContainsKey(name)) return new(name);
        var type = name[..^Suffix.Length];
        var isOrdinary = type == TypedBucket.Default
            || types.GetValueOrDefault(type) is { Properties.Consistent: false };
        return isOrdinary ? new(name) : new(type, IsSorted: true);
    }

    /// <summary>Returns an error if a new type would hide sorted buckets, or have its own hidden.</summary>
    public static DynamoError? CheckNewType(
        string name, bool isConsistent, IReadOnlyDictionary<string, BucketType> types)
    {
        if (isConsistent && types.ContainsKey(name + Suffix)) return Conflict(name);
        return Parse(name, types) is { IsSorted: true, Type: var type } && types.ContainsKey(type)
            ? Conflict(type)
            : null;

        static DynamoError Conflict(string type) => new(
            ErrorCode.ConsistencyConflict,
            $"A type named {type}{Suffix} would hide the sorted buckets of the consistent type {type}. "
            + "Choose another name.");
    }

    /// <summary>Returns the scope of a type and a result of <see cref="TypedBucket.BucketOf"/>.</summary>
    public static BucketScope Of(string type, string bucket) => new(type, bucket is [SortedBucket.Mark, ..]);

    /// <summary>Returns the name that users know for an encoded bucket, without its type or marker.</summary>
    public static string NameOf(string encoded) => SortedBucket.WithoutMarker(TypedBucket.BucketOf(encoded));

    /// <summary>Returns a bucket's name with the marker that <see cref="TypedBucket.Encode"/> expects.</summary>
    public string Mark(string bucket) => IsSorted ? SortedBucket.Mark + bucket : bucket;

    /// <summary>Returns the names in a page of the type's bucket listing that are in this scope, as UTF-8.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Select(IEnumerable<ReadOnlyMemory<byte>> listed)
    {
        foreach (var name in listed)
            if (name.Span is [SortedBucket.MarkByte, ..] == IsSorted) yield return IsSorted ? name[1..] : name;
    }

    /// <summary>Returns the name that <see cref="Parse"/> resolves to this scope.</summary>
    public override string ToString() => IsSorted ? Type + Suffix : Type;
}
