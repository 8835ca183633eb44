namespace Dynamo.DynamoDb;

/// <summary>The job that delivers stream records to handlers. See docs/design/stream-triggers.md.</summary>
/// <remarks>Its steps are not limited in number, because hanging handlers would take every slot.</remarks>
internal sealed class TriggerJob(DynamoDbService service) : Job("Running the triggers of the table", int.MaxValue)
{
    public const string Kind = "trigger";

    // The lanes of a larger table are spread over several nodes, each of which polls its log.
    private const int LanesPerWatch = 4;

    private Dictionary<string, LogWatch> _watches = [];
    private Dictionary<(string Id, int Revision), HandlerState> _handlers = [];

    public override TimeSpan? RetryAfter => TimeSpan.FromSeconds(1);

    public DynamoDbService Service => service;

    /// <summary>The limit on the log pages in memory.</summary>
    public TaskSlots Reads { get; } = new(8);

    /// <summary>The limit on the records that wait for their handlers.</summary>
    public ByteBudget Memory { get; } = new(32 << 20);

    public override async ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll)
    {
        // A table that has just been deleted can be listed twice.
        var tables = (await poll.WithArchive()).Where(it => it.Triggers is not []).DistinctBy(it => it.Id).ToList();
        var origin = new TriggerOrigin(service.Node);
        var handlers = tables.SelectMany(static table => table.Triggers).Select(static it => (it.Id, it.Revision))
            .Distinct().ToDictionary(static key => key, key => _handlers.GetValueOrDefault(key) ?? new(service.Time));
        var groups =
            from table in tables
            from trigger in table.Triggers
            where trigger.Mode == TriggerMode.Running && trigger.Generation == table.History?.Generation
            let stream = trigger.StreamIn(table)
            where stream is not null && !origin.IsCopy(trigger)
            let handler = handlers[(trigger.Id, trigger.Revision)]
            from index in Enumerable.Range(0, TriggerLane.CountOf(trigger))
            group new TriggerLane(this, new TableStream(table, stream), trigger, handler, index)
                by $"{table.History!.Log}-{index / LanesPerWatch}";
        var (steps, watches) = (new List<JobStep>(), new Dictionary<string, LogWatch>());
        foreach (var lanes in groups)
        {
            var (table, owners) = (lanes.First().Table, new WorkOwners(TableStore.ClaimKey(Kind, lanes.Key)));
            var watch = watches[lanes.Key] = _watches.GetValueOrDefault(lanes.Key) ?? new LogWatch(this, table);
            watch.Lanes = [.. lanes.Select(lane => Array.Find(watch.Lanes, known => known.Key == lane.Key) ?? lane)];
            steps.Add(new JobStep(Kind, lanes.Key, table.Name, watch.Poll) { Owners = owners });
            foreach (var lane in watch.Lanes)
                steps.Add(new(Kind, lane.Key, table.Name, () => lane.Run(watch, poll.Cancel)) { Owners = owners });
        }

        foreach (var table in tables.Where(table => table.Triggers.Any(origin.IsOutdated)))
        {
            var owners = new WorkOwners(TableStore.ClaimKey(Kind, table.Id));
            steps.Add(new(Kind, table.Id, table.Name, () => Refresh(table, origin)) { Owners = owners });
        }

        _watches = watches;
        _handlers = handlers;
        return steps;
    }

    private async Task<StepPause> Refresh(TableDefinition table, TriggerOrigin origin)
    {
        await service.Catalog.TryChange(table, origin.Refresh);
        return 2 * JobPoll.Every;
    }
}
