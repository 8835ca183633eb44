using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text;

namespace Dynamo.Core;

/// <summary>Index fields by name: what their terms are, and how a term lies in an index.</summary>
/// <remarks>
/// <code>
///   name_bin    texts, compared byte by byte
///   age_int     whole numbers of up to 1,000 digits, by size
///   $key        the keys of the bucket; $bucket: all of them. Every value has these
///
///   a number in an index:  0x8000 + length (2 bytes)  magnitude           42 | 80 01 2A
///                 below 0:  0x7FFF - length (2 bytes)  magnitude, inverted -1 | 7F FE FE
/// </code>
/// So bytes have the order of the numbers, and an index need not know which field is which.
/// </remarks>
public static class IndexField
{
    /// <summary>The field of a bucket's keys.</summary>
    public const string Keys = "$key";

    /// <summary>The field whose only term is the bucket's name.</summary>
    public const string Bucket = "$bucket";

    /// <summary>What the names of fields end with that hold texts, and whole numbers.</summary>
    public const string OfTexts = "_bin", OfNumbers = "_int";

    /// <summary>The longest number, in digits: a number takes as much room as they do in a value's metadata.</summary>
    internal const int MaxDigits = 1000;

    private const int NumberHead = 2, Zero = 0x8000;

    /// <summary>Whether a field holds whole numbers.</summary>
    public static bool IsOfNumbers(string field) => field.EndsWith(OfNumbers, StringComparison.Ordinal);

    /// <summary>Whether a field is one of those that every value has.</summary>
    public static bool IsOfAll(string field) => field is Keys or Bucket;

    /// <summary>One sentence when a text names no field; else "".</summary>
    /// <param name="field">The name, in small letters.</param>
    public static string Check(string field) =>
        IsOfAll(field) || IsOfNumbers(field) || field.EndsWith(OfTexts, StringComparison.Ordinal) ? ""
            : $"'{field}' names no index field: one with texts ends with _bin, one with whole numbers with _int.";

    /// <summary>A text or number as it lies in the index; false when the field holds numbers and it is none.</summary>
    /// <param name="field">The field.</param>
    /// <param name="written">The term as people write it, in UTF-8.</param>
    /// <param name="term">The term in the index.</param>
    public static bool TryRead(string field, ReadOnlySpan<byte> written, out byte[] term)
    {
        if (!IsOfNumbers(field))
        {
            term = written.ToArray();
            return true;
        }

        term = [];
        if (written.Length > MaxDigits) return false;
        // Some languages write a number with a minus of their own.
        var digits = Encoding.UTF8.GetString(written).Trim().Replace('\u2212', '-');
        if (!BigInteger.TryParse(digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)) return false;
        term = OfNumber(number);
        return true;
    }

    /// <summary>One sentence about a term that <see cref="TryRead"/> has refused.</summary>
    internal static string NoNumber(string field, string written) => written.Length > MaxDigits
        ? $"A number in '{field}' has {written.Length} characters; at most {MaxDigits} are allowed."
        : $"Could not parse field '{field}', value '{written}'.";

    /// <summary>A term of the index as people write it, in UTF-8.</summary>
    public static byte[] Write(string field, ReadOnlySpan<byte> term) => IsOfNumbers(field)
        ? Encoding.ASCII.GetBytes(NumberOf(term).ToString(CultureInfo.InvariantCulture)) : term.ToArray();

    /// <summary>A whole number as it lies in an index.</summary>
    public static byte[] OfNumber(BigInteger number)
    {
        var length = BigInteger.Abs(number).GetByteCount(isUnsigned: true);
        var term = new byte[NumberHead + length];
        BinaryPrimitives.WriteUInt16BigEndian(term, (ushort)(number.Sign < 0 ? Zero - 1 - length : Zero + length));
        BigInteger.Abs(number).TryWriteBytes(term.AsSpan(NumberHead), out _, isUnsigned: true, isBigEndian: true);
        if (number.Sign < 0) Invert(term.AsSpan(NumberHead));
        return term;
    }

    /// <summary>The number that lies in an index; 0 for what is none.</summary>
    public static BigInteger NumberOf(ReadOnlySpan<byte> term)
    {
        if (term.Length <= NumberHead) return BigInteger.Zero;
        var magnitude = term[NumberHead..].ToArray();
        var isBelowZero = BinaryPrimitives.ReadUInt16BigEndian(term) < Zero;
        if (isBelowZero) Invert(magnitude);
        var number = new BigInteger(magnitude, isUnsigned: true, isBigEndian: true);
        return isBelowZero ? -number : number;
    }

    private static void Invert(Span<byte> bytes)
    {
        foreach (ref var b in bytes) b = (byte)~b;
    }
}
