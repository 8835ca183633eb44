using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Dynamo.Cli.Backup;
using Dynamo.Cli.Http;
using Dynamo.Storage;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo backup</c>.</summary>
internal static class BackupCommand
{
    private const string Summary = "Backs up all nodes into a folder here, or one into a folder of its machine, while they run.";

    private const string Lesson = """
        With --all the backups of all nodes are gathered on this machine, one after the other. The next time only what is new
        travels. Each node's is whole at any moment: the last one stays until the next is there.

        With a node's name its data is copied into a folder on the node's machine, which is empty or missing. The backup is
        complete when manifest.json is there.

        Back up all nodes regularly, and again after each change of the ring.

        Examples:
          dynamo backup --all --to /var/backups/shop
          dynamo backup node1 --to /mnt/backup/node1 --rate 16     at most 16 MiB a second

        Exit codes:
          0  the backup is complete
          1  it failed; the sentence says why
          3  a node did not answer; the others' are there
        """;

    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(200);

    public static Command Create(Session session)
    {
        var name = new Argument<string?>("NODE") { Description = "The node.", Arity = ArgumentArity.ZeroOrOne };
        var all = new Option<bool>("--all") { Description = "All nodes, into a folder of this machine." };
        var to = new Option<string>("--to") { Description = "The folder; with NODE an absolute path on the node's machine.", Required = true, HelpName = "FOLDER" };
        var rate = new Option<int?>("--rate") { Description = "The most that a node reads in a second, in MiB; 64 by default.", HelpName = "MIB" };
        var command = new TaughtCommand("backup", Summary, Lesson) { name, all, to, rate };
        command.Validators.Add(result =>
        {
            if (result.GetValue(all) == result.GetValue(name) is not null) result.AddError("Name a node, or say --all.");
            if (result.GetValue(rate) < 1) result.AddError("--rate must be 1 or more.");
        });
        session.Bind(command, async (parse, node, cancel) =>
        {
            var cluster = await node.Json<ClusterAnswer>("/admin/cluster", cancel);
            if (parse.GetValue(all)) return await Gather(session, parse, node, cluster, Path.GetFullPath(Files.Tidy(parse.GetValue(to)!)), parse.GetValue(rate), cancel);
            var wanted = parse.GetValue(name)!;
            var member = cluster.Members.FirstOrDefault(m => m.Name == wanted)
                ?? throw new CommandFailure(ExitCode.Usage, $"There is no node {wanted} in the cluster.");
            using var client = (await new Members(node, cluster.Self, cluster.Id, session.Access(parse)).Reach(wanted, member.Url, null, cancel)).Client;
            var body = new JsonObject { ["folder"] = parse.GetValue(to) };
            if (parse.GetValue(rate) is { } most) body["rate"] = (long)most << 20;
            var answer = await client.Json(HttpMethod.Post, "/admin/backup", body, cancel);
            answer = session.Terminal.IsInteractive && !session.WantsJson(parse)
                ? await session.Terminal.Pretty.Progress().StartAsync(bars => Follow(client, answer, bars.AddTask(Markup.Escape(wanted)), cancel))
                : await Follow(client, answer, null, cancel);
            var backup = answer["backup"];
            var error = backup?["error"]?.ToString();
            if (session.WantsJson(parse)) session.Terminal.Json(backup);
            else if (error is null) session.Terminal.Text.WriteLine($"{wanted} is backed up in {backup?["folder"]}, {backup?["bytes"]} bytes.");
            if (error is not null) session.Terminal.Error.WriteLine(error);
            return error is null ? ExitCode.Success : ExitCode.Failure;
        });
        return command;
    }

    // One after the other, so that never all nodes read their disks for it.
    private static async Task<int> Gather(
        Session session, ParseResult parse, NodeClient node, ClusterAnswer cluster, string folder, int? rate, CancellationToken cancel)
    {
        GatheredCluster.Claim(folder, cluster);
        var members = new Members(node, cluster.Self, cluster.Id, session.Access(parse));
        var gathering = new Gathering(folder, (long?)rate << 20);
        var (terminal, code) = (session.Terminal, ExitCode.Success);
        foreach (var member in cluster.Members)
        {
            try
            {
                using var client = (await members.Reach(member.Name, member.Url, null, cancel)).Client;
                var gathered = terminal.IsInteractive && !session.WantsJson(parse)
                    ? await terminal.Pretty.Progress().StartAsync(bars => Show(bars.AddTask(Markup.Escape(member.Name))))
                    : await gathering.Run(client, member.Name, static (_, _) => { }, cancel);
                if (session.WantsJson(parse)) terminal.Json(gathered);
                else terminal.Text.WriteLine($"{gathered.Node}: {gathered.Records} records, {Size(gathered.Bytes)}, of which {Size(gathered.BytesSent)} came now.");

                Task<GatheredNode> Show(ProgressTask bar) => gathering.Run(client, member.Name, (done, all) => (bar.MaxValue, bar.Value) = (Math.Max(1, all), done), cancel);
            }
            catch (CommandFailure failure)
            {
                terminal.Error.WriteLine($"{member.Name}: {failure.Message}");
                code = Math.Max(code, failure.ExitCode);
            }
        }

        return code;
    }

