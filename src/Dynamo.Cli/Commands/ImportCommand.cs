using System.CommandLine;
using Dynamo.Cli.Copy;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Cli.TableFiles;
using Dynamo.Storage;

namespace Dynamo.Cli.Commands;

internal static class ImportCommand
{
    private const string Summary = "Import items into a table from a DynamoDB export or from DynamoDB JSON files.";

    private const string Details = """
        The source is the directory of an export, or files with an item on each line, or with the output of
        'aws dynamodb scan'. Files may be compressed with gzip. The table must exist, unless the directory is from
        'dynamo export'. An export's checksums are verified before anything is written, and every item is read back.

        A bad item is reported with its file and line, and the others are imported. It is safe to interrupt with
        Ctrl-C: the next run writes only the items that are missing.

        Examples:
          dynamo import --from ./AWSDynamoDB/01693685827463-2d8752fd
          dynamo import --from items.jsonl more.jsonl.gz --table orders
          dynamo import --from scan.json --table orders --dry-run    check the file
          dynamo import --from ./orders --table orders --overwrite

        Exit codes:
          0  every item is in the table, or was skipped by --if-absent
          1  some items or files were not imported; each is named
          2  the options are invalid
          3  the cluster is unreachable; run it again
          4  the cluster is temporarily unavailable; run it again
        """;

    public static Command Create(Session session)
    {
        var from = new Option<string[]>("--from")
        {
            Description = "The directory of an export, or one or more files.",
            HelpName = "PATH",
            Required = true,
            AllowMultipleArgumentsPerToken = true,
        };
        var table = TableOptions.Name("--table", "The table to import into. Default: the name in the export.");
        var overwrite = new Option<bool>("--overwrite") { Description = "Replace the table's items that differ." };
        var ifAbsent = new Option<bool>("--if-absent")
        {
            Description = "Keep the table's items that differ, without reporting them as errors.",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Check the files, without writing." };
        var rate = new Option<int?>("--rate")
        {
            Description = "Write at most this many items per second. Default: no limit.",
            HelpName = "ITEMS",
        };
        var command = new DocumentedCommand("import", Summary, Details)
        {
            from, table, overwrite, ifAbsent, dryRun, rate,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(rate) < 1) result.AddError("--rate must be 1 or more.");
            if (result.GetValue(overwrite) && result.GetValue(ifAbsent))
                result.AddError("--overwrite cannot be combined with --if-absent.");
        });
        session.Bind(command, async (parse, node, cancel) =>
        {
            var source = Open([.. parse.GetValue(from)!.Select(Files.Trim)]);
            var name = parse.GetValue(table) ?? source.TableName;
            if (name is null || !TableOptions.IsName(name))
                throw new CommandFailure(ExitCode.Usage, "The files do not name a table. Specify it with --table.");

            var options = new CopyOptions { IsDryRun = parse.GetValue(dryRun), Rate = parse.GetValue(rate) };
            var report = new CopyReport(session.Terminal, session.WantsJson(parse), options.IsDryRun)
            {
                Noun = "item",
                Verb = "imported",
            };
            var target = await CopyTarget.Open(node, session.Access(parse), CopyCommand.Retry, cancel);
            using var notes = new CopyNotes(CopyNotes.Temporary);
            var existing = parse.GetValue(overwrite) ? ExistingItems.Replaced
                : parse.GetValue(ifAbsent) ? ExistingItems.Kept
                : ExistingItems.Reported;
            try
            {
                await new TableImport(new TableRun(target, notes, options, report), existing)
                    .Run(name, source.Files, source.Definition, cancel);
            }
            catch (CommandFailure failure) when (failure.ExitCode is ExitCode.Unreachable or ExitCode.Unavailable)
            {
                throw new CommandFailure(failure.ExitCode, $"{failure.Message} Run the import again to complete it.");
            }

            return report.IsSuccess ? ExitCode.Success : ExitCode.Failure;
        });
        return command;
    }

    private static ExportDirectory Open(string[] paths)
    {
        if (Array.Find(paths, static path => !Path.Exists(path)) is { } missing)
        {
            throw new CommandFailure(ExitCode.Usage, missing.StartsWith("s3://", StringComparison.Ordinal)
                ? $"S3 is not supported. Download the export first: aws s3 sync {missing} DIR"
                : $"'{missing}' does not exist.");
        }

        if (!Array.Exists(paths, IsExport))
            return new ExportDirectory([.. paths.Select(static path => new ItemFile(path))], null, null);
        return paths is [var only]
            ? ExportDirectory.Open(Directory.Exists(only) ? only : Path.GetDirectoryName(Path.GetFullPath(only))!)
            : throw new CommandFailure(ExitCode.Usage, "--from takes either the directory of one export, or files.");

        static bool IsExport(string path) => Directory.Exists(path)
            || Path.GetFileName(path) is ExportDirectory.SummaryName or ExportDirectory.FilesName;
    }
}
