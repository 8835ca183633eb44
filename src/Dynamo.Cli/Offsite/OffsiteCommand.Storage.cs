using System.CommandLine;
using Dynamo.Cli.Commands;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Offsite;

// The subcommands that need only the storage.
internal sealed partial class OffsiteCommand
{
    private const string NoImage = ListedTimeline.NoImage;
    private static readonly TimeSpan InUseFor = TimeSpan.FromHours(1);

    private readonly Option<string?> _keyFile = OffsiteLocation.KeyFileOption();

    private readonly Option<bool> _abandon =
        Flag("--abandon-tables", "Also give up the tables and table backups that only the deleted backups have.");

    private readonly Option<bool> _abandonBuckets =
        Flag("--abandon-buckets", "Also give up the data of buckets that only the deleted images have.");

    private readonly Option<FileInfo?> _storeKeys =
        EncryptionCommands.KeyFileOption("The key file, if the nodes in the images are encrypted.");

    private DocumentedCommand List() => OnStorage(
        "list", "List the timelines, with their tables, restore points and images.", "", [_keyFile],
        async (parse, location, cancel) =>
        {
            var all = await ListedTimeline.In(location, cancel);
            if (all.Count == 0)
                throw Failure($"{location.Store.Location} has no backups.");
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
            var last = OffsitePoint.Among(await timeline.ListCommits()).LastOrDefault();
            var tables = verifier.Tables.ConvertAll(
                name => new { Name = name, Newest = verifier.Restorable.GetValueOrDefault(name)?.Time });
            var affected = verifier.Damage.Count == 0 || newest == last ? [] : tables;
            verifier.Damage.UnionWith(timeline.Bypassed);
            var (points, lostMarker) = (verifier.Intact.Count, timeline.LostMarker);
            Print(
                parse,
                new { points, Newest = newest?.Time, images, unprotected, verifier.Damage, tables, lostMarker },
                [
                    .. verifier.Damage,
                    lostMarker is null ? null : $"{lostMarker} Only versions before 0.9.0 need it.",
                    $"Intact restore points: {points}. Intact images: {images}.",
                    verifier.Advice,
                    .. affected.Select(static table => table.Newest is { } time
                        ? $"The table {table.Name} is intact at {OffsiteCommit.Show(time)}."
                        : $"The table {table.Name} has no intact restore point."),
                    unprotected is [] ? null : $"These tables are NOT protected: {string.Join(", ", unprotected)}.",
                    images == 0 ? NoImage : null,
                ]);
            return verifier.Damage.Count == 0 && newest?.Kind == PointKind.Complete
                ? ExitCode.Success
                : ExitCode.Failure;
        });

    private DocumentedCommand Fetch()
    {
        var to = Valued<string>("--to", "DIRECTORY", "An empty or missing directory.").AsRequired();
        return OnStorage(
            "fetch", "Download an image, which has the buckets and journals.", " --to /var/backups/fetched",
            [to, _timeline, _time, _keyFile], async (parse, location, cancel) =>
            {
                if (parse.GetValue(to) is not [_, ..] path) throw UsageError("--to is empty.");
                var (timeline, time) = (await location.Open(parse.GetValue(_timeline), cancel), parse.GetValue(_time));
                var image = (await OffsiteImage.List(timeline)).FindLast(found => !(found.Time > time))
                    ?? throw Failure(time is null ? NoImage : "No image is that old.");
                var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
                await ImageTransfer.Fetch(timeline, image, folder, cancel);
                return Print(
                    parse, new { image.Time, folder },
                    $"{folder} has the image of {OffsiteCommit.Show(image.Time)}. Later writes are NOT in it.");
            });
    }

