namespace Dynamo.DynamoDb;

/// <summary>Runs the background work of each global table on the first reachable node in the table's order.</summary>
/// <remarks>It takes no claim, so another node continues as soon as the failure detector reports a crash.</remarks>
internal sealed class Replicator(DynamoDbService service) : Job("Replicating the table", slots: int.MaxValue)
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(500);

    public override TimeSpan? RetryAfter => CheckEvery;

    public override ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll) => new(
        from table in poll.Tables
        where table.Replicas is { Detached: null }
        select new JobStep(null, table.Id, table.Name, () => Run(new LocalReplica(service, table), poll.Cancel)));

    private async Task<TimeSpan> Run(LocalReplica local, CancellationToken cancel)
    {
        if (Leads(local.Id)) await new ReplicaWorker(local, () => Leads(local.Id), cancel).Run().ConfigureAwait(false);
        return CheckEvery;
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
