using System.Security.Cryptography;
using System.Text.Json;

namespace Dynamo.Chaos;

/// <summary>The link between the two clusters of a fleet, made and changed as an administrator does it: on both sides.</summary>
internal static class FleetLink
{
    private const string Name = "elsewhere";

    /// <summary>Links the clusters, and waits until every node hears the other one.</summary>
    public static async Task Make(Fleet fleet, CancellationToken cancel)
    {
        var id = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8));
        foreach (var cluster in fleet.Clusters)
        {
            var there = fleet.Clusters.First(other => other != cluster)[0];
            await Change(fleet, cluster[0], "add", static link => link.ValueKind == JsonValueKind.Object, async () =>
                await fleet.Ask(there, "/admin/link") is not { } other ? null : new
                {
                    name = Name,
                    cluster = other.GetProperty("id").GetString(),
                    id,
                    address = string.Join(',', other.GetProperty("addresses").EnumerateArray()),
                }, cancel);
        }

        await WhenHeard(fleet, cancel);
    }

    /// <summary>Lets writes wait on both sides, or go on.</summary>
    public static async Task Pause(Fleet fleet, bool isPaused, CancellationToken cancel)
    {
        foreach (var cluster in fleet.Clusters)
            await Change(
                fleet, cluster[0], isPaused ? "pause" : "resume", link => link.GetProperty("paused").GetBoolean() == isPaused,
                static () => Task.FromResult<object?>(new { name = Name }), cancel);
    }

    /// <summary>Waits until no node knows of anything that keeps the link from working; at once where there is none.</summary>
    public static async Task WhenHeard(Fleet fleet, CancellationToken cancel)
    {
        if (fleet.Clusters.Count == 1) return;
        for (var node = 0; node < fleet.Count; node++)
            await Fleet.Until(
                async () => await fleet.Ask(node, "/admin/link") is { } answer && IsWell(answer.GetProperty("link")),
                $"{Beds.Testbed.NameOf(node)} does not hear the other cluster", cancel);
    }

    /// <summary>What a node has still to bring to the other cluster, in keys and partitions, from its answer to <c>/admin/link</c>; 0 for nothing.</summary>
    public static long Left(JsonElement answer)
    {
        var link = answer.GetProperty("link");
        return link.GetProperty("behind_keys").GetInt64() + link.GetProperty("partitions_to_compare").GetInt64() + (IsWell(link) ? 0 : 1);
    }

    private static bool IsWell(JsonElement link) => link.ValueKind == JsonValueKind.Object && link.GetProperty("problem").ValueKind == JsonValueKind.Null;

    // An answer may be lost, so it is the state that counts.
    private static Task Change(
        Fleet fleet, int node, string verb, Predicate<JsonElement> isSo, Func<Task<object?>> body, CancellationToken cancel) => Fleet.Until(async () =>
    {
        if (await fleet.Ask(node, "/admin/link") is { } before && isSo(before.GetProperty("link"))) return true;
        if (await body() is { } json) await fleet.Post(node, $"/admin/link/{verb}", json);
        return false;
    }, $"{Beds.Testbed.NameOf(node)} does not {verb} the link", cancel);
}
