namespace Dynamo.DynamoDb;

/// <summary>Moves the local replica to its next state. Every step can be repeated, on any node.</summary>
internal sealed class ReplicaLifecycle(LocalReplica local)
{
    private Catalog Catalog => local.Service.Catalog;

    public static bool IsDue(ReplicaSet set) => !set.IsStamped || set.Local().State != ReplicaState.Active;

    public async Task Step(CancellationToken cancel)
    {
        var table = await local.Read().ConfigureAwait(false);
        var set = table.Replicas!;
        await (set.Local().State switch
        {
            _ when !set.IsStamped => AwaitUnstampedWrites(table, cancel),
            ReplicaState.Joining => Join(set),
            ReplicaState.Copying => Activate(set, cancel),
            ReplicaState.Leaving => HandOver(table, cancel),
            ReplicaState.Removed => Delete(table),
            _ => Task.CompletedTask,
        }).ConfigureAwait(false);
    }

    private async Task AwaitUnstampedWrites(TableDefinition table, CancellationToken cancel)
    {
        await Catalog.Settle(table.Name).ConfigureAwait(false);
        await Task.Delay(local.Service.RequestTimeout, local.Service.Time, cancel).ConfigureAwait(false);
        await local.Change(static set => set with { IsStamped = true }).ConfigureAwait(false);
    }

    // A peer that did not list this replica could remove the marker of an item that has already been copied here.
    private async Task Join(ReplicaSet set)
    {
        foreach (var peer in set.Peers())
            if (!(await local.Sync(peer).ConfigureAwait(false)).Replicas.IsStamped) return;
        await AdvanceIfUnchanged(set, ReplicaState.Copying).ConfigureAwait(false);
    }

    private async Task Activate(ReplicaSet set, CancellationToken cancel)
    {
        await local.BarrierFrom(set.Peers(), cancel).ConfigureAwait(false);
        await (set.Peers().Exists(static peer => peer.State >= ReplicaState.Active)
            ? AdvanceIfUnchanged(set, ReplicaState.Active)
            : local.Change(current => current.Members.SequenceEqual(set.Members)
                ? current.Detach("every complete replica was removed before it had been copied")
                : current)).ConfigureAwait(false);
    }

    // A write is acknowledged only if the replica is still active after it, so the drain includes all such writes.
    private async Task HandOver(TableDefinition table, CancellationToken cancel)
    {
        var staying = table.Replicas!.Peers().FindAll(static peer => peer.State < ReplicaState.Leaving);
        if (staying.Exists(static peer => peer.State != ReplicaState.Active)) return;
        await Catalog.Settle(table.Name).ConfigureAwait(false);
        await local.BarrierTo(staying, cancel).ConfigureAwait(false);
        await AdvanceIfUnchanged(table.Replicas, ReplicaState.Removed).ConfigureAwait(false);
    }

    // The peers must know first, because they cannot tell a deleted replica from a lost one.
    private async Task Delete(TableDefinition table)
    {
        foreach (var peer in table.Replicas!.Peers())
        {
            try
            {
                await local.Sync(peer).ConfigureAwait(false);
            }
            catch (ApiException error) when (error.Code == LocalReplica.GoneCode)
            {
                // That replica needs no notice.
            }
        }

        await Catalog.TryChange(table, current =>
            current.Replicas is { Detached: null } set && set.Self == local.Id
                ? current with { IsDeleting = true }
                : current).ConfigureAwait(false);
        local.Service.Sweeper.Wake();
    }

    private Task<TableDefinition> AdvanceIfUnchanged(ReplicaSet read, ReplicaState state) =>
        local.Change(set => set.Members.SequenceEqual(read.Members) ? set.Advance(set.Self, state) : set);
}
