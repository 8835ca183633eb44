using System.Buffers;

namespace Dynamo.DynamoDb;

/// <summary>Encodes sequences of key values so that byte order is the order of the sequences.</summary>
/// <remarks>
/// In each value, 00 is escaped as 00 FF, and 00 01 marks the end. The end thus sorts before any continuation, and no
/// encoded value is a prefix of another. A value of n bytes takes at most 2n + 2.
/// </remarks>
internal static class KeyBytes
{
    private static ReadOnlySpan<byte> EscapedZero => [0x00, 0xFF];

    private static ReadOnlySpan<byte> Terminator => [0x00, 0x01];

    public static byte[] Delimited(IEnumerable<AttributeValue> values)
    {
        var output = new ArrayBufferWriter<byte>();
        foreach (var value in values)
        {
            var rest = value.Bytes.Span;
            for (int zero; (zero = rest.IndexOf((byte)0)) >= 0; rest = rest[(zero + 1)..])
            {
                output.Write(rest[..zero]);
                output.Write(EscapedZero);
            }

            output.Write(rest);
            output.Write(Terminator);
        }

        return output.WrittenSpan.ToArray();
    }

    /// <summary>Returns the bytes of the values that <see cref="Delimited"/> has encoded.</summary>
    public static List<byte[]> Split(ReadOnlySpan<byte> delimited)
    {
        List<byte[]> values = [];
        for (int end; (end = delimited.IndexOf(Terminator)) >= 0; delimited = delimited[(end + Terminator.Length)..])
        {
            var escaped = delimited[..end].ToArray();
            values.Add([.. escaped.Where((_, i) => i == 0 || escaped[i - 1] != 0)]);
        }

        return values;
    }

    /// <summary>Returns the common prefix of the sequences whose last value begins with the given last value.</summary>
    public static byte[] Unterminated(IEnumerable<AttributeValue> values) => Delimited(values)[..^Terminator.Length];

    /// <summary>Returns the first byte string after all that have the prefix, or null if there is none.</summary>
    public static byte[]? PrefixEnd(ReadOnlySpan<byte> prefix)
    {
        var end = prefix.TrimEnd((byte)0xFF).ToArray();
        if (end.Length == 0) return null;
        end[^1]++;
        return end;
    }
}
