namespace Dynamo.DynamoDb;

/// <summary>A job of off-site backups, which one node repeats at a fraction of the interval between rounds.</summary>
internal sealed class OffsiteJob(
    DynamoDbService service, string activity, double rounds,
    Func<DynamoDbService, TableStore, CancellationToken, Task> run) : Job(activity, slots: 1)
{
    public override TimeSpan? RetryAfter => Interval / 2;

    private TimeSpan Interval => service.Store.Limits.OffsiteRoundEvery * rounds;

    public static Job[] All(DynamoDbService service) => !service.Offsite.IsConfigured ? [] :
    [
        new OffsiteJob(service, "Uploading changes to", 1, ArchiveRound.Run),
        new OffsiteJob(service, "Uploading bases to", 0.5, BaseScan.Run),
        new OffsiteJob(service, "Verifying and expiring the backups in", 2, OffsiteRetention.Run),
        new OffsiteJob(service, "Restoring from", 0.25, OffsiteRestore.Run),
    ];

    public override ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll) =>
        new([new JobStep(Kind: null, "offsite", $"{service.Offsite.Settings.Location}", () => Step(poll.Cancel))]);

    // Polls become rare with many tables, so each step checks whether its node has taken over.
    private async Task<TimeSpan> Step(CancellationToken cancel)
    {
        if (!service.Offsite.Leads) return Interval / 4;
        var startedAt = service.Time.GetTimestamp();
        await run(service, service.Store, cancel);
        return Interval * Math.Max(0.1, 1 - (service.Time.GetElapsedTime(startedAt) / Interval));
    }
}
