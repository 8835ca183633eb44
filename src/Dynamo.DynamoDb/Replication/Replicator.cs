namespace Dynamo.DynamoDb;

/// <summary>Runs the background work of each global table on the first reachable node in the table's order.</summary>
/// <remarks>It takes no claim, so another node continues as soon as the failure detector reports a crash.</remarks>
internal sealed class Replicator(DynamoDbService service)
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<ulong, Task> _running = [];
    private volatile HashSet<ulong> _listed = [];

    /// <summary>A random id of this process, other than 0.</summary>
    public ulong Process { get; } = TableRuntime.NextUInt64() | 1;

    /// <summary>The time between two searches for markers to remove.</summary>
    public TimeSpan RemoveMarkersEvery { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Starts the work for new global tables, and ends that for others. Only the sweep calls it.</summary>
    public void OnListed(IEnumerable<TableDefinition> tables, CancellationToken cancel)
    {
        var global = tables.Where(static table => table.Replicas is { Detached: null }).ToList();
        _listed = [.. global.Select(static table => table.Replicas!.Self)];
        foreach (var (id, task) in _running)
            if (task.IsCompleted) _running.Remove(id);
        foreach (var table in global.Where(table => !_running.ContainsKey(table.Replicas!.Self)))
            _running[table.Replicas!.Self] = Run(new LocalReplica(service, table), cancel);
    }

    private async Task Run(LocalReplica local, CancellationToken cancel)
    {
        while (_listed.Contains(local.Id) && !cancel.IsCancellationRequested)
        {
            if (Leads(local.Id))
                await new ReplicaWorker(local, () => Leads(local.Id), cancel).Run().ConfigureAwait(false);
            await Task.Delay(CheckEvery, service.Time, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // The first nodes in this order store the cursors.
    private bool Leads(ulong replica)
    {
        if (service.Node.View() is not { } view) return false;
        var partition = view.Ring.PartitionOf(LocalReplica.KeyOf(replica, replica));
        return view.Ring.PreferenceList(partition, Math.Min(TableType.Properties.NVal, view.Ring.Nodes.Length))
            .FirstOrDefault(view.IsReachable) == view.Self;
    }
}
