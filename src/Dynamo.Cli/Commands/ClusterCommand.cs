using System.CommandLine;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo cluster …</c>: who is a member, and changes of that.</summary>
internal static class ClusterCommand
{
    private const string Summary = "Shows who is a member of the cluster, and changes it: stage, plan, commit.";

    private const string Lesson = """
        Stage changes, look at the plan, then commit. Nothing happens before that. Ask the same node (--url) all the way.

        The cluster serves throughout. A member that is away delays the change, but no request: start it again, or remove or
        replace it when it is gone for good. Nodes never join or leave by themselves.

        Examples:
          dynamo cluster status                 who is a member, what is staged, what is still being copied
          dynamo cluster join node4 --weight 2  a new node, twice as large as the others; start it as well
          dynamo cluster leave node1            a node that is alive hands everything over and goes
          dynamo cluster remove node1           a node that is dead goes; the other owners have what it had
          dynamo cluster replace node1 node4    a new node takes exactly the place of another
          dynamo cluster weight node2 3         another capacity, another share
          dynamo cluster plan                   what all of this would move
          dynamo cluster commit --wait          do it, and watch until every node works by the new ring
          dynamo cluster clear                  forget what is staged

        Exit codes:
          0  done
          1  refused: the sentence says why
          2  the command line was not understood
          3  no node answered at the address
          4  the node cannot do it now
        """;

    /// <summary>Where the node tells and takes all this.</summary>
    public const string Path = "/admin/cluster";

    public static Command Create(Session session) => new TaughtCommand("cluster", Summary, Lesson)
    {
        ClusterStatusCommand.Create(session),
        ClusterStaging.Join(session),
        ClusterStaging.Leave(session),
        ClusterStaging.Remove(session),
        ClusterStaging.Replace(session),
        ClusterStaging.Weight(session),
        ClusterPlanCommand.Create(session),
        ClusterCommitCommand.Create(session),
        ClusterStaging.Clear(session),
    };
}

/// <summary><c>dynamo cluster status</c>.</summary>
internal static class ClusterStatusCommand
{
    private const string Summary = "Shows the members, what is staged, and how far a change has come.";

    private const string Lesson = """
        Steps of a node, as far as the asked node knows:
          unaware    has not said that it knows of the change; nothing is copied until it does
          aware      knows of it, and writes under both rings
          copying    copies what it gains, or compares it
          complete   holds all that it gains
          switched   reads by the coming ring
          settled    works by the newest ring alone
          gone       is removed or replaced, and asked nothing any more
          leaving    is in no ring any more, and hands over what it still holds

        'left' counts what a node has still to copy, or, once the ring is settled, to compare before it drops what is no longer
        its own. '-' is a node that does not answer.

        Examples:
          dynamo cluster status
          dynamo cluster status --json
        """;

