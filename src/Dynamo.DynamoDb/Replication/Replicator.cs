namespace Dynamo.DynamoDb;

/// <summary>The job that replicates global tables, each on the first reachable node in the table's order.</summary>
/// <remarks>It takes no claim, so another node continues as soon as the failure detector reports a crash.</remarks>
internal sealed class Replicator(DynamoDbService service) : Job("Replicating the table", slots: int.MaxValue)
{
    private volatile Dictionary<ulong, ReplicaWorker> _workers = [];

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
        foreach (var (i, worker) in led.Index()) worker.SetTurn((double)i / led.Count, tables.Count);
        foreach (var (id, former) in _workers)
            if (former is { Leads: true, IsGone: false } && workers.TryAdd(id, former)) steps.Add(former.LastStep());

        _workers = workers;
        var receivers = workers.Values.SelectMany(static worker => worker.Receivers())
            .ToLookup(static receiver => receiver.Signal, static receiver => receiver.Receive);
        service.Node.TableMailbox()?.Receivers = receivers;
        return new(steps);
    }

    /// <summary>Makes every idle table take a turn now, because one of them cannot reach a peer.</summary>
    public void CheckAll()
    {
        foreach (var worker in _workers.Values) worker.TakeTurn();
    }

    public override void OnMembersChanged()
    {
        foreach (var worker in _workers.Values) worker.OnMembersChanged();
    }
}
