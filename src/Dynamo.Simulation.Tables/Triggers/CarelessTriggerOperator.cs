namespace Dynamo.Simulation.Tables;

/// <summary>Issues any trigger command during disasters, and checks that only an accepted gap loses records.</summary>
internal sealed class CarelessTriggerOperator(TableCluster cluster, RunJournal journal)
{
    public const string Checker = "a restored cluster calls no handler";

    private readonly List<Trigger> _triggers = [];

    public async Task<SimulatedHandler> Create(PromisedTable table)
    {
        var handler = new SimulatedHandler(cluster, table.Requests.TableName, $"trigger-{journal.NextId()}");
        var trigger = new Trigger(table, handler);
        handler.Flakiness = 0.2;
        _triggers.Add(trigger);
        if ((await cluster.Call("CreateTrigger", handler.RandomSettings(cluster.Pick(["start", "latest"])))).IsOk)
            trigger.FirstValue = journal.NextId();
        return handler;
    }

    public Task IssueCommand(PromisedTable table)
    {
        if (_triggers is [] || cluster.Random.Chance(0.25)) return Create(table);
        var trigger = cluster.Pick(_triggers);
        return cluster.Random.Chance(0.2) ? AcceptGap(trigger) : cluster.Call(
            cluster.Pick(["PauseTrigger", "ResumeTrigger", "ResumeTrigger", "UpdateTrigger", "DeleteTrigger"]),
            trigger.Handler.RandomSettings());
    }

    /// <summary>Notes that every node has been stopped, and is about to start from a backup.</summary>
    public void OnRestore()
    {
        foreach (var trigger in _triggers) trigger.CallsAtRestore ??= trigger.Handler.Calls;
    }

    /// <summary>Resumes the triggers, and waits until each has delivered a new item and all that it owes.</summary>
    public Task Finish() => Task.WhenAll(_triggers.Select(Finish));

    private async Task Finish(Trigger trigger)
    {
        var (table, handler) = trigger;
        long? last = null;
        await cluster.Until(async () =>
        {
            if (await handler.Status() is not { } status || status.GetProperty("table_deleted").GetBoolean())
                return true;
            switch (status.Text("state"))
            {
                case "ended":
                    return true;
                case "stopped":
                    journal.Situations.Add("a trigger that stops at a gap");
                    last = null;
                    return (await AcceptGap(trigger)).Error == ApiResponse.Invalid;
                case "paused":
                    await cluster.Call("ResumeTrigger", handler.Request());
                    return false;
                default:
                    last ??= await Put(table);
                    return !table.Expected.Where(value => value > trigger.FirstValue && !trigger.MayHaveGap)
                        .Append(last.Value).Except(handler.Records.Select(SimulatedHandler.ValueOf)).Any();
            }
        });
        CheckSilence(trigger);
    }

    private async Task<long> Put(PromisedTable table)
    {
        var value = journal.NextId();
        var request = (table.Requests with { Number = value }).Put("h00", value);
        await cluster.Insist("PutItem", request, ApiResponse.NotFound);
        return value;
    }

    private Task<ApiResponse> AcceptGap(Trigger trigger)
    {
        CheckSilence(trigger);
        trigger.CallsAtRestore = null;
        trigger.MayHaveGap = true;
        return cluster.Call("ResumeTrigger", trigger.Handler.Request(("AcceptGap", true)));
    }

    private void CheckSilence(Trigger trigger)
    {
        if (trigger.Handler.Calls > trigger.CallsAtRestore)
            journal.Report(Checker, $"{trigger.Handler.Name} was called after a restore, without --accept-gap.");
    }

    private sealed record Trigger(PromisedTable Table, SimulatedHandler Handler)
    {
        // The values above it were written after the trigger's creation.
        public long? FirstValue { get; set; }

        public int? CallsAtRestore { get; set; }

        public bool MayHaveGap { get; set; }
    }
}
