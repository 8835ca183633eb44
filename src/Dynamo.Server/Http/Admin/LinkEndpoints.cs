using Dynamo.Core.Linking;

namespace Dynamo.Http;

/// <summary><c>/admin/link</c>: status and administration of cross-cluster replication on this side.</summary>
/// <remarks>
/// A link change is a membership change that is staged and committed in one request. The caller must apply it to the
/// remote cluster as well.
/// </remarks>
internal static class LinkEndpoints
{
    private static readonly string[] NewLinkFields = ["name", "cluster", "id", "address", "force", "by"];

    /// <summary>Returns this node's view of the link.</summary>
    public static Task Get(HttpRequestContext ctx) => WriteStatus(ctx, 200);

    /// <summary>/admin/link/barrier: GET returns the status of this node's barrier, and POST starts a new one.</summary>
    public static async Task Barrier(HttpRequestContext ctx)
    {
        if (await ctx.Node.LinkBarrier(start: ctx.IsMethod("POST")).ConfigureAwait(false) is not { } barrier)
        {
            await HttpResponses.Text(ctx, 503, $"{ctx.Node.Self} is not running.").ConfigureAwait(false);
            return;
        }

        var state = barrier.State switch
        {
            LinkBarrierState.Running => "running",
            LinkBarrierState.Complete => "complete",
            _ => "none",
        };
        var response = new BarrierDocument(state, barrier.Problem, barrier.Hints, barrier.Partitions, barrier.Keys);
        await StatusJson.Respond(ctx, response).ConfigureAwait(false);
    }

    /// <summary>Handles POST /admin/link/add, pause, resume, remove and check (a dry run of add).</summary>
    public static async Task Change(HttpRequestContext ctx)
    {
        var kind = ctx.Target.Segments[^1];
        var allowedFields = kind switch { "check" or "add" => NewLinkFields, "resume" => ["name", "address", "by"], _ => (string[])["name", "by"] };
        if (await MembershipEndpoints.ReadBody(ctx, allowedFields).ConfigureAwait(false) is not { } body) return;
        var membership = await ctx.Node.Membership().ConfigureAwait(false);
        if (membership.Value is not { } current)
        {
            await HttpResponses.Text(ctx, 503, membership.Sentence).ConfigureAwait(false);
            return;
        }

        var origin = new ChangeOrigin(ctx.Node.Self, body.Text("by") ?? "", new Instant(ctx.Options.Time.GetUtcNow().ToUnixTimeMilliseconds() * 1000));
        var error = Read(kind, body, current.Latest.Link, origin, out var change) ?? change.Validate();
        if (await ctx.RejectIf(error).ConfigureAwait(false)) return;

        // Pause and resume are idempotent: only one side may be paused, and resuming both must not fail on the other.
        if (kind is "pause" or "resume" && change is MembershipChange.Link { With: var same } && same == current.Latest.Link)
        {
            if (kind == "pause" || ctx.Node.Link is not { MayBeCopy: true })
            {
                await WriteStatus(ctx, 202).ConfigureAwait(false);
                return;
            }

            // Only a commit that resumes the link accepts the new addresses, and a commit must change something.
            var pause = new MembershipChange.Link(same with { IsPaused = true }, origin);
            error = await StageAndCommit(ctx.Node, current, pause, force: false, isDryRun: false).ConfigureAwait(false);
        }

        error ??= await StageAndCommit(ctx.Node, current, change, body.Force, kind == "check").ConfigureAwait(false);
        var response = error is null ? WriteStatus(ctx, 202) : MembershipEndpoints.Reject(ctx, error);
        await response.ConfigureAwait(false);
    }

