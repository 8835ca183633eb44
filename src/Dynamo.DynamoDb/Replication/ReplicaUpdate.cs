using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>An UpdateTable request with <c>ReplicaUpdates</c>. Terraform matches the wording of its errors.</summary>
internal static class ReplicaUpdate
{
    private static readonly string[] Actions = ["Create", "Update", "Delete"];

    private static readonly string[] OtherChanges =
    [
        "BillingMode", "ProvisionedThroughput", "OnDemandThroughput", "WarmThroughput", "GlobalSecondaryIndexUpdates",
        "StreamSpecification", "SSESpecification", "TableClass", "DeletionProtectionEnabled",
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
            select (action, Region: body.RequiredString("RegionName", 1, 64), body)).ToList();
        foreach (var update in updates) RejectOthers(update.body, "RegionName");
        UnsupportedParameters.Check(request);
        if (updates is not [var (kind, region, _)] || OtherChanges.Any(request.Has))
            throw ApiException.InvalidParameter(
                "A request with ReplicaUpdates must create, update or delete one replica, and change nothing else");
        if (region == call.Service.Region.Name)
            throw ApiException.Validation(
                $"Cannot add, delete, or update the local region {region} through ReplicaUpdates. "
                + "Send the request to another region, or use DeleteTable.");

        var table = await call.Catalog.Describe(name).ConfigureAwait(false);
        if (table.Replicas?.Detached is not null) throw ApiException.Validation(table.WhyReadOnly()!);
        if (kind == "Create") return await Create(call, table, region).ConfigureAwait(false);
        var peer = table.Replicas?.PeerIn(region) ?? throw ApiException.Validation(
            "Replica specified in the Replica Update or Replica Delete action of the request was not found.");
        return kind == "Delete" ? await Delete(call, table, peer).ConfigureAwait(false) : table;
    }

    private static void RejectOthers(RequestReader structure, params string[] supported)
    {
        var others = structure.Json.EnumerateObject().Select(static member => member.Name).Except(supported);
        if (others.FirstOrDefault(structure.Has) is { } name)
            throw ApiException.InvalidParameter(
                $"Dynamo.Akka only creates and deletes replicas by region. Remove {name} from ReplicaUpdates.");
    }

    private static async Task<TableDefinition> Create(ApiCall call, TableDefinition table, string region)
    {
        var (service, peers) = (call.Service, table.Replicas?.Peers() ?? []);
        PeerOperations.RequireLevel(service);
        if (table.Replicas?.PeerIn(region) is { State: <= ReplicaState.Active })
            throw ApiException.Validation($"A replica of the table {table.Name} already exists in {region}.");
        if (table.Status != "ACTIVE" || peers.Exists(static peer => peer.State != ReplicaState.Active))
            throw ApiException.ResourceInUse($"A replica of the table {table.Name} is being created or deleted.");
        if (peers.Count + 1 >= ReplicaSet.MaxReplicas)
            throw ApiException.Validation($"A table can have replicas in at most {ReplicaSet.MaxReplicas} regions.");

        // Every pair of regions must work in both directions before anything changes.
        var regions = peers.ConvertAll(static peer => peer.Region);
        var probes = regions.Select(other => new ProbeRequest(other, [region], IsTarget: false))
            .Prepend(new ProbeRequest(region, [service.Region.Name, .. regions], IsTarget: true));
        foreach (var probe in probes) await service.Region.Call<bool>(table.Name, probe).ConfigureAwait(false);

        table = await service.Histories.Change(table, drains: false, (current, _) =>
            current with { Replicas = current.Replicas ?? ReplicaSet.New(service.Region.Name) }).ConfigureAwait(false);
        var local = new LocalReplica(service, table);
        var join = new JoinRequest(region, ReplicaReport.Of(await local.Read().ConfigureAwait(false)));
        var joined = await service.Region.Call<ReplicaReport>(table.Name, join).ConfigureAwait(false);
        table = await local.Change(set => set.Merge(joined.Replicas)).ConfigureAwait(false);
        call.Sweeper.Wake();
        return table;
    }

    private static async Task<TableDefinition> Delete(ApiCall call, TableDefinition table, Replica peer)
    {
        var local = new LocalReplica(call.Service, table);
        var json = JsonSerializer.Serialize(new { TableName = table.Name });
        await local.Call<string>(peer, new ForwardRequest(peer.Region, "DeleteTable", json)).ConfigureAwait(false);
        return await local.Change(set => set.Advance(peer.Id, ReplicaState.Leaving)).ConfigureAwait(false);
    }
}
