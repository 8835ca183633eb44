using System.Text;

namespace Dynamo.Core;

/// <summary>Index fields in a value's metadata, where every version of a node keeps them: an entry or two for each.</summary>
/// <remarks>
/// <code>
///   header:x-riak-index-name_bin     ann@x, bob@y             as Riak's header has them
///   header:x-dynamo-index-name_bin   Smith%2C%20John,%20x     terms that this header cannot carry, each percent-encoded
///   header:latin-1                   the entries whose texts stand for bytes that are no UTF-8
/// </code>
/// What a released version has cut at a comma stays cut.
/// </remarks>
internal static class IndexText
{
    /// <summary>What the names of the entries begin with.</summary>
    public const string Plain = "header:x-riak-index-", Exact = "header:x-dynamo-index-";

    /// <summary>The entry that names, a line each, those whose text is Latin-1.</summary>
    public const string Latin = "header:latin-1";

    /// <summary>What is between two terms in Riak's header.</summary>
    public const string Separator = ", ";

    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    private static ReadOnlySpan<byte> Unreserved => "-._~"u8;

    /// <summary>Whether Riak's header can carry a term: it is cut at commas and trimmed, and ends at a line's end.</summary>
    public static bool IsPlain(string term) =>
        term.Length > 0 && !term.Contains(Separator, StringComparison.Ordinal) && term.AsSpan().Trim().Length == term.Length
        && !term.Any(char.IsControl) && term[^1] != ',';

    /// <summary>Puts a field's terms into metadata, in place of those that it has; "" when they can be, else one sentence.</summary>
    /// <param name="metadata">The metadata.</param>
    /// <param name="field">The field; any letter case.</param>
    /// <param name="terms">The terms as people write them, in UTF-8 or any other bytes; none to remove the field.</param>
    public static string Write(IDictionary<string, string> metadata, string field, IEnumerable<byte[]> terms)
    {
        field = field.ToLowerInvariant();
        if (IndexField.Check(field) is { Length: > 0 } wrong) return wrong;
        var all = new SortedSet<byte[]>(Comparer<byte[]>.Create(static (x, y) => x.AsSpan().SequenceCompareTo(y)));
        foreach (var written in terms)
        {
            if (!IndexField.TryRead(field, written, out var term)) return IndexField.NoNumber(field, Encoding.UTF8.GetString(written));
            all.Add(term);
        }

        var (plain, exact) = (new List<string>(), new List<byte[]>());
        foreach (var term in all)
        {
            var written = IndexField.Write(field, term);
            if (TryText(written) is { } text && IsPlain(text)) plain.Add(text);
            else exact.Add(written);
        }

        metadata.Remove(Plain + field);
        metadata.Remove(Exact + field);
        if (plain.Count > 0) metadata[Plain + field] = string.Join(Separator, plain);
        if (exact.Count > 0) metadata[Exact + field] = WriteExact(exact);
        return "";
    }

