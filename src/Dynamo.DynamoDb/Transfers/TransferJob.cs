namespace Dynamo.DynamoDb;

/// <summary>Runs each unfinished export or import on one node, and applies its result.</summary>
internal sealed class TransferJob(DynamoDbService service) : Job("An export or import of the table", slots: 2)
{
    private const string InternalError = "InternalServerError";

    private static readonly TimeSpan GiveUpAfter = TimeSpan.FromHours(1);

    private readonly TransferStore _store = new(service.Store);

    // A deleted table leaves only its task, and an accepted loss can leave only a definition.
    public override async ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll)
    {
        var marked = (await poll.WithArchive())
            .Where(static table => table is { Transfer: not null, KeepsItems: true })
            .Select(static table => (table.Transfer!.Name, Table: table.Name));
        var running = service.Objects.S3 is null ? [] : await _store.ListRunning();
        return marked.Union(running.Select(static task => (Name: task.Subject, task.Table))).Select(due => JobStep.Of(
            due.Name.Split(' ')[0], TransferStore.TaskIdOf(due.Name), due.Table,
            () => Run(due.Name, due.Table, poll.Cancel)));
    }

    /// <summary>Continues a transfer as far as possible, unless another node has claimed it.</summary>
    public Task Run(string name, string table, CancellationToken cancel) =>
        JobClaim.Run(
            service.Store, TableStore.ClaimKey("transfer", name),
            _ => Continue(name, TransferRecord.TargetOf(name, table), cancel));

    private static string CodeOf(ObjectFault fault) => fault switch
    {
        ObjectFault.NoSuchBucket => "S3NoSuchBucket",
        ObjectFault.AccessDenied => "S3AccessDenied",
        ObjectFault.Changed => "ObjectModifiedInS3DuringImport",
        _ => "S3Error",
    };

    private async Task Continue(string name, Key key, CancellationToken cancel)
    {
        var record = await _store.Read(name);
        if (record is { Result: null })
        {
            // The new version stops the writes of every earlier attempt, and storing the result stops this one's.
            var attempt = new TransferAttempt(service, await _store.Write(record));
            if (await Attempt(attempt, cancel) is not { } result) return;
            record = await _store.Write(attempt.Record with { Result = result });

            // The errors of items quote their values, which do not belong in a log.
            if (result.Code is { } code)
                service.Warn($"The {name} of the table {record.Table} has failed with {code}. "
                    + (code == ImportRun.InvalidItems ? "DescribeImport lists the first errors." : result.Message));
        }

        // An incremental export may have crashed between collecting its changes and releasing their source.
        if (record?.Since is { } source) await CopySource.Release(service.Catalog, source);
        await Release(name, key, keepsTable: record?.Result!.KeepsTable == true);
        if (record is { EndedAt: null })
            await _store.Write(record with { EndedAt = service.Time.GetUtcNow() });
        await _store.End(name, cancel);
        service.Jobs.Wake();
    }

    // Returns null while an export waits for its backup.
    private async Task<TransferResult?> Attempt(TransferAttempt attempt, CancellationToken cancel)
    {
        var isImport = attempt.Record.Kind == TransferRecord.Import;
        RequestReader Request() => attempt.Record.ReadRequest();
        try
        {
            return isImport
                ? await attempt.Run(target => new ImportRun(attempt, target, new(Request())).Run(), cancel)
                : await attempt.Run(target => new ExportRun(attempt, target, new(Request())).Run(), cancel);
        }
        catch (ObjectStoreException error)
        {
            var now = service.Time.GetUtcNow();
            var since = attempt.Record.FailingSince ?? now;

            // Settings that have worked can fail for a while: during a rotation, or on one misconfigured node.
            var isFinal = error.Fault is ObjectFault.Changed or ObjectFault.Rejected or ObjectFault.Archived
                || (error.Fault != ObjectFault.Unavailable && attempt.Record.FileList is null);
            if (isFinal || now - since >= GiveUpAfter)
                return TransferResult.Failed(CodeOf(error.Fault), error.Message);
            await _store.Write(attempt.Record with { FailingSince = since });
            throw;
        }
        catch (Exception error) when (error is TaskAbandonedException or InvalidDataException)
        {
            return isImport && await attempt.FindTarget() is null
                ? new TransferResult("CANCELLED")
                : TransferResult.Failed(InternalError, error.Message);
        }
    }

    private async Task Release(string name, Key key, bool keepsTable)
    {
        // A copy that starts again changes the backup's id, and the change is then repeated.
        while (await service.Catalog.Read(key) is { IsDeleting: false } target
            && target.Transfer?.Name == name)
        {
            // The export has ended, so nothing needs its hold. Once the job is removed, a retry could not find it.
            if (target is { Archived: not null, Filling: { } job })
                await CopySource.Release(service.Catalog, job);
            await service.Catalog.TryChange(target, current => current switch
            {
                { Transfer: null } or { IsDeleting: true } => current,
                { Archived: { } entry } =>
                    current with { Archived = entry with { IsDiscarded = true }, Filling = null, Transfer = null },
                _ when keepsTable => current with { Filling = null, Transfer = null },
                _ => current with { IsDeleting = true },
            });
        }
    }
}
