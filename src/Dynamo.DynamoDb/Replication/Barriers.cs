namespace Dynamo.DynamoDb;

/// <summary>Waits until one replica has every version that another held at the start.</summary>
internal static class Barriers
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100), MaxPause = TimeSpan.FromSeconds(2);

    /// <summary>Waits until some peers have the local replica's versions.</summary>
    public static async Task BarrierTo(this LocalReplica local, IEnumerable<Replica> peers, CancellationToken cancel)
    {
        var ends = await local.Drain();
        foreach (var peer in peers)
        {
            var cursor = await Await(
                local, peer, ends, async () => (await local.Sync(peer)).Cursor, cancel);
            await local.Verify(cursor);
        }
    }

    /// <summary>Waits until the local replica has the versions of some peers.</summary>
    public static async Task BarrierFrom(this LocalReplica local, IEnumerable<Replica> peers, CancellationToken cancel)
    {
        foreach (var peer in peers)
        {
            var report = await local.Sync(peer, drains: true);
            await Await(local, peer, report.Ends, () => local.ReadCursor(peer.Id), cancel);
        }
    }

    private static async Task<ReplicaCursor> Await(
        LocalReplica local, Replica peer, IReadOnlyList<long> ends, Func<Task<ReplicaCursor?>> read,
        CancellationToken cancel)
    {
        for (var pause = FirstPause; ;)
        {
            if (await read() is { } cursor && cursor.HasReached(ends)) return cursor;
            if (!(await local.Get()).Replicas!.Follows(peer.Id))
                throw ApiException.Unavailable($"The replica in {peer.Region} has been removed.");
            await Task.Delay(pause, local.Service.Time, cancel);
            if (pause < MaxPause) pause *= 1.5;
        }
    }
}