    private static string? TryText(byte[] utf8)
    {
        try
        {
            return StrictUtf8.GetString(utf8);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    /// <summary>Terms in the exact form.</summary>
    /// <param name="terms">Their bytes.</param>
    public static string WriteExact(IEnumerable<byte[]> terms)
    {
        var text = new StringBuilder();
        foreach (var term in terms)
        {
            if (text.Length > 0) text.Append(',');
            // An empty one would be none.
            if (term.Length == 0) text.Append('"').Append('"');
            foreach (var b in term)
                if (char.IsAsciiLetterOrDigit((char)b) || Unreserved.Contains(b)) text.Append((char)b);
                else text.Append('%').Append(Convert.ToHexString([b]));
        }

        return text.ToString();
    }

    /// <summary>Reads the exact form; null when it is none.</summary>
    public static List<byte[]>? ReadExact(string text)
    {
        var terms = new List<byte[]>();
        foreach (var written in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var utf8 = Encoding.UTF8.GetBytes(written == "\"\"" ? "" : written);
            var (term, length) = (new byte[utf8.Length], 0);
            for (var i = 0; i < utf8.Length; i++)
            {
                if (utf8[i] != '%')
                {
                    term[length++] = utf8[i];
                    continue;
                }

                if (i + 2 >= utf8.Length || !char.IsAsciiHexDigit((char)utf8[i + 1]) || !char.IsAsciiHexDigit((char)utf8[i + 2])) return null;
                term[length++] = Convert.FromHexString(Encoding.ASCII.GetString(utf8, i + 1, 2))[0];
                i += 2;
            }

            terms.Add(term[..length]);
        }

        return terms;
    }

    /// <summary>The terms of an entry, as bytes; none when it is no index field's.</summary>
    /// <param name="entry">The entry's name.</param>
    /// <param name="text">Its text.</param>
    /// <param name="isLatin">Whether the text stands for Latin-1.</param>
    /// <param name="field">The field.</param>
    public static IEnumerable<byte[]> TermsOf(string entry, string text, bool isLatin, out string field)
    {
        field = "";
        if (entry.StartsWith(Exact, StringComparison.Ordinal))
        {
            field = entry[Exact.Length..];
            return ReadExact(text) ?? [];
        }

        if (!entry.StartsWith(Plain, StringComparison.Ordinal)) return [];
        field = entry[Plain.Length..];
        // One that Latin-1 cannot say is UTF-8 as a whole.
        return isLatin ? Encoding.Latin1.GetString(LatinText.BytesOf(text)).Split(Separator).Select(Encoding.Latin1.GetBytes)
            : text.Split(Separator).Select(Encoding.UTF8.GetBytes);
    }

    /// <summary>Whether metadata has a term in a field.</summary>
    /// <remarks>It is asked for each row that a search meets, and a field may have a thousand terms: they are compared as they are written.</remarks>
    /// <param name="textOf">The text of an entry of the metadata; null when there is none.</param>
    /// <param name="field">The field.</param>
    /// <param name="term">The term as it lies in an index.</param>
    public static bool Has(Func<string, string?> textOf, string field, ReadOnlySpan<byte> term)
    {
        if (textOf(Exact + field) is { } exact && IsAmong(ReadExact(exact) ?? [], field, term)) return true;
        if (textOf(Plain + field) is not { } text) return false;
        if (textOf(Latin)?.Split('\n').Contains(Plain + field) == true) return IsAmong(TermsOf(Plain + field, text, isLatin: true, out _), field, term);
        var usual = IndexField.Write(field, term);
        if (!IsAmong([usual], field, term) || !System.Text.Unicode.Utf8.IsValid(usual)) return false;
        var (wanted, isOfNumbers) = (Encoding.UTF8.GetString(usual), IndexField.IsOfNumbers(field));
        foreach (var range in text.AsSpan().Split(Separator))
        {
            var written = text.AsSpan(range);
            if (written.SequenceEqual(wanted)) return true;
            // Released versions have stored numbers as clients wrote them: 007, +7.
            if (isOfNumbers && !IsUsualNumber(written) && IsAmong([Encoding.UTF8.GetBytes(text[range])], field, term)) return true;
        }

        return false;
    }

    private static bool IsUsualNumber(ReadOnlySpan<char> written) =>
        (written is ['-', .. var rest] ? rest : written) is [not '0', ..] digits && !digits.ContainsAnyExceptInRange('0', '9');

    private static bool IsAmong(IEnumerable<byte[]> terms, string field, ReadOnlySpan<byte> term)
    {
        foreach (var written in terms)
            if (IndexField.TryRead(field, written, out var read) && term.SequenceEqual(read)) return true;
        return false;
    }

    /// <summary>Whether metadata has index fields.</summary>
    public static bool IsEntry(ReadOnlySpan<byte> name) =>
        name.StartsWith("header:x-"u8) && (name.StartsWith("header:x-riak-index-"u8) || name.StartsWith("header:x-dynamo-index-"u8));
}