    private static string Size(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1048576.0:0.0} MiB");

    private static async Task<JsonNode> Follow(NodeClient client, JsonNode answer, ProgressTask? bar, CancellationToken cancel)
    {
        while (answer["backup"]?["running"]?.GetValue<bool>() == true)
        {
            await Task.Delay(AskEvery, cancel);
            answer = await client.Json("/admin/backup", cancel);
            if (bar is null || answer["backup"] is not { } backup) continue;
            bar.MaxValue = Math.Max(1, backup["bytes_in_all"]!.GetValue<long>());
            bar.Value = backup["bytes"]!.GetValue<long>();
        }

        return answer;
    }
}

/// <summary><c>dynamo restore</c>.</summary>
internal static class RestoreCommand
{
    private const string Summary = "Puts a backup into the data folder of a node that is stopped.";

    private const string Lesson = """
        For a node that has lost its disk: restore into its new, empty data folder, then start it. The other nodes fill it, and it
        takes from the backup what only it had. Nothing that was deleted comes back. All members must be up until that is over;
        GET /admin/backup of the node shows how far it is.

        --whole-cluster is for the day on which all nodes are gone. What was written after the backups is lost, and what was
        deleted after them is there again. Never use it for one node of a cluster that lives. A cluster that was linked with
        another one is refilled by that: it is restored only with --force.

        Examples:
          dynamo restore --from /var/backups/shop/node1 --data /var/lib/dynamo
          dynamo restore --from /mnt/backup/node1 --data ./data/node1 --whole-cluster

        Exit codes:
          0  the folder is ready: start the node
          1  the backup is damaged, or the folder belongs to another node or is not empty
        """;

    public static Command Create(Session session)
    {
        var from = new Option<DirectoryInfo>("--from") { Description = "The backup's folder.", Required = true, HelpName = "FOLDER" };
        var data = new Option<DirectoryInfo>("--data") { Description = "The node's data folder.", Required = true, HelpName = "FOLDER" };
        var whole = new Option<bool>("--whole-cluster") { Description = "Every node of the cluster is restored; the backups are all there is." };
        var force = new Option<bool>("--force") { Description = "With --whole-cluster: although the cluster was linked with another one." };
        var command = new TaughtCommand("restore", Summary, Lesson, asksNodes: false) { from, data, whole, force };
        command.SetAction((parse, _) =>
        {
            try
            {
                var (all, folder) = (parse.GetValue(whole), parse.GetValue(from)!.FullName);
                if (GatheredCluster.Read(folder) is { Members: [var first, ..] members })
                    throw new CommandFailure(ExitCode.Usage, $"{folder} has the backups of {string.Join(", ", members)}: name one, such as {Path.Combine(folder, first)}.");
                var manifest = RestoredFolder.Write(folder, parse.GetValue(data)!.FullName, all, parse.GetValue(force));
                if (session.WantsJson(parse)) session.Terminal.Json(manifest);
                else session.Terminal.Text.WriteLine(
                    $"{manifest.Node} can be started over {parse.GetValue(data)!.FullName}: its backup of {manifest.TakenAt:u} with {manifest.Records} records"
                    + $" and {manifest.Hints} hints " + (all ? "is its store." : "lies beside its store, which begins empty."));
                return Task.FromResult(ExitCode.Success);
            }
            catch (StorageOpenException fault)
            {
                throw new CommandFailure(ExitCode.Failure, fault.Message);
            }
        });
        return command;
    }
}

/// <summary><c>dynamo compact</c>.</summary>
internal static class CompactCommand
{
    private const string Summary = "Gives the disk back what deletes have left free in the store of a node that is stopped.";

    private const string Lesson = """
        A node uses the room of deleted keys again, and its store.db never gets shorter by itself. After a large delete: stop the
        node, compact its folder as the user that it runs as, and start it. The other nodes keep what it misses meanwhile.

        It writes store.db anew, which takes as much room beside the old one as there is data. Where the disk has less, start the
        node over an empty folder instead: the others fill it (docs/operations/backup-restore.md).

        Examples:
          dynamo compact --data /var/lib/dynamo

        Exit codes:
          0  done
          1  the node runs, there is no room, or the folder cannot be used; nothing has changed
        """;

    public static Command Create(Session session)
    {
        var data = new Option<DirectoryInfo>("--data") { Description = "The node's data folder.", Required = true, HelpName = "FOLDER" };
        var command = new TaughtCommand("compact", Summary, Lesson, asksNodes: false) { data };
        command.SetAction((parse, _) =>
        {
            try
            {
                var folder = parse.GetValue(data)!.FullName;
                var (before, after) = CompactedStore.Write(folder);
                if (session.WantsJson(parse)) session.Terminal.Json(new { Folder = folder, BytesBefore = before, BytesAfter = after });
                else session.Terminal.Text.WriteLine($"store.db takes {after / 1048576.0:0.0} MiB now, and took {before / 1048576.0:0.0} MiB.");
                return Task.FromResult(ExitCode.Success);
            }
            catch (StorageOpenException fault)
            {
                throw new CommandFailure(ExitCode.Failure, fault.Message);
            }
        });
        return command;
    }
}
