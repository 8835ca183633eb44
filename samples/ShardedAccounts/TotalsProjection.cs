using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Dynamo.Client;
using Dynamo.Hosting;
using Dynamo.Persistence;

namespace ShardedAccounts;

/// <summary>The sums of all bookings up to an offset.</summary>
internal sealed record Totals(long Offset = 0, decimal Deposits = 0, decimal Withdrawals = 0)
{
    public Totals Add(EventEnvelope envelope)
    {
        decimal amount = envelope.Event is Booked booked ? booked.Amount : 0;
        return new Totals(
            ((Sequence)envelope.Offset).Value, Deposits + Math.Max(amount, 0), Withdrawals - Math.Min(amount, 0));
    }
}

/// <summary>A projection that stores its result and its offset in one key, and so counts each event once.</summary>
/// <remarks>Every instance runs it. One that loses a compare-and-set pauses, and then resumes from the key.</remarks>
internal sealed class TotalsProjection(ActorSystem system, ILogger<TotalsProjection> log) : BackgroundService
{
    public const string BucketType = "projections";

    private const string Key = "totals";
    private const int MaxBatch = 1000;
    private static readonly string Bucket = BucketName.Of(BucketType, "bank");
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(100), Pause = TimeSpan.FromSeconds(5);

    public static async Task<Totals> Read(ActorSystem system) =>
        await system.GetDynamoClient().ReadAsync<Totals>(Bucket, Key) ?? new Totals();

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            try
            {
                await Resume(system.GetDynamoClient(), stoppingToken);
            }
            catch (Exception fault) when (fault is DynamoException or DynamoPersistenceException)
            {
                log.LogWarning("The projection has failed, and will resume. {Reason}", fault.Message);
            }
            catch (StreamDetachedException)
            {
                // The application is stopping.
                return;
            }

            await Task.Delay(Pause, stoppingToken);
        }
    }

    private async Task Resume(DynamoClient dynamo, CancellationToken cancel)
    {
        var stored = await dynamo.ReadEntryAsync<Totals>(Bucket, Key, cancellationToken: cancel);
        var (totals, version) = (stored.Value ?? new Totals(), stored.Version);
        var batches = system.ReadJournalFor<DynamoReadJournal>(DynamoReadJournal.Identifier)
            .AllEvents(Offset.Sequence(totals.Offset))
            .GroupedWithin(MaxBatch, BatchDelay)
            .RunAsAsyncEnumerable(system.Materializer());
        try
        {
            await foreach (var batch in batches.WithCancellation(cancel))
            {
                totals = batch.Aggregate(totals, static (sum, envelope) => sum.Add(envelope));
                var written = await dynamo.TryReplaceAsync(Bucket, Key, totals, version, cancellationToken: cancel);
                if (written.Version is null) return;
                version = written.Version;
            }
        }
        catch (DynamoPersistenceException fault) when (fault.Fault == PersistenceFault.InvalidOffset)
        {
            // The cluster has been restored, so the totals are computed again from the first event.
            await dynamo.TryDeleteAsync(Bucket, Key, version, cancellationToken: cancel);
        }
    }
}
