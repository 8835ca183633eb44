using Dynamo.Cli.Copy;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Core;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.TableFiles;

/// <summary>One run of <c>dynamo import</c>: checks the files, finds or creates the table, and imports.</summary>
internal sealed class TableImport(TableRun run, ExistingItems existing)
{
    // Files that start with this many errors are in another format, or belong to another table.
    private const int MaxLeadingErrors = 20;

    private readonly StoredTables _tables = new(run.Target.Reader);
    private long _validItems;

    /// <summary>Imports files, and reports every item that it does not import.</summary>
    /// <param name="name">The table.</param>
    /// <param name="files">The files.</param>
    /// <param name="definition">The definition with which to create a missing table; null if there is none.</param>
    /// <param name="cancel">Cancels the import.</param>
    /// <exception cref="CommandFailure">The import cannot start or continue.</exception>
    public async Task Run(
        string name, IReadOnlyList<ItemFile> files, TableDefinition? definition, CancellationToken cancel)
    {
        CheckFiles(files);
        var table = await _tables.Describe(name, cancel) ?? await Create(name, definition, cancel);
        TableSelection.RequireFilled(table);
        var tally = new CopyTally(TableSelection.BucketOf(name));
        run.Report.Begin(tally);
        await using (var importer = new ItemImporter(run, table, tally, existing))
        {
            foreach (var file in files) await Import(file, table, importer, tally, cancel);
            await importer.Flush(cancel);
        }

        if (!run.Options.IsDryRun && (await _tables.Describe(name, cancel))?.Id != table.Id)
            tally.Fail(DynamoError.Precondition("The table was deleted during the import."));
        if (tally.Keys == 0 && files.Any(static file => file.ExpectedItems is null))
            tally.Fail(DynamoError.Precondition("The files contain no items."));
        run.Report.End(tally);
    }

    private void CheckFiles(IReadOnlyList<ItemFile> files)
    {
        foreach (var file in files.Where(static file => file.ExpectedItems is not null))
            if (ExportDirectory.Check(file) is { } error) run.Report.Fail(TerminalText.Escape(file.Path), error);
        if (!run.Report.IsSuccess) throw new CommandFailure(ExitCode.Failure, "Nothing was imported.");
        if (files.Count(static file => file.Checksum is not null) is > 0 and var count)
            run.Report.Print($"Verified the checksums of {CopyReport.Count(count, "data file")}.");
    }

    private async Task<TableDefinition> Create(string name, TableDefinition? definition, CancellationToken cancel)
    {
        if (definition is null)
        {
            throw new CommandFailure(
                ExitCode.Failure,
                $"The table {name} does not exist, and the files do not define its keys. Create it with CreateTable.");
        }

        var table = definition.WithId(Guid.NewGuid().ToString()) with { Name = name };
        if (run.Options.IsDryRun) return table;
        var created = await new DefinitionCopier(run).Copy(table, cancel);
        foreach (var difference in CopiedHistory.Differences(table, created))
            run.Report.Warn($"{TableSelection.Subject(name)}: {difference}");
        return created;
    }

    private async Task Import(
        ItemFile file, TableDefinition table, ItemImporter importer, CopyTally tally, CancellationToken cancel)
    {
        var (path, before) = (TerminalText.Escape(file.Path), tally.Keys);
        await file.Read(Import, cancel);
        if (tally.Keys - before is var count && file.ExpectedItems is { } expected && count != expected)
            run.Report.Fail(path, $"It has {CopyReport.Count(count, "item")}, but its manifest lists {expected}.");
        if (file.IsPartialScan)
            run.Report.Warn($"{path}: The scan in this file stops before the end of its table.");

        ValueTask Import(ItemLine line)
        {
            tally.Listed(1);
            if (KeyOf(line, table, out var error) is not { } key)
            {
                tally.Count(KeyResult.Failed);
                run.Report.Fail(line.Place, error);
                return _validItems > 0 || tally.Keys < MaxLeadingErrors ? default : throw new CommandFailure(
                    ExitCode.Failure, $"The first {MaxLeadingErrors} items are invalid. Nothing was imported.");
            }

            _validItems++;
            if (!run.Options.IsDryRun) return importer.Add(line, key, cancel);
            run.Report.Refresh();
            return default;
        }
    }

    // An attribute that does not fit an index is accepted, because items can be older than their index.
    private static Key? KeyOf(ItemLine line, TableDefinition table, out string error)
    {
        error = line.Error;
        try
        {
            return line.Item is { } item ? table.KeyOfItem(item) : null;
        }
        catch (ApiException invalid)
        {
            error = TerminalText.Escape(invalid.Message);
            return null;
        }
    }
}
