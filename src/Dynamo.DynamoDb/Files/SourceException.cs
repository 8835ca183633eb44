namespace Dynamo.DynamoDb;

/// <summary>The error for files that cannot be imported at all. Its message is ready to be printed.</summary>
internal sealed class SourceException(string message) : Exception(message)
{
    /// <summary>Whether the command line is wrong, rather than a file.</summary>
    public bool IsUsage { get; private init; }

    public static SourceException Invalid(string place, string reason) =>
        new($"{FileMessages.Line(place)}: {FileMessages.Line(reason)}");

    public static SourceException Usage(string message) => new(TerminalText.EscapeMessage(message)) { IsUsage = true };
}