    public static Command Create(Session session)
    {
        var command = new TaughtCommand("status", Summary, Lesson);
        session.Bind(command, async (parse, node, cancel) =>
        {
            var document = await node.Json(ClusterCommand.Path, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(document);
            else await Show(session.Terminal, node, session.Access(parse), document, cancel);
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>The membership of an answer.</summary>
    /// <exception cref="CommandFailure">The node does not tell it.</exception>
    public static MembershipDocument Membership(ClusterMembershipAnswer answer) => answer.Membership
        ?? throw new CommandFailure(ExitCode.Unavailable, $"{answer.Self} cannot say how its membership stands.");

    private static async Task Show(
        Terminal terminal, NodeClient node, NodeAccess? access, JsonNode document, CancellationToken cancel)
    {
        var cluster = node.Shape<ClusterMembershipAnswer>(document, ClusterCommand.Path);
        var membership = Membership(cluster);
        var moving = membership.Next is not null || membership.Nodes.Any(static row => row.Step == "leaving");
        var own = await new Settling(node, access).AskAll(cluster, membership, cancel);
        var (left, busy) = (own.Sum(static at => at.TransfersLeft ?? 0), own.Count(static at => at.TransfersLeft > 0));
        terminal.Text.WriteLine($"cluster {cluster.Name}, id {cluster.Id}, as {cluster.Self} knows it");
        var places = Places.Of([.. membership.Nodes.Select(static row => (row.Zone, row.RoundTripMs))], always: true);
        var table = new Table().RoundedBorder().AddColumns(["node", "reachable", .. places.Columns, "weight", "partitions"]);
        if (moving) table.AddColumns("then", "step");
        if (moving || left > 0) table.AddColumn("left");
        foreach (var (row, at) in membership.Nodes.Zip(own))
        {
            List<string> cells =
            [
                Markup.Escape(row.Name), row.Reachable ? "[green]yes[/]" : "[red]no[/]", .. places.Cells(row.Zone, row.RoundTripMs),
                PlanOutput.Change(row.Weight, row.WeightNext), $"{row.Partitions}",
            ];
            if (moving) cells.AddRange([$"{row.PartitionsNext}", Markup.Escape(row.Step)]);
            if (moving || left > 0) cells.Add(at.TransfersLeft is { } transfers ? $"{transfers}" : "-");
            table.AddRow([.. cells]);
        }

        terminal.Pretty.Write(table);
        terminal.Text.WriteLine(membership.Next is { } next
            ? $"Ring {next.Version} is coming; {Transfers(left, busy)}."
            : $"Ring {membership.Settled.Version} is settled{(left > 0 ? $"; {Transfers(left, busy)}" : "")}.");
        if (membership.Absence is { Length: > 0 } absence) terminal.Text.WriteLine($"! {absence}");
        foreach (var sentence in (membership.Next ?? membership.Settled).Violations) terminal.Text.WriteLine($"! {sentence}");
        foreach (var at in own.Where(static at => at.Trouble is not null)) terminal.Error.WriteLine($"{at}");
        if (membership.Staged.Count == 0) return;
        terminal.Text.WriteLine($"Staged at {cluster.Self}:");
        foreach (var change in membership.Staged) terminal.Text.WriteLine($"  {change.Sentence}{PlanOutput.By(change)}");
    }

    private static string Transfers(int left, int nodes) =>
        $"{left} {(left == 1 ? "transfer is" : "transfers are")} left at {nodes} {(nodes == 1 ? "node" : "nodes")}";
}

/// <summary><c>dynamo cluster plan</c>.</summary>
internal static class ClusterPlanCommand
{
    private const string Summary = "Shows what committing the staged changes would do.";

    private const string Lesson = """
        The commit does exactly this. Read the lines that begin with '!' first: they are warnings.

        It names a mark that it is based on: 'commit --based-on MARK' is refused when anything has changed since.

        Examples:
          dynamo cluster plan
          dynamo cluster plan --json
        """;

    public static Command Create(Session session)
    {
        var command = new TaughtCommand("plan", Summary, Lesson);
        session.Bind(command, async (parse, node, cancel) =>
        {
            const string path = ClusterCommand.Path + "/plan";
            var document = await node.Json(path, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(document);
            else PlanOutput.Show(session.Terminal, node.Shape<PlanDocument>(document, path));
            return ExitCode.Success;
        });
        return command;
    }
}

/// <summary><c>dynamo cluster commit</c>.</summary>
internal static class ClusterCommitCommand
{
    private const string Summary = "Commits the staged changes; the cluster serves as before meanwhile.";

    private const string Lesson = """
        A commit cannot be taken back, only changed by another one. With --based-on you commit just the plan that you have seen:
        it is refused when anything has changed since. Ctrl-C ends the watching, not the change.

        Examples:
          dynamo cluster commit
          dynamo cluster commit --based-on 0c8ff1b5c3d2a901
          dynamo cluster commit --wait            watch until every node works by the new ring
        """;

    public static Command Create(Session session)
    {
        var basedOn = new Option<string>("--based-on") { Description = "The mark that the plan showed.", HelpName = "MARK" };
        var wait = new Option<bool>("--wait") { Description = "Wait until every node works by the new ring alone." };
        var command = new TaughtCommand("commit", Summary, Lesson) { basedOn, wait };
        session.Bind(command, async (parse, node, cancel) =>
        {
            const string path = ClusterCommand.Path + "/commit";
            var mark = parse.GetValue(basedOn);
            var document = await node.Json(
                HttpMethod.Post, path, mark is null ? null : new JsonObject { ["based_on"] = mark }, cancel);
            var (terminal, json) = (session.Terminal, session.WantsJson(parse));
            if (!json) PlanOutput.Summarize(terminal, node.Shape<PlanDocument>(document, path));
            if (parse.GetValue(wait))
            {
                var settling = new Settling(node, session.Access(parse));
                await (json ? settling.Run(static _ => { }, cancel)
                    : terminal.IsInteractive ? Watch(terminal, settling, cancel)
                    : settling.Run(new Steps(terminal).Show, cancel));
                if (!json) terminal.Text.WriteLine("Settled: every node works by the new ring.");
            }

            if (!json) return ExitCode.Success;
            document["settled"] = parse.GetValue(wait);
            terminal.Json(document);
            return ExitCode.Success;
        });
        return command;
    }

    private static Task Watch(Terminal terminal, Settling settling, CancellationToken cancel) => terminal.Pretty
        .Progress()
        .Columns(new TaskDescriptionColumn { Alignment = Justify.Left }, new ProgressBarColumn())
        .StartAsync(bars =>
        {
            var known = new Dictionary<string, ProgressTask>();
            return settling.Run(
                standings =>
                {
                    foreach (var at in standings)
                    {
                        if (!known.TryGetValue(at.Name, out var bar)) known[at.Name] = bar = bars.AddTask("", maxValue: 1);
                        bar.Description = Markup.Escape(at.ToString());
                        bar.MaxValue = Math.Max(bar.MaxValue, at.TransfersLeft ?? 0);
                        var left = at.Step == "unaware" ? bar.MaxValue : at.TransfersLeft ?? bar.MaxValue;
                        bar.Value = at.IsSettled ? bar.MaxValue : bar.MaxValue - left;
                    }
                },
                cancel);
        });

    /// <summary>Where nobody watches: a line for a node whenever it has made a step.</summary>
    private sealed class Steps(Terminal terminal)
    {
        private readonly Dictionary<string, string> _last = [];

        public void Show(IReadOnlyList<NodeAtStep> standings)
        {
            foreach (var at in standings)
            {
                if (_last.GetValueOrDefault(at.Name) == at.Step) continue;
                _last[at.Name] = at.Step;
                terminal.Text.WriteLine(at.ToString());
                if (at.Step == "missing") terminal.Error.WriteLine(StandingDocument.ToStart(at.Name));
            }
        }
    }
}

/// <summary>Prints a plan for a person.</summary>
internal static class PlanOutput
{
    // Who sends what to whom in a large cluster fills screens; --json has all of it.
    private const int MostMoves = 24;

    /// <summary>All of a plan: changes, nodes, moves, what gives way, warnings, and its mark.</summary>
    public static void Show(Terminal terminal, PlanDocument plan)
    {
        if (plan.Changes.Count == 0)
        {
            terminal.Text.WriteLine("Nothing is staged that would have an effect.");
            Warn(terminal, plan);
            return;
        }

        foreach (var change in plan.Changes) terminal.Text.WriteLine($"{change.Sentence}{By(change)}");
        var nodes = new Table().RoundedBorder().AddColumns("node", "", "zone", "weight", "partitions now", "after");
        foreach (var row in plan.Nodes)
            nodes.AddRow(
                Markup.Escape(row.Name), row.State == "staying" ? "" : Markup.Escape(row.State), Markup.Escape(row.Zone),
                Change(row.Weight, row.WeightNext), $"{row.Partitions}", $"{row.PartitionsNext}");
        terminal.Pretty.Write(nodes);
        terminal.Text.WriteLine(Moves(plan));
        if (plan.Moves.Count > 0)
        {
            var moves = new Table().RoundedBorder().AddColumns("from", "to", "replicas", "keys, about", "bytes, about");
            foreach (var move in plan.Moves.Take(MostMoves))
                moves.AddRow(
                    Markup.Escape(move.From ?? "nobody"), Markup.Escape(move.To), $"{move.Replicas}", About(move.Keys), About(move.Bytes));
            terminal.Pretty.Write(moves);
            if (plan.Moves.Count > MostMoves)
                terminal.Text.WriteLine($"{plan.Moves.Count - MostMoves} more pairs of nodes are in --json.");
        }

        Warn(terminal, plan);
        terminal.Text.WriteLine($"Do exactly this with: dynamo cluster commit --based-on {plan.BasedOn}");
    }

    /// <summary>A plan that has been committed, in a few lines.</summary>
    public static void Summarize(Terminal terminal, PlanDocument plan)
    {
        foreach (var change in plan.Changes) terminal.Text.WriteLine($"Committed: {change.Sentence}");
        terminal.Text.WriteLine(Moves(plan));
        Warn(terminal, plan);
    }

    /// <summary>A number, or both when it changes.</summary>
    public static string Change(int now, int then) => now == then ? $"{now}" : $"{now} -> {then}";

    /// <summary>Who asked for a change, where that is known.</summary>
    public static string By(ChangeDocument change) => string.IsNullOrEmpty(change.By) ? "" : $" ({change.By})";

    private static string Moves(PlanDocument plan)
    {
        var size = plan.ReplicasMoved > 0 && plan is { BytesMoved: { } bytes, KeysMoved: { } keys }
            ? $", about {About(bytes)} bytes in {About(keys)} keys, as the asked node estimates by what it holds itself"
            : "";
        return $"{Count(plan.PartitionsMoved, "partition gets", "partitions get")} another owner; "
            + $"{Count(plan.ReplicasMoved, "replica is", "replicas are")} copied{size}.";
    }

    private static string Count(int count, string one, string many) => count == 1 ? $"1 {one}" : $"{count} {many}";

    private static string About(long? number) => number is { } known ? FormattableString.Invariant($"{known:N0}") : "-";

    private static void Warn(Terminal terminal, PlanDocument plan)
    {
        foreach (var sentence in plan.Violations.Concat(plan.Warnings)) terminal.Text.WriteLine($"! {sentence}");
    }
}
