using Dynamo.Cli.Commands;

namespace Dynamo.Cli.Http;

/// <summary>How far a node has come, by its own account; "silent" when it gives none.</summary>
/// <param name="Name">The node.</param>
/// <param name="Step">A word of <c>/admin/cluster</c>, "silent", or "missing" for one that was never started.</param>
/// <param name="TransfersLeft">What it still copies or compares; null when it is silent.</param>
/// <param name="IsSettled">Whether no ring is coming there and nothing is left to copy.</param>
/// <param name="Trouble">Why it is silent, where that is more than that it does not answer.</param>
internal sealed record NodeAtStep(string Name, string Step, int? TransfersLeft, bool IsSettled, string? Trouble = null)
{
    public override string ToString() => Step switch
    {
        "silent" when Trouble is not null => $"{Name}: {Trouble}",
        "silent" => $"{Name}: does not answer, and is waited for",
        "missing" => $"{Name}: was never started, and is waited for",
        "settled" when TransfersLeft > 0 => $"{Name}: settled, {TransfersLeft} comparisons left before it drops what it lost",
        _ => TransfersLeft > 0 ? $"{Name}: {Step}, {TransfersLeft} transfers left" : $"{Name}: {Step}",
    };
}

/// <summary>Asks all nodes how far they have come with a change of the membership, and follows it until it is settled.</summary>
/// <param name="asked">The node at which it was committed; when it has settled, every node has switched.</param>
/// <param name="access">What the nodes ask for, and how they are known.</param>
internal sealed class Settling(NodeClient asked, NodeAccess? access)
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(200);

    // A node that hangs must not hold the others' results.
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(5);

    /// <summary>Completes when the asked node and every other one that answers has settled.</summary>
    /// <param name="look">Called with all nodes, in order of their names, whenever they were asked.</param>
    /// <param name="cancel">Ends the watching, not the change.</param>
    public async Task Run(Action<IReadOnlyList<NodeAtStep>> look, CancellationToken cancel)
    {
        while (true)
        {
            var cluster = await asked.Json<ClusterMembershipAnswer>(ClusterCommand.Path, cancel);
            var membership = ClusterStatusCommand.Membership(cluster);
            var standings = await AskAll(cluster, membership, cancel);
            look(standings);
            if (membership.Next is null && standings.All(static at => at.Step != "leaving" && (at.IsSettled || at.Step == "silent"))
                && membership.Nodes.All(static row => row.Step != "leaving")) return;
            await Task.Delay(CheckEvery, cancel);
        }
    }

    /// <summary>How far each node of the membership has come, by its own account, in the membership's order.</summary>
    /// <param name="cluster">What the asked node has just answered.</param>
    /// <param name="membership">The membership as that node has just told it.</param>
    /// <param name="cancel">Ends the asking.</param>
    public Task<NodeAtStep[]> AskAll(ClusterMembershipAnswer cluster, MembershipDocument membership, CancellationToken cancel) =>
        Task.WhenAll(membership.Nodes.Select(row => row.Name == cluster.Self
            ? Task.FromResult(At(row.Name, membership))
            : row.Step == "gone" ? Task.FromResult(new NodeAtStep(row.Name, "gone", 0, true))
            : Ask(new Members(asked, cluster.Self, cluster.Id, access), row, cancel)));

    private static async Task<NodeAtStep> Ask(Members members, StandingDocument row, CancellationToken cancel)
    {
        try
        {
            if (row.IsMissing) return new NodeAtStep(row.Name, "missing", null, false);
            // Of one that is in no ring any more nobody tells the address, only that it still hands over.
            if (row.Url.Length == 0)
                return row.Step == "leaving" ? new NodeAtStep(row.Name, row.Step, null, false) : Silent(row.Name);
            var (node, document) = await members.Reach(row.Name, row.Url, AnswerLimit, cancel);
            using var reached = node;
            var answer = node.Shape<ClusterMembershipAnswer>(document, ClusterCommand.Path);
            return answer.Membership is { } membership ? At(row.Name, membership) : Silent(row.Name);
        }
        catch (CommandFailure failure)
        {
            return Silent(row.Name) with { Trouble = failure.IsOfAnother ? failure.Message : null };
        }
    }

    private static NodeAtStep At(string name, MembershipDocument own)
    {
        var step = own.Nodes.FirstOrDefault(row => row.Name == name)?.Step ?? (own.Next is null ? "settled" : "unaware");
        return new NodeAtStep(name, step, own.TransfersLeft, own.Next is null && own.TransfersLeft == 0);
    }

    private static NodeAtStep Silent(string name) => new(name, "silent", null, false);
}

