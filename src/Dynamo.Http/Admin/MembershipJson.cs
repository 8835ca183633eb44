using System.Globalization;
using System.Text.Json;

namespace Dynamo.Http;

/// <summary>Writes membership status, changes and plans as JSON.</summary>
/// <remarks>Digests are written as 16 hexadecimal digits, because JavaScript would round them as numbers.</remarks>
internal static class MembershipJson
{
    public static string Digest(ulong digest) => digest.ToString("x16", CultureInfo.InvariantCulture);

    public static bool TryParseDigest(string text, out ulong digest) =>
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
        json.WriteObjects("nodes", membership.Nodes, row =>
        {
            var reachability = status.Nodes.FirstOrDefault(n => n.Node == row.Node);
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
        });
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

    public static void Write(Utf8JsonWriter json, MembershipPlan plan, IEnumerable<string> groupWarnings)
    {
        json.WriteStartObject();
        json.WriteString("based_on", Digest(PlanMark.Of(plan)));
        json.WriteStartArray("changes");
        foreach (var change in plan.Changes) Write(json, change);
        json.WriteEndArray();
        json.WriteObjects("ignored", plan.Ignored, entry =>
        {
            var (change, why) = entry;
            json.WriteString("change", change.ToString());
            json.WriteString("why", why);
        });
        json.WriteObjects("nodes", plan.Nodes, row =>
        {
            json.WriteString("name", row.Node.Name);
            json.WriteString("zone", row.Zone);
            json.WriteString("state", LowercaseName(row.State));
            json.WriteNumber("weight", row.WeightBefore);
            json.WriteNumber("weight_next", row.WeightAfter);
            json.WriteNumber("partitions", row.Before);
            json.WriteNumber("partitions_next", row.After);
        });
        WriteMoves(json, plan);
        json.WriteStrings("violations", plan.Violations.Select(static v => v.Sentence));
        json.WriteStrings("warnings", groupWarnings.Concat(plan.Warnings));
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
        var byNodePair = plan.ReplicaMoves.GroupBy(static m => (m.From, m.To)).OrderBy(static p => p.Key);
        json.WriteObjects("moves", byNodePair, pair =>
        {
            json.WriteString("from", pair.Key.From.IsNone ? null : pair.Key.From.Name);
            json.WriteString("to", pair.Key.To.Name);
            json.WriteNumber("replicas", pair.Count());
            var size = ReplicaMove.SizeOf(pair);
            WriteNumber(json, "keys", size?.Keys);
            WriteNumber(json, "bytes", size?.Bytes);
        });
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
        json.WriteStrings("violations", version.Violations.Select(static v => v.Sentence));
        json.WriteEndObject();
    }

    private static string LowercaseName<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}