    private static DynamoError? Read(string kind, MembershipBody body, ClusterLink? link, ChangeOrigin origin, out MembershipChange change)
    {
        change = null!;
        if (body.Text("name") is not { } name)
            return DynamoError.Invalid("\"name\" is missing: the local name for the remote cluster.");
        if (body.Text("address")?.Split(',').FirstOrDefault(static one => one.Trim() is var trimmed && (trimmed.Length == 0 || trimmed.Any(char.IsWhiteSpace))) is { } invalid)
            return DynamoError.Invalid(
                $"\"address\" contains the invalid address \"{invalid}\"; expected HOST:PORT, such as fra1:9001.");
        if (kind is "check" or "add")
        {
            if (body.Text("cluster") is not { } cluster)
                return DynamoError.Invalid("\"cluster\" is missing: the remote cluster's id, from its /admin/link.");
            if (body.Text("address") is not { } address)
                return DynamoError.Invalid(
                    "\"address\" is missing: the remote cluster's node addresses, from its /admin/link.");
            if (!MembershipJson.TryParseDigest(body.Text("id") ?? "", out var id) || id == 0)
                return DynamoError.Invalid(
                    "\"id\" must be 16 hexadecimal digits, randomly generated for this link and the same on both sides.");
            change = new MembershipChange.Link(new ClusterLink(name, cluster, id, address), origin);
            return null;
        }

        // An unknown link name becomes an Unlink, which is then rejected as "not linked".
        if (kind == "remove" || link?.Name != name) change = new MembershipChange.Unlink(name, origin);
        else change = new MembershipChange.Link(link with { IsPaused = kind == "pause", Address = body.Text("address") ?? link.Address }, origin);
        return null;
    }

    // Commits only this change, never changes that another administrator has staged.
    private static async Task<DynamoError?> StageAndCommit(
        INodePort node, MembershipStatus current, MembershipChange change, bool force, bool isDryRun)
    {
        if (!current.Staged.IsEmpty)
            return DynamoError.Precondition(
                $"Membership changes are staged at {node.Self}: commit or clear them first.");
        if (change is MembershipChange.Unlink { Name: var name } && current.Latest.Link?.Name != name)
            return new DynamoError(ErrorCode.NotFound, $"The cluster is not linked with {name}.");
        if ((await node.Stage(change, force).ConfigureAwait(false)).ToError() is { } rejection) return rejection;
        var plan = await node.Plan().ConfigureAwait(false);
        if (plan.Value is { Changes: not [MembershipChange.Link or MembershipChange.Unlink] })
            return DynamoError.Precondition(
                $"Another membership change was staged at {node.Self} concurrently: "
                + "review the plan there and commit it.");
        var result = isDryRun || plan.Value is null ? plan
            : await node.Commit(PlanMark.Of(plan.Value)).ConfigureAwait(false);
        if (isDryRun || result.Value is null) await node.ClearStaged().ConfigureAwait(false);
        return result.ToError();
    }

    private static async Task WriteStatus(HttpRequestContext ctx, int status)
    {
        var (node, linkStatus) = (ctx.Node, ctx.Node.Link);
        var membership = await node.Membership().ConfigureAwait(false);
        if (membership.Value is not { } current || linkStatus is null)
        {
            await HttpResponses.Text(ctx, 503, membership.Sentence.Length > 0 ? membership.Sentence : $"{node.Self} cannot be linked.").ConfigureAwait(false);
            return;
        }

        var nodes = (await node.Status().ConfigureAwait(false)).Nodes.Select(static at => at.Url);

        // Buckets that are not listed have their type's properties.
        var response = new LinkStatusResponse(
            node.Self.Name, node.BootstrapConfig.ClusterName, node.BootstrapConfig.ClusterId,
            node.BootstrapConfig.PartitionCount,
            linkStatus.Addresses, [.. nodes.Where(static url => url.Length > 0)], linkStatus.Buckets,
            current.Latest.Link is { } link ? Describe(link, linkStatus) : null);
        await StatusJson.Respond(ctx, response, status).ConfigureAwait(false);
    }

    // Omits the link's id, which is a shared secret.
    private static LinkDocument Describe(ClusterLink link, LinkStanding linkStatus)
    {
        var progress = linkStatus.Progress?.Name == link.Name ? linkStatus.Progress : null;
        var problem = progress?.ProblemWithKey ?? "Not all members know about the link yet.";
        return new(
            link.Name, link.ClusterId, link.Address, link.IsPaused, problem.Length == 0 ? null : problem,
            Math.Round(linkStatus.Behind.TotalSeconds, 3), progress?.Keys ?? 0, progress?.Pairs ?? 0)
        {
            RemoteUnreachable = [.. linkStatus.RemoteUnreachable.Select(static node => node.Name)],
            MayBeCopy = linkStatus.MayBeCopy,
        };
    }
}
