using System.Text.Json;
using Dynamo.Chaos.Beds;

namespace Dynamo.Chaos;

/// <summary>Waits for a healed cluster to converge, without reads that would trigger read repair.</summary>
internal static class ConvergenceWaiter
{
    private static readonly TimeSpan ConvergenceTimeout = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Waits for hinted handoff, anti-entropy, cross-cluster replication and tombstone reaping to finish. Each timeout
    /// is added to the findings.
    /// </summary>
    public static async Task Until(Fleet fleet, List<string> findings, CancellationToken cancel)
    {
        await WhenReplicated();
        await WaitForZero(fleet, "hints", findings, static (_, status) => status.GetProperty("hints").EnumerateObject().Sum(static h => h.Value.GetInt64()), cancel);
        var compared = new Dictionary<int, long>();
        for (var node = 0; node < fleet.Count; node++)
        {
            if (await fleet.Post(node, "/admin/repair") is not { } begun)
                throw new ChaosException($"{Testbed.NameOf(node)} did not accept the repair request.");
            compared[node] = begun.GetProperty("exchanges").GetInt64() + begun.GetProperty("pairs_of_repair").GetInt64();
        }

        await WaitForZero(fleet, "pairs to compare", findings, (node, status) => Math.Max(0, compared[node] - status.GetProperty("exchanges").GetInt64()), cancel);
        // Repair may have produced changes that the other cluster has not received yet.
        await WhenReplicated();
        await WaitForZero(fleet, "tombstones", findings, static (_, status) => status.GetProperty("tombstones").GetInt64(), cancel);

        Task WhenReplicated() => fleet.Clusters.Count == 1 ? Task.CompletedTask
            : WaitForZero(fleet, "keys or partitions for the other cluster", findings, static (_, status) => FleetLink.Left(status), cancel, "/admin/link");
    }

    private static async Task WaitForZero(
        Fleet fleet, string what, List<string> findings, Func<int, JsonElement, long> left, CancellationToken cancel, string path = "/admin/node")
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(ConvergenceTimeout);
        for (var node = 0; node < fleet.Count; node++)
        {
            var remaining = 0L;
            try
            {
                while (await fleet.Get(node, path) is not { } status || (remaining = left(node, status)) > 0)
                    await Task.Delay(200, limit.Token);
            }
            catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
            {
                findings.Add($"{ConvergenceTimeout.TotalMinutes:0} minutes after everything had healed {Testbed.NameOf(node)} has {remaining} {what} left.");
            }
        }
    }
}
