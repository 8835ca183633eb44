using System.Text.Json;
using System.Text.Json.Nodes;

namespace Dynamo.DynamoDb;

/// <summary>An UpdateTable request with <c>ReplicaUpdates</c>. Terraform matches the wording of its errors.</summary>
internal static class ReplicaUpdate
{
    private static readonly string[] Actions = ["Create", "Update", "Delete"];

    private static readonly string[] OtherChanges =
    [
        "BillingMode", "ProvisionedThroughput", "OnDemandThroughput", "WarmThroughput", "GlobalSecondaryIndexUpdates",
        "StreamSpecification", "SSESpecification", "TableClass", "DeletionProtectionEnabled",
        "DisassociationProtectionEnabled", "VectorIndexUpdates",
    ];

    /// <summary>Begins the change, and returns the local definition.</summary>
    public static async Task<TableDefinition> Run(ApiCall call)
    {
        var request = call.Request;
        var name = TableOperations.ReadName(request);
        var entries = request.RequiredStructures("ReplicaUpdates", 1);
        foreach (var entry in entries) RejectOthers(entry, Actions);
        var updates = entries.SelectMany(static update =>
            from action in Actions
            let body = update.Structure(action)
            where body is not null
            select (action, Region: body.RequiredString("RegionName", 1, 64), body,
                Overrides: ReplicaOverrides.Read(body))).ToList();
        foreach (var update in updates)
            RejectOthers(update.body, ["RegionName", .. update.action == "Delete" ? [] : ReplicaOverrides.Members]);
        UnsupportedParameters.Check(request);
        if (updates is not [var (kind, region, _, overrides)] || OtherChanges.Any(request.Has))
            throw ApiException.InvalidParameter(
                "A request with ReplicaUpdates must create, update or delete one replica, and change nothing else");
        if (region == call.Service.Region.Name)
            throw ApiException.Validation(
                $"Cannot add, delete, or update the local region {region} through ReplicaUpdates. "
                + "Send the request to another region, or use DeleteTable.");

        var table = await call.Catalog.Describe(name);
        table = await call.Service.Histories.Renew(table);
        if (table.Replicas?.Detached is not null) throw ApiException.Validation(table.WhyReadOnly()!);
        if (overrides is not null) Check(table, overrides);
        if (kind == "Create") return await Create(call, table, region, overrides);
        var peer = table.Replicas?.PeerIn(region) ?? throw ApiException.Validation(
            "Replica specified in the Replica Update or Replica Delete action of the request was not found.");
        return kind == "Delete" ? await Delete(call, table, peer)
            : await new LocalReplica(call.Service, table)
                .Change(set => overrides?.ApplyTo(set, peer.Id, call.Time.GetUtcNow()) ?? set);
    }

    private static void Check(TableDefinition table, ReplicaOverrides overrides)
    {
        foreach (var name in overrides.Indexes.Select(static index => index.Index!))
            if (table.FindIndex(name) is not { IsGlobal: true })
                throw ApiException.Validation($"The table does not have the specified index: {name}");
    }

    private static void RejectOthers(RequestReader structure, params string[] supported)
    {
        var others = structure.Json.EnumerateObject().Select(static member => member.Name).Except(supported);
        if (others.FirstOrDefault(structure.Has) is { } name)
            throw ApiException.InvalidParameter(
                $"Dynamo.Akka only creates, updates and deletes replicas. Remove {name} from ReplicaUpdates.");
    }

    private static async Task<TableDefinition> Create(
        ApiCall call, TableDefinition table, string region, ReplicaOverrides? overrides)
    {
        var (service, peers) = (call.Service, table.Replicas?.Peers() ?? []);
        if (table.Replicas?.PeerIn(region) is { State: <= ReplicaState.Active })
            throw ApiException.Validation($"A replica of the table {table.Name} already exists in {region}.");
        if (table.Status != "ACTIVE" || peers.Exists(static peer => peer.State != ReplicaState.Active))
            throw ApiException.ResourceInUse($"A replica of the table {table.Name} is being created or deleted.");
        if (peers.Count + 1 >= ReplicaSet.MaxReplicas)
            throw ApiException.Validation($"A table can have replicas in at most {ReplicaSet.MaxReplicas} regions.");

        if (peers.Count > 0 && table.Replicas!.Local().Region is var known && known != table.Region)
            throw ApiException.Validation(
                $"The other replicas of {table.Name} know this region as {known}. Correct dynamo.dynamodb.region.");

        // Every pair of regions must work in both directions before anything changes.
        var regions = peers.ConvertAll(static peer => peer.Region);
        var probes = regions.Select(other => new ProbeRequest(other, [region], IsTarget: false))
            .Prepend(new ProbeRequest(region, [service.Region.Name, .. regions], IsTarget: true));
        foreach (var probe in probes) await service.Region.Call<bool>(table.Name, probe);
        if (table.HasVectors) await RequireVectors(service, table, region);

        table = await service.Histories.Change(table, drains: false, (current, _) =>
            current with { Replicas = ReplicasOf(current) });
        var local = new LocalReplica(service, table);
        var join = new JoinRequest(region, ReplicaReport.Of(await local.Read()));
        var joined = await service.CallAsOrigin<ReplicaReport>(table.Name, join);
        table = await local.Change(set =>
            (overrides?.ApplyTo(set, joined.Replicas.Self, call.Time.GetUtcNow()) ?? set).Merge(joined.Replicas));
        call.Jobs.Wake();
        return table;
    }

    private static async Task RequireVectors(DynamoDbService service, TableDefinition table, string region)
    {
        var probe = new ProbeRequest(region, [], IsTarget: false) { WantsLevel = true };
        var level = await service.Region.Call<JsonElement>(table.Name, probe);
        if (level.ValueKind != JsonValueKind.Number || level.GetInt32() < ReplicaSet.MergeLevel)
            throw VectorDefinition.TooOld(region);
    }

    // The region may have been renamed since the table last had a replica.
    private static ReplicaSet ReplicasOf(TableDefinition table) => table.Replicas switch
    {
        null => ReplicaSet.New(table.Region),
        var set when set.Local().Region != table.Region && set.Peers().Count == 0 && table.WhyReadOnly() is null =>
            set.Independent(table.Region),
        var set => set,
    };

    private static async Task<TableDefinition> Delete(ApiCall call, TableDefinition table, Replica peer)
    {
        var local = new LocalReplica(call.Service, table);
        var json = new JsonObject { ["TableName"] = table.Name }.ToJsonString();

        // This detects a cluster whose disks have all returned to snapshots.
        await local.Verify((await local.Sync(peer)).Cursor);
        await local.Forward(peer, "DeleteTable", json);
        return await local.Change(set => set.Advance(peer.Id, ReplicaState.Leaving));
    }
}
