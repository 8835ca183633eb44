using System.CommandLine;
using Dynamo.Storage;

namespace Dynamo.Cli.Commands;

internal static class SalvageCommand
{
    private const string Summary = "Keep what is intact in a damaged store, so that its node can start again.";

    private const string Details = """
        Use this command when a node does not start because its redo log, write-ahead log or database is damaged. An
        ordinary crash or power failure does not need it. Run it as the node's user, then start the node.

        The command copies every intact record into a new store, reports what is lost, and moves the original files to
        a directory named damaged-TIME. It needs as much free space as the data takes.

        The node then refills from the other replicas. It also imports its own records, except where that could
        resurrect a deleted key; every member must be up until that has finished. Keys without another replica stay in
        the store: their lost writes and deletes are undone. If a consistent bucket type has no majority without this
        node, run 'dynamo bucket-type accept-loss TYPE --confirm' after the start.

        Examples:
          dynamo salvage --data /var/lib/dynamo

        Exit codes:
          0  the store was salvaged, or is not damaged; start the node
          1  the node is running, the disk is too full, or the store cannot be read; the command can be repeated
        """;

    public static Command Create(Session session)
    {
        var data = EncryptionCommands.DataOption();
        var keepAll = Flag(
            "--keep-all",
            "Keep replicated keys without checking with the other members. Deleted keys may return. "
            + "Only if the other replicas are lost or damaged too.");
        var keyFile = EncryptionCommands.KeyFileOption();
        var command = new DocumentedCommand("salvage", Summary, Details, contactsNodes: false) { data, keepAll, keyFile };
        command.SetAction(parse =>
        {
            var folder = parse.GetValue(data)!.FullName;
            var report = StoreOwner.Preserving(
                folder, () => StoreSalvage.Run(folder, parse.GetValue(keepAll), parse.KeyFile(keyFile)));
            if (session.WantsJson(parse))
                session.Terminal.Json(new { Folder = folder, Damaged = report is not null, Report = report });
            else if (report is null)
                session.Terminal.Text.WriteLine($"The store in {folder} needs no salvage, and is unchanged.");
            else Print(report, session.Terminal.Text);
            return ExitCode.Success;
        });
        return command;
    }

    private static void Print(SalvageReport report, TextWriter text)
    {
        text.WriteLine("Lost:");
        foreach (var loss in report.Lost) text.WriteLine($"  {loss}");
        text.WriteLine($"Kept {report.RecordsKept + report.RecordsStaged} records and {report.Hints} hints.");
        if (report.RecordsStaged > 0)
            text.WriteLine($"{report.RecordsStaged} of the records have other replicas, and are imported once every member is up.");
        text.WriteLine($"The original files are in {report.DamagedFiles}. Delete them once you have checked the cluster.");
        text.WriteLine("Start the node. If consistent keys stay unavailable, run: dynamo bucket-type accept-loss TYPE --confirm");
    }
}
