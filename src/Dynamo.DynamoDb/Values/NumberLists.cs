using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>Fast paths for lists of only numbers, such as embeddings. They allocate nothing per element.</summary>
/// <remarks>Each gives up on any other list, which the general code then handles or rejects.</remarks>
internal static class NumberLists
{
    // A stored element starts with its type and its length. The limits bound the buffers.
    private const int HeaderBytes = 2, MaxJsonBytes = 1 << 20, MaxWrittenCount = 8192;

    private static ReadOnlySpan<byte> Opening => "{\"N\":\""u8;

    private static ReadOnlySpan<byte> Closing => "\"},"u8;

    /// <summary>Returns the number of elements of a stored list, or -1 if it has anything but numbers.</summary>
    public static int Count(ReadOnlySpan<byte> list)
    {
        var count = 0;
        while (TryTake(ref list, out _)) count++;
        return list.IsEmpty ? count : -1;
    }

    /// <summary>Returns the size of a stored list's elements, including one byte for each, or null.</summary>
    public static int? SizeOf(ReadOnlySpan<byte> list)
    {
        var size = 0;
        while (TryTake(ref list, out var number)) size += 1 + Number.SizeOf(number);
        return list.IsEmpty ? size : null;
    }

    /// <summary>Converts a list of exactly the vector's length. Fails if a number is beyond float32.</summary>
    public static bool TryConvert(AttributeValue value, Span<float> vector)
    {
        if (value.Type != AttributeType.L) return false;
        var list = value.Bytes.Span;
        foreach (ref var component in vector)
        {
            var element = list;
            if (!TryTake(ref list, out var number)) return false;
            component = Number.ToSingle(element[HeaderBytes..], number.Length);
            if (!float.IsFinite(component)) return false;
        }

        return list.IsEmpty;
    }

    /// <summary>Returns the stored form of a well-formed JSON array, or null.</summary>
    /// <exception cref="ApiException">A number is invalid.</exception>
    public static byte[]? TryRead(ReadOnlySpan<byte> json)
    {
        if (json.Length > MaxJsonBytes || !TrySkip(ref json, "["u8) || !TryOpen(ref json)) return null;
        var buffer = ArrayPool<byte>.Shared.Rent(json.Length + HeaderBytes + Number.MaxStoredBytes);
        try
        {
            var length = 0;
            do
            {
                var text = json[..json.IndexOfAny((byte)'"', (byte)'\\')];
                json = json[text.Length..];
                if (!TrySkip(ref json, "\""u8) || !TrySkip(ref json, "}"u8)) return null;
                buffer[length] = (byte)AttributeType.N;
                buffer[length + 1] = (byte)Number.Parse(text, buffer.AsSpan(length + HeaderBytes));
                length += HeaderBytes + buffer[length + 1];
                if (!TrySkip(ref json, ","u8)) return buffer[..length];
            }
            while (TryOpen(ref json));
            return null;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Attempts to write a stored list as a JSON array.</summary>
    public static bool TryWrite(Utf8JsonWriter writer, ReadOnlySpan<byte> list)
    {
        if (writer.Options.Indented || Count(list) is not (> 0 and <= MaxWrittenCount and var count)) return false;
        var longest = Opening.Length + Number.MaxTextLength + Closing.Length;
        var buffer = ArrayPool<byte>.Shared.Rent(1 + (count * longest));
        buffer[0] = (byte)'[';
        var length = 1;
        while (TryTake(ref list, out var number))
        {
            Opening.CopyTo(buffer.AsSpan(length));
            length += Opening.Length;
            length += Number.Format(number, buffer.AsSpan(length));
            Closing.CopyTo(buffer.AsSpan(length));
            length += Closing.Length;
        }

        buffer[length - 1] = (byte)']';
        writer.WriteRawValue(buffer.AsSpan(0, length), skipInputValidation: true);
        ArrayPool<byte>.Shared.Return(buffer);
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryTake(scoped ref ReadOnlySpan<byte> list, out ReadOnlySpan<byte> number)
    {
        number = default;
        if (list is not [(byte)AttributeType.N, <= Number.MaxStoredBytes and var length, .. var rest]
            || length > rest.Length) return false;
        number = rest[..length];
        list = rest[length..];
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryOpen(ref ReadOnlySpan<byte> json) => TrySkip(ref json, Opening)
        || (TrySkip(ref json, "{"u8) && TrySkip(ref json, "\"N\":"u8) && TrySkip(ref json, "\""u8));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TrySkip(ref ReadOnlySpan<byte> json, scoped ReadOnlySpan<byte> token)
    {
        while (json is [<= (byte)' ', ..]) json = json[1..];
        if (!json.StartsWith(token)) return false;
        json = json[token.Length..];
        return true;
    }
}
