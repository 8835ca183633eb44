namespace Dynamo.DynamoDb;

/// <summary>Runs a <see cref="TableCopy"/> for each unfinished backup or restored table.</summary>
internal sealed class FillJob(DynamoDbService service) : Job("A backup or restore of the table", slots: 2)
{
    public override async ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll) =>
        from table in await poll.WithArchive()
        where table.Filling is { IsOffsite: false }
        let step = JobStep.Of(
            TaskKinds.OfCopy(table), table.Id, table.Name, () => TableCopy.Run(service, table, poll.Cancel))
        where table.Transfer is not { Fills: true }
        select step with { Key = table.Filling!.Id };
}
