namespace Dynamo.DynamoDb;

/// <summary>Lets a new replica copy from one peer at a time. The others then only offer their versions.</summary>
internal sealed class FirstCopy(LocalReplica local)
{
    private ulong _source;

    /// <summary>Returns whether the replica has yet to finish a copy from any peer.</summary>
    public async Task<bool> IsUnfinished(ReplicaSet set)
    {
        if (set.Local().State != ReplicaState.Copying) return false;
        foreach (var peer in set.Peers())
            if (await local.ReadCursor(peer.Id) is { Copy: null }) return false;
        return true;
    }

    /// <summary>Makes a peer the source, unless another is.</summary>
    public bool TryTake(ReplicaSet set, ulong peer)
    {
        var source = Interlocked.CompareExchange(ref _source, peer, 0);
        if (source != 0 && !set.Follows(source)) Release(source);
        return source == 0 || source == peer;
    }

    public void Release(ulong peer) => Interlocked.CompareExchange(ref _source, 0, peer);
}
