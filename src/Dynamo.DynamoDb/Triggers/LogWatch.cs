namespace Dynamo.DynamoDb;

/// <summary>The step that polls a table's log for all of its triggers, and resumes the lanes that have work.</summary>
internal sealed class LogWatch(TriggerJob job, TableDefinition table)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(125), MaxInterval = 8 * MinInterval;

    private TimeSpan _interval;

    public TriggerLane[] Lanes { get; set; } = [];

    /// <summary>The result of the last poll, or null.</summary>
    public LogExtent? Extent { get; private set; }

    public async Task<StepPause> Poll()
    {
        var extent = await new TableLog(job.Service.Store, table).ReadExtent();
        if (Extent?.Ends.SequenceEqual(extent.Ends) != true) _interval = MinInterval;
        else if (_interval < MaxInterval) _interval *= 2;
        Extent = extent;
        foreach (var lane in Lanes.Where(lane => lane.HasWork(extent))) job.Service.Jobs.Resume(job, lane.Key);

        // The polls of all tables fall on the same instants, so that they share messages and thread wake-ups.
        var untilNext = _interval - TimeSpan.FromTicks(job.Service.Time.GetUtcNow().Ticks % _interval.Ticks);
        return untilNext < MinInterval / 4 ? untilNext + _interval : untilNext;
    }
}
