using System.CommandLine;
using System.Text.Json.Nodes;
using Dynamo.Cli.Backup;
using Dynamo.Cli.Http;
using Dynamo.Cli.Offsite;
using Dynamo.Core.Restoring;
using Dynamo.Http;

namespace Dynamo.Cli.Commands;

internal static class BackupCommand
{
    private const string Summary = "Back up every node to a local directory, or one node to a directory on its own host.";

    private const string Details = """
        Backups are taken while the nodes serve requests. Take them regularly, and after each membership change.

        With --all, the nodes are backed up to a directory on this host. Later runs transfer only what has
        changed, and move the set that they replace to dynamo-backup.previous. The newest sets stay there (--keep), and
        so does the last one that has a deleted table or bucket. The backup of a different store, for example of a disk
        that was replaced, is moved to dynamo-backup.kept, where nothing is deleted automatically.

        The backups of --all are a snapshot of all consistent keys and tables, so transactions are restored whole. The
        nodes pause these keys for about one round trip. If the backups are not a snapshot, the command reports why,
        and moves the last snapshot to dynamo-backup.kept.

        With a node name, the node writes its backup to an empty or missing directory on its own host. The backup is
        complete when manifest.json exists. It is not part of a snapshot.

        Without --force, the command does not back up a node that is still refilling, and with --all it changes nothing
        if no member still has the store id of its previous backup, because the cluster may have lost its data.
        With --all it also exits with 1 if a consistent type has no majority, because the backups may then lack its keys.

        Examples:
          dynamo backup --all --to /var/backups/shop
          dynamo backup node1 --to /mnt/backup/node1 --rate 16     read at most 16 MiB per second

        Exit codes:
          0  the backup is complete
          1  the backup or its snapshot failed, or it was refused, or may lack keys of a consistent type
          3  a node did not respond; its previous backup is unchanged
        """;

