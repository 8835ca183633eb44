using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Dynamo.Cli.Backup;
using Dynamo.Cli.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

internal static class BackupCommand
{
    private const string Summary = "Back up every node to a local directory, or one node to a directory on its own host.";

    private const string Details = """
        Backups are taken while the nodes serve requests. Take them regularly, and after each membership change.

        With --all, the nodes are backed up one at a time to a directory on this host. Later runs transfer only what has
        changed, and a node's previous backup stays in place until the new one is complete. If it is the backup of a
        different store, for example of a disk that was replaced, it is moved to dynamo-backup.kept instead of deleted.

        With a node name, the node writes its backup to an empty or missing directory on its own host. The backup is
        complete when manifest.json exists.

        Without --force, the command does not back up a node that is still refilling, and with --all it changes nothing
        if no member still has the store id of its previous backup, because the cluster may have lost its data.
        With --all it also exits with 1 if a consistent type has no majority, because the backups may then lack its keys.

        Examples:
          dynamo backup --all --to /var/backups/shop
          dynamo backup node1 --to /mnt/backup/node1 --rate 16     read at most 16 MiB per second

        Exit codes:
          0  the backup is complete
          1  the backup failed, was refused, or may lack keys of a consistent type
          3  a node did not respond; its previous backup is unchanged
        """;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public static Command Create(Session session)
    {
        var name = new Argument<string?>("NODE") { Description = "The node to back up.", Arity = ArgumentArity.ZeroOrOne };
        var all = new Option<bool>("--all") { Description = "Back up every node to a directory on this host." };
        var to = new Option<string>("--to")
        {
            Description = "The target directory. With NODE, an absolute path on that node's host.",
            Required = true,
            HelpName = "DIRECTORY",
        };
        var rate = new Option<int?>("--rate")
        {
            Description = "Limit each node's read rate, in MiB per second. The default is 64.",
            HelpName = "MIB",
        };
        var force = new Option<bool>("--force")
        {
            Description = "Back up even if data is missing or no member has its recorded store id.",
        };
        var keyFile = EncryptionCommands.KeyFileOption(
            "With --all, the key file with which the backups of encrypted nodes are checked.");
        var command = new DocumentedCommand("backup", Summary, Details) { name, all, to, rate, force, keyFile };
        command.Validators.Add(result =>
        {
            if (result.GetValue(all) == result.GetValue(name) is not null) result.AddError("Specify either a node or --all.");
            if (result.GetValue(rate) < 1) result.AddError("--rate must be 1 or more.");
        });
        session.Bind(command, async (parse, node, cancel) =>
        {
            var cluster = await node.Json<ClusterResponse>("/admin/cluster", cancel);
            if (parse.GetValue(all))
            {
                var folder = Path.GetFullPath(Files.Trim(parse.GetValue(to)!));
                return await BackUpAll(
                    session, parse, node, cluster, folder, parse.GetValue(rate), parse.GetValue(force),
                    parse.KeyFile(keyFile), cancel);
            }

            var wanted = parse.GetValue(name)!;
            var member = cluster.Members.FirstOrDefault(m => m.Name == wanted)
                ?? throw new CommandFailure(ExitCode.Usage, $"There is no node {wanted} in the cluster.");
            using var client = (await new MemberConnector(node, cluster.Self, cluster.Id, session.Access(parse)).Connect(wanted, member.Url, null, cancel)).Client;
            var body = new JsonObject { ["folder"] = parse.GetValue(to) };
            if (parse.GetValue(rate) is { } mibPerSecond) body["rate"] = (long)mibPerSecond << 20;
            var path = parse.GetValue(force) ? "/admin/backup?force=true" : "/admin/backup";
            var response = await client.Json(HttpMethod.Post, path, body, cancel);
            response = session.Terminal.IsInteractive && !session.WantsJson(parse)
                ? await session.Terminal.Pretty.Progress().StartAsync(bars => Follow(client, response, bars.AddTask(Markup.Escape(wanted)), cancel))
                : await Follow(client, response, null, cancel);
            var backup = response["backup"];
            var error = backup?["error"]?.ToString();
            if (session.WantsJson(parse)) session.Terminal.Json(backup);
            else if (error is null) session.Terminal.Text.WriteLine($"{wanted} is backed up in {backup?["folder"]}, {backup?["bytes"]} bytes.");
            if (error is not null) session.Terminal.Error.WriteLine(error);
            return error is null ? ExitCode.Success : ExitCode.Failure;
        });
        return command;
    }

