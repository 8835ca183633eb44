using Dynamo.Cli.Copy;
using Dynamo.DynamoDb;
using static Dynamo.DynamoDb.FileMessages;

namespace Dynamo.Cli.TableFiles;

/// <summary>Reports an import's errors and warnings, with limits on their number and length. Thread-safe.</summary>
/// <param name="report">The output.</param>
/// <param name="limit">The number of messages of each kind, so that bad items do not hide an unread file.</param>
internal sealed class ImportErrors(CopyReport report, int limit)
{
    private long _items, _files, _notes;

    /// <summary>The number of errors, including those that were not printed.</summary>
    public long Count => _items + _files;

    /// <summary>Returns the command's failure for a source that cannot be imported at all.</summary>
    public static CommandFailure FailureOf(SourceException error) =>
        new(error.IsUsage ? ExitCode.Usage : ExitCode.Failure, error.Message);

    /// <summary>Reports a line that was not imported.</summary>
    public void Reject(ItemLine line, string reason)
    {
        if (Interlocked.Increment(ref line.EndsFile ? ref _files : ref _items) <= limit)
            report.Fail(line.Place, Line(reason));
    }

    /// <summary>Reports an error of a whole file or table.</summary>
    public void Fail(string subject, string reason)
    {
        if (Interlocked.Increment(ref _files) <= limit) report.Fail(Line(subject), Line(reason));
    }

    /// <summary>Prints a warning.</summary>
    public void Note(string subject, string text)
    {
        if (Interlocked.Increment(ref _notes) <= limit) report.Warn($"{Line(subject)}: {Line(text)}");
    }

    /// <summary>Prints the number of messages that were left out.</summary>
    public void Summarize()
    {
        var hidden = Math.Max(0, _items - limit) + Math.Max(0, _files - limit) + Math.Max(0, _notes - limit);
        if (hidden > 0) report.Warn($"{CopyReport.Count(hidden, "more message")} not shown. Raise --max-errors.");
    }
}
