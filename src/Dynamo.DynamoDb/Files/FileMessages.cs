namespace Dynamo.DynamoDb;

/// <summary>Formats the parts of messages about a file's contents.</summary>
internal static class FileMessages
{
    private const int MaxMessageLength = 800, MaxQuoteLength = 60;

    /// <summary>Quotes a name or a value from a file, without its middle if it is long.</summary>
    public static string Quote(string text) => $"'{TerminalText.Escape(Shorten(text, MaxQuoteLength))}'";

    public static string Count(long number, string noun) => $"{number:N0} {noun}{(number == 1 ? "" : "s")}";

    public static string Line(string text) => TerminalText.EscapeMessage(Shorten(text, MaxMessageLength));

    // The end of a message has its cause or remedy.
    private static string Shorten(string text, int length) =>
        text.Length <= length ? text : $"{text[..(length / 2)]}...{text[^(length / 2)..]}";
}
