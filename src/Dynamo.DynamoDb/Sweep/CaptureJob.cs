namespace Dynamo.DynamoDb;

/// <summary>Marks a table's log as complete once capture has begun. Its steps mostly wait.</summary>
internal sealed class CaptureJob(Histories histories) : Job("Starting the history of the table", slots: 256)
{
    public override async ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll) =>
        from table in await poll.WithArchive()
        where table is { IsCapturing: true, History.CompleteAt: null }
        select JobStep.Of(TaskKinds.History, table.Id, table.Name, () => histories.Complete(table, poll.Cancel));
}
