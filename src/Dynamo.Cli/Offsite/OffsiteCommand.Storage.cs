using System.CommandLine;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Offsite;

// The subcommands that need only the storage.
internal sealed partial class OffsiteCommand
{
    private const string NoImage = "Buckets and journals are NOT protected: there is no image.";
    private static readonly TimeSpan InUseFor = TimeSpan.FromHours(1);

    private readonly Option<string?> _keyFile = OffsiteLocation.KeyFileOption();

    private DocumentedCommand List() => OnStorage(
        "list", "List the timelines, with their restore points and images.", "", [], async (parse, location, cancel) =>
        {
            var all = await ListTimelines(location, cancel);
            if (all.Count == 0)
                throw new CommandFailure(ExitCode.Failure, $"{location.Store.Location} has no backups.");
            return Print(parse, new { Timelines = all }, all.SelectMany(static timeline => timeline.Describe()));
        });

    private DocumentedCommand Verify() => OnStorage(
        "verify", "Download and check all restore points and images.", "", [_timeline, _keyFile],
        async (parse, location, cancel) =>
        {
            var timeline = await location.Open(parse.GetValue(_timeline), cancel);
            var verifier = await OffsiteVerifier.Run(timeline);
            var images = 0;
            foreach (var image in await OffsiteImage.List(timeline))
                if (await verifier.Try(() => image.Verify(timeline))) images++;
            var newest = verifier.Intact.LastOrDefault();
            var unprotected = newest is null ? [] : (await OffsitePoint.Read(timeline, newest)).Round.Unprotected();
            Print(
                parse,
                new { Points = verifier.Intact.Count, Newest = newest?.Time, images, unprotected, verifier.Damage },
                [
                    .. verifier.Damage,
                    $"Intact restore points: {verifier.Intact.Count}. Intact images: {images}.",
                    verifier.Advice,
                    unprotected is [] ? null : $"These tables are NOT protected: {string.Join(", ", unprotected)}.",
                    images == 0 ? NoImage : null,
                ]);
            return verifier.Damage.Count == 0 && newest?.Kind == PointKind.Complete
                ? ExitCode.Success
                : ExitCode.Failure;
        });

    private DocumentedCommand Fetch()
    {
        var to = new Option<string>("--to")
        {
            Description = "An empty or missing directory.",
            HelpName = "DIRECTORY",
            Required = true,
        };
        return OnStorage(
            "fetch", "Download an image, which has the buckets and journals.", " --to /var/backups/fetched",
            [to, _timeline, _time, _keyFile], async (parse, location, cancel) =>
            {
                if (parse.GetValue(to) is not [_, ..] path) throw new CommandFailure(ExitCode.Usage, "--to is empty.");
                var (timeline, time) = (await location.Open(parse.GetValue(_timeline), cancel), parse.GetValue(_time));
                var image = (await OffsiteImage.List(timeline)).FindLast(found => !(found.Time > time))
                    ?? throw new CommandFailure(ExitCode.Failure, time is null ? NoImage : "No image is that old.");
                var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
                await ImageTransfer.Fetch(timeline, image, folder, cancel);
                return Print(
                    parse, new { image.Time, folder },
                    $"{folder} has the image of {OffsiteCommit.Show(image.Time)}. Later writes are NOT in it.");
            });
    }

