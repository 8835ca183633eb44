namespace Dynamo.DynamoDb;

/// <summary>
/// One attempt of the sweep to fill a backup or a restored table. See docs/design/dynamodb-streams.md.
/// </summary>
/// <remarks>
/// It copies the source's current items, and then undoes the changes after the cut. Each attempt has its own bucket, so
/// one that resumes after a pause cannot damage the result of its successor.
/// </remarks>
internal sealed class TableCopy
{
    private const string Name = "copy";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);

    private readonly DynamoDbService _service;
    private readonly SweepStore _store;
    private readonly SweepClaim _claim;
    private readonly SweepPace _pace;
    private readonly TableDefinition _target;
    private readonly CancellationToken _cancel;

    private TableCopy(
        DynamoDbService service, SweepStore store, SweepClaim claim, TableDefinition target, CancellationToken cancel)
    {
        (_service, _store, _claim, _target, _cancel) = (service, store, claim, target, cancel);
        _pace = new SweepPace(store, service.Time, SweepPace.Prompt);
    }

    private CopyJob Job => _target.Filling!;

    private Catalog Catalog => _service.Catalog;

    /// <summary>Runs an attempt, unless another node has claimed the job.</summary>
    /// <exception cref="CopyImpossibleException">The source lacks data, so the target has been deleted.</exception>
    public static Task Run(
        DynamoDbService service, SweepStore store, TableDefinition listed, CancellationToken cancel) =>
        SweepClaim.Run(store, SweepStore.ClaimKey(Name, listed.Filling!.Id), async claim =>
        {
            if (await Begin(service.Catalog, listed).ConfigureAwait(false) is not { } target) return;
            var copy = new TableCopy(service, store, claim, target, cancel);
            try
            {
                await copy.Fill().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
            {
                // The target was deleted, or another attempt has replaced this one.
                var current = await service.Catalog.Read(target.StoredKey).ConfigureAwait(false);
                if (current is { IsDeleting: false } && current.Filling?.Id == copy.Job.Id) return;
            }
            catch (CopyImpossibleException)
            {
                await copy.Discard().ConfigureAwait(false);
                throw;
            }

            await CopySource.Release(service.Catalog, copy.Job).ConfigureAwait(false);
            service.Sweeper.Wake();
        });

    // Returns the definition with a bucket that no other attempt uses, or null if the job has moved on.
    private static async Task<TableDefinition?> Begin(Catalog catalog, TableDefinition listed)
    {
        if (await catalog.Reread(listed).ConfigureAwait(false)
            is not { IsDeleting: false, Filling: { } job } read) return null;
        if (job.IsStarted) await catalog.ListForPurging(read.Id).ConfigureAwait(false);
        var id = job.IsStarted ? TableRuntime.NewId() : read.Id;
        var isOwn = false;
        var started = await catalog.TryChange(read, current =>
        {
            isOwn = !current.IsDeleting && current.Filling?.IsStarted == job.IsStarted;
            return isOwn ? current.WithId(id) with { Filling = job with { IsStarted = true } } : current;
        }).ConfigureAwait(false);
        return isOwn ? started : null;
    }

    private async Task Fill()
    {
        var source = await ReadSource().ConfigureAwait(false);
        var undo = Job.From is null ? null : new LogUndo(new TableLog(_store, source), source, Job, Persist, EndPage);
        var cuts = undo is null ? [] : await undo.FindCuts().ConfigureAwait(false);

        // A backup needs no index terms, because a restore computes them.
        var writer = new ItemBatches(
            _store, _target.Archived is null ? _target : _target with { Indexes = [], TimeToLive = null }, Persist);
        var scanned = source.Archived is null || Job.Salvages ? null : new ItemTally();
        for (ScanCursor? next = default(ScanCursor); next is { } from;)
        {
            var page = await Persist(() => _store.Scan(source.Bucket, from, abortsUncaptured: true))
                .ConfigureAwait(false);
            var items = page.Items.Select(static row => (row.Key, row.Found.Siblings[0].Value));
            await writer.Write(items, _cancel).ConfigureAwait(false);
            scanned?.Add(page);
            next = page.Next;
            await EndPage().ConfigureAwait(false);
        }

        if (undo is not null) await undo.Run(cuts, items => writer.Write(items, _cancel)).ConfigureAwait(false);
        var stored = _target.Archived is null ? null : await CountTarget().ConfigureAwait(false);
        await ReadSource().ConfigureAwait(false);
        if (scanned is not null) await Verify(source, scanned).ConfigureAwait(false);
        await Persist(() => Catalog.TryChange(_target, current => current.Filling is null ? current : current with
        {
            Filling = null,
            Archived = stored?.ApplyTo(current.Archived! with { Generation = Job.Generation }),
        })).ConfigureAwait(false);
        await CheckTarget().ConfigureAwait(false);
    }

    // The scan of the source has also seen changes that were then undone.
    private Task<ItemTally?> CountTarget() =>
        ItemTally.Read(cursor => Persist(() => _store.Scan(_target.Bucket, cursor)), async () =>
        {
            await EndPage().ConfigureAwait(false);
            return true;
        });

    private async Task Verify(TableDefinition backup, ItemTally scanned)
    {
        var verifier = new BackupVerifier(_service, backup);
        if (await Persist(() => verifier.Verify(scanned, Job.Generation)).ConfigureAwait(false) is { } damage)
            throw new CopyImpossibleException(verifier.Explain(damage));
    }

    // While the hold, the generation and the log's epoch last, no item is purged or lost, and every change is captured.
    private async Task<TableDefinition> ReadSource() =>
        await Persist(() => CopySource.Find(Catalog, Job)).ConfigureAwait(false) is { } source
        && source.Holds.Any(hold => hold.Id == Job.Id)
        && await Persist(() => _service.Histories.ReadGeneration(source)).ConfigureAwait(false) == Job.Generation
        && (Job.From is not { } from || (source.History?.Log, source.History?.Epoch) == (from.Log, from.Epoch))
            ? source
            : throw new CopyImpossibleException(
                $"the table {Job.SourceName} or its history has been replaced, or a loss was accepted");

    private async Task Discard()
    {
        await Catalog.TryChange(_target, static current => current.Filling is null ? current
            : current.Archived is null ? current with { IsDeleting = true }
            : current with { Archived = current.Archived with { IsDiscarded = true }, Filling = null })
                .ConfigureAwait(false);
        await CopySource.Release(Catalog, Job).ConfigureAwait(false);
    }

    private async Task EndPage()
    {
        if (!await _pace.EndPage(_cancel).ConfigureAwait(false)) return;
        try
        {
            await _claim.Renew().ConfigureAwait(false);
            await CheckTarget().ConfigureAwait(false);
        }
        catch (ApiException)
        {
            // The attempt goes on until another has replaced it, and the next page checks again.
        }
    }

    private async Task CheckTarget()
    {
        if (await Catalog.Reread(_target).ConfigureAwait(false)
            is not { IsDeleting: false, Archived: null or { IsDiscarded: false } })
            throw new OperationCanceledException();
    }

    // A node that restarts must not make a long copy begin again.
    private async Task<T> Persist<T>(Func<Task<T>> step)
    {
        for (var startedAt = _service.Time.GetTimestamp(); ;)
        {
            try
            {
                return await step().ConfigureAwait(false);
            }
            catch (ApiException) when (_service.Time.GetElapsedTime(startedAt) < SweepClaim.Lifetime)
            {
                await Task.Delay(RetryDelay, _service.Time, _cancel).ConfigureAwait(false);
            }
        }
    }
}

/// <summary>The failure of a backup or restore that no further attempt can complete.</summary>
internal sealed class CopyImpossibleException(string reason) : Exception($"It was abandoned, because {reason}.");
