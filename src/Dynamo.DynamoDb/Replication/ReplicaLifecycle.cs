namespace Dynamo.DynamoDb;

/// <summary>Moves the local replica to its next state. Every step can be repeated, on any node.</summary>
internal sealed class ReplicaLifecycle(LocalReplica local)
{
    private Catalog Catalog => local.Service.Catalog;

    public static bool IsDue(ReplicaSet set) => !set.IsStamped || set.Local().State != ReplicaState.Active;

    public async Task Step(CancellationToken cancel)
    {
        var table = await local.Read();
        var set = table.Replicas!;
        await (set.Local().State switch
        {
            _ when set.DetachIfStranded().Detached is not null => local.TryChange(static own => own.DetachIfStranded()),
            _ when !set.IsStamped => AwaitUnstampedWrites(table, cancel),
            ReplicaState.Joining => Join(set),
            ReplicaState.Copying => Activate(set, cancel),
            ReplicaState.Leaving => HandOver(table, cancel),
            ReplicaState.Removed => Delete(table),
            _ => Task.CompletedTask,
        });
    }

    private async Task AwaitUnstampedWrites(TableDefinition table, CancellationToken cancel)
    {
        await Catalog.Settle(table.Name);
        await Task.Delay(local.Service.RequestTimeout, local.Service.Time, cancel);
        if (await ConclusiveScan.IsPending(local.Store, table)) return;
        await local.Change(static set => set with { IsStamped = true });
    }

    // A peer that did not list this replica could remove the marker of an item that has already been copied here.
    private async Task Join(ReplicaSet set)
    {
        foreach (var peer in set.Peers())
            if (!(await local.Sync(peer)).Replicas.IsStamped) return;
        await AdvanceIfUnchanged(set, ReplicaState.Copying);
    }

    private async Task Activate(ReplicaSet set, CancellationToken cancel)
    {
        await local.BarrierFrom(set.Peers(), cancel);
        await AdvanceIfUnchanged(set, ReplicaState.Active);
    }

    // A write is acknowledged only if the replica is still active after it, so the drain includes all such writes.
    private async Task HandOver(TableDefinition table, CancellationToken cancel)
    {
        var staying = table.Replicas!.Peers().FindAll(static peer => peer.State < ReplicaState.Leaving);
        if (await SyncWith(staying) is [])
        {
            await local.TryChange(static set => set.CancelDeletion());
            return;
        }

        if (staying.Exists(static peer => peer.State != ReplicaState.Active)) return;
        await Catalog.Settle(table.Name);
        await local.BarrierTo(staying, cancel);
        table = await AdvanceIfUnchanged(table.Replicas, ReplicaState.Removed);
        if (table.Replicas!.Local().State == ReplicaState.Removed) await Delete(table);
    }

    // The peers must know first, because they cannot tell a deleted replica from a lost one. One of them must still
    // be active, because any time may have passed since the hand-over.
    private async Task Delete(TableDefinition table)
    {
        var isKept = (await SyncWith(table.Replicas!.Peers())).Contains(ReplicaState.Active);
        await Catalog.TryChange(table, current =>
            current is not { IsDeleting: false, Replicas: { Detached: null } set } || set.Self != local.Id ? current
            : isKept ? current with { IsDeleting = true }
            : current with { Replicas = set.CancelDeletion() });
        local.Service.Jobs.Wake();
    }

    // Returns the states that the peers report for themselves.
    private async Task<List<ReplicaState>> SyncWith(List<Replica> peers)
    {
        List<ReplicaState> states = [];
        foreach (var peer in peers)
        {
            try
            {
                states.Add((await local.Sync(peer)).Replicas.Local().State);
            }
            catch (ApiException error) when (error.Code == LocalReplica.GoneCode)
            {
                // That replica is deleted or detached, so it needs no notice and takes nothing over.
            }
        }

        return states;
    }

    private Task<TableDefinition> AdvanceIfUnchanged(ReplicaSet read, ReplicaState state) =>
        local.Change(set => set.Members.SequenceEqual(read.Members) ? set.Advance(set.Self, state) : set);
}