    private DocumentedCommand Delete()
    {
        var force = Flag("--force", "Confirm that its backups are given up.");
        return OnStorage(
            "delete", "Delete a timeline that a newer one has replaced.", " --timeline 5f0c2a9be17d4c36 --force",
            [_timeline, force, _abandon, _abandonBuckets, _keyFile, _storeKeys], async (parse, location, cancel) =>
            {
                if (parse.GetValue(_timeline) is not { } id || !parse.GetValue(force))
                    throw UsageError("This cannot be undone, so it needs --timeline and --force.");
                var all = await ListedTimeline.In(location, cancel);
                var old = all.Find(timeline => timeline.Id == id)
                    ?? throw Failure($"There is no timeline {id}.");
                var written = old.Newest ?? await location.Store.List($"{id}/", cancel)
                    .Select(static found => found.Modified).DefaultIfEmpty().MaxAsync(cancellationToken: cancel);
                if (Time.GetUtcNow() - written < InUseFor)
                    throw Failure($"A cluster has written to {id} within the last hour.");
                if ((old.Newest is not null && !all.Exists(other => other.NewestComplete > old.Newest))
                    || (old.Images is [.., var last] && !all.Exists(other => other.Images.LastOrDefault() > last)))
                    throw Failure($"{id} has the newest restore point or image.");
                var names = new Timeline(location.Store, id, key: null, cancel);
                await RestoreHold.RequireNone(names, long.MaxValue);
                var abandons = parse.GetValue(_abandon);
                var replacement = new ReplacementCheck(location, allowsMissingKey: abandons, cancel);
                if (old.Newest is not null)
                {
                    var newer = all.Where(other => other.NewestComplete > old.Newest)
                        .OrderByDescending(static other => other.NewestComplete).Select(static other => other.Id);
                    await replacement.RequireIntactPoint(
                        abandons ? newer.First() : await replacement.FindSuccessor(id, newer));
                }

                if (old.Images.Count > 0)
                {
                    var newest = all.MaxBy(static other => other.Images.LastOrDefault())!.Id;
                    await replacement.RequireIntactImage(newest);
                    await new ImageComparison(location, parse.KeyFile(_storeKeys), cancel)
                        .Require(old, newest, tables: !abandons, buckets: !parse.GetValue(_abandonBuckets));
                }

                // A restore may have begun during the downloads.
                await RestoreHold.RequireNone(names, long.MaxValue);
                await names.DeleteAll();
                return Print(parse, new { Deleted = id }, $"The timeline {id} is deleted.");
            });
    }

    private DocumentedCommand Prune()
    {
        var force = Flag("--force", "Confirm that the earlier backups are given up.");
        var before = new Option<DateTimeOffset?>("--before")
        {
            Description = "Keep what a restore to this time, or to a later one, needs.",
            HelpName = "TIME",
            Required = true,
            CustomParser = ParseTime,
        };
        return OnStorage(
            "prune", "Delete old restore points and images, even if the storage is full.",
            " --before 2026-05-04T00:00Z --force",
            [before, force, _abandon, _abandonBuckets, _timeline, _keyFile, _storeKeys],
            async (parse, location, cancel) =>
            {
                if (!parse.GetValue(force))
                    throw UsageError("This cannot be undone, so it needs --force.");

                // A mistyped year, or a local time without its offset, would leave only the newest restore point.
                var now = Time.GetUtcNow();
                if (parse.GetValue(before) > now)
                    throw UsageError($"--before is in the future. The time is now {OffsiteCommit.Show(now)}.");
                var (timeline, time) = (await location.Open(parse.GetValue(_timeline), cancel), parse.GetValue(before));
                var copies = new LastCopies(timeline, parse.KeyFile(_storeKeys), cancel)
                {
                    ChecksTables = !parse.GetValue(_abandon),
                    ChecksBuckets = !parse.GetValue(_abandonBuckets),
                };
                var (points, images) =
                    await OffsitePruning.Run(timeline, time!.Value, !copies.ChecksTables, copies.Find);
                return Print(parse, new { points, images }, $"Deleted restore points: {points}. Images: {images}.");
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
}
