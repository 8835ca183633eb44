namespace Dynamo.DynamoDb;

/// <summary>Encodes sequences of key values so that byte order is the order of the sequences.</summary>
/// <remarks>
/// In each value, 00 is escaped as 00 FF, and 00 01 marks the end. The end thus sorts before any continuation, and no
/// encoded value is a prefix of another. A value of n bytes takes at most 2n + 2.
/// </remarks>
internal static class KeyBytes
{
    private static ReadOnlySpan<byte> Terminator => [0x00, 0x01];

    public static byte[] Delimited(ReadOnlySpan<AttributeValue> values)
    {
        var length = 0;
        foreach (var value in values) length += value.Bytes.Length + value.Bytes.Span.Count((byte)0) + 2;
        var (output, at) = (new byte[length], 0);
        foreach (var value in values)
        {
            foreach (var next in value.Bytes.Span)
            {
                output[at++] = next;
                if (next == 0) output[at++] = 0xFF;
            }

            Terminator.CopyTo(output.AsSpan(at));
            at += Terminator.Length;
        }

        return output;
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
    public static byte[] Unterminated(ReadOnlySpan<AttributeValue> values) => Delimited(values)[..^Terminator.Length];

    /// <summary>Returns the first byte string after all that have the prefix, or null if there is none.</summary>
    public static byte[]? PrefixEnd(ReadOnlySpan<byte> prefix)
    {
        var end = prefix.TrimEnd((byte)0xFF).ToArray();
        if (end.Length == 0) return null;
        end[^1]++;
        return end;
    }
}
