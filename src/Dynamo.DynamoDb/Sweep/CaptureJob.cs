namespace Dynamo.DynamoDb;

/// <summary>Marks a table's log as complete once capture has begun. Its steps mostly wait.</summary>
internal sealed class CaptureJob(Histories histories) : Job("Starting the history of the table", slots: 256)
{
    public override async ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll) =>
        from table in await poll.WithArchive()
        where table is { IsCapturing: true, CanBeMirrored: false }
        select JobStep.Of(TaskKinds.History, table.Id, table.Name, () => Run(table, poll.Cancel));

    private async Task Run(TableDefinition table, CancellationToken cancel)
    {
        if (await histories.Complete(table, cancel) is { } current) await histories.CheckBackfill(current);
    }
}
