using System.CommandLine;
using Dynamo.Cli.Copy;
using Dynamo.Cli.Copy.Following;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Cli.Http;
using Dynamo.Storage;

namespace Dynamo.Cli.Commands;

internal sealed class CopyCommand
{
    private const string Summary = "Copy buckets and tables from Riak, DynamoDB, another cluster or a backup.";

    private const string Details = """
        Copies bucket types, properties, values with their siblings, metadata, index terms and links, counters,
        sets and maps, and tables with their indexes, TTL settings and tags. Both sides can stay online: writes made
        by clients of the target are preserved. Run it again to copy later changes.
        It is safe to interrupt with Ctrl-C: the next run continues. Keys are copied one by one, so a transaction that
        runs meanwhile may be copied in part.

        Progress is recorded in a checkpoint (notes) file, ./dynamo-copy.notes by default. Keep it until the last run.
        Copying a backup into the cluster it was taken from, or one that was rebuilt with the same configuration,
        restores keys that were deleted since. In another cluster, such keys are reported, and restored with --undelete.
        TTL stays off in a table from a backup, unless you pass --enable-ttl.

        For a DynamoDB endpoint, the credentials come from the environment, a profile (AWS_PROFILE) or a role, as in the
        AWS SDKs. An endpoint outside AWS gets only keys in the environment or the profile that AWS_PROFILE names.
        With --follow, the copy of a table continues with the puts and deletes in its stream, and shows its lag.
        To finish, stop the writers, and then create the --cutover-file or disable the stream.

        Examples:
          dynamo copy --from http://riak:8098 --type sets --type maps
          dynamo copy --from http://old:8098 --to http://new:8098 --bucket carts --rate 500
          dynamo copy --from dynamodb+https://dynamodb.eu-west-1.amazonaws.com --table orders
          dynamo copy --from dynamodb+https://dynamodb.eu-west-1.amazonaws.com --table orders --follow
          dynamo copy --from /var/backups/shop --bucket carts    from a backup of all nodes
          dynamo copy --from /var/backups/shop --table orders --as orders-restored
          dynamo copy --from http://old:8098 --dry-run           count the keys
          dynamo copy --from http://old:8098 --deletes           the last run, after writes have stopped
          dynamo copy --from http://old:8098 --verify            compare the source with the target

        Exit codes:
          0  everything was copied and read back; with --verify, there are no differences
          1  some keys, buckets or tables were not copied, do not exist, or differ; each is named
          2  the options are invalid, or the checkpoint does not match the source and the target
          3  the source or the target is unreachable; run it again
          4  the source or the target is temporarily unavailable; run it again
        """;

    private const int DefaultParallel = 16;

    /// <summary>The retries of transient failures, which last longer than a node takes to restart.</summary>
    public static readonly TransientRetry Retry = new(TimeSpan.FromMinutes(1));

    private readonly Option<string> _from = Valued<string>(
        "--from", "URL|DIR",
        "The URL of any node of the source, dynamodb+URL for DynamoDB, or a directory with backups.").AsRequired();

    private readonly Option<Uri?> _to = new("--to")
    {
        Description = "The URL of any node of the target. Default: --url.",
        HelpName = "URL",
        CustomParser = Session.Address,
    };

    private readonly Option<string> _notes =
        Valued<string>("--notes", "FILE", "The file that records what has been copied.")
            .WithDefault("dynamo-copy.notes");

    private readonly Option<string[]> _types =
        Valued<string[]>("--type", "TYPE", "Copy this bucket type. Repeatable. Default: all that the source lists.");

    private readonly Option<bool> _allTypes =
        Flag("--all-types", "Copy all bucket types, including journals, but no table unless --table names it.");

    private readonly Option<string[]> _buckets =
        Valued<string[]>("--bucket", "BUCKET", "Copy this bucket. Repeatable. Default: all buckets.");

    private readonly Option<string[]> _tables = Valued<string[]>(
        "--table", "TABLE", "Copy this table. Repeatable. Default: all tables, unless --type or --bucket is given.");

    private readonly Option<string?> _as = TableOptions.Name("--as", "Give the only --table this name in the target.");

