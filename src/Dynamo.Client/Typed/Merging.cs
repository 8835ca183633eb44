using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>Extension methods that configure how the client resolves siblings (concurrent versions).</summary>
public static class Merging
{
    private static readonly Resolver LastWriteWins = static (_, siblings) => Latest(siblings);

    /// <summary>Returns a copy of the options with a merge function for a bucket's objects.</summary>
    /// <remarks>
    /// The function must be commutative and idempotent: neither the order of its arguments nor merging one of them into
    /// the result again may change the result. A set union qualifies; a sum does not.
    /// <code>
    /// new DynamoClientOptions { Contacts = ["127.0.0.1:18098"] }.Merge&lt;Cart&gt;("carts", (a, b) => a.Union(b))
    /// </code>
    /// </remarks>
    /// <param name="options">The options.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="merge">Merges two concurrent versions of an object.</param>
    public static DynamoClientOptions Merge<T>(this DynamoClientOptions options, string bucket, Func<T, T, T> merge)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(merge);
        return options.With(bucket, new ObjectResolver<T>(merge, options.Format).Resolve);
    }

    /// <summary>Returns a copy of the options with a merge function for a bucket in a bucket type.</summary>
    /// <inheritdoc cref="Merge{T}(DynamoClientOptions,string,Func{T,T,T})"/>
    /// <param name="options">The options.</param>
    /// <param name="type">The bucket type.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="merge">Merges two concurrent versions of an object.</param>
    public static DynamoClientOptions Merge<T>(this DynamoClientOptions options, string type, string bucket, Func<T, T, T> merge) =>
        options.Merge(TypedBucket.Name(type, bucket), merge);

    /// <summary>Returns a copy of the options that resolves a bucket's siblings by last write wins.</summary>
    /// <remarks>
    /// Use it for objects that are always replaced whole, such as a rendered page. Of two concurrent <c>Update</c>
    /// calls one is lost, so the client logs a warning on the first update. For shared data, use <c>Merge</c> or a map.
    /// </remarks>
    /// <param name="options">The options.</param>
    /// <param name="bucket">The bucket.</param>
    public static DynamoClientOptions KeepLatest(this DynamoClientOptions options, string bucket)
    {
        ArgumentNullException.ThrowIfNull(options);
        return options.With(bucket, LastWriteWins);
    }

    /// <summary>Returns a copy of the options that uses last write wins for a bucket in a bucket type.</summary>
    /// <param name="options">The options.</param>
    /// <param name="type">The bucket type.</param>
    /// <param name="bucket">The bucket.</param>
    public static DynamoClientOptions KeepLatest(this DynamoClientOptions options, string type, string bucket) =>
        options.KeepLatest(TypedBucket.Name(type, bucket));

    /// <summary>Returns whether a resolver was set by <see cref="KeepLatest(DynamoClientOptions,string)"/>.</summary>
    internal static bool KeepsLatest(Resolver resolver) => ReferenceEquals(resolver, LastWriteWins);

    /// <summary>Returns the sibling that a last-write-wins bucket would choose.</summary>
    internal static Value Latest(ImmutableArray<Sibling> siblings) => siblings.MaxBy(static s => (s.Timestamp, s.Dot))!.Value!;

    private static DynamoClientOptions With(this DynamoClientOptions options, string bucket, Resolver resolver) =>
        options with { Resolvers = options.Resolvers.ToImmutableSortedDictionary(StringComparer.Ordinal).SetItem(bucket, resolver) };
}

/// <summary>Extensions of <see cref="IValueFormat"/> that name the key in errors.</summary>
internal static class ValueFormatExtensions
{
    /// <summary>Deserializes a stored value.</summary>
    /// <exception cref="FormatException">The value is malformed. The message names the key.</exception>
    public static T? Read<T>(this IValueFormat format, Key key, Value value)
    {
        try
        {
            return format.Read<T>(value);
        }
        catch (FormatException fault)
        {
            throw new FormatException($"{key}: {fault.Message}", fault);
        }
    }
}