    private const int DefaultMaxPauseMs = 1600, DefaultKeep = 1;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public static Command Create(Session session)
    {
        var name = new Argument<string?>("NODE") { Description = "The node to back up.", Arity = ArgumentArity.ZeroOrOne };
        var all = Flag("--all", "Back up every node to a directory on this host.");
        var to = Valued<string>(
            "--to", "DIRECTORY", "The target directory. With NODE, an absolute path on that node's host.").AsRequired();
        var rate = Valued<int>(
            "--rate", "MIB", "Limit each node's read rate, in MiB per second. A busy node uses less.").WithDefault(96);
        var maxPause = Valued<int?>(
            "--max-pause", "MS",
            "With --all, the longest pause of consistent keys for a snapshot, in milliseconds. "
            + $"The default is {DefaultMaxPauseMs}.");
        var keep = Valued<int?>(
            "--keep", "SETS",
            $"With --all, the number of earlier sets to keep. The default is {DefaultKeep}. "
            + "0 neither adds nor removes any.");
        var force = Flag("--force", "Back up even if data is missing or no member has its recorded store id.");
        var keyFile = EncryptionCommands.KeyFileOption(
            "With --all, the key file with which the backups of encrypted nodes are checked.");
        var offsite = Valued<string?>(
            "--offsite", "LOCATION",
            "With --all, also upload the backups to the cluster's timeline; see 'dynamo offsite'.");
        var offsiteKeys = OffsiteLocation.KeyFileOption();
        var command = new DocumentedCommand("backup", Summary, Details)
        {
            name, all, to, rate, maxPause, keep, force, keyFile, offsite, offsiteKeys,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(all) == result.GetValue(name) is not null) result.AddError("Specify either a node or --all.");
            if (result.GetValue(offsite) is not null && (!result.GetValue(all) || result.GetValue(force)))
                result.AddError("--offsite needs --all, and cannot be combined with --force.");
            if (result.GetResult(rate) is { Implicit: false } && result.GetValue(rate) < 1)
                result.AddError("--rate must be 1 or more.");
            if (result.GetValue(keep) is { } sets && (sets < 0 || !result.GetValue(all)))
                result.AddError("--keep needs --all, and must be 0 or more.");
            if (result.GetValue(maxPause) is { } ms && (ms < 1 || ms > ConsensusHold.MaxLimit.TotalMilliseconds))
                result.AddError($"--max-pause must be 1 to {ConsensusHold.MaxLimit.TotalMilliseconds} milliseconds.");
        });
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var cluster = await node.Json<ClusterResponse>("/admin/cluster", cancel);
            if (parse.GetValue(all))
            {
                var options = new ClusterBackupOptions(
                    Path.GetFullPath(Files.Trim(parse.GetValue(to)!)), (long)parse.GetValue(rate) << 20,
                    parse.GetValue(maxPause) ?? DefaultMaxPauseMs, parse.GetValue(force), parse.KeyFile(keyFile),
                    parse.GetValue(keep) ?? DefaultKeep);
                Task<int> BackUp() => BackUpAll(session, parse, node, cluster, options, cancel);
                if (parse.GetValue(offsite) is not { } target) return await BackUp();
                using var location = new OffsiteLocation(session.Terminal, target, parse.GetValue(offsiteKeys));
                var code = await ImageTransfer.BackUp(node, location, options.Folder, BackUp, cancel);
                session.Terminal.Error.WriteLine(
                    code == ExitCode.Success ? "The image is uploaded and verified." : "No image was uploaded.");
                return code;
            }

            var wanted = parse.GetValue(name)!;
            var member = cluster.Members.FirstOrDefault(m => m.Name == wanted)
                ?? throw UsageError($"There is no node {wanted} in the cluster.");
            using var client = (await new MemberConnector(node, cluster.Self, cluster.Id, session.Access(parse)).Connect(wanted, member.Url, null, cancel)).Client;
            await RedoLogFlush.Run([client], cancel);
            var body = new JsonObject { ["folder"] = parse.GetValue(to) };
            body["rate"] = (long)parse.GetValue(rate) << 20;
            var path = parse.GetValue(force) ? "/admin/backup?force=true" : "/admin/backup";
            var started = await client.Json(HttpMethod.Post, path, body, cancel);
            var backup = client.Deserialize<BackupStatusResponse>(started, path).Backup;
            for (var progress = new WaitProgress(session.Terminal.Error); backup is { Running: true };)
            {
                progress.Report($"{backup.Bytes:N0} of {backup.BytesInAll:N0} bytes are copied.");
                await Task.Delay(PollInterval, Time, cancel);
                backup = (await client.Json<BackupStatusResponse>("/admin/backup", cancel)).Backup;
            }

            if (session.WantsJson(parse)) session.Terminal.Json(backup);
            else if (backup?.Error is null)
                session.Terminal.Text.WriteLine($"{wanted} is backed up in {backup?.Folder}, {backup?.Bytes} bytes.");
            if (backup?.Error is { } error) session.Terminal.Error.WriteLine(error);
            return backup?.Error is null ? ExitCode.Success : ExitCode.Failure;
        });
    }

    private static async Task<int> BackUpAll(
        Session session, ParseResult parse, NodeClient node, ClusterResponse cluster, ClusterBackupOptions options,
        CancellationToken cancel)
    {
        var terminal = session.Terminal;
        await using var exclusive = BackupDownloader.OnDisk(() => BackupRotation.Lock(options.Folder));
        var rotation = BackupDownloader.OnDisk(
            () => new BackupRotation(options.Folder, cluster, options.Force, keepsPrevious: options.Keep > 0));
        var members = new MemberConnector(node, cluster.Self, cluster.Id, session.Access(parse));
        using var backup = new ClusterBackup(terminal, session.WantsJson(parse), rotation, options);
        var code = await backup.Run(members, cluster.Members, cancel);
        var isComplete = await CheckGroups(new SafetyClient(node, session.Access(parse)), terminal.Error, cancel);
        BackupDownloader.OnDisk(rotation.Finish);
        foreach (var remark in await new PreviousSets(options).Prune(cancel)) terminal.Error.WriteLine(remark);
        return isComplete || options.Force ? code : Math.Max(code, ExitCode.Failure);
    }

    // The survivor of a lost majority is not refilling, but it may have missed writes that only the others held.
    private static async Task<bool> CheckGroups(SafetyClient safety, TextWriter error, CancellationToken cancel)
    {
        try
        {
            var problems = (await safety.SettledSurvey(cancel)).Problems.Where(p => p.EndangersKeys).ToList();
            foreach (var problem in problems) error.WriteLine($"The backups may lack keys. {problem}");
            return problems.Count == 0;
        }
        catch (CommandFailure failure)
        {
            error.WriteLine($"The backups may lack keys. {failure.Message}");
            return false;
        }
    }
}
