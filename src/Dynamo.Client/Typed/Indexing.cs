using System.Collections;
using System.Collections.Immutable;
using System.Globalization;
using System.Linq.Expressions;
using System.Numerics;
using System.Text;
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
    /// await foreach (var order in client.Find&lt;Order&gt;("orders", "customer", id)) Console.WriteLine(order.Value);
    /// </code>
    /// Terms are stored as follows, which matters for queries over HTTP:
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
    /// <param name="terms">Selects an object's term or collection of terms; null for none.</param>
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
    /// <param name="terms">Selects an object's term or collection of terms; null for none.</param>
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

/// <summary>One index field of a bucket's objects.</summary>
/// <param name="Name">The application's name for the field, in lower case.</param>
/// <param name="Kind">The kind of its terms.</param>
internal abstract record IndexedField(string Name, TermKind Kind)
{
    /// <summary>The stored name, which ends in <c>_bin</c> or <c>_int</c>.</summary>
    public string StoredName { get; } =
        Name.EndsWith(SuffixOf(Kind), StringComparison.Ordinal) ? Name : Name + SuffixOf(Kind);

    /// <summary>Encodes a query term as it is stored in the index.</summary>
    /// <exception cref="ArgumentException">The term's type does not match the field's.</exception>
    public byte[] TermOf(object queryTerm)
    {
        if (Terms.KindOf(queryTerm.GetType()) == Kind
            && IndexField.TryRead(StoredName, Encoding.UTF8.GetBytes(Terms.Write(queryTerm)), out var term)) return term;
        throw new ArgumentException(
            $"The field '{Name}' has {Terms.Describe(Kind)}, but {queryTerm} is of type {queryTerm.GetType().Name}.");
    }

    private static string SuffixOf(TermKind kind) => kind == TermKind.Text ? IndexField.OfTexts : IndexField.OfNumbers;
}

internal sealed record IndexedField<T>(string Name, TermKind Kind, Func<T, object?> Terms) : IndexedField(Name, Kind)
{
    /// <summary>Creates a field, or throws if its name or term type is invalid.</summary>
    public static IndexedField<T> Of(string bucket, string name, Expression<Func<T, object?>> terms)
    {
        if (name.Length == 0 || !name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '.'))
            throw new ArgumentException($"'{name}' is not a valid index field name; use letters, digits, _, - and .");
        var body = terms.Body;
        while (body is UnaryExpression { NodeType: ExpressionType.Convert } boxed && boxed.Type == typeof(object))
            body = boxed.Operand;
        var kind = Client.Terms.KindOfTermOrCollection(body.Type);
        return kind == TermKind.None
            ? throw new ArgumentException(
                $"The field '{name}' of {TypedBucket.Show(bucket)} has type {body.Type.Name}. Use a string, "
                + "an integer or a timestamp, such as a price in cents: x => (long)(x.Price * 100).")
            : new IndexedField<T>(name.ToLowerInvariant(), kind, terms.Compile());
    }

    /// <summary>Returns an object's terms as strings.</summary>
    public IEnumerable<string> TermsOf(T item) => Terms(item) switch
    {
        null => [],
        IEnumerable many and not string => many.OfType<object>().Select(Client.Terms.Write),
        var one => [Client.Terms.Write(one)],
    };
}

/// <summary>The kinds of index terms. Terms of different kinds are not comparable.</summary>
internal enum TermKind
{
    /// <summary>A type that cannot be indexed.</summary>
    None,

    /// <summary>Strings, characters, enums, booleans and GUIDs.</summary>
    Text,

    /// <summary>Integers.</summary>
    Number,

    /// <summary>Timestamps.</summary>
    Time,

    /// <summary>Dates without a time.</summary>
    Day,
}

/// <summary>Converts .NET values to index terms, in the formats that <see cref="Indexing"/> documents.</summary>
internal static class Terms
{
    /// <summary>Returns the kind of a type, or of its elements if it is a collection.</summary>
    public static TermKind KindOfTermOrCollection(Type type)
    {
        if (KindOf(type) is not TermKind.None and var kind) return kind;
        var elements = type.GetInterfaces().Append(type)
            .Where(static i => i.IsGenericType && i.GetGenericTypeDefinition() == typeof(IEnumerable<>))
            .Select(static i => i.GetGenericArguments()[0]);
        // A byte array is a string in an unknown encoding, not a collection of integers.
        return elements.Where(static element => element != typeof(byte)).Select(KindOf)
            .FirstOrDefault(static of => of != TermKind.None);
    }

    public static TermKind KindOf(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsEnum || type == typeof(string) || type == typeof(char) || type == typeof(Guid)
            || type == typeof(bool)) return TermKind.Text;
        if (type == typeof(DateTime) || type == typeof(DateTimeOffset)) return TermKind.Time;
        if (type == typeof(DateOnly)) return TermKind.Day;
        return Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.UInt64
            || type == typeof(BigInteger) || type == typeof(Int128) || type == typeof(UInt128)
            ? TermKind.Number : TermKind.None;
    }

    /// <summary>Formats a term as a string.</summary>
    public static string Write(object term) => term switch
    {
        bool yes => yes ? "true" : "false",
        DateTime time => Microseconds(time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time),
        DateTimeOffset time => Microseconds(time.UtcDateTime),
        DateOnly day => day.ToString("yyyyMMdd", CultureInfo.InvariantCulture),
        Enum name => name.ToString(),
        IFormattable other => other.ToString(null, CultureInfo.InvariantCulture),
        _ => term.ToString() ?? "",
    };

    /// <summary>Returns a kind's name for use in an error message.</summary>
    public static string Describe(TermKind kind) => kind switch
    {
        TermKind.Text => "strings",
        TermKind.Number => "integers",
        TermKind.Time => "timestamps",
        _ => "dates",
    };

    // Rounds down to microseconds before subtracting the epoch, so that times before 1970 round the same way.
    private static string Microseconds(DateTime utc)
    {
        const long TicksPerMicrosecond = TimeSpan.TicksPerMicrosecond;
        return ((utc.Ticks / TicksPerMicrosecond) - (DateTime.UnixEpoch.Ticks / TicksPerMicrosecond))
            .ToString(CultureInfo.InvariantCulture);
    }
}