    private readonly Option<string?> _region = Valued<string?>(
        "--from-region", "REGION",
        "Sign requests to DynamoDB for this region. Default: from the URL, then AWS_REGION.");

    private readonly Option<bool> _follow =
        Flag("--follow", "Keep copying the changes of a DynamoDB table, until the cutover.");

    private readonly Option<string?> _cutover = Valued<string?>(
        "--cutover-file", "FILE", "End --follow once this file exists and the stream is quiet. It stays enabled.");

    private readonly Option<string?> _export = Valued<string?>(
        "--from-export", "DIR", "Start --follow from this full export of the table, instead of a scan.");

    private readonly Option<bool> _existing =
        Flag("--existing", "Copy into tables that exist in the target, and leave their settings unchanged.");

    private readonly Option<int?> _readUnits = Valued<int?>(
        "--read-units", "UNITS",
        "Use at most this read capacity of a DynamoDB table per second. Default: 20 %, or 1000 on demand.");

    private readonly Option<bool> _resume = Flag("--resume", "Continue an interrupted --verify of DynamoDB tables.");

    private readonly Option<Uri?> _streams = new("--from-streams")
    {
        Description = "The DynamoDB Streams endpoint for --follow. Default: derived from --from.",
        HelpName = "URL",
        CustomParser = Session.Address,
    };

    private readonly Option<int?> _rate =
        Valued<int?>("--rate", "KEYS", "Write, or verify, at most this many keys per second. Default: no limit.");

    private readonly Option<int?> _parallel =
        Valued<int?>("--parallel", "COUNT",
            $"Send at most this many concurrent requests to Riak or DynamoDB. Default: {DefaultParallel}.");

    private readonly Option<string?> _sourceId = Valued<string?>(
        "--source-id", "NAME",
        "Identify a Riak source by this name. Default: the checkpoint, then its first ring member.");

    private readonly Option<string?> _protocolBuffers = Valued<string?>(
        "--from-pb", "HOST:PORT",
        $"Read Riak's metadata at this Protocol Buffers port. Default: port {RiakPort.DefaultPort} of --from. "
        + $"With '{CopySources.NoPort}', it is read from HTTP headers, which can garble it.");

    private readonly Option<bool> _deletes = Flag("--deletes", "Delete copied keys that the source no longer has.");
    private readonly Option<bool> _dryRun = Flag("--dry-run", "List buckets and count their keys, without writing.");

    private readonly Option<bool> _verify =
        Flag("--verify", "Compare the source with the target without writing. With --follow, do so at the end.");

    private readonly Option<bool> _allowStale =
        Flag("--allow-stale", "Read stale backups where there are no current ones. Deleted keys may return.");

    private readonly Option<bool> _undelete =
        Flag("--undelete", "From backups, or after --follow, copy keys again that were deleted in the target.");

    private readonly Option<bool> _enableTtl =
        Flag("--enable-ttl", "From backups, keep the TTL of tables enabled, which deletes expired items.");

    private readonly Option<FileInfo?> _keyFile =
        EncryptionCommands.KeyFileOption("The key file with which to read encrypted backups and encrypt the checkpoint.");

    private readonly Session _session;
    private readonly AccessOptions _sourceAccess;

    private CopyCommand(Session session) =>
        (_session, _sourceAccess) = (session, new(session.Terminal, "--from-", "DYNAMO_FROM_", isRecursive: false));

    public static Command Create(Session session) => new CopyCommand(session).Build();

