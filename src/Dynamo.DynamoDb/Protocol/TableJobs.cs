namespace Dynamo.DynamoDb;

/// <summary>All background work on tables.</summary>
internal static class TableJobs
{
    public static Job[] Of(DynamoDbService service) =>
    [
        new Replicator(service),
        new TriggerJob(service),
        new FillJob(service),
        new TransferJob(service),
        new CaptureJob(service.Histories),
        new HistoryMaintenance(service),
        .. OffsiteJob.All(service),
        new HiddenTableJob(service.Catalog),
        new IndexConversion(service),
        new EntryCleanup(service.Store),
        new PassJob(service, isAwaited: true),
        new PassJob(service, isAwaited: true) { IsForLargeTables = true },
        new PassJob(service, isAwaited: false),
        new ExpiryJob(service, polls: false),
        new ExpiryJob(service, polls: true),
        new TablePurge(service.Store, service.Catalog),
    ];
}