/// <summary>
/// <c>/admin/repair</c>: what anti-entropy has done on a node since its process started, and what is left.
/// </summary>
internal sealed record RepairAnswer(
    string Name, int Pairs, int PairsOfRepair, int PairsLeft, long Exchanges, long Failed, long KeysRepaired);

/// <summary>The repair of one node: begun, then followed until nothing is left of it.</summary>
/// <param name="member">The node.</param>
/// <param name="members">How it is reached.</param>
internal sealed class NodeRepair(MemberAnswer member, Members members)
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(200);

    // A node that hangs must not hold the others' results.
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);
    private RepairAnswer? _begun;
    private RepairAnswer? _now;

    /// <summary>The node's name.</summary>
    public string Name => member.Name;

    /// <summary>Pairs of a replica of the node and another owner of the same keys that it began with.</summary>
    public int Pairs => _begun?.PairsOfRepair ?? 0;

    /// <summary>Pairs that are still to be compared; never more than <see cref="Pairs"/>.</summary>
    public int Left => Math.Min(_now?.PairsLeft ?? 0, Pairs);

    /// <summary>Keys on which two owners agree since, and did not before.</summary>
    public long KeysRepaired => Since(static answer => answer.KeysRepaired);

    /// <summary>Comparisons that failed since: a store that cannot be read, or an owner that fell silent.</summary>
    public long Failed => Since(static answer => answer.Failed);

    /// <summary>Whether the node has said that nothing is left.</summary>
    public bool IsFinished { get; private set; }

    /// <summary>
    /// Pairs that were passed over, because their other owner could not be reached when it was their turn.
    /// </summary>
    /// <remarks>
    /// A node counts what it has compared and does not mention what it passes over, so this is what is missing from its
    /// count, and a few less than it was when its own round went on meanwhile.
    /// </remarks>
    public long LeftOut => IsFinished ? Math.Max(0, Pairs - Since(static answer => answer.Exchanges) - Failed) : 0;

    /// <summary>Why there is no result, in one sentence; null while all is well.</summary>
    public string? Trouble { get; private set; }

    /// <summary>What this node's repair makes of the command's exit code.</summary>
    public int Code { get; private set; }

    /// <summary>Begins the repair.</summary>
    public Task Begin(CancellationToken cancel) => Ask(node => Begin(node, cancel), cancel);

    /// <summary>Begins the repair and waits for its end.</summary>
    /// <param name="look">Called whenever the node has said how it stands.</param>
    /// <param name="cancel">Ends the waiting, not the repair.</param>
    public Task Run(Action<NodeRepair> look, CancellationToken cancel) => Ask(async node =>
    {
        await Begin(node, cancel);
        look(this);
        while (!IsFinished)
        {
            await Task.Delay(CheckEvery, cancel);
            Take(await node.Json<RepairAnswer>("/admin/repair", cancel));
            look(this);
        }

        if (Failed > 0 || LeftOut > 0) Code = ExitCode.Failure;
    }, cancel);

    private async Task Begin(NodeClient node, CancellationToken cancel) =>
        Take(await node.Json<RepairAnswer>(HttpMethod.Post, "/admin/repair", cancel));

    private async Task Ask(Func<NodeClient, Task> questions, CancellationToken cancel)
    {
        try
        {
            using var node = (await members.Reach(member.Name, member.Url, AnswerLimit, cancel)).Client;
            await questions(node);
        }
        catch (CommandFailure failure)
        {
            (Trouble, Code) = (failure.Message, failure.ExitCode);
        }
    }

    private void Take(RepairAnswer answer)
    {
        _begun ??= answer;
        // Only a process that knows nothing of a repair says that the last one began with no pairs.
        if (answer.PairsOfRepair == 0 && Pairs > 0)
            throw new CommandFailure(ExitCode.Failure, "It was restarted and has forgotten the repair; begin it again.");
        _now = answer;
        IsFinished = answer.PairsLeft == 0;
    }

    private long Since(Func<RepairAnswer, long> count) =>
        _begun is null || _now is null ? 0 : Math.Max(0, count(_now) - count(_begun));
}
