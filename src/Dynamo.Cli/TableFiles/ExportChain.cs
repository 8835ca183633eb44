using static Dynamo.Cli.TableFiles.ImportErrors;

namespace Dynamo.Cli.TableFiles;

/// <summary>Combines a table's full export and incremental exports.</summary>
internal static class ExportChain
{
    /// <summary>Returns their files from the newest to the oldest, as <see cref="ChangeHistory"/> expects.</summary>
    /// <exception cref="CommandFailure">The exports do not form one history without gaps.</exception>
    public static ImportSource Join(List<ExportDirectory> exports)
    {
        var fulls = exports.FindAll(static export => export.From is null);
        if (fulls.Count > 1)
        {
            var names = string.Join(", ", fulls.Select(static export => export.Location));
            throw Invalid("--from", $"It contains several exports of the whole table. Name one: {names}");
        }

        if (exports.Find(export => export.TableId != exports[0].TableId) is { } other)
            throw Invalid(other.Location, $"Its tableId is not that of {exports[0].Location}.");
        var full = fulls.SingleOrDefault();
        if (full is { Until: null } && exports.Count > 1)
            throw Invalid(full.Location, "Its manifest has no exportTime, which incremental exports must continue.");

        // The full export includes the changes of the periods that end before it.
        var changes = exports.Where(export => export.From is not null && (full is null || export.Until > full.Until))
            .OrderBy(static export => export.From).ToList();
        var start = full is null ? changes[0].From : full.Until;
        var reached = start;
        foreach (var export in changes)
        {
            if (export.From > reached)
            {
                throw Invalid(
                    export.Location,
                    $"There is a gap before this export: no export has the changes from {Format(reached)} to "
                    + $"{Format(export.From)}. Export that period too. Nothing was imported.");
            }

            if (export.Until > reached) reached = export.Until;
        }

        var newestFirst = changes.OrderByDescending(static export => export.Until).Concat(fulls);
        return new ImportSource(exports[0].TableName, [.. newestFirst.SelectMany(static export => export.Files)])
        {
            Define = full?.Definition is { } definition ? _ => definition : null,
            HasOldImages = changes.Count > 0 && changes.TrueForAll(static export => export.HasOldImages),
            Remarks = full is not null ? [] :
            [
                $"These are the changes from {Format(start)} to {Format(reached)}. A gap since an earlier import is "
                + "detected only if its exports are named too.",
            ],
        };
    }

    private static string Format(DateTimeOffset? time) => $"{time!.Value.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss.FFF'Z'}";
}
