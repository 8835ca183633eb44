using System.Security.Cryptography;
using System.Text.Json;

namespace Dynamo.Chaos;

/// <summary>Manages the link between a fleet's two clusters through the admin API of both.</summary>
internal static class FleetLink
{
    private const string Name = "elsewhere";

    /// <summary>Links the clusters and waits until every node is connected to the remote cluster.</summary>
    public static async Task Make(Fleet fleet, CancellationToken cancel)
    {
        var id = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8));
        foreach (var cluster in fleet.Clusters)
        {
            var there = fleet.Clusters.First(other => other != cluster)[0];
            await Change(fleet, cluster[0], "add", static link => link.ValueKind == JsonValueKind.Object, async () =>
                await fleet.Get(there, "/admin/link") is not { } other ? null : new
                {
                    name = Name,
                    cluster = other.GetProperty("id").GetString(),
                    id,
                    address = string.Join(',', other.GetProperty("addresses").EnumerateArray()),
                }, cancel);
        }

        await WhenLinkConnected(fleet, cancel);
    }

    /// <summary>Pauses or resumes replication on both sides.</summary>
    public static async Task Pause(Fleet fleet, bool isPaused, CancellationToken cancel)
    {
        foreach (var cluster in fleet.Clusters)
            await Change(
                fleet, cluster[0], isPaused ? "pause" : "resume", link => link.GetProperty("paused").GetBoolean() == isPaused,
                static () => Task.FromResult<object?>(new { name = Name }), cancel);
    }

    /// <summary>
    /// Waits until no node reports a problem with the link. Returns immediately for a single cluster.
    /// </summary>
    public static async Task WhenLinkConnected(Fleet fleet, CancellationToken cancel)
    {
        if (fleet.Clusters.Count == 1 || fleet.HasRegions) return;
        for (var node = 0; node < fleet.Count; node++)
            await Fleet.Until(
                async () => await fleet.Get(node, "/admin/link") is { } answer && IsHealthy(answer.GetProperty("link")),
                $"{Beds.Testbed.NameOf(node)} is not connected to the other cluster", cancel);
    }

    /// <summary>
    /// Returns the keys and partitions that a node has yet to replicate, given its <c>/admin/link</c> response.
    /// </summary>
    public static long Left(JsonElement answer)
    {
        var link = answer.GetProperty("link");
        return link.GetProperty("behind_keys").GetInt64() + link.GetProperty("partitions_to_compare").GetInt64() + (IsHealthy(link) ? 0 : 1);
    }

    private static bool IsHealthy(JsonElement link) => link.ValueKind == JsonValueKind.Object && link.GetProperty("problem").ValueKind == JsonValueKind.Null;

    // A response may be lost, so check the resulting state instead.
    private static Task Change(
        Fleet fleet, int node, string verb, Predicate<JsonElement> isApplied, Func<Task<object?>> body, CancellationToken cancel) => Fleet.Until(async () =>
    {
        if (await fleet.Get(node, "/admin/link") is { } before && isApplied(before.GetProperty("link"))) return true;
        if (await body() is { } json) await fleet.Post(node, $"/admin/link/{verb}", json);
        return false;
    }, $"{Beds.Testbed.NameOf(node)} does not {verb} the link", cancel);
}
