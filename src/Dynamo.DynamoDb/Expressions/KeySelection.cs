using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>The keys that a Query selects: one partition key, and a range of its sort keys.</summary>
/// <param name="predicates">
/// The conditions in the order of the key's attributes. Only the last can be other than an equality.
/// </param>
/// <param name="partitionCount">The number of partition attributes.</param>
internal sealed class KeySelection(ImmutableArray<KeyPredicate> predicates, int partitionCount)
{
    /// <summary>Gets the value of each partition attribute, in the order of the key schema.</summary>
    public ImmutableArray<AttributeValue> Partition { get; } =
        ImmutableArray.CreateRange(predicates, 0, partitionCount, static predicate => predicate.Values[0]);

    /// <summary>Gets a range of the attribute after those of the predicates, which are then equalities.</summary>
    /// <remarks>Unlike a predicate, it can have two exclusive bounds, as a PartiQL statement can.</remarks>
    public (KeyAttribute Attribute, KeyInterval Interval)? Next { get; init; }

    /// <summary>Returns the selected range of the bytes of a key's only sort attribute.</summary>
    /// <returns>
    /// An inclusive start and an exclusive end, which is null if there is none. A bound can be one byte longer than the
    /// longest sort key.
    /// </returns>
    public (byte[] From, byte[]? To) SortKeyRange()
    {
        if (Next is (_, var next)) return (next.From, next.To);
        if (predicates.Length == partitionCount) return ([], null);
        var (_, kind, values) = predicates[^1];
        var (from, to) = KeyInterval.Of(kind, values[0], values[^1]);
        return (from, to);
    }

    /// <summary>Returns the selected range of the <see cref="KeyBytes.Delimited"/> values of the whole key.</summary>
    /// <returns>An inclusive start and an exclusive end. They also hold if more bytes follow each key.</returns>
    public (byte[] From, byte[] To) DelimitedRange()
    {
        if (Next is var (attribute, next))
        {
            var leading = KeyBytes.Delimited([.. predicates.Select(static predicate => predicate.Values[0])]);
            return (Bound(next.From), next.To is null ? End(leading) : Bound(next.To));

            byte[] Bound(byte[] bytes) => [.. leading, .. KeyBytes.Delimited([new(attribute.Type, bytes)])];
        }

        var (_, kind, values) = predicates[^1];
        var equal = predicates[..^1].Select(static predicate => predicate.Values[0]).ToArray();
        var prefix = KeyBytes.Delimited(equal);
        var first = kind == PredicateKind.BeginsWith
            ? KeyBytes.Unterminated([.. equal, values[0]])
            : KeyBytes.Delimited([.. equal, values[0]]);
        return kind switch
        {
            PredicateKind.Less => (prefix, first),
            PredicateKind.LessOrEqual => (prefix, End(first)),
            PredicateKind.Greater => (End(first), End(prefix)),
            PredicateKind.GreaterOrEqual => (first, End(prefix)),
            PredicateKind.Between => (first, End(KeyBytes.Delimited([.. equal, values[1]]))),
            _ => (first, End(first)),
        };

        // Every prefix here contains a terminator, so it has an end.
        static byte[] End(byte[] prefix) => KeyBytes.PrefixEnd(prefix)!;
    }

    /// <summary>Returns whether an item or key satisfies the whole key condition.</summary>
    public bool Matches(Item item) => MatchesFirst(predicates.Length, item)
        && (Next is not var (key, next) || (item[key.Name] is { } value && next.Contains(value.Bytes.Span)));

    /// <summary>Returns whether an item or key has the selected partition key.</summary>
    public bool MatchesPartition(Item item) => MatchesFirst(partitionCount, item);

    private bool MatchesFirst(int count, Item item)
    {
        foreach (var (attribute, kind, values) in predicates.AsSpan(0, count))
        {
            if (item[attribute] is not { } value || !Predicate.Holds(kind, value, values[0], values[^1])) return false;
        }

        return true;
    }
}
