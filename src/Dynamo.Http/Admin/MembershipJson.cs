using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>Writes membership status, changes and plans as JSON.</summary>
/// <remarks>Digests are written as 16 hexadecimal digits, because JavaScript would round them as numbers.</remarks>
internal static class MembershipJson
{
    public static string Digest(ulong digest) => digest.ToString("x16", CultureInfo.InvariantCulture);

    public static bool TryDigest(string text, out ulong digest) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out digest) && text.Length == 16;

    public static void Write(Utf8JsonWriter json, MembershipStatus membership, NodeId self, NodeStatus status)
    {
        json.WriteStartObject();
        json.WriteString("digest", Digest(membership.Digest));
        json.WriteNumber("commits", membership.Commits);
        json.WriteString("absence", status.Absence.Length == 0 ? null : status.Absence);
        WriteVersion(json, "settled", membership.Settled);
        WriteVersion(json, "next", membership.Next);
        json.WriteNumber("transfers_left", membership.TransfersLeft);
        json.WriteStartArray("nodes");
        foreach (var row in membership.Nodes)
        {
            var reachability = status.Nodes.FirstOrDefault(n => n.Node == row.Node);
            json.WriteStartObject();
            json.WriteString("name", row.Node.Name);
            json.WriteString("zone", row.Zone);
            json.WriteNumber("weight", row.Weight);
            json.WriteNumber("weight_next", row.WeightNext);
            json.WriteNumber("partitions", row.Partitions);
            json.WriteNumber("partitions_next", row.PartitionsNext);
            json.WriteString("step", LowercaseName(row.Step));
            json.WriteBoolean("reachable", row.Node == self || reachability?.Reachable == true);
            WriteRoundTrip(json, reachability);
            json.WriteString("url", reachability?.Url ?? "");
            json.WriteEndObject();
        }

        json.WriteEndArray();
        WriteStaged(json, membership);
        json.WriteEndObject();
    }

    /// <summary>Writes the round-trip time to a node, unless it is negligible or unknown.</summary>
    public static void WriteRoundTrip(Utf8JsonWriter json, NodeReachability? node)
    {
        if (node?.RoundTrip > TimeSpan.Zero) json.WriteNumber("round_trip_ms", Math.Round(node.RoundTrip.TotalMilliseconds));
    }

    /// <summary>Writes <c>"staged":[…]</c>.</summary>
    public static void WriteStaged(Utf8JsonWriter json, MembershipStatus membership)
    {
        json.WriteStartArray("staged");
        foreach (var change in membership.Staged) Write(json, change);
        json.WriteEndArray();
    }

    public static void Write(Utf8JsonWriter json, MembershipPlan plan)
    {
        json.WriteStartObject();
        json.WriteString("based_on", Digest(PlanMark.Of(plan)));
        json.WriteStartArray("changes");
        foreach (var change in plan.Changes) Write(json, change);
        json.WriteEndArray();
        json.WriteStartArray("ignored");
        foreach (var (change, why) in plan.Ignored)
        {
            json.WriteStartObject();
            json.WriteString("change", change.ToString());
            json.WriteString("why", why);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("nodes");
        foreach (var row in plan.Nodes)
        {
            json.WriteStartObject();
            json.WriteString("name", row.Node.Name);
            json.WriteString("zone", row.Zone);
            json.WriteString("state", LowercaseName(row.State));
            json.WriteNumber("weight", row.WeightBefore);
            json.WriteNumber("weight_next", row.WeightAfter);
            json.WriteNumber("partitions", row.Before);
            json.WriteNumber("partitions_next", row.After);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        WriteMoves(json, plan);
        WriteStrings(json, "violations", plan.Violations.Select(static v => v.Sentence));
        WriteStrings(json, "warnings", plan.Warnings);
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, MembershipChange change)
    {
        json.WriteStartObject();
        json.WriteString("change", change switch
        {
            MembershipChange.Join => "join",
            MembershipChange.Leave => "leave",
            MembershipChange.Remove => "remove",
            MembershipChange.Replace => "replace",
            MembershipChange.Link => "link",
            MembershipChange.Unlink => "unlink",
            _ => "weight",
        });
        // The link's id is a shared secret and must not be exposed.
        if (change is MembershipChange.Link { With.Name: var linked }) json.WriteString("cluster", linked);
        else if (change is MembershipChange.Unlink { Name: var unlinked }) json.WriteString("cluster", unlinked);
        else json.WriteString(change is MembershipChange.Replace ? "old" : "node", change.Names[0].Name);
        if (change is MembershipChange.Replace replace)
        {
            json.WriteString("new", replace.New.Name);
            json.WriteBoolean("hands_over", replace.HandsOver);
        }

        if (change is MembershipChange.Join join)
        {
            json.WriteNumber("weight", join.Member.Weight);
            json.WriteString("zone", join.Member.Zone);
        }

        if (change is MembershipChange.Weigh weigh) json.WriteNumber("weight", weigh.Weight);
        json.WriteString("by", change.Origin.By);
        json.WriteString("sentence", change.ToString());
        json.WriteEndObject();
    }

    // One entry per pair of nodes, because a large ring has too many replicas to list.
    private static void WriteMoves(Utf8JsonWriter json, MembershipPlan plan)
    {
        json.WriteNumber("partitions_moved", plan.OwnerMoves.Length);
        json.WriteNumber("replicas_moved", plan.ReplicaMoves.Length);
        // Estimated from this node's own data; null if it has none.
        WriteNumber(json, "keys_moved", plan.ToMove?.Keys);
        WriteNumber(json, "bytes_moved", plan.ToMove?.Bytes);
        json.WriteBoolean("moved_is_estimated", true);
        json.WriteStartArray("moves");
        foreach (var pair in plan.ReplicaMoves.GroupBy(static m => (m.From, m.To)).OrderBy(static p => p.Key))
        {
            json.WriteStartObject();
            json.WriteString("from", pair.Key.From.IsNone ? null : pair.Key.From.Name);
            json.WriteString("to", pair.Key.To.Name);
            json.WriteNumber("replicas", pair.Count());
            var size = ReplicaMove.SizeOf(pair);
            WriteNumber(json, "keys", size?.Keys);
            WriteNumber(json, "bytes", size?.Bytes);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteNumber(Utf8JsonWriter json, string name, long? number)
    {
        if (number is { } known) json.WriteNumber(name, known);
        else json.WriteNull(name);
    }

    private static void WriteVersion(Utf8JsonWriter json, string name, RingVersion? version)
    {
        if (version is null)
        {
            json.WriteNull(name);
            return;
        }

        json.WriteStartObject(name);
        json.WriteNumber("version", version.Number);
        json.WriteString("digest", Digest(version.Digest));
        WriteStrings(json, "violations", version.Violations.Select(static v => v.Sentence));
        json.WriteEndObject();
    }

    private static void WriteStrings(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts) json.WriteStringValue(text);
        json.WriteEndArray();
    }

    private static string LowercaseName<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}

/// <summary>A snapshot of one node's view of the membership, for administration.</summary>
/// <param name="Settled">The ring in effect, which is still used for reads during a transition.</param>
/// <param name="Next">The target ring of the current transition, or null.</param>
/// <param name="Digest">The digest of the commit history. A plan is valid for only one digest.</param>
/// <param name="Commits">The number of commits in the history.</param>
/// <param name="TransfersLeft">The anti-entropy exchanges that this node still needs for the transition.</param>
/// <param name="Nodes">Every member of either ring, sorted by name.</param>
/// <param name="Staged">The uncommitted changes on this node, in the order they were staged.</param>
/// <param name="Latest">The ring of the latest commit, which may be several steps beyond <paramref name="Next"/>.</param>
public sealed record MembershipStatus(
    RingVersion Settled,
    RingVersion? Next,
    ulong Digest,
    int Commits,
    int TransfersLeft,
    ImmutableArray<MemberStanding> Nodes,
    ImmutableArray<MembershipChange> Staged,
    RingVersion Latest)
{
    /// <summary>Builds the status from a node's membership state.</summary>
    /// <param name="history">The commit history.</param>
    /// <param name="rings">The rings that the node is using.</param>
    /// <param name="standings">The last known transition progress of each node.</param>
    /// <param name="transfersLeft">Exchanges still needed at this node.</param>
    /// <param name="staged">The changes staged on this node.</param>
    public static MembershipStatus Of(
        MembershipHistory history, RingState rings, IEnumerable<Standing> standings, int transfersLeft,
        ImmutableArray<MembershipChange> staged)
    {
        var fold = history.Fold();
        var numbers = new Dictionary<ulong, int>();
        foreach (var version in fold.Versions) numbers[version.Digest] = version.Number;
        var progressByNode = standings.ToDictionary(static s => s.Node);
        var after = rings.Next?.Ring ?? rings.Settled.Ring;
        RingMember[] members = [.. rings.Settled.Ring.Members, .. after.Members];
        return new MembershipStatus(
            rings.Settled, rings.Next, history.Digest, history.Commits.Length, transfersLeft,
            [.. members.Select(static m => m.Node).Union(rings.Leaving).Order().Select(Row)], staged, fold.Current);

        MemberStanding Row(NodeId node)
        {
            var current = rings.Settled.Ring.Members.FirstOrDefault(m => m.Node == node);
            var future = after.Members.FirstOrDefault(m => m.Node == node);
            return new MemberStanding(
                node, (future ?? current)?.Zone ?? "", current?.Weight ?? 0, future?.Weight ?? 0,
                rings.Settled.Ring.Share(node), after.Share(node), StepOf(node));
        }

        MemberStep StepOf(NodeId node)
        {
            if (rings.Leaving.Contains(node)) return MemberStep.Leaving;
            if (rings.Next is not { } next) return MemberStep.Settled;
            if (rings.Gone.Contains(node)) return MemberStep.Gone;
            if (!progressByNode.TryGetValue(node, out var progress)) return MemberStep.Unaware;
            if (Number(progress.Settled) >= next.Number) return MemberStep.Settled;
            if (Number(progress.Switched) >= next.Number) return MemberStep.Switched;
            if (Number(progress.Confirmed) >= next.Number) return MemberStep.Complete;
            if (rings.MayTransfer) return MemberStep.Copying;
            return Number(progress.Acked) >= next.Number ? MemberStep.Aware : MemberStep.Unaware;
        }

        int Number(ulong digest) => numbers.GetValueOrDefault(digest);
    }
}

/// <summary>The status of a member of the current or the next ring.</summary>
/// <param name="Node">The node.</param>
/// <param name="Zone">Its zone; empty when zones are not used.</param>
/// <param name="Weight">Its current weight; 0 if it is still joining.</param>
/// <param name="WeightNext">Its weight in the next ring; 0 if it is leaving.</param>
/// <param name="Partitions">Partitions it owns now.</param>
/// <param name="PartitionsNext">Partitions it owns in the next ring; unchanged if there is no transition.</param>
/// <param name="Step">Its progress through the transition.</param>
public sealed record MemberStanding(
    NodeId Node, string Zone, int Weight, int WeightNext, int Partitions, int PartitionsNext, MemberStep Step);

/// <summary>A node's progress through a ring transition, as seen by another node.</summary>
public enum MemberStep
{
    /// <summary>The node uses only the newest ring.</summary>
    Settled,

    /// <summary>The node has not acknowledged the change. No transfers start until it does.</summary>
    Unaware,

    /// <summary>The node has acknowledged the change and writes to the owners in both rings.</summary>
    Aware,

    /// <summary>The node is receiving or verifying its new partitions.</summary>
    Copying,

    /// <summary>The node holds all of its new partitions.</summary>
    Complete,

    /// <summary>The node reads from the next ring and still writes to both.</summary>
    Switched,

    /// <summary>The node was force-removed or replaced and takes no further part.</summary>
    Gone,

    /// <summary>
    /// The node is in neither ring and is handing off its data. It can be shut down permanently once it is no longer
    /// listed.
    /// </summary>
    Leaving,
}

/// <summary>The result of a membership operation.</summary>
/// <param name="Value">The result, or null if the operation was rejected or failed.</param>
/// <param name="Sentence">The error message, or "" on success.</param>
/// <param name="IsReady">False if the node cannot serve membership requests now; true for a rejection.</param>
public sealed record MembershipAnswer<T>(T? Value, string Sentence = "", bool IsReady = true)
    where T : class;
