namespace Dynamo.DynamoDb;

/// <summary>The step that serves some of a trigger's shards in turn, with one call at a time.</summary>
internal sealed class TriggerLane(
    TriggerJob job, TableStream stream, TriggerDefinition trigger, HandlerState handler, int index)
{
    // A claim costs two writes, so it is kept between records. It ends regularly, so that the lane can move.
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(2), MaxStep = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(50);
    private static readonly StepPause UntilResumed = new(CheckEvery, TimeSpan.FromMinutes(1));

    // It is null until the cursors have been read, and empty once the trigger has stopped.
    private volatile ShardDelivery[]? _shards;

    public TableDefinition Table => stream.Table;

    /// <summary>The step's identity, which changes with everything that the lane takes from the definition.</summary>
    public string Key { get; } = $"{trigger.Id} {trigger.Revision} {index} {stream.Definition.Ends.Length} "
        + stream.Table.Archived?.Id;

    private TableStore Store => job.Service.Store;

    public static int CountOf(TriggerDefinition trigger) =>
        Math.Min(trigger.Options.Concurrency ?? int.MaxValue, trigger.Starts.Length);

    public bool HasWork(LogExtent extent) =>
        extent.Generation == trigger.Generation && _shards?.Any(shard => shard.IsDue(extent)) != false;

    public async Task<StepPause> Run(LogWatch watch, CancellationToken cancel)
    {
        if (watch.Extent is not { } extent || extent.Generation != trigger.Generation) return UntilResumed;
        if (_shards is null) await Load(extent);
        if (HasWork(extent))
        {
            var claimKey = TableStore.ClaimKey(TriggerJob.Kind, $"{trigger.Id}-{index}");
            await JobClaim.Run(Store, claimKey, claim => Deliver(claim, watch, cancel));
        }

        if (!stream.Definition.Ends.IsEmpty && (await TriggerCursor.ReadAll(Store, trigger))
            .All(cursor => cursor.At.Page >= stream.EndOf(cursor.At.Shard)))
            await job.Service.ReplaceTrigger(Table, trigger, trigger with { Mode = TriggerMode.Ended });
        return UntilResumed;
    }

    private async Task Deliver(JobClaim claim, LogWatch watch, CancellationToken cancel)
    {
        await Load(watch.Extent!);
        var time = Store.Time;
        var (startedAt, activeAt) = (time.GetTimestamp(), time.GetTimestamp());
        while (time.GetElapsedTime(startedAt) < MaxStep && time.GetElapsedTime(activeAt) < Linger)
        {
            if (!HasWork(watch.Extent!)) await Task.Delay(CheckEvery, time, cancel);
            foreach (var shard in _shards!.Where(shard => shard.IsDue(watch.Extent!)))
            {
                await shard.TakeTurn(async () => await IsCurrent() && claim.IsHeld, cancel);
                activeAt = time.GetTimestamp();
            }
        }
    }

    private async Task Load(LogExtent extent)
    {
        var cursors = await TriggerCursor.ReadAll(Store, trigger);
        var shards = _shards ?? [.. cursors.Where(cursor => cursor.At.Shard % CountOf(trigger) == index)
            .Select(cursor => new ShardDelivery(job, stream, trigger, handler, cursor))];
        foreach (var shard in shards) shard.Reload(cursors[shard.Cursor.At.Shard]);
        _shards = TriggerStatus.FindGap(Table, trigger, extent, cursors) is null ? shards : [];
    }

    // Every change of a trigger waits for the caches, so no call starts after a pause or a deletion has returned.
    private async Task<bool> IsCurrent()
    {
        var catalog = job.Service.Catalog;
        var current = Table.Archived is null ? await catalog.TryGet(Table.Name) : await catalog.Reread(Table);
        return current is not null && current.Triggers.Any(trigger.IsSameRevision)
            && trigger.StreamIn(current)?.Ends.Length == stream.Definition.Ends.Length;
    }
}
