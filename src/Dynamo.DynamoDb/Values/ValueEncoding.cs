using System.Collections;

namespace Dynamo.DynamoDb;

/// <summary>A member of a map or item. The name is UTF-8.</summary>
internal readonly record struct MapEntry(ReadOnlyMemory<byte> Name, AttributeValue Value);

/// <summary>The binary encoding of lists, sets and maps.</summary>
/// <remarks>
/// A list or set is a sequence of elements: a type byte, a length (LEB128) and the value's bytes. In a map, each
/// element follows a length-prefixed name. Maps are sorted by name and sets by value, so equal values have equal bytes.
/// </remarks>
internal static class ValueEncoding
{
    public static byte[] EncodeElements(ReadOnlySpan<AttributeValue> elements)
    {
        var length = 0;
        foreach (var element in elements) length += 1 + PrefixedLength(element.Bytes);
        var encoded = new byte[length];
        var rest = encoded.AsSpan();
        foreach (var element in elements) rest = WriteElement(rest, element);
        return encoded;
    }

    /// <summary>Encodes entries that are sorted by name and distinct, after some unused bytes of an array.</summary>
    public static ReadOnlyMemory<byte> EncodeEntries(ReadOnlySpan<MapEntry> entries, int headroom = 0)
    {
        var length = 0;
        foreach (var (name, value) in entries) length += PrefixedLength(name) + 1 + PrefixedLength(value.Bytes);
        var encoded = new byte[headroom + length].AsMemory(headroom);
        var rest = encoded.Span;
        foreach (var (name, value) in entries) rest = WriteElement(WritePrefixed(rest, name.Span), value);
        return encoded;
    }

    /// <summary>Returns the offset of each entry of a map, or of each element of a list or set.</summary>
    public static int[] OffsetsIn(AttributeValue value)
    {
        List<int> offsets = [];
        for (var rest = value.Bytes; !rest.IsEmpty;)
        {
            offsets.Add(value.Bytes.Length - rest.Length);
            if (value.Type == AttributeType.M) ReadPrefixed(ref rest);
            ReadElement(ref rest);
        }

        return [.. offsets];
    }

    public static AttributeValue ElementAt(ReadOnlyMemory<byte> encoded, int offset)
    {
        var rest = encoded[offset..];
        return ReadElement(ref rest);
    }

    public static MapEntry EntryAt(ReadOnlyMemory<byte> encoded, int offset)
    {
        var rest = encoded[offset..];
        var name = ReadPrefixed(ref rest);
        return new MapEntry(name, ReadElement(ref rest));
    }

    public static InvalidDataException Corrupt() => new("A stored attribute value is corrupt.");

    private static int PrefixedLength(ReadOnlyMemory<byte> bytes) =>
        (int.Log2(bytes.Length) / 7) + 1 + bytes.Length;

    private static Span<byte> WriteElement(Span<byte> output, AttributeValue value)
    {
        output[0] = (byte)value.Type;
        return WritePrefixed(output[1..], value.Bytes.Span);
    }

    private static Span<byte> WritePrefixed(Span<byte> output, ReadOnlySpan<byte> bytes)
    {
        var at = 0;
        var length = bytes.Length;
        for (; length >= 0x80; length >>= 7) output[at++] = (byte)(length | 0x80);
        output[at++] = (byte)length;
        bytes.CopyTo(output[at..]);
        return output[(at + bytes.Length)..];
    }

    private static AttributeValue ReadElement(ref ReadOnlyMemory<byte> input)
    {
        if (input.Span is not [>= (byte)AttributeType.S and <= (byte)AttributeType.BS and var type, ..])
            throw Corrupt();
        input = input[1..];
        return new AttributeValue((AttributeType)type, ReadPrefixed(ref input));
    }

    private static ReadOnlyMemory<byte> ReadPrefixed(ref ReadOnlyMemory<byte> input)
    {
        const int MaxPrefixBytes = 4;
        var span = input.Span;
        var length = 0;
        for (var at = 0; at < Math.Min(span.Length, MaxPrefixBytes); at++)
        {
            length |= (span[at] & 0x7F) << (7 * at);
            if (span[at] >= 0x80) continue;
            if (length > span.Length - at - 1) break;
            var bytes = input.Slice(at + 1, length);
            input = input[(at + 1 + length)..];
            return bytes;
        }

        throw Corrupt();
    }

    /// <summary>The elements of an encoded list or set. A <c>foreach</c> over them does not allocate.</summary>
    internal struct Elements(ReadOnlyMemory<byte> encoded) : IEnumerable<AttributeValue>, IEnumerator<AttributeValue>
    {
        private ReadOnlyMemory<byte> _rest = encoded;

        public AttributeValue Current { get; private set; }

        readonly object IEnumerator.Current => Current;

        public bool MoveNext()
        {
            if (_rest.IsEmpty) return false;
            Current = ReadElement(ref _rest);
            return true;
        }

        public readonly Elements GetEnumerator() => this;

        readonly IEnumerator<AttributeValue> IEnumerable<AttributeValue>.GetEnumerator() => this;

        readonly IEnumerator IEnumerable.GetEnumerator() => this;

        readonly void IEnumerator.Reset() => throw new NotSupportedException();

        public readonly void Dispose()
        {
        }
    }

    /// <summary>The entries of an encoded map. A <c>foreach</c> over them does not allocate.</summary>
    internal struct Entries(ReadOnlyMemory<byte> encoded) : IEnumerable<MapEntry>, IEnumerator<MapEntry>
    {
        private ReadOnlyMemory<byte> _rest = encoded;

        public MapEntry Current { get; private set; }

        readonly object IEnumerator.Current => Current;

        public bool MoveNext()
        {
            if (_rest.IsEmpty) return false;
            var name = ReadPrefixed(ref _rest);
            Current = new MapEntry(name, ReadElement(ref _rest));
            return true;
        }

        public readonly int Count()
        {
            var count = 0;
            foreach (var _ in this) count++;
            return count;
        }

        public readonly Entries GetEnumerator() => this;

        readonly IEnumerator<MapEntry> IEnumerable<MapEntry>.GetEnumerator() => this;

        readonly IEnumerator IEnumerable.GetEnumerator() => this;

        readonly void IEnumerator.Reset() => throw new NotSupportedException();

        public readonly void Dispose()
        {
        }
    }
}
