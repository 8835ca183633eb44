using System.Collections.Immutable;
using System.Linq.Expressions;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>Extension methods that define secondary indexes on the objects in a bucket.</summary>
public static class Indexing
{
    /// <summary>Returns a copy of the options with a secondary index on a bucket's objects.</summary>
    /// <remarks>
    /// Typed calls add the index terms to every object that they write or merge. Existing objects are not indexed until
    /// they are written again.
    /// <code>
    /// options.Index&lt;Order&gt;("orders", "customer", x => x.CustomerId)
    /// options.Index&lt;Order&gt;("orders", "customer-placed", x => new { x.CustomerId, x.Placed })
    /// </code>
    /// An anonymous object defines a composite index, which is ordered by its first part, then its second, and so on.
    /// See <see cref="IndexQuery"/> for queries. Other terms are stored as follows, which matters over HTTP:
    /// <code>
    ///   string, bool, enums           customer_bin   the string; true or false; the member's name
    ///   Guid                          customer_bin   0f8fad5b-d9cb-469f-a165-70867728950e
    ///   integers                      total_int      the number
    ///   DateTime, DateTimeOffset      placed_int     microseconds since 1970 in UTC
    ///   DateOnly                      due_int        20261224
    /// </code>
    /// A DateTime of unspecified kind is treated as UTC.
    /// </remarks>
    /// <param name="options">The options.</param>
    /// <param name="bucket">The bucket. All of its indexes must be defined on the same type.</param>
    /// <param name="field">The case-insensitive name: ASCII letters, digits, <c>_</c>, <c>-</c> and <c>.</c>.</param>
    /// <param name="terms">Selects an object's term, collection of terms or composite term; null for none.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the term's type cannot be indexed.</exception>
    public static DynamoClientOptions Index<T>(
        this DynamoClientOptions options, string bucket, string field, Expression<Func<T, object?>> terms)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(field);
        ArgumentNullException.ThrowIfNull(terms);
        var known = options.Indexes.GetValueOrDefault(bucket) ?? new BucketIndex<T>([]);
        if (known is not BucketIndex<T> index)
            throw new ArgumentException(
                $"{TypedBucket.Show(bucket)} already has indexes on {known.Type.Name}, not {typeof(T).Name}.");
        index = index.With(IndexedField<T>.Of(bucket, field, terms));
        return options with { Indexes = options.Indexes.SetItem(bucket, index) };
    }

    /// <summary>Returns a copy of the options with a secondary index on a bucket in a bucket type.</summary>
    /// <inheritdoc cref="Index{T}(DynamoClientOptions,string,string,Expression{Func{T,object}})"/>
    /// <param name="options">The options.</param>
    /// <param name="type">The bucket type.</param>
    /// <param name="bucket">The bucket. All of its indexes must be defined on the same type.</param>
    /// <param name="field">The field's name.</param>
    /// <param name="terms">Selects an object's term, collection of terms or composite term; null for none.</param>
    public static DynamoClientOptions Index<T>(
        this DynamoClientOptions options, string type, string bucket, string field,
        Expression<Func<T, object?>> terms) =>
        options.Index(TypedBucket.Name(type, bucket), field, terms);
}

/// <summary>The index fields of a bucket's objects.</summary>
internal abstract class BucketIndex
{
    /// <summary>The type of the objects.</summary>
    public abstract Type Type { get; }

    /// <summary>Returns the field with the given name, ignoring case; null if there is none.</summary>
    public abstract IndexedField? Find(string name);

    /// <summary>Adds an object's index terms to its value. A value of another type is returned unchanged.</summary>
    /// <param name="value">The serialized object.</param>
    /// <param name="item">The object; null if it must be deserialized from the value.</param>
    /// <param name="format">The serialization format.</param>
    public abstract Value AddTerms(Value value, object? item, IValueFormat format);
}

/// <typeparam name="T">The type of the objects.</typeparam>
internal sealed class BucketIndex<T>(ImmutableList<IndexedField<T>> fields) : BucketIndex
{
    public override Type Type => typeof(T);

    /// <summary>Returns a copy with the field added, replacing any field of the same name.</summary>
    public BucketIndex<T> With(IndexedField<T> field) =>
        new(fields.RemoveAll(known => known.Name == field.Name).Add(field));

    public override IndexedField? Find(string name) =>
        fields.Find(field => field.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    public override Value AddTerms(Value value, object? item, IValueFormat format)
    {
        if (item is not T read)
        {
            try
            {
                if (format.Read<T>(value) is not { } stored) return value;
                read = stored;
            }
            catch (FormatException)
            {
                return value;
            }
        }

        foreach (var field in fields) value = value.WithIndex(field.StoredName, field.TermsOf(read));
        return value;
    }
}
