namespace Dynamo.DynamoDb;

/// <summary>The job that replicates global tables, each on the first reachable node in the table's order.</summary>
/// <remarks>It takes no claim, so another node continues as soon as the failure detector reports a crash.</remarks>
internal sealed class Replicator(DynamoDbService service) : Job("Replicating the table", slots: int.MaxValue)
{
    private static readonly TimeSpan WatchEvery = TimeSpan.FromMilliseconds(500);

    private volatile Dictionary<ulong, ReplicaWorker> _workers = [];
    private (object? Ring, NodeId[] Reachable) _watched = (null, []);

    public override TimeSpan? RetryAfter => TimeSpan.FromSeconds(1);

    public override TimeSpan WarnAfter => TimeSpan.FromSeconds(10);

    public override ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll)
    {
        var tables = poll.Tables.FindAll(static table => table.Replicas is { Detached: null });
        var workers = tables.ToDictionary(static table => table.Replicas!.Self, table =>
            _workers.GetValueOrDefault(table.Replicas!.Self) ?? new(this, new(service, table), table.Replicas));
        var steps = tables.SelectMany(table => workers[table.Replicas!.Self].Steps(table.Replicas, poll.Cancel))
            .ToList();
        var led = workers.Values.Where(static worker => worker.Leads).ToList();
        foreach (var (i, worker) in led.Index()) worker.Pace.SetTurn((double)i / led.Count, tables.Count);
        foreach (var (id, former) in _workers)
            if (former is { Leads: true, IsGone: false } && workers.TryAdd(id, former)) steps.Add(former.LastStep());

        _workers = workers;
        var receivers = workers.Values.SelectMany(static worker => worker.Receivers())
            .ToLookup(static receiver => receiver.Signal, static receiver => receiver.Receive);
        service.Node.TableMailbox()?.Receivers = receivers;
        if (tables is [var first, ..]) steps.Add(new JobStep(null, "members", first.Name, WatchMembers));
        return new(steps);
    }

    /// <summary>Makes every idle table take a turn now, because one of them cannot reach a peer.</summary>
    public void CheckAll()
    {
        foreach (var worker in _workers.Values) worker.Pace.TakeTurn();
    }

    // The lead may have moved, and signals may have been lost.
    private Task<TimeSpan> WatchMembers()
    {
        var view = service.Node.View();
        NodeId[] reachable = view is null ? [] : [.. view.Everybody.Where(view.IsReachable)];
        if (!ReferenceEquals(view?.Ring, _watched.Ring) || !reachable.SequenceEqual(_watched.Reachable))
            foreach (var worker in _workers.Values) worker.Pace.Wake();
        _watched = (view?.Ring, reachable);
        return Task.FromResult(WatchEvery);
    }
}
