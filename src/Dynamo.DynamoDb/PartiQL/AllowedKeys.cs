using System.Collections;
using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace Dynamo.DynamoDb;

/// <summary>A comparison of the key attribute at a position with constants.</summary>
internal sealed record KeyComparison(int Position, PredicateKind Kind, AttributeValue[] Operands)
{
    public KeyInterval[] Intervals => field ??= Kind == PredicateKind.In
        ? Array.ConvertAll(Operands, static value => KeyInterval.Of(PredicateKind.Equal, value, value))
        : [KeyInterval.Of(Kind, Operands[0], Operands[^1])];

    private HashSet<AttributeValue> Set => field ??= [.. Operands];

    public bool Holds(AttributeValue value) =>
        Kind == PredicateKind.In ? Set.Contains(value) : Predicate.Holds(Kind, value, Operands[0], Operands[^1]);
}

/// <summary>The values of one key attribute with which a clause can hold, given those of the earlier ones.</summary>
/// <remarks>
/// A plan needs them up to a thousand times, and a clause can have tens of thousands of constants. These are therefore
/// sorted once, and a set of values is a bitmap: bit 2i + 1 stands for the values from the bound i to the next, and bit
/// 2i joins them to the previous ones. Intervals that only touch thus stay apart, so points stay points.
/// </remarks>
internal sealed class AllowedKeys
{
    private static readonly Comparer<byte[]> Order =
        Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right));

    private readonly int _position;
    private readonly Dictionary<Condition, KeyComparison> _comparisons = [];
    private readonly List<byte[]> _bounds = [];
    private readonly BitArray _all, _none;
    private readonly Term _clause;

    /// <param name="where">The clause, or null for none.</param>
    /// <param name="position">The position of the key attribute.</param>
    /// <param name="recognize">Returns a comparison of this or an earlier key attribute, or else null.</param>
    public AllowedKeys(Condition? where, int position, Func<Predicate, KeyComparison?> recognize)
    {
        _position = position;
        Collect(where, recognize);
        var bounds = _comparisons.Values.Where(comparison => comparison.Position == position)
            .SelectMany(static comparison => comparison.Intervals).Append(KeyInterval.All)
            .SelectMany(static interval => (byte[]?[])[interval.From, interval.To]).OfType<byte[]>();
        foreach (var bound in bounds.Where(static bound => bound.Length > 0).Order(Order))
            if (_bounds is not [.., var last] || Order.Compare(last, bound) != 0) _bounds.Add(bound);
        _all = BitsOf([KeyInterval.All]);
        _none = BitsOf([]);
        _clause = Compile(where);
    }

    /// <summary>Returns the allowed values as sorted, disjoint intervals.</summary>
    public List<KeyInterval> Given(ImmutableArray<AttributeValue> earlier)
    {
        var bits = _clause.Evaluate(earlier);
        List<KeyInterval> intervals = [];
        for (var start = Next(bits, 0, true); start < bits.Length;)
        {
            var end = Next(bits, start, false);
            intervals.Add(new KeyInterval(_bounds[start / 2], end < bits.Length ? _bounds[end / 2] : null));
            start = Next(bits, end, true);
        }

        return intervals;
    }

    // Returns the index of the next bit with a value, or at least the length if there is none.
    private static int Next(BitArray bits, int from, bool value)
    {
        while (from < bits.Length && bits[from] != value)
        {
            if (++from % 8 != 0) continue;
            var skipped = CollectionsMarshal.AsBytes(bits)[(from / 8)..].IndexOfAnyExcept(value ? (byte)0 : (byte)255);
            from = skipped < 0 ? bits.Length : from + (8 * skipped);
        }

        return from;
    }

    private static Term Fixed(BitArray bits) => new(_ => bits, IsFixed: true);

    private void Collect(Condition? condition, Func<Predicate, KeyComparison?> recognize)
    {
        if (condition is Predicate predicate && recognize(predicate) is { } found) _comparisons[predicate] = found;
        foreach (var part in (condition as Junction)?.Parts ?? []) Collect(part, recognize);
    }

    // The empty bound is not listed, and counts as the lowest key.
    private BitArray BitsOf(KeyInterval[] intervals)
    {
        var bits = new BitArray(2 * _bounds.Count);
        foreach (var (from, to) in intervals)
        {
            var end = to is null ? bits.Length : BitOf(to);
            for (var i = BitOf(from) + 1; i < end; i++) bits[i] = true;
        }

        return bits;

        int BitOf(byte[] bound) => 2 * Math.Max(0, _bounds.BinarySearch(bound, Order));
    }

    private Term Compile(Condition? condition)
    {
        if (condition is Junction junction)
        {
            var parts = junction.Parts.Select(Compile).ToLookup(static part => part.IsFixed);
            var folded = Fixed(Combine([.. parts[true]], junction.IsOr).Evaluate([]));
            return parts.Contains(false) ? Combine([folded, .. parts[false]], junction.IsOr) : folded;
        }

        if (condition is null || !_comparisons.TryGetValue(condition, out var comparison)) return Fixed(_all);
        return comparison.Position == _position
            ? Fixed(BitsOf(comparison.Intervals))
            : new Term(earlier => comparison.Holds(earlier[comparison.Position]) ? _all : _none, IsFixed: false);
    }

    private Term Combine(Term[] parts, bool isOr)
    {
        var (neutral, decisive) = isOr ? (_none, _all) : (_all, _none);
        BitArray? buffer = null;
        return new Term(Evaluate, IsFixed: false);

        BitArray Evaluate(ImmutableArray<AttributeValue> earlier)
        {
            var result = neutral;
            foreach (var part in parts)
            {
                var bits = part.Evaluate(earlier);
                if (bits == decisive) return bits;
                if (result == neutral) result = bits;
                else if (bits != neutral) result = isOr ? Writable(result).Or(bits) : Writable(result).And(bits);
            }

            return result;
        }

        BitArray Writable(BitArray bits)
        {
            buffer ??= new BitArray(bits.Length);
            if (bits != buffer) CollectionsMarshal.AsBytes(bits).CopyTo(CollectionsMarshal.AsBytes(buffer));
            return buffer;
        }
    }

    // A part of the clause. A fixed one does not depend on the earlier key attributes.
    private sealed record Term(Func<ImmutableArray<AttributeValue>, BitArray> Evaluate, bool IsFixed);
}
