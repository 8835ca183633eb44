using System.CommandLine;
using Dynamo.Cli.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

internal static class RepairCommand
{
    private const string Summary = "Run anti-entropy now: compare replicas and repair differences.";

    private const string Details = """
        Replicas of the same keys are compared and merged. Nodes do this periodically; use this command to do it
        immediately, for example after replacing a disk, restoring a backup or losing hints.

        The keys of consistent types are copied by their consensus groups instead. The command also waits for those.

        The cluster keeps serving requests. A pair is two replicas of the same keys. Ctrl-C stops waiting, but the repair
        continues.

        Examples:
          dynamo repair                 repair all nodes and wait
          dynamo repair node2           compare node2's partitions with their other replicas
          dynamo repair --no-wait       start it; check later with 'curl http://127.0.0.1:8098/admin/repair'
          dynamo repair --json          print one JSON object per node at the end

        Exit codes:
          0  every node has finished (with --no-wait: started), and every comparison succeeded
          1  a comparison failed, an unreachable replica was skipped, or a consistent type is incomplete
          3  a node did not respond
          4  a node reported that it is unavailable
        """;

    public static Command Create(Session session)
    {
        var names = new Argument<string[]>("NODE")
        {
            Description = "The nodes to repair. Default: all.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        names.Validators.Add(static result =>
        {
            // Otherwise a misspelled option would be taken for a node name.
            foreach (var token in result.Tokens.Where(static t => t.Value.StartsWith('-')))
                result.AddError($"'{token.Value}' is neither an option of repair nor a node name.");
        });
        var noWait = new Option<bool>("--no-wait") { Description = "Start the repair without waiting for it to finish." };
        var command = new DocumentedCommand("repair", Summary, Details) { names, noWait };
        session.Bind(command, async (parse, node, cancel) =>
        {
            var cluster = await node.Json<ClusterResponse>("/admin/cluster", cancel);
            var members = new MemberConnector(node, cluster.Self, cluster.Id, session.Access(parse));
            List<NodeRepair> repairs = [.. SelectMembers(cluster, parse.GetValue(names) ?? []).Select(m => new NodeRepair(m, members))];
            var (terminal, json, waits) = (session.Terminal, session.WantsJson(parse), !parse.GetValue(noWait));
            await (!waits ? Task.WhenAll(repairs.Select(r => r.Begin(cancel)))
                : json || !terminal.IsInteractive ? Task.WhenAll(repairs.Select(r => r.Run(static _ => { }, cancel)))
                : Watch(terminal, repairs, cancel));

            if (json) repairs.ForEach(r => terminal.Json(Document(r)));
            else Show(terminal, repairs, waits);
            var code = repairs.Max(static r => r.Code);
            if (!waits || code > ExitCode.Failure) return code;

            var problems = await new SafetyClient(node, session.Access(parse)).AwaitGroups(
                name => repairs.Exists(r => r.Name == name), json ? static _ => { } : terminal.Text.WriteLine, cancel);
            foreach (var problem in problems) terminal.Error.WriteLine(problem.ToString());
            return problems.Count > 0 ? ExitCode.Failure : code;
        });
        return command;
    }

    private static IEnumerable<MemberResponse> SelectMembers(ClusterResponse cluster, string[] names)
    {
        var unknown = names.FirstOrDefault(name => cluster.Members.All(m => m.Name != name));
        var all = string.Join(", ", cluster.Members.Select(static m => m.Name));
        if (unknown is not null)
            throw new CommandFailure(ExitCode.Usage, $"There is no node {unknown} in the cluster. Its members are {all}.");
        return names.Length == 0 ? cluster.Members : cluster.Members.Where(m => names.Contains(m.Name));
    }

    private static Task Watch(Terminal terminal, List<NodeRepair> repairs, CancellationToken cancel) => terminal.Pretty
        .Progress()
        .Columns(
            new TaskDescriptionColumn(), new ProgressBarColumn(), new PercentageColumn(), new RemainingTimeColumn())
        .StartAsync(bars => Task.WhenAll(repairs.Select(repair =>
        {
            var bar = bars.AddTask(Markup.Escape(repair.Name));
            return repair.Run(
                r =>
                {
                    bar.MaxValue = Math.Max(1, r.Pairs);
                    bar.Value = r.IsFinished ? bar.MaxValue : r.Pairs - r.Left;
                },
                cancel);
        }).ToList()));

    private static void Show(Terminal terminal, List<NodeRepair> repairs, bool waited)
    {
        var table = new Table().RoundedBorder()
            .AddColumns("node", "pairs", "left", "keys repaired", "failed", "left out");
        foreach (var repair in repairs)
            table.AddRow(
                Markup.Escape(repair.Name), $"{repair.Pairs}", $"{repair.Left}", $"{repair.KeysRepaired}",
                $"{repair.Failed}", $"{repair.Skipped}");
        terminal.Pretty.Write(table);
        foreach (var repair in repairs)
        {
            if (repair.Error is { } error) Report(repair, error);
            if (repair.Failed > 0)
                Report(repair, $"{repair.Failed} comparisons failed; check the storage of this node and the other replicas.");
            if (repair.Skipped > 0)
                Report(repair, $"{repair.Skipped} or more pairs were skipped because the other replica was unreachable.");
        }

        if (!waited && repairs.TrueForAll(static r => r.Error is null)) terminal.Text.WriteLine("The repair continues in the background.");

        void Report(NodeRepair repair, string message) => terminal.Error.WriteLine($"{repair.Name}: {message}");
    }

    private static object Document(NodeRepair repair) => new
    {
        repair.Name,
        Finished = repair.IsFinished,
        repair.Pairs,
        PairsLeft = repair.Left,
        repair.KeysRepaired,
        repair.Failed,
        LeftOut = repair.Skipped,
        repair.Error,
    };
}