    private DocumentedCommand Build()
    {
        var command = new DocumentedCommand("copy", Summary, Details)
        {
            _from, _to, _types, _buckets, _deletes, _dryRun, _verify, _rate, _parallel, _notes, _allowStale, _sourceId,
            _keyFile, _tables, _as, _region, _undelete, _follow, _streams, _cutover, _export, _existing, _readUnits,
            _resume, _allTypes, _enableTtl, _protocolBuffers,
        };
        foreach (var option in _sourceAccess.All) command.Options.Add(option);
        command.Validators.Add(result =>
        {
            if (result.GetValue(_rate) < 1) result.AddError("--rate must be 1 or more.");
            if (result.GetValue(_parallel) is < 1 or > 1000) result.AddError("--parallel must be 1 to 1000.");
            if (result.GetValue(_tables)?.Any(static name => name.Length is < 3 or > 255) == true)
                result.AddError("--table must be a table's name, of 3 to 255 characters.");
            if (result.GetValue(_as) is not null && (result.GetValue(_tables) is not [_]
                || result.GetValue(_types) is [_, ..] || result.GetValue(_buckets) is [_, ..]))
                result.AddError("--as needs exactly one --table, and no --type or --bucket.");
            if (result.GetValue(_allTypes) && (result.GetValue(_types) is [_, ..] || result.GetValue(_as) is not null))
                result.AddError("--all-types cannot be combined with --type or --as.");
            if (result.GetResult(_notes)?.Tokens is [var notes] && Files.Trim(notes.Value).Length == 0)
                result.AddError("--notes must name a file.");
            if (result.GetValue(_verify) && (result.GetValue(_deletes) || result.GetValue(_dryRun)))
                result.AddError("--verify cannot be combined with --deletes or --dry-run.");
            if (result.GetValue(_follow) && result.GetValue(_dryRun))
                result.AddError("--follow cannot be combined with --dry-run.");
            if (result.GetValue(_protocolBuffers) is { } port && RiakPort.Parse(port) is null)
                result.AddError($"--from-pb must be an address such as riak:8087, or {CopySources.NoPort}.");
            if (result.GetValue(_readUnits) < 1) result.AddError("--read-units must be 1 or more.");
            if (result.GetValue(_resume) && (!result.GetValue(_verify) || result.GetValue(_follow)))
                result.AddError("--resume needs --verify, without --follow. A copy always continues where it ended.");
            foreach (var option in (Option<string?>[])[_cutover, _export])
            {
                if (result.GetValue(option) is { } path && (!result.GetValue(_follow) || Files.Trim(path).Length == 0))
                    result.AddError($"{option.Name} needs a path, and --follow.");
            }

            if (result.GetValue(_follow) && result.GetValue(_tables) is not [_])
                result.AddError("--follow needs exactly one --table. Run a copy per table, each with its own --notes.");
        });
        command.SetAction(Run);
        return command;
    }

    private async Task<int> Run(ParseResult parse, CancellationToken cancel)
    {
        var from = Files.Trim(parse.GetValue(_from)!);
        var options = new CopyOptions
        {
            Types = parse.GetValue(_types) ?? [],
            AllTypes = parse.GetValue(_allTypes),
            Buckets = parse.GetValue(_buckets) ?? [],
            Tables = parse.GetValue(_tables) ?? [],
            Renaming = parse.GetValue(_as) is { } name && name != parse.GetValue(_tables)![0] ? new(name) : null,
            Deletes = parse.GetValue(_deletes) && !parse.GetValue(_follow),
            Follows = parse.GetValue(_follow),
            Undeletes = parse.GetValue(_undelete),
            IsDryRun = parse.GetValue(_dryRun),
            Rate = parse.GetValue(_rate),
            ReadUnits = parse.GetValue(_readUnits),
            UsesExistingTables = parse.GetValue(_existing),
            CutoverFile = parse.GetValue(_cutover) is { } file ? Files.Trim(file) : null,
            Export = parse.GetValue(_export) is { } export ? Files.Trim(export) : null,
        };
        var report = new CopyReport(_session.Terminal, _session.WantsJson(parse), options.IsDryRun);
        await (DynamoDbEndpoint.Parse(from, parse.GetValue(_region), _session.Terminal) is { } endpoint
            ? FromDynamoDb(parse, endpoint, options, report, cancel)
            : FromStore(parse, from, options, report, cancel));
        return report.IsSuccess ? ExitCode.Success : ExitCode.Failure;
    }

