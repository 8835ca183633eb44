using System.CommandLine;
using Dynamo.Storage;

namespace Dynamo.Cli.Commands;

internal static class CompactCommand
{
    private const string Summary = "Reclaim the disk space that deletes have freed in the store of a stopped node.";

    private const string Details = """
        A node reuses the space of deleted keys, but store.db never shrinks; 'dynamo status' shows how much is free.
        On one node at a time, run 'dynamo wait safe-to-stop', stop the node, run this command as the node's user, and
        start the node. The store stays intact if the command is interrupted.

        The command rewrites store.db, so it needs as much free space as the live data takes. If the disk has less, run
        'dynamo repair --before-replacing NODE' before you stop the node, and then let it refill an empty data directory
        (docs/operations/backup-restore.md).

        Examples:
          dynamo compact --data /var/lib/dynamo

        Exit codes:
          0  the store was compacted
          1  the node is running, the disk is too full, or the directory cannot be used; nothing has changed
        """;

    public static Command Create(Session session)
    {
        var data = EncryptionCommands.DataOption();
        var keyFile = EncryptionCommands.KeyFileOption();
        var command = new DocumentedCommand("compact", Summary, Details, contactsNodes: false) { data, keyFile };
        command.SetAction(parse =>
        {
            var folder = parse.GetValue(data)!.FullName;
            var (before, after) =
                StoreOwner.Preserving(folder, () => CompactedStore.Write(folder, parse.KeyFile(keyFile)));
            var name = File.Exists(EncryptedFiles.In(folder).Encrypted)
                ? EncryptedFiles.StoreName : SqliteEngine.FileName;
            return session.Print(
                parse, new { Folder = folder, BytesBefore = before, BytesAfter = after },
                $"{name} is now {after / 1048576.0:0.0} MiB; it was {before / 1048576.0:0.0} MiB.");
        });
        return command;
    }
}