    // One node at a time, so that the backup never loads every disk at once.
    private static async Task<int> BackUpAll(
        Session session, ParseResult parse, NodeClient node, ClusterResponse cluster, string folder, int? rate,
        bool force, string? keyFile, CancellationToken cancel)
    {
        var rotation = BackupDownloader.OnDisk(() => new BackupRotation(folder, cluster, force));
        var members = new MemberConnector(node, cluster.Self, cluster.Id, session.Access(parse));
        var downloader = new BackupDownloader(folder, (long?)rate << 20, force, keyFile);
        var (terminal, code) = (session.Terminal, ExitCode.Success);
        foreach (var member in cluster.Members)
        {
            try
            {
                // An akka-persistence node exports its store before it responds, so the image request gets a long timeout.
                // The first request keeps the default timeout, so that an unresponsive node is detected quickly.
                (await members.Connect(member.Name, member.Url, null, cancel)).Client.Dispose();
                using var client = (await members.Connect(member.Name, member.Url, TimeSpan.FromMinutes(15), cancel)).Client;
                var staged = terminal.IsInteractive && !session.WantsJson(parse)
                    ? await terminal.Pretty.Progress().StartAsync(bars => Show(bars.AddTask(Markup.Escape(member.Name))))
                    : await downloader.Run(client, member.Name, static (_, _) => { }, cancel);
                foreach (var completed in BackupDownloader.OnDisk(() => rotation.Add(staged)))
                {
                    if (session.WantsJson(parse)) terminal.Json(completed);
                    else Print(terminal.Text, completed);
                    if (keyFile is not null && completed.EncryptionKeyId is null)
                        terminal.Error.WriteLine($"{completed.Node} does not encrypt its store, so its backup is not encrypted.");
                }

                Task<StagedBackup> Show(ProgressTask bar) => downloader.Run(
                    client, member.Name, (done, all) => (bar.MaxValue, bar.Value) = (Math.Max(1, all), done), cancel);
            }
            catch (CommandFailure failure)
            {
                terminal.Error.WriteLine($"{member.Name}: {failure.Message}");
                code = Math.Max(code, failure.ExitCode);
            }
        }

        var isComplete = await CheckGroups(new SafetyClient(node, session.Access(parse)), terminal.Error, cancel);
        BackupDownloader.OnDisk(rotation.Finish);
        return isComplete || force ? code : Math.Max(code, ExitCode.Failure);
    }

    // The survivor of a lost majority is not refilling, but it may have missed writes that only the others held.
    private static async Task<bool> CheckGroups(SafetyClient safety, TextWriter error, CancellationToken cancel)
    {
        try
        {
            var problems = (await safety.Problems(cancel) ?? []).Where(static p => p.EndangersKeys).ToList();
            foreach (var problem in problems) error.WriteLine($"The backups may lack keys. {problem}");
            return problems.Count == 0;
        }
        catch (CommandFailure failure)
        {
            error.WriteLine($"The backups may lack keys. {failure.Message}");
            return false;
        }
    }

    private static void Print(TextWriter text, NodeBackupResult completed)
    {
        text.WriteLine(
            $"{completed.Node}: {completed.Records} records, {Size(completed.Bytes)}, {Size(completed.BytesSent)} transferred.");
        if (completed.EncryptionKeyId is { } keyId) text.WriteLine($"  The backup is encrypted with key {keyId}.");
        if (completed.Refilling) text.WriteLine("  The node was still refilling, so this backup may lack data.");
        if (completed.PreviousKeptIn is { } kept) text.WriteLine($"  The previous backup was kept as {kept}.");
    }

    private static string Size(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1048576.0:0.0} MiB");

    private static async Task<JsonNode> Follow(NodeClient client, JsonNode response, ProgressTask? bar, CancellationToken cancel)
    {
        while (response["backup"]?["running"]?.GetValue<bool>() == true)
        {
            await Task.Delay(PollInterval, cancel);
            response = await client.Json("/admin/backup", cancel);
            if (bar is null || response["backup"] is not { } backup) continue;
            bar.MaxValue = Math.Max(1, backup["bytes_in_all"]!.GetValue<long>());
            bar.Value = backup["bytes"]!.GetValue<long>();
        }

        return response;
    }
}
