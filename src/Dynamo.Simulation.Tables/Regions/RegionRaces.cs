namespace Dynamo.Simulation.Tables;

/// <summary>Arranges the races with the removal of a marker that random faults produce too rarely.</summary>
internal sealed class RegionRaces(TableCluster[] regions, RegionNetwork network, RegionClients clients)
{
    // Enough for a round of barriers at the longest interval.
    private const long RemovalTime = 10 * Second;

    private readonly TableCluster _one = regions[0], _other = regions[1];
    private readonly RegionHooks _hooks = (RegionHooks)regions[0].Mutant!;
    private readonly string _key = clients.NewKey();

    /// <summary>Runs one of the races for half of all seeds. The checkers judge its key in the end.</summary>
    public async Task Run(ulong seed)
    {
        _other.ClockOffset = TimeSpan.FromHours(-1);
        await ((seed % 6) switch
        {
            1 => RecreateWhilePeerHasMarker(),
            2 => PutJustBeforeMarkerArrives(),
            3 => ResumeFollowerAfterRemoval(),
            _ => Task.CompletedTask,
        });
        _other.ClockOffset = TimeSpan.Zero;
        _hooks.Holds = null;
    }

    private async Task RecreateWhilePeerHasMarker()
    {
        Hold(_one, static (_, request) => request is FindRequest);
        await clients.WriteInOrder(_one, _key, AccessKind.Delete);
        await _one.AwaitPeers();
        await _one.Delay(RemovalTime);
        await clients.WriteInOrder(_other, _key, AccessKind.Put);
        await _other.AwaitPeers();
    }

    private async Task PutJustBeforeMarkerArrives()
    {
        await _one.Delay(RemovalTime);
        foreach (var region in regions) network.Cut(_other, region, 3 * Second);
        Hold(_one, IsFollowerRead);
        await clients.WriteInOrder(_one, _key, AccessKind.Delete);
        await clients.WriteInOrder(_other, _key, AccessKind.Put);

        // The writes are concurrent, so either may win.
        clients.Expected.Remove(_key);
        await _one.Delay(RemovalTime);
    }

    private async Task ResumeFollowerAfterRemoval()
    {
        await _one.AwaitPeers();
        var resumeAt = _one.Now + (3 * Second);
        Hold(_other, (operation, request) => operation == RegionHooks.Rival
            ? request is ConsistentWriteRequest { Capture: not null }
            : _one.Now < resumeAt && IsFollowerRead(operation, request));
        await clients.WriteInOrder(_one, _key, AccessKind.Put);
        await _one.Delay(Second);
        RegionOperator.StartRival(_other, _one);
        await _one.AwaitPeers();
        await clients.WriteInOrder(_one, _key, AccessKind.Delete);
        await _one.Delay(RemovalTime);
    }

    private static bool IsFollowerRead(string? operation, ClientRequest request) =>
        operation is null && request is GetRequest { NamesTombstone: true };

    private void Hold(TableCluster region, Func<string?, ClientRequest, bool> holds) => _hooks.Holds =
        (process, operation, request) => process.Service.Region == region.Region && holds(operation, request);
}
