namespace Dynamo.DynamoDb;

/// <summary>Substring search in time that is linear in the length of the text.</summary>
internal static class Substring
{
    // The framework's search is much faster in practice, but takes up to text length times pattern length.
    private const int MaxShortPatternBytes = 256;

    public static bool Contains(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern)
    {
        if (pattern.Length <= MaxShortPatternBytes || pattern.Length > text.Length) return text.IndexOf(pattern) >= 0;

        // Knuth-Morris-Pratt. borders[i] is the length of the longest proper prefix of the pattern that ends at i.
        var borders = new int[pattern.Length];
        for (var i = 1; i < pattern.Length; i++) borders[i] = Extend(pattern, borders, borders[i - 1], pattern[i]);
        var matched = 0;
        foreach (var next in text)
        {
            matched = Extend(pattern, borders, matched, next);
            if (matched == pattern.Length) return true;
        }

        return false;
    }

    private static int Extend(ReadOnlySpan<byte> pattern, int[] borders, int matched, byte next)
    {
        while (matched > 0 && pattern[matched] != next) matched = borders[matched - 1];
        return pattern[matched] == next ? matched + 1 : 0;
    }
}
