using System.Collections.Concurrent;
using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>Lookups in the maps, lists and sets of one item or constant. It is thread-safe.</summary>
/// <remarks>
/// A stored value can only be read from its start, which is fastest for a few lookups. After that, the offsets within
/// each large value are remembered, so that thousands of operands do not each read the whole item.
/// </remarks>
internal sealed class ValueIndex
{
    public const int MaxScans = 16, MaxScannedBytes = 128;

    // The keys are compared by their location in memory, not by their contents.
    private ConcurrentDictionary<ReadOnlyMemory<byte>, Layout>? _layouts;
    private int _scans;

    /// <inheritdoc cref="AttributeValue.Member(ReadOnlySpan{byte})"/>
    public AttributeValue? Member(AttributeValue map, ReadOnlySpan<byte> name)
    {
        if (map.Type != AttributeType.M || LayoutOf(map) is not { Offsets: var offsets }) return map.Member(name);
        for (int low = 0, high = offsets.Length - 1; low <= high;)
        {
            var middle = (low + high) / 2;
            var entry = ValueEncoding.EntryAt(map.Bytes, offsets[middle]);
            var order = entry.Name.Span.SequenceCompareTo(name);
            if (order == 0) return entry.Value;
            if (order < 0) low = middle + 1;
            else high = middle - 1;
        }

        return null;
    }

    /// <inheritdoc cref="AttributeValue.Element"/>
    public AttributeValue? Element(AttributeValue list, int index)
    {
        if (list.Type != AttributeType.L || LayoutOf(list) is not { Offsets: var offsets }) return list.Element(index);
        return index < offsets.Length ? ValueEncoding.ElementAt(list.Bytes, offsets[index]) : null;
    }

    /// <summary>Returns the length of a string in UTF-16 units, or the count of a map, list or set.</summary>
    public int Count(AttributeValue value) => LayoutOf(value)?.Count ?? CountOf(value);

    /// <summary>Returns whether a list or set has an element.</summary>
    public bool Contains(AttributeValue collection, AttributeValue element) => LayoutOf(collection) is { } layout
        ? layout.OffsetsByValue.AsSpan().BinarySearch(new Probe(collection.Bytes, element)) >= 0
        : collection.Elements.Contains(element);

    private static int CountOf(AttributeValue value) => value.Type switch
    {
        AttributeType.S => Encoding.UTF8.GetCharCount(value.Bytes.Span),
        AttributeType.M => value.Entries.Count(),
        _ => value.Elements.Count(),
    };

    private static int Compare(AttributeValue left, AttributeValue right) =>
        left.Type == right.Type ? AttributeValue.Compare(left, right) : (int)left.Type - (int)right.Type;

    // A race can only lose a count or a layout, which is then computed again.
    private Layout? LayoutOf(AttributeValue value)
    {
        if (value.Bytes.Length <= MaxScannedBytes || (_layouts is null && ++_scans <= MaxScans)) return null;
        _layouts ??= new ConcurrentDictionary<ReadOnlyMemory<byte>, Layout>(concurrencyLevel: 1, capacity: 1);
        return _layouts.GetOrAdd(value.Bytes, static (_, value) => new Layout(value), value);
    }

    private readonly struct Probe(ReadOnlyMemory<byte> collection, AttributeValue sought) : IComparable<int>
    {
        public int CompareTo(int other) => Compare(sought, ValueEncoding.ElementAt(collection, other));
    }

    private sealed class Layout(AttributeValue value)
    {
        private int[]? _offsets, _offsetsByValue;
        private int _count = -1;

        public int Count => _count >= 0 ? _count : _count = CountOf(value);

        public int[] Offsets => _offsets ??= ValueEncoding.OffsetsIn(value);

        public int[] OffsetsByValue => _offsetsByValue ??= value.Type.IsSet() ? Offsets : SortElements();

        private int[] SortElements()
        {
            int[] offsets = [.. Offsets];
            value.Elements.ToArray().AsSpan().Sort(offsets.AsSpan(), Compare);
            return offsets;
        }
    }
}
