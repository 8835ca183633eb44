using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>The operations of <c>dynamo replica</c>, which DynamoDB's protocol lacks.</summary>
internal static class ReplicaAdministration
{
    public static IReadOnlyList<ApiOperation> All { get; } =
    [
        Of("DescribeReplicas", Right.Read, static (call, table) =>
            ReplicaStatus.Summarize(call.Store, table, call.Time.GetUtcNow())),
        Of("AwaitReplicas", Right.Read, Await),
        Of("RemoveReplica", Right.Administer, Remove),
        Of("PromoteReplica", Right.Administer, Promote),
        ApiOperation.OfReplication("ListMisdirectedClients", Right.Administer, ListMisdirected) with
        {
            ChecksTables = false,
        },
    ];

    private static ApiOperation Of<T>(string name, Right permission, Func<ApiCall, TableDefinition, Task<T>> serve) =>
        ApiOperation.OfReplication(name, permission, async call =>
        {
            var tableName = call.Request.TableName();
            call.Request.ThrowIfInvalid();
            var table = await call.Catalog.Describe(tableName);
            table = await call.Service.Histories.TryRenew(table);

            // Once a replica has been reported as detached, no node accepts its writes.
            if (table.Replicas?.Detached is not null) await call.Catalog.Settle(tableName);
            call.Response.WriteResult(await serve(call, table));
        });

    private static Task ListMisdirected(ApiCall call)
    {
        call.Response.WriteResult(call.Service.Region.Misdirected.List(call.Time.GetUtcNow()));
        return Task.CompletedTask;
    }

    // Starts a barrier to all peers, or checks the given one. The result is null if the table has no peer.
    private static async Task<ReplicaBarrier?> Await(ApiCall call, TableDefinition table)
    {
        if (table.Replicas?.Detached is not null) throw ApiException.Validation(table.WhyReadOnly()!);
        var peers = table.Replicas?.Peers().FindAll(static peer => peer.State != ReplicaState.Leaving);
        if (peers is not [_, ..]) return null;
        var local = new LocalReplica(call.Service, table);
        var given = call.Request.Element("Barrier") is { } json ? Region.Parse<ReplicaBarrier>(json) : null;
        var ends = given?.Replica == local.Id ? given.Ends : await local.Drain();
        var pending = await Task.WhenAll(peers.Select(peer => WhyPending(local, peer, ends)));
        return new ReplicaBarrier(
            local.Id, ends, [.. peers.Select(static peer => peer.Region).Order(StringComparer.Ordinal)],
            [.. pending.OfType<string>()]);
    }

    private static async Task<string?> WhyPending(LocalReplica local, Replica peer, ImmutableArray<long> ends)
    {
        try
        {
            var report = await local.Sync(peer);
            if (report.Replicas.Local() is { State: not ReplicaState.Active } replica)
                return $"The replica in {peer.Region} is {replica.Status()}.";
            if (report.Cursor?.HasReached(ends) != true)
                return $"{peer.Region} has not applied every write yet. {report.Error}".TrimEnd();
            await local.Verify(report.Cursor);
            return null;
        }
        catch (ApiException error)
        {
            return error.Message;
        }
    }

    // Returns whether the table had a replica in the region.
    private static async Task<bool> Remove(ApiCall call, TableDefinition table)
    {
        var region = call.Request.RequiredString("RegionName");
        call.Request.ThrowIfInvalid();
        if (table.Replicas is not { Detached: null } set || set.PeerIn(region) is not { } peer) return false;
        await new LocalReplica(call.Service, table).TryChange(own => own.Advance(peer.Id, ReplicaState.Removed));
        await call.Catalog.Settle(table.Name);
        return true;
    }

    // Returns whether the replica was detached.
    private static async Task<bool> Promote(ApiCall call, TableDefinition table)
    {
        if (table.Replicas?.Detached is null) return false;
        if (table.IsIncompleteReplica && call.Request.Boolean("AcceptPartial") != true)
            throw ApiException.Validation(table.WhyReadOnly()!);
        await call.Catalog.TryChange(table, static current => current.Replicas is { Detached: not null } set
            ? current with { Replicas = set.Independent(current.Region) }
            : current);
        await call.Catalog.Settle(table.Name);
        return true;
    }
}

/// <summary>The state of a barrier from a replica to all of its peers.</summary>
/// <param name="Replica">The replica's id.</param>
/// <param name="Ends">The ends of its log at the start.</param>
/// <param name="Regions">The regions of the peers.</param>
/// <param name="Pending">A message for each peer that has not confirmed those ends.</param>
internal sealed record ReplicaBarrier(
    ulong Replica, ImmutableArray<long> Ends, ImmutableArray<string> Regions, ImmutableArray<string> Pending);