    private async Task FromStore(
        ParseResult parse, string from, CopyOptions selection, CopyReport report, CancellationToken cancel)
    {
        Reject(
            parse, $"applies only to DynamoDB, whose URL starts with {DynamoDbEndpoint.Prefix}", _region, _follow,
            _streams, _readUnits, _resume);
        var sources = new CopySources(
            _sourceAccess.Read(parse), parse.GetValue(_parallel) ?? DefaultParallel,
            parse.GetValue(_allowStale), Retry)
        {
            KeyFile = parse.KeyFile(_keyFile),
            ProtocolBuffers = parse.GetValue(_protocolBuffers),
        };
        using var source = await sources.Open(from, cancel);
        if (source is RiakSource) Reject(parse, "does not apply to Riak", _tables, _existing, _allTypes);
        else Reject(parse, "applies only to Riak", _sourceId, _protocolBuffers);
        if (source is not BackupSource) Reject(parse, "applies only to backups", _undelete, _enableTtl);
        using var target = await OpenTarget(parse, cancel);
        var options = WithOwnBackup(selection, source, target.Reader) with
        {
            LeavesTtlOff = source is BackupSource && !parse.GetValue(_enableTtl),
        };
        if (options.IsOwnBackup) Reject(parse, "does not apply to the cluster's own backups", _existing);
        report.Print($"From {source.Name} to {target.Reader.Name}.");
        foreach (var remark in source.Remarks(options)) report.Print(remark);
        if (parse.GetValue(_verify))
        {
            await new CopyVerifier(source, target, options, report).Run(cancel);
            return;
        }

        if (options is { IsOwnBackup: true, Renaming: null })
            report.Print("These are the cluster's own backups: keys deleted since are restored.");
        await Copy(parse, options, report, async (notes, path) =>
        {
            var validator = new CheckpointValidator(notes, path, source, target, report);
            await validator.Validate(parse.GetValue(_sourceId), options.Deletes, cancel);
            var missing = source is not BackupSource || options.IsOwnBackup ? MissingKeys.Unchecked
                : parse.GetValue(_undelete) || (validator.IsRebuild && !options.Deletes) ? MissingKeys.Restored
                : MissingKeys.Reported;
            if (missing == MissingKeys.Restored) report.Print("Keys that were deleted in the target are restored.");
            await new CopyRun(source, target, notes, options with { MissingKeys = missing }, report).Run(cancel);
        });
    }

    private async Task FromDynamoDb(
        ParseResult parse, DynamoDbEndpoint endpoint, CopyOptions options, CopyReport report, CancellationToken cancel)
    {
        Reject(
            parse, "does not apply to DynamoDB", _types, _buckets, _sourceId, _protocolBuffers, _enableTtl, _allTypes);
        if (Directory.Exists(options.CutoverFile))
            throw UsageError("--cutover-file must name a file, not a directory.");
        var (access, parallel) = (_sourceAccess.Read(parse), parse.GetValue(_parallel) ?? DefaultParallel);
        var streamsUrl = options.Follows ? parse.GetValue(_streams) ?? endpoint.StreamsUrl() : null;
        using var credentials = new SourceCredentials(endpoint.IsAwsWith(streamsUrl), _session.Terminal);
        using var source = new DynamoDbSource(
            endpoint, endpoint.CreateClient(access, credentials), credentials, new(options, report), parallel, Retry);
        using var streams = streamsUrl is null ? null : new StreamsClient(
            streamsUrl, access, _session.Terminal, new StreamSource(endpoint.Region, credentials, Retry, parallel));
        using var target = await OpenTarget(parse, cancel);
        report.Print($"From {source.Name} to {target.Reader.Name}.");
        if (options.Follows || !parse.GetValue(_verify))
        {
            await Copy(parse, options, report, (notes, path) =>
            {
                CheckpointValidator.ValidateImport(notes, path, source.Id, target);
                var run = new TableRun(target, notes, options, report);
                return streams is null
                    ? new TableCopier(source, run, CopyRun.NextNumber(notes)).Run(cancel)
                    : TableFollower.Run(source, streams, run, cancel);
            });
        }

        if (!parse.GetValue(_verify) || !report.IsSuccess) return;
        if (options.Follows) report.Print("Verifying. Keep the writers of both tables stopped.");

        // Each comparison has its own file, so that several can run in one directory.
        var id = DefinitionCopier.DeriveId(
            $"{source.Id} {target.Reader.Id} {options.Renaming?.Name} {string.Join(' ', options.Tables)}");
        using var progress = VerifyProgress.Open(
            VerifyProgress.PathOf(Files.Trim(parse.GetValue(_notes)!), id), parse.KeyFile(_keyFile),
            parse.GetValue(_resume), report);
        await Verify(new(source, target, options, report) { Progress = progress }, credentials, report, cancel);
    }

