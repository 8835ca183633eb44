using System.Text;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>Translates an <see cref="IndexQuery"/> to the inclusive range of encoded terms that nodes scan.</summary>
internal static class QueryRange
{
    // This byte never occurs in UTF-8, and exceeds the first byte of every encoded integer.
    private const byte AboveAll = byte.MaxValue;

    private static readonly UTF8Encoding Utf8 = new(false, throwOnInvalidBytes: true);

    /// <summary>Returns the range of a query.</summary>
    /// <exception cref="ArgumentException">The query's values do not match the index's parts.</exception>
    public static IndexRange Of(string bucket, IndexedField field, IndexQuery query)
    {
        Validate(field, query);
        var (from, to) = field.IsComposite ? CompositeBounds(query) : SimpleBounds(field, query);
        return new IndexRange(bucket, field.StoredName, from, to) { IsDescending = query.Descending };
    }

    private static void Validate(IndexedField field, IndexQuery query)
    {
        var (fixedParts, parts) = (query.Values.Count, field.Parts.Length);
        var hasRange = (query.From ?? query.To ?? query.StartsWith) is not null;
        if (fixedParts + (hasRange ? 1 : 0) > parts)
            throw new ArgumentException(
                $"The index '{field.Name}' has {parts} part(s), but the query has {fixedParts} value(s)"
                + (hasRange ? " and a range. A range applies to the part that follows the values." : "."));
        for (var i = 0; i < fixedParts; i++) field.RequireKind(i, query.Values[i]);
        foreach (var bound in (object?[])[query.From, query.To, query.StartsWith])
            if (bound is not null) field.RequireKind(fixedParts, bound);
    }

    private static (byte[] From, byte[] To) CompositeBounds(IndexQuery query)
    {
        var leading = string.Concat(query.Values.Select(CompositeTerm.Encode));
        var from = Start(query.StartsWith ?? "");
        byte[] to = [.. from, AboveAll];
        // The terms whose next part equals a value all begin with that part and its terminator.
        const byte Terminator = (byte)CompositeTerm.Terminator;
        if (query.From is { } lower)
            from = Max(from, query.ExcludeFrom ? [.. Start(lower), Terminator, AboveAll] : Start(lower));
        if (query.To is { } upper)
            to = Min(to, query.ExcludeTo ? Start(upper) : [.. Start(upper), Terminator, AboveAll]);
        return (from, to);

        byte[] Start(object part) => Utf8.GetBytes(leading + CompositeTerm.EncodeUnterminated(part));
    }

    private static (byte[] From, byte[] To) SimpleBounds(IndexedField field, IndexQuery query)
    {
        if (query.Values is [var value]) return (field.TermOf(value), field.TermOf(value));
        var isInteger = IndexField.IsInteger(field.StoredName);
        var from = Utf8.GetBytes(query.StartsWith ?? "");
        var to = Highest(field, from);
        if (query.From is not null)
        {
            var term = field.TermOf(query.From);
            from = Max(from, query.ExcludeFrom ? [.. term, 0] : term);
        }

        if (query.To is null) return (from, to);
        var last = field.TermOf(query.To);
        if (!query.ExcludeTo) return (from, Min(to, last));
        if (isInteger) return (from, IndexField.OfNumber(IndexField.NumberOf(last) - 1));
        return last switch
        {
            // Nothing sorts before the empty string, so the range is empty.
            [] => ([0], []),
            [.. var start, 0] => (from, Min(to, start)),
            [.. var start, var end] => (from, Min(to, Highest(field, [.. start, (byte)(end - 1)]))),
        };
    }

    // Returns an upper bound for the terms with a prefix. Keys can be any bytes, so theirs needs the full length.
    private static byte[] Highest(IndexedField field, byte[] prefix)
    {
        var padding = IndexField.IsBuiltIn(field.StoredName) ? Math.Max(0, Key.MaxNameBytes - prefix.Length) : 1;
        return [.. prefix, .. Enumerable.Repeat(AboveAll, padding)];
    }

    private static byte[] Max(byte[] x, byte[] y) => x.AsSpan().SequenceCompareTo(y) >= 0 ? x : y;

    private static byte[] Min(byte[] x, byte[] y) => x.AsSpan().SequenceCompareTo(y) <= 0 ? x : y;
}
