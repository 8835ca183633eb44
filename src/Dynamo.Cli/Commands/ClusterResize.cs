using System.CommandLine;
using System.Text.Json.Nodes;
using Dynamo.Cli.Http;
using Dynamo.Core;
using Dynamo.Http;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo cluster grow|shrink</c>: idempotent membership changes, for deployment tools.</summary>
internal sealed class ClusterResize(Session session, ParseResult parse, NodeClient node, CancellationToken cancel)
{
    // Tells the leftovers of an interrupted run from the changes that an operator has staged.
    private const string Author = "grow or shrink";

    private const string Common = """
        The command stages and commits the change, and waits until the data has moved. Repeat it if it is interrupted.
        --url must be one node, not a load balancer. The command fails if other changes are staged there.
        """;

    public static Command Grow(Session session)
    {
        var nodes = OneOrMore("NODE", "A node's name, or NAME=ZONE.");
        var command = new DocumentedCommand("grow", "Join those of the given nodes that are not members yet.", $"""
            {Common}
            Start the nodes first. One that never starts blocks later changes until 'dynamo cluster remove' removes it.

            Examples:
              dynamo cluster grow node4 node5
              dynamo cluster grow node4=room-a node5=room-b
            """) { nodes };
        return session.Bind(command, (parse, node, cancel) =>
            new ClusterResize(session, parse, node, cancel).Join(parse.GetValue(nodes)!));
    }

    public static Command Shrink(Session session)
    {
        var keep = new Option<string[]>("--keep")
        {
            Description = "The nodes that stay.",
            HelpName = "NODE",
            Required = true,
            AllowMultipleArgumentsPerToken = true,
        };
        var command = new DocumentedCommand("shrink", "Decommission every member except the given ones.", $"""
            {Common}
            Exit code 0 means that the other nodes hold no data and may be stopped.

            Examples:
              dynamo cluster shrink --keep node1 node2 node3
            """) { keep };
        return session.Bind(command, (parse, node, cancel) =>
            new ClusterResize(session, parse, node, cancel).Keep(parse.GetValue(keep)!));
    }

    private static void CheckNames(IEnumerable<string> names)
    {
        if (names.FirstOrDefault(static name => !NodeId.TryParse(name, out _)) is { } invalid)
            throw UsageError($"'{invalid}' is not a valid node name.");
    }

    private static List<string> Names(MembershipDocument membership) => [.. membership.Nodes.Select(row => row.Name)];

    private async Task<int> Join(string[] arguments)
    {
        var wanted = arguments.Select(static text => text.Split('=', 2)).ToList();
        CheckNames(wanted.Select(static parts => parts[0]));
        var before = await Settle();
        var after = await Apply("join", before, [.. wanted.ExceptBy(Names(before), static parts => parts[0]).Select(
            static parts => new JsonObject { ["node"] = parts[0], ["zone"] = parts.ElementAtOrDefault(1) ?? "" })]);
        return Report(after, isAsWanted: wanted.All(parts => Names(after).Contains(parts[0])));
    }

    private async Task<int> Keep(string[] keep)
    {
        CheckNames(keep);
        var before = await Read(keep);
        if (Names(before).All(keep.Contains)) return Report(before, isAsWanted: true);

        // A misspelled name would otherwise decommission the node that was meant to stay.
        if (keep.Except(Names(before)).FirstOrDefault() is { } unknown)
            throw Failure($"{unknown} is not a member. The members are {string.Join(", ", Names(before))}.");
        if (before.Nodes.FirstOrDefault(static row => !row.Reachable && row.Step != "gone") is { } down)
            throw Failure($"{down.Name} is unreachable, which would block the change. Start it or remove it first.");
        before = await Settle();
        var after = await Apply(
            "leave", before, [.. Names(before).Except(keep).Select(static name => new JsonObject { ["node"] = name })]);
        return Report(after, isAsWanted: Names(after).All(keep.Contains));
    }

    private async Task<MembershipDocument> Read(string[]? keep = null)
    {
        // A node that is starting with an empty disk knows only the initial members.
        using var ready = await node.SendUnchecked(HttpMethod.Get, "/health/ready", cancel);
        await ready.EnsureSuccess(cancel);
        var cluster = await node.Json<ClusterResponse>(ClusterCommand.Path, cancel);
        if (keep?.Contains(cluster.Self) == false)
            throw Failure($"{cluster.Self} is not among the nodes to keep. Set --url to a node that stays.");
        return ClusterStatusCommand.Membership(cluster);
    }

    private async Task<MembershipDocument> Apply(string kind, MembershipDocument before, List<JsonObject> changes)
    {
        if (changes.Count == 0) return before;
        RejectOthers(before.Staged);
        await Post("clear", null);
        foreach (var change in changes)
        {
            change["by"] = Author;
            await Post(kind, change);
        }

        var plan = await node.Json<PlanDocument>($"{ClusterCommand.Path}/plan", cancel);
        RejectOthers(plan.Changes);
        await Post("commit", new JsonObject { ["based_on"] = plan.BasedOn });
        if (!session.WantsJson(parse)) PlanOutput.Summarize(session.Terminal, plan);
        return await Settle();

        static void RejectOthers(IEnumerable<ChangeDocument> staged)
        {
            if (staged.FirstOrDefault(static change => change.By != Author) is { } other)
                throw Failure($"Another change is staged; commit or clear it first: {other.Sentence}");
        }
    }

    private Task<JsonNode> Post(string action, JsonObject? body) =>
        node.Json(HttpMethod.Post, $"{ClusterCommand.Path}/{action}", body, cancel);

    private async Task<MembershipDocument> Settle()
    {
        var output = session.WantsJson(parse) ? TextWriter.Null : session.Terminal.Text;
        var problems = await new MembershipChangeMonitor(node, session.Access(parse)).Run(output, cancel);
        return problems.Count == 0 ? await Read() : throw Failure(string.Join('\n', problems));
    }

    private int Report(MembershipDocument membership, bool isAsWanted)
    {
        var message = $"The members are {string.Join(", ", Names(membership))}.";
        if (!isAsWanted) throw Failure($"Another change was committed meanwhile; repeat the command. {message}");
        return session.Print(parse, new { Members = Names(membership) }, message);
    }
}
