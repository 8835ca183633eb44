using System.Collections.Immutable;
using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>Access to a replica's stored state and to its peers. Failures throw <see cref="ApiException"/>.</summary>
/// <param name="service">The node's services.</param>
/// <param name="table">A definition of the replica. Only its name and ids are used.</param>
internal sealed class LocalReplica(DynamoDbService service, TableDefinition table)
{
    /// <summary>The code of the error for a replica that has been deleted or detached.</summary>
    public const string GoneCode = "ReplicaNotFoundException";

    public DynamoDbService Service => service;

    public TableStore Store => service.Store;

    public TableLog Log => new(Store, table);

    public string Name => table.Name;

    public ulong Id => table.Replicas!.Self;

    public FirstCopy FirstCopy => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <inheritdoc cref="ReplicaSignals.KeyOf"/>
    public static Key KeyOf(ulong replica, ulong peer) => ReplicaSignals.KeyOf(replica, peer);

    /// <summary>Decodes a cursor or a status, or returns null if the key has none.</summary>
    public static T? Decode<T>(Found? found)
        where T : class =>
        found is null ? null : TableCodec.Deserialize<T>(Encoding.UTF8.GetString(found.Siblings[0].Value!.Body.Span));

    /// <summary>Returns the error for a replica that does not exist.</summary>
    public static ApiException Gone(string table, string region) => new(
        GoneCode,
        $"The region {region} does not have this replica of {table}. Check its endpoints, or if the replica is lost, "
        + $"run 'dynamo replica remove {region} --force --table {table}'.");

    /// <summary>Reads the current definition, and verifies that no loss of data has preceded this call.</summary>
    public async Task<TableDefinition> Read()
    {
        var read = Require(await service.Catalog.Read(table.Name));
        return Require(await service.Histories.Renew(read));
    }

    /// <summary>Returns the cached definition.</summary>
    public async ValueTask<TableDefinition> Get() =>
        Require(await service.Catalog.TryGet(table.Name));

    /// <summary>Changes the replicas atomically, and returns the definition.</summary>
    public async Task<TableDefinition> Change(Func<ReplicaSet, ReplicaSet> change) =>
        Require(await TryChange(change));

    /// <summary>Works like <see cref="Change"/>, but does not throw if the change detaches the replica.</summary>
    public Task<TableDefinition?> TryChange(Func<ReplicaSet, ReplicaSet> change) =>
        service.Catalog.TryChange(table, current => current with
        {
            Replicas = change(Require(current).Replicas!)
                .AtLevel(service.Node.View()?.FormatLevel ?? FormatLevel.Floor),
        });

    /// <inheritdoc cref="ReplicaSignals.OwnersOf"/>
    public WorkOwners Owners => field ??= ReplicaSignals.OwnersOf(table);

    public List<NodeId> Nodes() => Owners.Reachable(service.Node);

    public void Signal(ReplicaSignal signal, ulong? peer = null) => Store.Signals.Send(table, signal, peer);

    public Task<Found?> ReadCursorRow(ulong peer) => Store.Read(KeyOf(Id, peer));

    public async Task<ReplicaCursor?> ReadCursor(ulong peer) =>
        Decode<ReplicaCursor>(await ReadCursorRow(peer));

    /// <summary>Returns the ends of the log once it has every change that committed before this call.</summary>
    public async Task<ImmutableArray<long>> Drain() =>
        [.. (await Log.Drain()).Ends.Select(static end => end.Page)];

    public Task<T> Call<T>(Replica peer, PeerRequest request) => service.CallAsOrigin<T>(
        table.Name, request with { Ids = new ReplicaIds(table.Replicas!.Id, Id, peer.Id) });

    /// <summary>Runs a call of the DynamoDB API on a peer, and returns the JSON of its response.</summary>
    public async Task<string> Forward(Replica peer, string operation, string json)
    {
        // A restored copy of this cluster has the same ids and credentials. This detaches it.
        await Read();
        return await Call<string>(peer, new ForwardRequest(peer.Region, operation, json));
    }

    /// <summary>Detaches the replica, and throws, if a peer has read pages that the local log does not have.</summary>
    public async Task Verify(ReplicaCursor? cursor)
    {
        foreach (var (shard, at) in (cursor?.Shards ?? []).Index()) await Verify(shard, at);
    }

    /// <inheritdoc cref="Verify(ReplicaCursor)"/>
    public async Task Verify(int shard, ShardPosition at)
    {
        if (at.Page == 0) return;
        var last = await Log.Read(shard, at.Page - 1, 1);
        var isRewritten = at.Digest != 0 && last.Pages is [var page] && ShardPosition.DigestOf(page) != at.Digest;
        if (at.Page > last.End || isRewritten) await DetachAfterRollback();
    }

    public Task DetachAfterRollback() => Change(static set => set.Detach("its cluster was rolled back"));

    /// <summary>Exchanges the lists of replicas and the settings with a peer, and returns its report.</summary>
    public async Task<ReplicaReport> Sync(Replica peer, bool drains = false, bool isIdle = false)
    {
        if (drains) Signal(ReplicaSignal.Needed);
        var own = ReplicaReport.Of(await Read());
        var request = new SyncRequest(peer.Region, own, drains) { IsIdle = isIdle };
        var report = await Call<ReplicaReport>(peer, request);
        await Merge(report);
        return report;
    }

    /// <summary>Adopts the members and the newer settings that a peer has reported.</summary>
    public async Task Merge(ReplicaReport report)
    {
        var merged = await Change(set => set.Merge(report.Replicas));
        if (SettingsMerge.Of(merged, report) is null) return;
        var now = service.Time.GetUtcNow();
        await service.Histories.Change(merged, drains: true, (current, ends) =>
            SettingsMerge.Of(Require(current), report) is var (replicas, settings)
                ? settings.ApplyTo(current, now, ends) with { Replicas = replicas }
                : current);
        service.Jobs.Wake();
    }

    private TableDefinition Require(TableDefinition? current) => current switch
    {
        not { IsDeleting: false, Replicas: not null } => throw Gone(table.Name, table.Region),
        { Replicas.Self: var self } when self != Id => throw Gone(table.Name, table.Region),
        { Replicas.Detached: { } reason } => throw new ApiException(
            GoneCode,
            $"The replica of {table.Name} in {table.Region} is detached, because {reason}. "
            + $"Run 'dynamo replica remove {table.Region} --force --table {table.Name}' in a region that stays."),
        _ => current,
    };
}
