using System.Text.Json.Nodes;
using Dynamo.Cli.Diagnosis;
using Dynamo.Cli.Http;
using Dynamo.Http;

namespace Dynamo.Cli.Copy;

/// <summary>The store ids of a cluster's members, which tell a rebuilt cluster from the original.</summary>
/// <param name="Known">The ids that could be determined.</param>
/// <param name="IsComplete">Whether every member's id is among them.</param>
internal sealed record StoreIds(IReadOnlyList<string> Known, bool IsComplete)
{
    /// <summary>Returns the ids of some stores; null stands for an id that is unknown.</summary>
    public static StoreIds Of(IReadOnlyList<string?> ids) => new([.. ids.OfType<string>()], !ids.Contains(null));

    /// <summary>Queries every reachable member of a cluster.</summary>
    public static async Task<StoreIds> Query(
        NodeClient node, JsonNode cluster, NodeAccess access, CancellationToken cancel)
    {
        var all = node.Deserialize<ClusterResponse>(cluster, NodeClient.ClusterPath);
        var reachable = all with { Members = [.. all.Members.Where(static m => m.Reachable)], Membership = null };
        var rows = await MemberReport.ReadAll(node, access, reachable, cancel);
        return Of([.. all.Members.Select(member => Array.Find(rows, row => row.Member == member)?.Report?.StoreId)]);
    }

    /// <summary>Returns whether any member still has one of the earlier ids; null if unknown.</summary>
    public bool? SharesStoreWith(IReadOnlyList<string> earlier) =>
        Known.Intersect(earlier).Any() ? true : IsComplete && earlier.Count > 0 ? false : null;
}
