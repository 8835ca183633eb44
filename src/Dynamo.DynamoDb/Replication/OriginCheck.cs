namespace Dynamo.DynamoDb;

/// <summary>Tells a region from a copy of its disks, which has the same ids and credentials.</summary>
/// <remarks>
/// The region is the cluster that its peers' endpoints lead to. Before its first call to a peer, a node stores the
/// random id of its process, and has the peer call the region back. Only the node's own cluster has that id.
/// </remarks>
internal static class OriginCheck
{
    private const int Level = 13;

    /// <summary>Calls a peer, unless that peer knows another cluster as this region.</summary>
    public static async Task<T> CallAsOrigin<T>(this DynamoDbService service, string table, PeerRequest request)
    {
        if (!service.ConfirmedPeers.ContainsKey(request.To) && service.Node.View()?.FormatLevel >= Level)
        {
            var origin = new ProbeOrigin(service.Node.Self.Name, service.Process);
            await Store(service.Store, origin);
            var probe = new ProbeRequest(request.To, [service.Region.Name], IsTarget: false) { Origin = origin };
            await service.Region.Call<bool>(table, probe);
            service.ConfirmedPeers[request.To] = true;
        }

        return await service.Region.Call<T>(table, request);
    }

    /// <summary>Throws if a probe that a peer has passed on began in another cluster.</summary>
    public static async Task RequireOwn(DynamoDbService service, ProbeOrigin origin)
    {
        if (LocalReplica.Decode<ProbeOrigin>(await service.Store.Read(KeyOf(origin))) == origin) return;
        throw ApiException.Validation(
            $"The peer's endpoints for {service.Region.Name} lead to another cluster, so the caller may be a copy of "
            + "its disks. In a copy, remove the other replicas with 'dynamo replica remove REGION --force'. Otherwise "
            + "correct dynamo.dynamodb.peers in the peer.");
    }

    // A write that loses a race has lost it to another step of this process, which stores the same value.
    private static async Task Store(TableStore store, ProbeOrigin origin)
    {
        var row = await store.Read(KeyOf(origin));
        if (LocalReplica.Decode<ProbeOrigin>(row) == origin) return;
        await store.CompareAndSet(
            KeyOf(origin), row?.Context ?? default, new Value { Body = TableCodec.Serialize(origin) });
    }

    private static Key KeyOf(ProbeOrigin origin) => TableStore.KeyOf("origin", origin.Node);
}
