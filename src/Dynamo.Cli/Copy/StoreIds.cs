using System.Text.Json.Nodes;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Copy;

/// <summary>The store ids of a cluster's members, which tell a rebuilt cluster from the original.</summary>
/// <param name="Known">The ids that could be determined.</param>
/// <param name="IsComplete">Whether every member's id is among them.</param>
internal sealed record StoreIds(IReadOnlyList<string> Known, bool IsComplete)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns the ids of some stores; null stands for an id that is unknown.</summary>
    public static StoreIds Of(IReadOnlyList<string?> ids) => new([.. ids.OfType<string>()], !ids.Contains(null));

    /// <summary>Queries every reachable member of a cluster.</summary>
    public static async Task<StoreIds> Query(
        NodeClient node, JsonNode cluster, NodeAccess access, CancellationToken cancel)
    {
        var members = new MemberConnector(node, (string?)cluster["self"], (string)cluster["id"]!, access);
        return Of(await Task.WhenAll(cluster["members"]!.AsArray().Select(async member =>
        {
            if ((bool?)member!["reachable"] == false) return null;
            try
            {
                var reached = await members.Connect(
                    (string)member["name"]!, (string?)member["url"] ?? "", Timeout, cancel);
                using var client = reached.Client;
                return (string?)(await client.Json("/admin/node", cancel))["store_id"];
            }
            catch (CommandFailure)
            {
                return null;
            }
        })));
    }

    /// <summary>Returns whether any member still has one of the earlier ids; null if unknown.</summary>
    public bool? SharesStoreWith(IReadOnlyList<string> earlier) =>
        Known.Intersect(earlier).Any() ? true : IsComplete && earlier.Count > 0 ? false : null;
}
