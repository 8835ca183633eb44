using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary><c>/admin/link</c>: how the link with another cluster stands, and what makes, pauses and ends it on this side.</summary>
/// <remarks>A change of the link is one of the membership, staged and committed by itself. The other side is changed by whoever changes this one.</remarks>
internal static class LinkEndpoints
{
    private static readonly string[] OfNew = ["name", "cluster", "id", "address", "force", "by"];

    /// <summary>GET: what this node knows of it.</summary>
    public static Task Get(Exchange x) => Show(x, 200);

    /// <summary>/admin/link/barrier: GET returns the status of this node's barrier, and POST starts a new one.</summary>
    public static async Task Barrier(Exchange x)
    {
        if (await x.Node.LinkBarrier(start: x.IsMethod("POST")).ConfigureAwait(false) is not { } barrier)
        {
            await Answer.Text(x, 503, $"{x.Node.Self} is not running.").ConfigureAwait(false);
            return;
        }

        await Answer.Json(x, json =>
        {
            json.WriteStartObject();
            json.WriteString("state", barrier.State switch
            {
                LinkBarrierState.Running => "running",
                LinkBarrierState.Complete => "complete",
                _ => "none",
            });
            json.WriteString("problem", barrier.Problem);
            json.WriteNumber("hints", barrier.Hints);
            json.WriteNumber("partitions_to_compare", barrier.Partitions);
            json.WriteNumber("behind_keys", barrier.Keys);
            json.WriteEndObject();
        }).ConfigureAwait(false);
    }

    /// <summary>POST /admin/link/check, which changes nothing, add, pause, resume and remove.</summary>
    public static async Task Change(Exchange x)
    {
        var kind = x.Target.Segments[^1];
        var known = kind switch { "check" or "add" => OfNew, "resume" => ["name", "address", "by"], _ => (string[])["name", "by"] };
        if (await MembershipEndpoints.Body(x, known).ConfigureAwait(false) is not { } body) return;
        var membership = await x.Node.Membership().ConfigureAwait(false);
        if (membership.Value is not { } now)
        {
            await Answer.Text(x, 503, membership.Sentence).ConfigureAwait(false);
            return;
        }

        var origin = new ChangeOrigin(x.Node.Self, body.Text("by") ?? "", new Instant(x.Options.Time.GetUtcNow().ToUnixTimeMilliseconds() * 1000));
        var wrong = Read(kind, body, now.Latest.Link, origin, out var change);
        if (wrong.Length == 0) wrong = change.Check();
        if (wrong.Length > 0)
        {
            await Answer.Text(x, 400, wrong).ConfigureAwait(false);
            return;
        }

        // One side may have been paused alone, and whoever resumes both must not be refused by the other.
        if (kind is "pause" or "resume" && change is MembershipChange.Link { With: var same } && same == now.Latest.Link)
        {
            await Show(x, 202).ConfigureAwait(false);
            return;
        }

        var (status, refusal) = await Carry(x.Node, now, change, body.Force, isCheck: kind == "check").ConfigureAwait(false);
        await (refusal.Length > 0 ? Answer.Text(x, status, refusal) : Show(x, 202)).ConfigureAwait(false);
    }

    private static string Read(string kind, MembershipBody body, ClusterLink? link, ChangeOrigin origin, out MembershipChange change)
    {
        change = null!;
        if (body.Text("name") is not { } name) return "\"name\" is missing: what the other cluster is called here.";
        if (body.Text("address")?.Split(',').FirstOrDefault(static one => one.Trim() is var place && (place.Length == 0 || place.Any(char.IsWhiteSpace))) is { } odd)
            return $"\"address\" has \"{odd}\", which is no address such as fra1:9001.";
        if (kind is "check" or "add")
        {
            if (body.Text("cluster") is not { } cluster) return "\"cluster\" is missing: the other cluster's id, which its /admin/link tells.";
            if (body.Text("address") is not { } address) return "\"address\" is missing: where the other cluster's nodes are, as its /admin/link tells.";
            if (!MembershipJson.TryDigest(body.Text("id") ?? "", out var id) || id == 0)
                return "\"id\" must be 16 hexadecimal digits, drawn at random for this link and the same on both sides.";
            change = new MembershipChange.Link(new ClusterLink(name, cluster, id, address), origin);
            return "";
        }

        // One that there is not is refused as none to end.
        if (kind == "remove" || link?.Name != name) change = new MembershipChange.Unlink(name, origin);
        else change = new MembershipChange.Link(link with { IsPaused = kind == "pause", Address = body.Text("address") ?? link.Address }, origin);
        return "";
    }

