using System.Text;

namespace Dynamo.Core;

/// <summary>Escaping for names that appear in line-oriented output or in suggested commands.</summary>
internal static class TerminalText
{
    /// <summary>Escapes control characters as <c>\n</c>, <c>\r</c>, <c>\t</c> or <c>\xHH</c>.</summary>
    /// <remarks>Text without control characters is returned unchanged. In other text, backslashes are doubled.</remarks>
    public static string Escape(string text)
    {
        if (!text.Any(char.IsControl)) return text;
        var escaped = new StringBuilder();
        foreach (var c in text)
        {
            escaped.Append(c switch
            {
                '\\' => @"\\",
                '\n' => @"\n",
                '\r' => @"\r",
                '\t' => @"\t",
                _ => char.IsControl(c) ? $@"\x{Convert.ToHexStringLower([(byte)c])}" : c.ToString(),
            });
        }

        return escaped.ToString();
    }

    /// <summary>Quotes text, if necessary, so that a POSIX shell reads it as one word.</summary>
    public static string ShellWord(string text) =>
        text.Length > 0 && text.All(static c => char.IsAsciiLetterOrDigit(c) || "_-+=.,:/@%".Contains(c))
            ? text
            : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
