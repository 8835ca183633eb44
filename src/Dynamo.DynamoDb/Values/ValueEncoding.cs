using System.Collections;
using System.Runtime.CompilerServices;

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
        var encoded = value.Bytes.Span;
        for (var at = 0; at < encoded.Length;)
        {
            offsets.Add(at);
            if (value.Type == AttributeType.M) ReadPrefixed(encoded, ref at);
            ReadType(encoded, ref at);
            ReadPrefixed(encoded, ref at);
        }

        return [.. offsets];
    }

    public static AttributeValue ElementAt(ReadOnlyMemory<byte> encoded, int offset) =>
        ReadElement(encoded, encoded.Span, ref offset);

    public static MapEntry EntryAt(ReadOnlyMemory<byte> encoded, int offset) => ReadEntry(encoded, ref offset);

    /// <summary>Reads the type of the element at an offset, and advances to its bytes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static AttributeType ReadType(ReadOnlySpan<byte> encoded, ref int at) =>
        at < encoded.Length && (AttributeType)encoded[at++] is >= AttributeType.S and <= AttributeType.BS and var type
            ? type
            : throw Corrupt();

    /// <summary>Reads the name or the bytes of an element at an offset, and advances past them.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> ReadPrefixed(ReadOnlySpan<byte> encoded, scoped ref int at)
    {
        const int MaxPrefixBits = 28;
        var length = 0;
        for (var shift = 0; shift < MaxPrefixBits && at < encoded.Length; shift += 7)
        {
            var next = encoded[at++];
            length |= (next & 0x7F) << shift;
            if (next >= 0x80) continue;
            if (length > encoded.Length - at) break;
            at += length;
            return encoded.Slice(at - length, length);
        }

        throw Corrupt();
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

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static AttributeValue ReadElement(ReadOnlyMemory<byte> encoded, ReadOnlySpan<byte> span, ref int at)
    {
        var (type, length) = (ReadType(span, ref at), ReadPrefixed(span, ref at).Length);
        return new AttributeValue(type, encoded.Slice(at - length, length));
    }

    private static MapEntry ReadEntry(ReadOnlyMemory<byte> encoded, ref int at)
    {
        var span = encoded.Span;
        var length = ReadPrefixed(span, ref at).Length;
        return new MapEntry(encoded.Slice(at - length, length), ReadElement(encoded, span, ref at));
    }

    /// <summary>The elements of an encoded list or set. A <c>foreach</c> over them does not allocate.</summary>
    internal struct Elements(ReadOnlyMemory<byte> encoded) : IEnumerable<AttributeValue>, IEnumerator<AttributeValue>
    {
        private int _at;

        public AttributeValue Current { get; private set; }

        readonly object IEnumerator.Current => Current;

        public bool MoveNext()
        {
            if (_at == encoded.Length) return false;
            Current = ReadElement(encoded, encoded.Span, ref _at);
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
        private int _at;

        public MapEntry Current { get; private set; }

        readonly object IEnumerator.Current => Current;

        public bool MoveNext()
        {
            if (_at == encoded.Length) return false;
            Current = ReadEntry(encoded, ref _at);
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