    private static async Task Verify(
        TableVerifier verifier, SourceCredentials credentials, CopyReport report, CancellationToken cancel)
    {
        try
        {
            report.SummarizeVerification(await verifier.Run(cancel));
            if (verifier.ResumedItems > 0)
            {
                report.Warn(
                    $"This result includes {CopyReport.Count(verifier.ResumedItems, "key")} compared by an earlier "
                    + "run. If either table has changed since, verify without --resume.");
            }

            verifier.Progress?.IsFinished = report.Abandoned == 0;
            if (credentials.HaveExpired && report.Abandoned > 0)
                throw new CommandFailure(ExitCode.Unavailable, "The credentials expired during the verification.");
        }
        finally
        {
            if (verifier.Progress is { IsFinished: false })
            {
                report.Warn(
                    "If neither table changes meanwhile, continue with --verify --resume. "
                    + "It does not read the items that were compared earlier again.");
            }
        }
    }

    private Task<CopyTarget> OpenTarget(ParseResult parse, CancellationToken cancel)
    {
        var access = _session.Access(parse);
        var node = new NodeClient(parse.GetValue(_to) ?? parse.GetValue(_session.Url)!, access)
        {
            Advice = "--to can name any other node of the target.",
        };
        return CopyTarget.Open(node, access, Retry, cancel);
    }

    private async Task Copy(
        ParseResult parse, CopyOptions options, CopyReport report, Func<CopyNotes, string, Task> run)
    {
        var path = options.IsDryRun || options.IsOwnBackup
            ? CopyNotes.Temporary : Files.Trim(parse.GetValue(_notes)!);
        using var notes = new CopyNotes(path, parse.KeyFile(_keyFile));
        DiscardVerifications();
        try
        {
            await run(notes, path);
        }
        catch (CommandFailure failure) when (failure.ExitCode is ExitCode.Unreachable or ExitCode.Unavailable)
        {
            throw new CommandFailure(failure.ExitCode, $"{failure.Message} Run the copy again to continue.");
        }
        finally
        {
            // A verification may have begun during the copy.
            DiscardVerifications();
        }

        if (!options.Follows) report.Summarize();

        void DiscardVerifications()
        {
            if (!options.IsDryRun) VerifyProgress.Discard(Files.Trim(parse.GetValue(_notes)!), report);
        }
    }

    private static void Reject(ParseResult parse, string reason, params Option[] options)
    {
        if (Array.Find(options, option => parse.GetResult(option) is { Implicit: false }) is { } given)
            throw UsageError($"{given.Name} {reason}. Omit it.");
    }

    private static CopyOptions WithOwnBackup(CopyOptions options, ICopySource source, DynamoSource target) =>
        (options.Renaming, source) switch
        {
            (null, _) => options with { IsOwnBackup = IsOwnBackup(source, target) },

            // Such a run keeps no checkpoint, so the table's id must keep it from mixing the items of two backups.
            ({ } renaming, BackupSource backups) when IsOwnBackup(source, target) =>
                options with { IsOwnBackup = true, Renaming = renaming with { State = $"{backups.TakenAt.Ticks}" } },
            _ => options,
        };

    // A rebuilt cluster has the id of the original. Where store ids are unavailable, the cluster id has to decide.
    private static bool IsOwnBackup(ICopySource source, DynamoSource target)
    {
        if (source.Id != target.Id) return false;
        if (source is BackupSource backups) return target.Stores.SharesStoreWith(backups.Stores.Known) != false;
        return target.Stores.SharesStoreWith(((DynamoSource)source).Stores.Known) == false ? false : throw UsageError(
            $"Both addresses belong to the cluster {target.Address}: there is nothing to copy.");
    }
}
