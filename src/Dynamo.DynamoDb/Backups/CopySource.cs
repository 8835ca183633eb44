namespace Dynamo.DynamoDb;

/// <summary>Prepares a table or backup as the source of a <see cref="CopyJob"/>.</summary>
internal static class CopySource
{
    /// <summary>Places a hold on a source, and then has a function store the definition that the job fills.</summary>
    /// <param name="call">The call.</param>
    /// <param name="source">The table or backup.</param>
    /// <param name="create">The function, which receives the held source and the job's id.</param>
    /// <param name="sharedId">The id of a job that other calls may be creating too, or null for a new one.</param>
    public static async Task<TableDefinition> Hold(
        ApiCall call, TableDefinition source, Func<TableDefinition, string, Task<TableDefinition>> create,
        string? sharedId = null)
    {
        if (source.IsIncompleteReplica)
            throw new ApiException("TableInUseException", $"The replica of {source.Name} has only part of the items.");
        var hold = new CopyHold(sharedId ?? TableRuntime.NewId(), call.Time.GetUtcNow());
        TableDefinition WithHold(TableDefinition table) =>
            table.Holds.Any(other => other.Id == hold.Id) ? table : table with { Holds = table.Holds.Add(hold) };
        var held = source.Archived is null
            ? await call.Service.Histories.Change(source, drains: false, (current, _) => current.Id == source.Id
                ? WithHold(current)
                : throw BackupOperations.TableNotFound(source.Name))
            : await call.Catalog.TryChange(source, current => current.IsBackup
                ? WithHold(current)
                : throw BackupOperations.NotFound()) ?? throw BackupOperations.NotFound();
        try
        {
            var created = await create(await call.Service.Histories.Renew(held), hold.Id);
            call.Jobs.Wake();
            return created;
        }
        catch (ApiException error) when (error.Status != 500 && sharedId is null)
        {
            // If this fails, or any call may have stored the definition, the sweep removes a hold that no job needs.
            await Release(call.Catalog, new CopyJob(hold.Id, source.Name, source.Id, default))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>Returns a job's source, wherever its definition is now, or null.</summary>
    public static async Task<TableDefinition?> Find(Catalog catalog, CopyJob job) =>
        (await catalog.ListAll(job.SourceName)).Find(table => table.Id == job.SourceId);

    /// <summary>Removes a job's hold.</summary>
    public static async Task Release(Catalog catalog, CopyJob job)
    {
        if (await Find(catalog, job) is not { } source) return;
        await catalog.TryChange(
            source, current => current with { Holds = current.Holds.RemoveAll(hold => hold.Id == job.Id) });
    }

    /// <summary>Returns the job that copies every write to a held source that has been acknowledged so far.</summary>
    public static async Task<CopyJob> Latest(ApiCall call, TableDefinition source, string jobId)
    {
        if (source.History is null)
            return new CopyJob(jobId, source.Name, source.Id, source.Archived!.CreatedAt)
            {
                Generation = await call.Service.Histories.ReadGeneration(source),
            };
        var complete = await call.Service.Histories.Complete(source, CancellationToken.None);
        if (complete?.History?.CompleteAt is null) throw Changed(source);
        var checkpoint = await call.Service.Histories.LogOf(complete).TakeCheckpoint();
        return JobOf(complete, jobId, source.Archived?.CreatedAt ?? checkpoint.Time, checkpoint);
    }

    /// <summary>Returns the job that copies a held source as it was at a time.</summary>
    public static async Task<CopyJob> At(ApiCall call, TableDefinition source, string jobId, DateTimeOffset time)
    {
        if (time >= source.Archived?.CreatedAt)
            return await Latest(call, source, jobId) with { RestoredTo = time };

        // A reported time stands for a checkpoint in the second up to it. One with a later date can have earlier ends.
        Checkpoint? start = null;
        await foreach (var found in call.Service.Histories.LogOf(source).CheckpointsUntil(time))
        {
            if (start is not null && found.Time <= time - RecoveryWindow.Resolution) break;
            if (found.Epoch != source.History!.Epoch) continue;
            start = start is null ? found
                : start with { After = [.. start.After.Zip(found.After, static (a, b) => a.Page > b.Page ? a : b)] };
        }

        return JobOf(source, jobId, time, start ?? throw Changed(source)) with { ReadsOn = true };
    }

    private static CopyJob JobOf(TableDefinition source, string id, DateTimeOffset time, Checkpoint from) =>
        new(id, source.Name, source.Id, time) { From = from, Generation = source.History!.Generation };

    public static ApiException Changed(TableDefinition source) => new(
        "TableInUseException",
        $"The table {source.Name} was deleted, or its history has just changed. Repeat the request.");
}
