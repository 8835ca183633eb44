using Aspire.Hosting.ApplicationModel;

namespace Dynamo.Aspire;

/// <summary>The state and links of a cluster, which has no process of its own, derived from its nodes'.</summary>
internal static class ClusterState
{
    /// <summary>Publishes the cluster's state whenever a node changes, until the app host stops.</summary>
    public static async Task Follow(
        InitializeResourceEvent start, List<ExecutableResource> nodes, CancellationToken cancel)
    {
        var (cluster, snapshots) = (start.Resource, new CustomResourceSnapshot?[nodes.Count]);
        var isAnnounced = false;
        await foreach (var change in start.Notifications.WatchAsync(cancel).ConfigureAwait(false))
        {
            var index = nodes.FindIndex(node => node == change.Resource);
            if (index < 0) continue;
            snapshots[index] = change.Snapshot;
            var running = Array.Find(snapshots, static node => node?.State?.Text == KnownResourceStates.Running);
            if (running is not null && !isAnnounced)
            {
                isAnnounced = true;
                await start.Eventing.PublishAsync(new ConnectionStringAvailableEvent(cluster, start.Services), cancel)
                    .ConfigureAwait(false);
            }

            var representative = running ?? change.Snapshot;
            await start.Notifications.PublishUpdateAsync(cluster, current => current with
            {
                State = representative.State,
                StartTimeStamp = representative.StartTimeStamp,
                Urls = representative.Urls,
            }).ConfigureAwait(false);
        }
    }
}
