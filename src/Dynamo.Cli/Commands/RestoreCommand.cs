using System.CommandLine;
using Dynamo.Cli.Backup;
using Dynamo.Cli.Diagnosis;
using Dynamo.Cli.Http;
using Dynamo.Storage;

namespace Dynamo.Cli.Commands;

internal static class RestoreCommand
{
    private const string Summary = "Restore a backup into the data directory of a stopped node.";

    private const string Details = """
        To restore one node that has lost its disk, restore into an empty data directory and start the node. It refills
        from the other replicas and recovers from the backup the writes that only it held. Deleted keys stay deleted,
        unless no other owner has their partition any more. Every member must be up until the restore has finished.
        Bucket types and properties come from the other members, so a cluster of one node needs --whole-cluster.

        Consistent keys come from the other owners. If a majority of them has lost its data, or n_val is 1, restore and
        start all such nodes, then run 'dynamo bucket-type accept-loss TYPE --confirm'. It recovers the newest value
        that any member or restored backup holds.

        Use --whole-cluster only when every node is restored. Writes made after the backups are lost, and keys deleted
        after them return. Never use it for one node of a running cluster. A cluster that replicated to another cluster
        should be refilled from that one, so restoring it requires --force.

        With --whole-cluster, the command reports whether the backups are a snapshot, which has only whole transactions.
        A snapshot needs only a start of every member, and keeps the tables' streams and recovery windows.
        Keep the backups of all nodes in one directory: an older one, such as that of a node that was down, is compared
        with the newer ones beside it, and keys that were deleted in between are left out.

        After the start, run 'dynamo wait restored'. It lists what was left out or may have returned, as do the node's
        log and 'dynamo status', until you run 'dynamo restore acknowledge'.

        Examples:
          dynamo restore --from /var/backups/shop/node1 --data /var/lib/dynamo
          dynamo restore --from /mnt/backup/node1 --data ./data/node1 --whole-cluster

        Exit codes:
          0  the directory is ready; start the node
          1  the backup is damaged or stale, data would be lost, or the directory is not empty or is another node's
        """;

    private const string AcknowledgeDetails = """
        A node whose restore has left out data, or may have brought back deleted keys, reports that in its log and in
        'dynamo status'. So does one that has returned to a snapshot of its disk. This command prints the reports of
        all members, and erases them.

        Examples:
          dynamo restore acknowledge

        Exit codes:
          0  no member has a report left
          1  a member is still restoring, or did not respond
        """;

    public static Command Create(Session session)
    {
        var from = Valued<DirectoryInfo>("--from", "DIRECTORY", "The backup of one node.").AsRequired();
        var data = EncryptionCommands.DataOption();
        var whole = Flag("--whole-cluster", "Use the backup as the node's store. Only for restoring every node.");
        var force =
            Flag("--force", "Restore even if data would be left out, or the whole cluster was linked to another one.");
        var allowStale = Flag(
            "--allow-stale",
            "Restore an older backup even if keys that were deleted before the newer ones may return.");
        var keyFile = EncryptionCommands.KeyFileOption(
            "The key file, if the backup is encrypted. A plaintext backup is then restored encrypted.");
        var command = new DocumentedCommand("restore", Summary, Details, contactsNodes: false)
        {
            from, data, whole, force, allowStale, keyFile, Acknowledge(session),
        };
        command.SetAction(parse =>
        {
            var all = parse.GetValue(whole);
            var folder = Path.TrimEndingDirectorySeparator(parse.GetValue(from)!.FullName);
            if (BackupClusterFile.Read(folder) is { Members: [var first, ..] members })
                throw UsageError(
                    $"{folder} contains the backups of {string.Join(", ", members)}. "
                    + $"Specify one, such as {Path.Combine(folder, first)}.");
            if (!all && !parse.GetValue(force) && RestoreCheck.FindLoss(folder, parse.KeyFile(keyFile)) is { } loss)
                throw Failure(loss);
            using var plan = new RestorePlan(folder, all, parse.GetValue(allowStale), parse.KeyFile(keyFile));
            var manifest = StoreOwner.Preserving(parse.GetValue(data)!.FullName, () => RestoredFolder.Write(
                folder, parse.GetValue(data)!.FullName, all, parse.GetValue(force), parse.KeyFile(keyFile),
                plan.Make));
            if (session.WantsJson(parse)) session.Terminal.Json(manifest);
            else session.Terminal.Text.WriteLine(
                $"{manifest.Node} is ready to start from {parse.GetValue(data)!.FullName}: its backup of "
                + $"{manifest.TakenAt:u} with {manifest.Records} records and {manifest.Hints} hints "
                + (all ? "is now its store." : "is staged next to its store, which starts empty."));
            var output = session.WantsJson(parse) ? session.Terminal.Error : session.Terminal.Text;
            foreach (var remark in plan.Remarks) output.WriteLine(remark);
            if (session.WantsJson(parse)) return ExitCode.Success;
            if (!all)
                output.WriteLine("Where all other owners have lost their disks too, writes after the backup are lost, "
                    + "and keys deleted after it return.");
            output.WriteLine("Once every member is up, run 'dynamo wait restored' for the result.");
            return ExitCode.Success;
        });
        return command;
    }

    private static DocumentedCommand Acknowledge(Session session) => session.Bind(
        new DocumentedCommand("acknowledge", "Erase the reports of restores and rollbacks.", AcknowledgeDetails),
        async (parse, node, cancel) =>
        {
            var reports = await RestoreReports.Read(node, session.Access(parse), cancel);
            if (reports.Unfinished is [_, ..] reasons) throw Failure(string.Join('\n', reasons));
            await reports.Acknowledge(cancel);
            var notes = reports.Unacknowledged;
            var summary = notes.Count == 0 ? "No member has a report." : "These reports are acknowledged.";
            return session.Print(parse, new { Acknowledged = notes }, string.Join('\n', [.. notes, summary]));
        });
}
