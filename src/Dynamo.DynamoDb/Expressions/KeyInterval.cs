namespace Dynamo.DynamoDb;

/// <summary>A range of the stored bytes of a key attribute.</summary>
/// <param name="From">The inclusive start.</param>
/// <param name="To">The exclusive end, or null if there is none.</param>
internal readonly record struct KeyInterval(byte[] From, byte[]? To)
{
    /// <summary>Gets the range of all keys. A key is never empty.</summary>
    public static KeyInterval All { get; } = new([0], null);

    /// <summary>Gets whether <see cref="From"/> is the only value.</summary>
    public bool IsPoint => EndsWith(From);

    /// <summary>Returns the values that satisfy a predicate, given its first and last operand after the key.</summary>
    public static KeyInterval Of(PredicateKind kind, AttributeValue first, AttributeValue last)
    {
        var start = first.Bytes.ToArray();
        byte[] afterLast = [.. last.Bytes.Span, 0];
        return kind switch
        {
            PredicateKind.Less => new([], start),
            PredicateKind.LessOrEqual => new([], afterLast),
            PredicateKind.Greater => new(afterLast, null),
            PredicateKind.GreaterOrEqual => new(start, null),
            PredicateKind.BeginsWith => new(start, KeyBytes.PrefixEnd(start)),
            _ => new(start, afterLast),
        };
    }

    public bool Contains(ReadOnlySpan<byte> value) => value.SequenceCompareTo(From) >= 0 && EndsAfter(value);

    /// <summary>Returns whether a value is the greatest of the interval.</summary>
    public bool EndsWith(ReadOnlySpan<byte> value) => To is [.., 0] && value.SequenceEqual(To.AsSpan(..^1));

    private bool EndsAfter(ReadOnlySpan<byte> value) => To is null || value.SequenceCompareTo(To) < 0;
}