    // By itself: whatever else somebody has staged here is his to commit.
    private static async Task<(int Status, string Refusal)> Carry(INodePort node, MembershipStatus now, MembershipChange change, bool force, bool isCheck)
    {
        if (!now.Staged.IsEmpty) return (409, $"Changes of the membership are staged at {node.Self}: commit or clear them first.");
        if (change is MembershipChange.Unlink { Name: var name } && now.Latest.Link?.Name != name) return (409, $"The cluster is not linked with {name}.");
        var staged = await node.Stage(change, force).ConfigureAwait(false);
        if (staged.Value is null) return (staged.IsReady ? 409 : 503, staged.Sentence);
        var plan = await node.Plan().ConfigureAwait(false);
        if (plan.Value is { Changes: not [MembershipChange.Link or MembershipChange.Unlink] })
            return (409, $"Somebody else has staged a change of the membership at {node.Self}: look at the plan there, and commit it.");
        if (isCheck && plan.Value is not null)
        {
            await node.ClearStaged().ConfigureAwait(false);
            return (202, "");
        }

        var committed = plan.Value is null ? plan : await node.Commit(PlanMark.Of(plan.Value)).ConfigureAwait(false);
        if (committed.Value is not null) return (202, "");
        await node.ClearStaged().ConfigureAwait(false);
        return (committed.IsReady ? 409 : 503, committed.Sentence);
    }

    private static async Task Show(Exchange x, int status)
    {
        var (node, standing) = (x.Node, x.Node.Link);
        var membership = await node.Membership().ConfigureAwait(false);
        if (membership.Value is not { } now || standing is null)
        {
            await Answer.Text(x, 503, membership.Sentence.Length > 0 ? membership.Sentence : $"{node.Self} cannot be linked.").ConfigureAwait(false);
            return;
        }

        var nodes = (await node.Status().ConfigureAwait(false)).Nodes.Select(static at => at.Url);
        await Answer.Json(x, json =>
        {
            json.WriteStartObject();
            json.WriteString("self", node.Self.Name);
            json.WriteString("name", node.Founding.ClusterName);
            json.WriteString("id", node.Founding.ClusterId);
            json.WriteNumber("partitions", node.Founding.PartitionCount);
            json.WriteStartArray("addresses");
            foreach (var address in standing.Addresses) json.WriteStringValue(address);
            json.WriteEndArray();
            json.WriteStartArray("urls");
            foreach (var url in nodes.Where(static url => url.Length > 0)) json.WriteStringValue(url);
            json.WriteEndArray();
            // A bucket that is not named here is as its type.
            json.WriteStartObject("buckets");
            foreach (var (bucket, properties) in standing.Buckets) json.WriteString(bucket, properties);
            json.WriteEndObject();
            json.WritePropertyName("link");
            if (now.Latest.Link is { } link) Write(json, link, standing);
            else json.WriteNullValue();
            json.WriteEndObject();
        }, status).ConfigureAwait(false);
    }

    // Without its number, which is its key.
    private static void Write(Utf8JsonWriter json, ClusterLink link, LinkStanding standing)
    {
        var progress = standing.Progress?.Name == link.Name ? standing.Progress : null;
        json.WriteStartObject();
        json.WriteString("name", link.Name);
        json.WriteString("cluster", link.ClusterId);
        json.WriteString("address", link.Address);
        json.WriteBoolean("paused", link.IsPaused);
        json.WriteString("problem", progress is null ? "Not every member knows of it yet." : progress.Problem.Length == 0 ? null : progress.Problem);
        json.WriteNumber("behind_seconds", Math.Round(standing.Behind.TotalSeconds, 3));
        json.WriteNumber("behind_keys", progress?.Keys ?? 0);
        json.WriteNumber("partitions_to_compare", progress?.Pairs ?? 0);
        json.WriteStartArray("remote_unreachable");
        foreach (var node in standing.RemoteUnreachable) json.WriteStringValue(node.Name);
        json.WriteEndArray();
        json.WriteEndObject();
    }
}
