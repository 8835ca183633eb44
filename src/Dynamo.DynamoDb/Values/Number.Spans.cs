using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace Dynamo.DynamoDb;

// Operations on the stored form that run for each element of a long list.
internal readonly partial struct Number
{
    /// <summary>The length of the longest stored form.</summary>
    public const byte MaxStoredBytes = 3 + (MaxDigits / 2);

    private const int MaxPairsInLong = 9, MinPower = MinExponent - (2 * MaxPairsInLong);

    // Math.Pow may differ between platforms, and the terms of vectors must not.
    private static readonly double[] PowersOfTen =
    [
        .. Enumerable.Range(MinPower, MaxExponent - MinPower)
            .Select(static power => double.Parse($"1e{power}", CultureInfo.InvariantCulture)),
    ];

    /// <summary>Writes the stored form of a text, and returns its length.</summary>
    /// <inheritdoc cref="Parse(ReadOnlySpan{byte})" path="/exception"/>
    public static int Parse(ReadOnlySpan<byte> text, Span<byte> stored)
    {
        if (PackPlain(text, stored) is > 0 and var length) return length;
        var general = Parse(text).Bytes.Span;
        general.CopyTo(stored);
        return general.Length;
    }

    /// <inheritdoc cref="Size"/>
    public static int SizeOf(ReadOnlySpan<byte> stored)
    {
        var pairs = PairsOf(stored, out var mask, out var exponent);
        if (pairs.IsEmpty) return 1;

        // With an even exponent, the pairs straddle the decimal point, and a last digit other than 0 needs its own.
        var overhang = ~exponent & ((pairs[^1] ^ mask) % 10 == 1 ? 0 : 1);
        return 1 + pairs.Length + overhang + (mask & 1);
    }

    /// <summary>Returns the value as a float32, which is infinite beyond that type's range.</summary>
    public static float ToSingle(ReadOnlySpan<byte> stored)
    {
        var pairs = PairsOf(stored, out var mask, out var exponent);
        pairs = pairs[..Math.Min(pairs.Length, MaxPairsInLong)];
        var digits = 0L;
        foreach (var pair in pairs) digits = (digits * 100) + (pair ^ mask) - 1;
        return (float)(digits * (1 - (mask & 2)) * PowersOfTen[exponent + 1 - (2 * pairs.Length) - MinPower]);
    }

    /// <summary>Converts the number at the start of a buffer, without a loop if it has up to 16 digits.</summary>
    /// <remarks>The lengths of a vector's components vary, so the CPU would mispredict the end of each loop.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static float ToSingle(ReadOnlySpan<byte> buffer, int length)
    {
        const ulong Ones = 0x0101_0101_0101_0101, EvenBytes = 0x00FF_00FF_00FF_00FF, EvenWords = 0x0000_FFFF_0000_FFFF;
        if (buffer.Length < 2 + sizeof(ulong)) return ToSingle(buffer[..length]);
        var sign = (buffer[0] - ZeroSign) >> 8;
        var (count, mask) = (length - 2 + sign, sign & Inverted);
        var unused = 8 * (sizeof(ulong) - count);
        var pairs = ((BinaryPrimitives.ReadUInt64BigEndian(buffer[2..]) ^ (ulong)sign) >> unused) - (Ones >> unused);

        // These are the checks of PairsOf. Adding 28 sets the high bit of a pair above 99.
        if (count is < 1 or > sizeof(ulong) || (buffer[0] | ZeroSign) != PositiveSign
            || (buffer[length - 1] & mask) != mask || (buffer[2] ^ mask) <= 10 || (byte)pairs == 0
            || ((pairs | (pairs + (28 * Ones))) & (128 * Ones)) != 0) return ToSingle(buffer[..length]);

        var fours = (((pairs >> 8) & EvenBytes) * 100) + (pairs & EvenBytes);
        var eights = (((fours >> 16) & EvenWords) * 10_000) + (fours & EvenWords);
        var digits = (long)(((eights >> 32) * 100_000_000) + (uint)eights);
        var power = (buffer[1] ^ mask) + MinExponent + 1 - (2 * count);
        return (float)(digits * (sign | 1) * PowersOfTen[power - MinPower]);
    }

    /// <summary>Works like <see cref="Format(Span{byte})"/> for a stored form.</summary>
    public static int Format(ReadOnlySpan<byte> stored, Span<byte> text)
    {
        var pairs = PairsOf(stored, out var mask, out var power);
        text[0] = (byte)'-';
        var length = mask & 1;
        for (var zeros = 0; zeros > power; zeros--)
        {
            text[length++] = (byte)'0';
            if (zeros == 0) text[length++] = (byte)'.';
        }

        foreach (var pair in pairs)
        {
            var (tens, ones) = Math.DivRem((uint)(pair ^ mask) - 1, 10);
            text[length++] = (byte)('0' + tens);
            if (power-- == 0) text[length++] = (byte)'.';
            text[length++] = (byte)('0' + ones);
            if (power-- == 0) text[length++] = (byte)'.';
        }

        if (power < -1 && text[length - 1] == '0') length--;
        for (; power >= 0; power--) text[length++] = (byte)'0';
        return text[length - 1] == '.' ? length - 1 : length;
    }

    // The signs of a vector's components are random, so this does not branch on them.
    private static ReadOnlySpan<byte> PairsOf(ReadOnlySpan<byte> stored, out int mask, out int exponent)
    {
        mask = exponent = 0;
        if (stored.Length < 3) return stored is [ZeroSign] ? default : throw ValueEncoding.Corrupt();
        mask = ((stored[0] - ZeroSign) >> 8) & Inverted;
        exponent = (stored[1] ^ mask) + MinExponent;
        var pairs = stored[2..^(mask & 1)];
        if ((stored[0] | ZeroSign) != PositiveSign || (stored[^1] & mask) != mask
            || pairs.Length is 0 or > MaxDigits / 2 || (pairs[0] ^ mask) <= 10 || (pairs[^1] ^ mask) <= 1)
            throw ValueEncoding.Corrupt();
        foreach (var pair in pairs)
            if ((pair ^ mask) is < 1 or > 100) throw ValueEncoding.Corrupt();
        return pairs;
    }

    // Returns 0 unless the text is a short number other than zero, without an exponent.
    private static int PackPlain(ReadOnlySpan<byte> text, Span<byte> stored)
    {
        if (text.Length is 0 or > MaxDigits) return 0;
        var sign = text[0] == '-' ? 1 : 0;
        Span<byte> digits = stackalloc byte[MaxDigits + 1];
        int count = 0, point = -1, first = 0;
        foreach (var character in text[sign..])
        {
            if (char.IsAsciiDigit((char)character)) digits[count++] = (byte)(character - '0');
            else if (character == '.' && point < 0) point = count;
            else return 0;
        }

        if (point < 0) point = count;
        digits[count] = 0;
        while (count > 0 && digits[count - 1] == 0) count--;
        if (count == 0) return 0;
        while (digits[first] == 0) first++;

        int mask = sign * Inverted, length = 2;
        stored[0] = (byte)(PositiveSign - (sign * (PositiveSign - NegativeSign)));
        stored[1] = (byte)((point - first - 1 - MinExponent) ^ mask);
        for (var i = first; i < count; i += 2) stored[length++] = (byte)((1 + (10 * digits[i]) + digits[i + 1]) ^ mask);
        stored[length] = Inverted;
        return length + sign;
    }
}
