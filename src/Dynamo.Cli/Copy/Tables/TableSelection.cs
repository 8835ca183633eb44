using Dynamo.Core;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>Applies <c>--table</c> to a source, and confines an error to its table.</summary>
internal sealed class TableSelection(ITableSource source, CopyOptions options, CopyReport report)
{
    private const string Label = "table";

    /// <summary>Returns a table's name as reports show it.</summary>
    public static string Subject(string table) => TerminalText.Escape(BucketOf(table).ToString());

    /// <summary>Returns the pseudo-bucket under which a table is reported.</summary>
    public static CopyBucket BucketOf(string table) => new(Label, table, null);

    /// <summary>Processes each selected table, and returns their names; null if they could not be listed.</summary>
    /// <exception cref="CommandFailure">The source or the target has become unreachable.</exception>
    public async Task<IReadOnlyList<string>?> ForEach(Func<TableDefinition, Task> process, CancellationToken cancel)
    {
        IReadOnlyList<string> listed = [];

        // Credentials that are restricted to some tables cannot list, but stored tables need the listing's checks.
        if ((options.Tables.Count == 0 || source is StoredTables)
            && !await Try("tables", async () => listed = await source.Tables(cancel))) return null;
        var found = new List<string>();
        foreach (var name in options.Tables.Count > 0 ? options.Tables.Distinct() : listed)
        {
            var isAbsent = false;
            await Try(Subject(name), async () =>
            {
                if (await source.Describe(name, cancel) is { } table) await process(table);
                else isAbsent = true;
            });
            if (!isAbsent) found.Add(name);
            else if (options.Tables.Count > 0)
                report.Fail(Subject(name), "The source has no such table. Check --table.");
        }

        if (source is DynamoDbSource && options.Tables.Count == 0 && found.Count == 0)
            report.Fail("--from", $"No tables were found in {source.Name}. Check --from and --from-region.");
        return found;
    }

    /// <summary>Runs a step, and returns false after reporting its error.</summary>
    /// <exception cref="CommandFailure">The source or the target has become unreachable.</exception>
    public async Task<bool> Try(string subject, Func<Task> step)
    {
        try
        {
            await step();
            return true;
        }
        catch (CommandFailure failure) when (failure.ExitCode == ExitCode.Failure)
        {
            report.Fail(subject, failure.Message);
            return false;
        }
    }
}
