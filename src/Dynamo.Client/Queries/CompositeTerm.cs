using System.Globalization;
using System.Numerics;
using System.Text;

namespace Dynamo.Client;

/// <summary>The encoding of a composite index term, a string whose byte order is the order of its parts.</summary>
/// <remarks>
/// <code>
///   string             ann lee    ann$20lee!    characters up to $ are written as $ and two hexadecimal digits
///   integer from 0     42         p0242!        p, the number of digits, the digits
///   negative integer   -42        n9757!        n, then the same with each digit subtracted from 9
/// </code>
/// Every part ends with <c>!</c>, which sorts before anything that can occur within a part. So "ann" sorts before
/// "ann lee" and "anna" whatever follows it. Timestamps and dates are integers, as in <see cref="Terms"/>. This is a
/// stored format and must not change.
/// </remarks>
internal static class CompositeTerm
{
    /// <summary>The character that ends each part.</summary>
    public const char Terminator = '!';

    private const char Escape = '$';
    private const int MaxDigits = 99;

    /// <summary>Encodes a part, with its terminator.</summary>
    /// <exception cref="ArgumentException">An integer has too many digits.</exception>
    public static string Encode(object part) => EncodeUnterminated(part) + Terminator;

    /// <summary>Encodes a part without its terminator. For a string, this is a prefix of all longer strings.</summary>
    public static string EncodeUnterminated(object part) => Terms.KindOf(part.GetType()) == TermKind.Text
        ? EncodeText(Terms.Write(part))
        : EncodeInteger(BigInteger.Parse(Terms.Write(part), CultureInfo.InvariantCulture));

    private static string EncodeText(string text)
    {
        var encoded = new StringBuilder(text.Length);
        foreach (var c in text)
        {
            if (c > Escape) encoded.Append(c);
            else encoded.Append(Escape).Append(Convert.ToHexString([(byte)c]));
        }

        return encoded.ToString();
    }

    private static string EncodeInteger(BigInteger number)
    {
        var digits = BigInteger.Abs(number).ToString(CultureInfo.InvariantCulture);
        if (digits.Length > MaxDigits)
            throw new ArgumentException(
                $"An integer in a composite index has {digits.Length} digits; at most {MaxDigits} are allowed.");
        var magnitude = $"{digits.Length:00}{digits}";
        return number.Sign >= 0
            ? "p" + magnitude
            : "n" + string.Concat(magnitude.Select(static digit => (char)('9' - digit + '0')));
    }
}