    private DocumentedCommand Delete()
    {
        var force = new Option<bool>("--force") { Description = "Confirm that its backups are given up." };
        var abandon = new Option<bool>("--abandon-tables") { Description = "Also give up tables that only it has." };
        return OnStorage(
            "delete", "Delete a timeline that a newer one has replaced.", " --timeline 5f0c2a9be17d4c36 --force",
            [_timeline, force, abandon, _keyFile], async (parse, location, cancel) =>
            {
                if (parse.GetValue(_timeline) is not { } id || !parse.GetValue(force))
                    throw new CommandFailure(
                        ExitCode.Usage, "This cannot be undone, so it needs --timeline and --force.");
                var all = await ListTimelines(location, cancel);
                var old = all.Find(timeline => timeline.Id == id)
                    ?? throw new CommandFailure(ExitCode.Failure, $"There is no timeline {id}.");
                var written = old.Newest ?? await location.Store.List($"{id}/", cancel)
                    .Select(static found => found.Modified).DefaultIfEmpty().MaxAsync(cancellationToken: cancel);
                if (DateTimeOffset.UtcNow - written < InUseFor)
                    throw new CommandFailure(ExitCode.Failure, $"A cluster has written to {id} within the last hour.");
                if ((old.Newest is not null && !all.Exists(other => other.NewestComplete > old.Newest))
                    || (old.Images is [.., var last] && !all.Exists(other => other.Images.LastOrDefault() > last)))
                    throw new CommandFailure(ExitCode.Failure, $"{id} has the newest restore point or image.");
                var newest = all.MaxBy(static timeline => timeline.NewestComplete)!.Id;
                if (!parse.GetValue(abandon) && (await TablesIn(location, id, cancel))
                    .Except(await TablesIn(location, newest, cancel)).ToList() is [_, ..] lost)
                    throw new CommandFailure(ExitCode.Failure, $"The newest timeline lacks {string.Join(", ", lost)}. "
                        + "Restore these tables first, or pass --abandon-tables.");
                await new Timeline(location.Store, id, key: null, cancel).DeleteAll();
                return Print(parse, new { Deleted = id }, $"The timeline {id} is deleted.");
            });
    }

    private DocumentedCommand OnStorage(
        string name, string summary, string example, Option[] options,
        Func<ParseResult, OffsiteLocation, CancellationToken, Task<int>> run)
    {
        var details = $"""
            It needs no cluster. For S3, set DYNAMO_S3_ENDPOINT, DYNAMO_S3_ACCESS_KEY_ID and DYNAMO_S3_SECRET.

            Examples:
              dynamo offsite {name} --from s3://backups/shop{example}
            """;
        var command = new DocumentedCommand(name, summary, details, contactsNodes: false) { _from };
        foreach (var option in options) command.Options.Add(option);
        command.SetAction(async (parse, cancel) =>
        {
            using var location = new OffsiteLocation(Terminal, parse.GetValue(_from)!, parse.GetValue(_keyFile));
            return await run(parse, location, cancel);
        });
        return command;
    }

    private static async Task<IEnumerable<string>> TablesIn(OffsiteLocation at, string id, CancellationToken cancel)
    {
        var timeline = await at.Open(id, cancel);
        return OffsitePoint.Among(await timeline.ListCommits()) is not [.., var last] ? []
            : from table in (await OffsitePoint.Read(timeline, last)).Round.Tables.Values
              where table.Base is not null
              select table.Name;
    }

    // The names of the objects are enough, so this needs no key.
    private static async Task<List<ListedTimeline>> ListTimelines(OffsiteLocation location, CancellationToken cancel)
    {
        List<ListedTimeline> all = [];
        foreach (var id in await Timeline.ListIds(location.Store, cancel))
        {
            var timeline = new Timeline(location.Store, id, key: null, cancel);
            var points = OffsitePoint.Among(await timeline.ListCommits());
            all.Add(new ListedTimeline(
                id, points.Count, points.FirstOrDefault()?.Time, points.LastOrDefault()?.Time,
                points.FindLast(static point => point.Kind == PointKind.Complete)?.Time,
                (await OffsiteImage.List(timeline)).ConvertAll(static image => image.Time)));
        }

        return [.. all.OrderBy(static timeline => timeline.Oldest)];
    }

    private sealed record ListedTimeline(
        string Id, int RestorePoints, DateTimeOffset? Oldest, DateTimeOffset? Newest, DateTimeOffset? NewestComplete,
        List<DateTimeOffset> Images)
    {
        public string?[] Describe() =>
        [
            $"timeline {Id}",
            Newest is null ? "  Tables are NOT protected: there is no restore point."
                : $"  Restore points of tables: {RestorePoints}, from {Show(Oldest)} to {Show(Newest)}",
            Newest == NewestComplete ? null
                : $"  Some tables are NOT in the newest. The last with all tables: {Show(NewestComplete)}",
            Images is [] ? $"  {NoImage}" : $"  Images: {string.Join(", ", Images.Select(OffsiteCommit.Show))}",
        ];

        private static string Show(DateTimeOffset? time) => time is { } at ? OffsiteCommit.Show(at) : "none";
    }
}
