using System.Text.Json;
using Dynamo.Chaos.Beds;

namespace Dynamo.Chaos;

/// <summary>Waits for a healed cluster to converge, without reads that would trigger read repair.</summary>
internal static class ConvergenceWaiter
{
    private static readonly TimeSpan ConvergenceTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Waits until hints are delivered, owners have been compared, linked clusters know the same and tombstones are gone; what never comes is a finding.</summary>
    public static async Task Until(Fleet fleet, List<string> findings, CancellationToken cancel)
    {
        await BothKnowAll();
        await Reach(fleet, "hints", findings, static (_, status) => status.GetProperty("hints").EnumerateObject().Sum(static h => h.Value.GetInt64()), cancel);
        var compared = new Dictionary<int, long>();
        for (var node = 0; node < fleet.Count; node++)
        {
            if (await fleet.Post(node, "/admin/repair") is not { } begun)
                throw new ChaosException($"{Testbed.NameOf(node)} does not take the request for a repair.");
            compared[node] = begun.GetProperty("exchanges").GetInt64() + begun.GetProperty("pairs_of_repair").GetInt64();
        }

        await Reach(fleet, "pairs to compare", findings, (node, status) => Math.Max(0, compared[node] - status.GetProperty("exchanges").GetInt64()), cancel);
        // What owners have learned just now may be news to the other cluster.
        await BothKnowAll();
        await Reach(fleet, "tombstones", findings, static (_, status) => status.GetProperty("tombstones").GetInt64(), cancel);

        Task BothKnowAll() => fleet.Clusters.Count == 1 ? Task.CompletedTask
            : Reach(fleet, "keys or partitions for the other cluster", findings, static (_, status) => FleetLink.Left(status), cancel, "/admin/link");
    }

    private static async Task Reach(
        Fleet fleet, string what, List<string> findings, Func<int, JsonElement, long> left, CancellationToken cancel, string path = "/admin/node")
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(ConvergenceTimeout);
        for (var node = 0; node < fleet.Count; node++)
        {
            var remaining = 0L;
            try
            {
                while (await fleet.Ask(node, path) is not { } status || (remaining = left(node, status)) > 0)
                    await Task.Delay(200, limit.Token);
            }
            catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
            {
                findings.Add($"{ConvergenceTimeout.TotalMinutes:0} minutes after everything had healed {Testbed.NameOf(node)} has {remaining} {what} left.");
            }
        }
    }
}
